import { isUnavailable } from "#api/meta/status.ts";
import { TransportError } from "#kube/transport/transport.ts";
import type { Clock } from "#runtime/clock.ts";

/** A crashed control plane restarts within a second or two. */
const MAX_OUTAGE_MS = 10_000;
const PAUSE_MS = 300;

/** Where a long-running operation prints its results and its progress. */
export interface Printer {
  out(line: string): void;
  err(line: string): void;
}

export interface OutageOptions {
  readonly terminal: Printer;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Lets long-running commands survive a brief outage, such as a control plane restart. */
export class Outage {
  readonly #options: OutageOptions;
  #since: number | undefined;

  constructor(options: OutageOptions) {
    this.#options = options;
  }

  /** Call when the cluster has responded. */
  over(): void {
    this.#since = undefined;
  }

  /** Resolves when it is time to retry, or on abort. Rethrows errors that are not outages, and any error after 10 s. */
  async waitToRetry(failure: unknown): Promise<void> {
    const { terminal, clock, signal } = this.#options;
    if (signal.aborted) return;
    if (!isOutage(failure)) throw failure;
    const now = clock.monotonic();
    if (this.#since === undefined) terminal.err(`${describeOutage(failure)}; retrying …`);
    this.#since ??= now;
    if (now - this.#since >= MAX_OUTAGE_MS) throw failure;
    await clock.sleep(PAUSE_MS, signal).catch(() => {});
  }
}

/** A server that is up but not ready supplies its own message. */
const describeOutage = (failure: unknown): string =>
  isUnavailable(failure) ? failure.message : "Lost the connection to the cluster";

/** A server returns ServiceUnavailable while it shuts down. */
const isOutage = (failure: unknown): boolean => failure instanceof TransportError || isUnavailable(failure);
