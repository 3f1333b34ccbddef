import { randomUUID } from "node:crypto";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { ConnectionInfo } from "#api/multicluster/gameserverallocationpolicy.ts";
import { type KeyContext, KeyRecord, StaleRecord } from "../engine/key-record.ts";

const RETRY_MS = 10_000;
/** How long to wait for concurrent repeats to leave a cluster that this request has already tried. */
const RELEASE_WAIT_MS = 500;
/** Beyond this many senders, the pin lasts until the key expires. */
const MAX_SENDERS = 8;
const PERMANENT = "*";

/**
 * Keeps all requests with one idempotency key on one cluster. A request registers as a sender before it calls a cluster, and withdraws
 * only if it certainly allocated nothing. The key can move to another cluster only when it has no senders.
 */
export class ClusterPin {
  readonly #context: KeyContext;
  readonly #record: KeyRecord;
  readonly #sender = randomUUID();

  constructor(context: KeyContext, { metadata, spec = {} }: GameServerAllocation) {
    this.#context = context;
    this.#record = new KeyRecord(context, "cluster", metadata.namespace ?? "", spec);
  }

  /** The candidate that the key is pinned to, or else the first. Undefined if the key is pinned to a cluster that is not a candidate. */
  acquire(candidates: readonly ConnectionInfo[], signal: AbortSignal): Promise<ConnectionInfo | undefined> {
    const { clock } = this.#context;
    const started = clock.monotonic();
    return this.#retrying(signal, async () => {
      const { cluster = candidates[0]?.clusterName ?? "", senders = [] } = this.#record.state ?? {};
      const target = candidates.find(({ clusterName = "" }) => clusterName === cluster);
      if (!target && clock.monotonic() < started + RELEASE_WAIT_MS)
        throw new StaleRecord("the key is pinned to another cluster");
      if (target && !senders.includes(PERMANENT))
        await this.#record.write({
          cluster,
          senders: [...senders, senders.length < MAX_SENDERS ? this.#sender : PERMANENT],
        });
      return target;
    });
  }

  release(): Promise<void> {
    return this.#retrying(undefined, async () => {
      const { cluster, senders = [] } = this.#record.state ?? {};
      if (!senders.includes(this.#sender)) return;
      const others = senders.filter((sender) => sender !== this.#sender);
      await (others.length > 0 ? this.#record.write({ cluster, senders: others }) : this.#record.delete());
    });
  }

  #retrying<T>(signal: AbortSignal | undefined, step: () => Promise<T>): Promise<T> {
    const { clock, sideCalls } = this.#context;
    return this.#record.retrying(clock.monotonic() + RETRY_MS, signal, () => sideCalls.run(step, signal));
  }
}
