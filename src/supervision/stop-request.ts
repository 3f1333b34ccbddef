/** A request to stop a game, and what a supervisor provides for it. */
import { RECOVERY_SKIPPED } from "#api/core/container-exit.ts";
import type { StopTarget, StopWarning } from "#api/core/supervision.ts";
import type { Clock } from "#runtime/clock.ts";
import type { SeenGame } from "./decide-guessed-stop.ts";
import type { ProcessTree } from "./process-tree.ts";

export interface StopRequest {
  /** Who gets the request to stop. By default, that is guessed. */
  readonly target?: StopTarget | undefined;
  /** Default SIGTERM. */
  readonly signal?: NodeJS.Signals | undefined;
  /** Lines for the standard input, in place of the signal. */
  readonly command?: readonly string[] | undefined;
  /** The game is the process that listens here. */
  readonly port?: number | undefined;
  /** With the target Game, the holders of these ports are games too. */
  readonly declaredPorts?: readonly number[] | undefined;
  /** The caller kills the game after this time. */
  readonly graceMs?: number | undefined;
  /** Logs no steps, so that the output of a game that has crashed stays last. */
  readonly isQuiet?: boolean;
}

export interface StopOptions {
  readonly tree: ProcessTree;
  readonly clock: Clock;
  readonly log: (message: string) => void;
  /** Gets a line for each signal and exit. It must not write to the game's log, where a line may be unfinished. */
  readonly onStep?: ((line: string) => void) | undefined;
  /** Writes to the game's standard input. */
  readonly write?: (text: string) => void;
  /** Who has had a request. A successor that gets the same entries does not repeat it. */
  readonly asked?: { has(entry: string): boolean; add(entry: string): unknown };
  /** The last known holder of the port. */
  readonly seen?: SeenGame | undefined;
  /** Gets the holder of the port as the stop begins, for a successor. */
  readonly onSeen?: ((seen: SeenGame) => void) | undefined;
  /** Gets the parts of the verdict as they become known. */
  readonly onVerdict?: ((verdict: StopVerdict) => void) | undefined;
  /** Called if the game gets its signal only because this function goes past a script. */
  readonly onBypass?: (() => void) | undefined;
  readonly onWarning?: ((warning: StopWarning) => void) | undefined;
  /** False if the stop has come from outside, or if that cannot be told soon. Never rejects. */
  readonly hasMatchEnded?: (() => Promise<boolean>) | undefined;
}

/** What a stop knows, and a script's exit code would hide. */
export interface StopVerdict {
  /** The exit code of a game that a signal such as SIGKILL has ended during its save. */
  readonly killedWith?: number;
  /** The error code with which the game has exited. A script may not pass it on, or be stopped before it can. */
  readonly failedWith?: number;
  /** The stop has gone past the command to a running game, so a normal exit does not mean that the match was complete. */
  readonly isInterrupted?: true;
  /** The match was over when the stop began, so the stop has interrupted nothing. */
  readonly hadMatchEnded?: true;
  /** The game's own exit code, if it was seen. */
  readonly gameCode?: number;
  /** A script was ended, because it would have taken the stop for a crash. */
  readonly isRecoverySkipped?: true;
}

const TERMINATED = 143;

export function exitCodeAfter(exitCode: number, verdict: StopVerdict): number {
  const { killedWith, failedWith, isInterrupted, hadMatchEnded, gameCode, isRecoverySkipped } = verdict;
  if (isRecoverySkipped) return RECOVERY_SKIPPED;
  const isInDoubt = exitCode === 0 && isInterrupted && !(hadMatchEnded && gameCode === 0);
  const code = isInDoubt ? TERMINATED : exitCode || (gameCode ?? 0);
  const hidesFailure = exitCode === 0 || exitCode === TERMINATED;
  return killedWith ?? (hidesFailure ? failedWith : undefined) ?? code;
}

/** Whether a script's exit code stands in for its game's. `sightings` are of the game, while it ran without a stop target. */
export const isGameCodeUnseen = (
  { gameCode }: StopVerdict,
  ...sightings: readonly (Pick<SeenGame, "isBelowScript"> | undefined)[]
): boolean => gameCode === undefined && sightings.some((each) => each?.isBelowScript);

/** The grace period if none is known, which is Kubernetes' default. */
export const ASSUMED_GRACE_MS = 30_000;
/** How long a script gets to run its trap, and a logger to copy the last lines. */
export const REACTION_MS = 1000;
const FIRST_POLL_MS = 2;
const MAX_POLL_MS = 100;

/** A container's first port and its named ports. */
export const declaredPortsIn = (environment: NodeJS.ProcessEnv): number[] =>
  Object.entries(environment).flatMap(
    ([name, value]) => (/^(?:PORT$|STADION_PORT_)/.test(name) && Number(value)) || [],
  );

/** Resolves with false after `timeoutMs`. Checks often at first, because most games exit at once. */
export async function pollUntil(
  isDone: () => boolean,
  clock: Clock,
  timeoutMs = Infinity,
  maxPauseMs = MAX_POLL_MS,
): Promise<boolean> {
  const deadline = clock.monotonic() + timeoutMs;
  for (let ms = FIRST_POLL_MS; !isDone(); ms = Math.min(1.5 * ms, maxPauseMs)) {
    if (clock.monotonic() >= deadline) return false;
    await clock.sleep(ms);
  }
  return true;
}
