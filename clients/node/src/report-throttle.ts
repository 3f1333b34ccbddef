import { AllocatorError } from "./errors.ts";
import type { MatchName } from "./types.ts";

const REPORT_MS = 60_000;

/** Owns the problems that were reported in this minute, and admits each once. An error's message does not set it apart. */
export class ReportThrottle {
  readonly #reported = new Set<string>();
  #since: number;

  constructor(now: number) {
    this.#since = now;
  }

  admits(error: Error, about: MatchName, now: number): boolean {
    if (now - this.#since >= REPORT_MS) {
      this.#reported.clear();
      this.#since = now;
    }
    const kind =
      error instanceof AllocatorError ? [error.name, error.reason, error.endpoint, error.cluster] : error.name;
    const key = JSON.stringify([kind, about]);
    if (this.#reported.has(key)) return false;
    this.#reported.add(key);
    return true;
  }
}
