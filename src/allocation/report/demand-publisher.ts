import {
  ALLOCATIONDEMANDS,
  type AllocationDemand,
  COORDINATION_API_VERSION,
  expiryLabels,
} from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isObjectNotFound, unlessNotFound } from "#api/meta/status.ts";
import type { Writer } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { RequestGroups } from "./request-groups.ts";

/** The minimum time between two writes for a namespace. The first write is immediate. */
const INTERVAL_MS = 100;
const RETRY_MS = 1000;
/** Demand is renewed while it lasts, so that the demand of a dead process expires. */
const RENEW_MS = 5000;
const LIFETIME_MS = 15_000;

interface Waiting {
  readonly groups: RequestGroups;
  count: number;
  /** The monotonic time of the next write. */
  dueAt: number;
  stored: boolean;
}

export interface DemandPublisherOptions {
  readonly client: Writer;
  readonly replica: string;
  readonly clock: Clock;
  readonly log?: Logger | undefined;
}

/** Reports waiting requests to the autoscaler, as one AllocationDemand for each namespace. */
export class DemandPublisher {
  readonly #options: DemandPublisherOptions;
  readonly #namespaces = new Map<string, Waiting>();

  constructor(options: DemandPublisherOptions) {
    this.#options = options;
  }

  /** Counts a request until the returned function is called. */
  add(namespace: string, spec: GameServerAllocationSpec): () => void {
    const waiting: Waiting = this.#namespaces.getOrInsertComputed(namespace, () => {
      this.#options.clock.after(0, () => void this.#sync(namespace, waiting));
      return { groups: new RequestGroups(), count: 0, dueAt: 0, stored: false };
    });
    const remove = waiting.groups.add(spec);
    waiting.count++;
    waiting.dueAt = 0;
    return () => {
      remove();
      waiting.count--;
      waiting.dueAt = 0;
    };
  }

  async #sync(namespace: string, waiting: Waiting): Promise<void> {
    const { clock, log } = this.#options;
    let delay = INTERVAL_MS;
    if (waiting.dueAt <= clock.monotonic()) {
      waiting.dueAt = clock.monotonic() + RENEW_MS;
      await this.#write(namespace, waiting).catch((error: unknown) => {
        // A caller may wait in a namespace that does not exist.
        if (!isObjectNotFound(error))
          log?.warn({ error, namespace }, "failed to report waiting allocations to the autoscaler");
        waiting.dueAt = 0;
        delay = RETRY_MS;
      });
    }
    if (waiting.count === 0 && !waiting.stored) this.#namespaces.delete(namespace);
    else clock.after(delay, () => void this.#sync(namespace, waiting));
  }

  async #write(namespace: string, waiting: Waiting): Promise<void> {
    const { client, clock, replica: name } = this.#options;
    const { stored, groups, count } = waiting;
    waiting.stored = count > 0;
    if (count === 0) return stored ? unlessNotFound(client.delete(ALLOCATIONDEMANDS, namespace, name)) : undefined;
    const target = { namespace, name, expiresAt: clock.now() + LIFETIME_MS, mayExist: stored };
    await writeDemand(client, target, { requests: groups.list() });
  }
}

interface DemandTarget {
  readonly namespace: string;
  readonly name: string;
  /** Milliseconds since the epoch. */
  readonly expiresAt: number;
  readonly mayExist: boolean;
}

export async function writeDemand(client: Writer, target: DemandTarget, spec: AllocationDemand["spec"]): Promise<void> {
  const { namespace, name, expiresAt, mayExist } = target;
  const demand: AllocationDemand = {
    apiVersion: COORDINATION_API_VERSION,
    kind: ALLOCATIONDEMANDS.kind,
    metadata: { namespace, name, labels: expiryLabels(expiresAt) },
    spec,
  };
  const patch = { type: "merge", patch: demand as unknown as JsonObject } as const;
  const patched = mayExist && (await unlessNotFound(client.patch(ALLOCATIONDEMANDS, namespace, name, patch)));
  if (!patched) await client.create(ALLOCATIONDEMANDS, demand);
}
