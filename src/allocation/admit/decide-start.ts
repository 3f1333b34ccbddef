/** The rule of admission: whether an API call starts now. ADR 12 explains the numbers. Times are milliseconds. */

/** A job starts only if this multiple of its expected time is left, because calls vary. They vary more on a crowded API server. */
const MARGIN = { normal: 1.5, crowded: 2 };
/** The API server counts as crowded when a call takes this multiple of the fleet's fastest. */
export const CROWDED = 2;
/** On a crowded API server, a job's calls may take this share of its caller's whole time. */
const CROWDED_SHARE = 1 / 4;
/** Long-queued callers without a deadline get this share of the slots there. If they give up together, every running call leaks. */
const NO_DEADLINE_SLOTS = 0.7;
/** Calls that take less than this share of their caller's time keep every slot, so service resumes at once after a stall. */
export const SAFE_SHARE = 1 / 8;
/** Callers may leave sooner than they said, so no call is added to a crowded API server unless it suits this deadline too. */
export const CAUTIOUS_MS = 1000;
/** Times below this are all alike. */
export const FAST_MS = 250;

export const isSimilar = (aMs: number, bMs: number): boolean =>
  aMs === bMs || Math.max(aMs, bMs) < Math.max(FAST_MS, 4 * Math.min(aMs, bMs));

/**
 * `probe`: the job starts although it may not fit, to find out. `wait`: it may fit once a running call has ended.
 * `refuse`: it would not fit even alone.
 */
export type Verdict = "start" | "probe" | "wait" | "refuse";

/** What is known about one kind of call for one fleet. */
export interface Load {
  /** The running calls that could slow another down. */
  readonly competing: number;
  readonly slots: number;
  /** No call of this fleet, or of a similar speed, is running. */
  readonly isIdle: boolean;
  /** The measurements are too old to refuse on. */
  readonly isOutdated: boolean;
  readonly isProbeDue: boolean;
  readonly recentConcurrency: number;
  readonly fastestMs: number;
  readonly usualMs: number;
  /** The last call, if it was measured, and the factor by which more calls run now. */
  readonly last: { readonly ms: number; readonly concurrency: number; readonly growth: number } | undefined;
  /** How long the fleet's latest calls have been hanging. */
  readonly hangingMs: number;
  /** The last call of any fleet. */
  readonly anyFleetMs: number;
}

export interface Need {
  /** The calls that must end, one after another, before the caller has its response. */
  readonly calls: number;
  /** Until the caller's deadline. */
  readonly leftMs: number;
  /** Until the caller is expected to leave, which can be sooner. */
  readonly likelyLeftMs: number;
  /** The same, counted from its arrival. */
  readonly patienceMs: number;
  /** Since it arrived. 0 if it has waited for a server, which is no sign of overload. */
  readonly queuedMs: number;
  /** The request has spent an unknown part of its time in the API server. */
  readonly mayBeLate: boolean;
}

export const fits = (callMs: number, calls: number, leftMs: number): boolean =>
  callMs * calls * MARGIN.normal <= leftMs;

/** For a job that has a free slot. */
export function decideStart(load: Load, need: Need): Verdict {
  const { calls, leftMs, likelyLeftMs, queuedMs, mayBeLate } = need;
  const { isIdle, isOutdated, usualMs, anyFleetMs } = load;
  // The last third of a late request's time is used only once a call has shown that the API server has caught up.
  if (mayBeLate && 2 * leftMs < queuedMs && !fits(load.last?.ms ?? 0, calls, leftMs)) return "wait";
  const probe = (isIdle || isOutdated) && load.isProbeDue ? "probe" : "wait";
  // The burst that a request came with may have stalled the measured calls.
  const isDoubtful = isOutdated || (mayBeLate && queuedMs > usualMs);
  if (!fits(usualMs, calls, leftMs)) return isIdle && !isDoubtful ? "refuse" : probe;
  if (load.competing === 0) return fits(usualMs, calls, likelyLeftMs) ? "start" : probe;
  // If the request is the start of a burst, the rest is still in the API server, and only a call shows how long that takes.
  if (mayBeLate && load.competing >= 2 * load.recentConcurrency) return probe;
  const fearedMs = Math.max(anyFleetMs, usualMs);
  if (load.competing >= load.slots || !fits(fearedMs, calls, likelyLeftMs)) return probe;
  return hasRoom(load, need) ? "start" : probe;
}

function hasRoom(load: Load, { calls, leftMs, likelyLeftMs, patienceMs, queuedMs }: Need): boolean {
  const { last, isIdle, usualMs, fastestMs, hangingMs, competing, slots } = load;
  if (!last) return true;
  // A saturated API server divides its capacity among all calls, so each further one is assumed to slow the others down.
  const ms = isIdle ? usualMs : Math.max(last.ms * last.growth, hangingMs);
  if (ms <= CROWDED * fastestMs) return fits(ms, calls, likelyLeftMs);
  const neededMs = ms * calls;
  const mayLeak = !Number.isFinite(leftMs) && queuedMs > CAUTIOUS_MS / 2 && neededMs > SAFE_SHARE * CAUTIOUS_MS;
  if (mayLeak && competing >= NO_DEADLINE_SLOTS * slots) return false;
  const wholeMs = !isIdle && last.growth > 1 ? Math.min(patienceMs, CAUTIOUS_MS) : patienceMs;
  return neededMs * MARGIN.crowded <= likelyLeftMs && neededMs <= CROWDED_SHARE * wholeMs;
}
