/** What one set's servers have shown about reuse: how long a later run may take, and whether reuse pays. Times are monotonic. */

/** `start` ends with the Ready call. `load` is that of a game that an allocation starts. */
export type Wait = "start" | "load";

/** The limit until a first run has been timed. */
export const DEFAULT_LIMIT_MS = 60_000;
const MIN_LIMIT_MS = 10_000;
const TOLERANCE = 1.5;
const SAMPLES = 5;
/** Once reuse has worked, fewer failures in a row are bad luck. */
const MAX_FAILURES = 3;
const FIRST_PAUSE_MS = 120_000;
const MAX_PAUSE_MS = 3_600_000;

/** How long a later run may take to do what a first run did in `firstMs`. */
export const laterRunLimitMs = (firstMs: number): number => Math.max(MIN_LIMIT_MS, TOLERANCE * firstMs);

export class ReuseHistory {
  readonly #times: Record<Wait, number[]> = { start: [], load: [] };
  #failuresLeft = 1;
  /** After `until`, one server, the `trial`, is reused. */
  #pause: { readonly cause: Wait; readonly ms: number; readonly until: number; trial?: string | undefined } | undefined;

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

  succeeded(): void {
    this.#failuresLeft = MAX_FAILURES;
    this.#pause = undefined;
  }

  /** Returns true if a pause begins. */
  failed(server: string, cause: Wait, now: number): boolean {
    if (this.#pause ? this.#pause.trial !== server : --this.#failuresLeft > 0) return false;
    const ms = this.#pause ? Math.min(MAX_PAUSE_MS, 2 * this.#pause.ms) : FIRST_PAUSE_MS;
    this.#pause = { cause, ms, until: now + ms };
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
