/** Plays one match of the check's game. */
import { attempt } from "#api/meta/attempt.ts";
import type { CheckReply } from "#api/stadion/check.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import { type Endpoint, visit } from "./visit.ts";

export const SHORT_MATCH_MS = 2000;
export const MAX_SILENCE_MS = 5000;

export interface Player {
  readonly key: string;
  readonly match: string;
  readonly lengthMs: number;
  /** How long a game that replies may take to learn of its match. */
  readonly timeoutMs: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Called at the first reply that names the match, with the monotonic time of the first reply of all. */
  onJoined(reply: CheckReply, reachedAt: number): void;
}

/**
 * - `unreachable`: the game never replied.
 * - `unaware`: it replied, but never named the match.
 * - `cut`: its process fell silent.
 */
export type Ending = "finished" | "unreachable" | "unaware" | "cut";

export async function play(endpoint: Endpoint, player: Player): Promise<Ending> {
  const { key, match, clock, signal } = player;
  let until = Deadline.after(clock, player.timeoutMs);
  let process: string | undefined;
  let reachedAt: number | undefined;
  let hasJoined = false;
  const ending = await visit<Ending>(endpoint, {
    say: () => [`${key} PLAY ${match}`],
    hear: (text, leave) => {
      const reply = parse(text);
      process ??= reply?.process;
      if (!reply || reply.process !== process) return false;
      reachedAt ??= clock.monotonic();
      if (!hasJoined && reply.match === match) {
        hasJoined = true;
        until = Deadline.after(clock, player.lengthMs);
        player.onJoined(reply, reachedAt);
      }
      if (until.hasPassed) leave(hasJoined ? "finished" : "unaware");
      return true;
    },
    maxSilenceMs: MAX_SILENCE_MS,
    clock,
    signal,
  });
  return ending ?? (process ? "cut" : "unreachable");
}

/** Tells the game to shut down. Resolves with whether it has agreed. */
export async function endMatch(endpoint: Endpoint, { key, match, clock, signal }: Player): Promise<boolean> {
  const hear = (text: string, leave: (result: true) => void): boolean => {
    if (parse(text)?.isOver) leave(true);
    return false;
  };
  const say = (): string[] => [`${key} END ${match}`];
  return (await visit(endpoint, { say, hear, maxSilenceMs: MAX_SILENCE_MS, clock, signal })) ?? false;
}

function parse(text: string): CheckReply | undefined {
  const reply: CheckReply | null | undefined = attempt(() => JSON.parse(text));
  return typeof reply?.process === "string" ? reply : undefined;
}
