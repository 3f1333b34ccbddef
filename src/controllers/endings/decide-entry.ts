/** Decides whether an ended match can go into the history, or what it still waits for. */
import type { RunUsage } from "#api/core/usage.ts";
import type { StoredEnd } from "#api/endings/history.ts";
import { outcomeOf } from "#rules/endings/match-outcome.ts";
import type { Exit } from "#rules/endings/stop-result.ts";
import type { EndedMatch } from "#rules/match/decide-match.ts";
import { decideStop, UNKNOWN_STOP } from "#rules/match/decide-stop.ts";
import { entryOf } from "#rules/match/history.ts";

/** How long an entry waits for a corrected cause. Nobody waits for an entry, so this is far longer than an allocator waits. */
const CAUSE_WAIT_MS = 60_000;
/** How long an entry waits for its usage. A reused server shows the exit of a run before its Pod shows what that run has used. */
const USAGE_WAIT_MS = 3000;

/** What the versions of a server's Pod have shown so far. */
export interface PodFacts {
  readonly exit: Exit | undefined;
  readonly isGone: boolean;
  readonly mayShowUsage: boolean;
}

export interface EntrySnapshot {
  readonly ended: EndedMatch;
  readonly revision: number | undefined;
  readonly pod: PodFacts;
  /** The run whose process hosted only this match. Other matches have no usage. */
  readonly ownRun: number | undefined;
  readonly usage: RunUsage | undefined;
  /** The time since the end was seen. */
  readonly elapsedMs: number;
  /** The time that the end has spent in `AwaitingUsage`. */
  readonly usageWaitMs: number;
}

/** An end passes through these states in order, and can skip any but the last. */
export type EntryState =
  | { readonly state: "AwaitingCause" | "AwaitingStop" | "AwaitingUsage" }
  | { readonly state: "Final"; readonly entry: StoredEnd };

export function decideEntry(snapshot: EntrySnapshot): EntryState {
  const { ended, revision, pod, ownRun, usage, elapsedMs, usageWaitMs } = snapshot;
  if (ended.holdMs > 0 && elapsedMs < CAUSE_WAIT_MS) return { state: "AwaitingCause" };
  const stop = decideStop({ ...ended, outcome: outcomeOf(ended.cause), exit: pod.exit, elapsedMs });
  const isStopping = stop.stopResult === "Stopping";
  if (isStopping && !pod.isGone) return { state: "AwaitingStop" };
  if (ownRun && !usage && pod.mayShowUsage && usageWaitMs < USAGE_WAIT_MS) return { state: "AwaitingUsage" };
  return { state: "Final", entry: entryOf(ended, isStopping ? UNKNOWN_STOP : stop, revision, usage) };
}
