import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { WaitOptions } from "./options.ts";

/** Polling interval, in addition to watch events. */
const POLL_MS = 500;

/** Watches a fleet for changes to its servers or their states. */
export class FleetChanges implements Disposable {
  readonly #options: WaitOptions;
  readonly #end = new AbortController();
  #change = Promise.withResolvers<void>();
  #counts: string | undefined;

  constructor(options: WaitOptions) {
    this.#options = options;
    // If the watch fails, polling takes over.
    this.#watchOn(AbortSignal.any([options.signal, this.#end.signal])).catch(() => {});
  }

  /** Resolves at the next change, after `POLL_MS`, or on abort, whichever comes first. */
  async next(): Promise<void> {
    this.#change = Promise.withResolvers();
    const { clock, signal } = this.#options;
    const over = AbortSignal.any([signal, this.#end.signal]);
    await Promise.race([this.#change.promise, clock.sleep(POLL_MS, over).catch(() => {})]);
  }

  /** Opens the watch again whenever it ends. Rejects when the signal aborts. */
  async #watchOn(signal: AbortSignal): Promise<never> {
    for (;;) {
      await this.#watch(signal).catch(() => {});
      await this.#options.clock.sleep(POLL_MS, signal);
    }
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { client, namespace, fleet } = this.#options;
    const events = await client.watch(FLEETS, { namespace, fieldSelector: `metadata.name=${fleet}`, signal });
    for await (const batch of events) {
      for (const { object } of batch) {
        const counts = countsOf(object);
        if (counts !== this.#counts) this.#change.resolve();
        this.#counts = counts;
      }
    }
  }

  [Symbol.dispose](): void {
    this.#end.abort();
  }
}

/** The fields that affect the progress output. */
function countsOf({ spec, status }: Fleet): string {
  const { replicas, readyReplicas, reservedReplicas, allocatedReplicas } = status ?? {};
  return [spec.replicas, replicas, readyReplicas, reservedReplicas, allocatedReplicas].join(" ");
}
