/** What one set's servers have shown about reuse: how long a later run may take, and whether reuse pays. Times are monotonic. */

/** `start` ends with the Ready call. `load` is that of a game that an allocation starts. */
export type Wait = "start" | "load";

/** The limit until a first run has been timed. */
export const DEFAULT_LIMIT_MS = 60_000;
const MIN_LIMIT_MS = 10_000;
const TOLERANCE = 1.5;
const SAMPLES = 5;
/** A failure is bad luck if this many successes make up for it. More frequent ones would use up the fleet's buffer. */
const FAILURE_COST = 10;
const MAX_CREDIT = 2 * FAILURE_COST;
const FIRST_PAUSE_MS = 120_000;
const MAX_PAUSE_MS = 3_600_000;

/** How long a later run may take to do what a first run did in `firstMs`. */
export const laterRunLimitMs = (firstMs: number): number => Math.max(MIN_LIMIT_MS, TOLERANCE * firstMs);

export class ReuseHistory {
  readonly #times: Record<Wait, number[]> = { start: [], load: [] };
  #credit = 0;
  #nextPauseMs = FIRST_PAUSE_MS;
  /** `server` caused it. After `until`, one server, the `trial`, is reused. */
  #pause:
    | { readonly cause: Wait; readonly server: string; readonly until: number; trial?: string | undefined }
    | undefined;

  /** What has failed, while reuse is paused. */
  get pausedBy(): Wait | undefined {
    return this.#pause?.cause;
  }

  firstStartTook(ms: number): void {
    this.#times.start = [...this.#times.start, ms].slice(-SAMPLES);
  }

  /** A load's time depends on what its caller chose, so the longest of any run counts. */
  loadTook(ms: number): void {
    this.#times.load = [Math.max(...this.#times.load, ms)];
  }

  limitMs(wait: Wait): number {
    const times = this.#times[wait];
    return times.length > 0 ? laterRunLimitMs(Math.max(...times)) : DEFAULT_LIMIT_MS;
  }

  /** A game may fail only sometimes, so a pause ends only with the trial, or when the load that caused it finishes. */
  succeeded(server: string, wait: Wait): void {
    if (this.#pause) {
      const wasOnlySlow = wait === "load" && this.#pause.server === server;
      if (this.#pause.cause === wait && (wasOnlySlow || this.#pause.trial === server)) this.#pause = undefined;
    } else if (wait === "start") {
      this.#credit = Math.min(MAX_CREDIT, this.#credit + 1);
      if (this.#credit === MAX_CREDIT) this.#nextPauseMs = FIRST_PAUSE_MS;
    }
  }

  /** Returns true if a pause begins. */
  failed(server: string, cause: Wait, now: number): boolean {
    if (this.#pause && this.#pause.trial !== server) return false;
    if (this.#credit >= FAILURE_COST) {
      this.#credit -= FAILURE_COST;
      return false;
    }
    this.#credit = 0;
    this.#pause = { cause, server, until: now + this.#nextPauseMs };
    this.#nextPauseMs = Math.min(MAX_PAUSE_MS, 2 * this.#nextPauseMs);
    return true;
  }

  /** True if the server may be reused. The first to ask after a pause becomes the trial. */
  admit(server: string, now: number): boolean {
    if (this.#pause && now >= this.#pause.until) this.#pause.trial ??= server;
    return !this.#pause || this.#pause.trial === server;
  }

  ended(server: string): void {
    if (this.#pause?.trial === server) this.#pause.trial = undefined;
  }
}
