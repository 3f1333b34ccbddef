/** Remembers which process held the game's port, so that a stop does not take a later upload for the game. `runner/follow.go` does the same. */
import type { Clock } from "#runtime/clock.ts";
import { ticksSinceBoot } from "#runtime/proc-files.ts";
import { describeGames, type SeenGame } from "./decide-guessed-stop.ts";
import { isRelay, isShell, type Member, mainAmong } from "./decide-roles.ts";
import { isGone, listenersAmong, membersOf, type ProcessTree, programOf } from "./process-tree.ts";

const POLL_MS = 1000;
/** The search for the port's holder slows down, because some games never open the port. */
const FIRST_SEARCH_MS = 100;
const MAX_SEARCH_MS = 30_000;
const SEARCH_GROWTH = 1.15;

interface FollowOptions {
  readonly tree: ProcessTree;
  readonly port: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** What a predecessor has seen. */
  readonly seen?: SeenGame | undefined;
  /** Called each second while the game runs. */
  readonly onSeen: (seen: SeenGame) => void;
}

const hasSocket = ({ files }: Member): boolean => Object.values(files).some((link) => link.startsWith("socket:"));

/** Resolves when the signal aborts, or as soon as the command turns out to be no script. Never rejects. */
export async function followGame({ tree, port, clock, signal, seen, onSeen }: FollowOptions): Promise<void> {
  // The search for daemons would read every process of the machine.
  const descendants = { first: () => tree.first(), exitCode: () => tree.exitCode(), others: async () => [] };
  let searchMs = FIRST_SEARCH_MS;
  const look = async (): Promise<number | undefined> => {
    const aliveAt = ticksSinceBoot();
    if (!seen || seen.games.every(isGone)) {
      const first = tree.first();
      const command = first ? programOf(first) : undefined;
      if (command?.name && !isShell(command) && !isRelay(command)) return undefined;
      const all = await membersOf(descendants);
      // Reading the kernel's socket tables takes longer than all the rest.
      const listeners = all.some(hasSocket) ? await listenersAmong(all, port) : [];
      searchMs = Math.min(SEARCH_GROWTH * searchMs, MAX_SEARCH_MS);
      if (listeners.length === 0) return searchMs;
      seen = describeGames(mainAmong(listeners, all), { all, first }, aliveAt);
    }
    if (!signal.aborted) onSeen({ ...seen, aliveAt });
    return POLL_MS;
  };
  let ms: number | undefined = FIRST_SEARCH_MS;
  while (process.platform === "linux" && ms) {
    await clock.sleep(ms, signal).catch(() => {});
    // Reading /proc fails while the supervisor has no descriptors left.
    ms = signal.aborted ? undefined : await look().catch(() => POLL_MS);
  }
}
