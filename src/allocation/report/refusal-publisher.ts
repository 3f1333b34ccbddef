import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { type DemandPublisherOptions, writeDemand } from "./demand-publisher.ts";
import { RequestGroups } from "./request-groups.ts";

/** The minimum time between two writes for a namespace. The first write is immediate. */
const INTERVAL_MS = 1000;
/** The object is left for the controller to delete, which saves two requests for each shortage. */
const LIFETIME_MS = 600_000;

/**
 * Reports requests that found no server, in namespaces where an autoscaler has an adaptive buffer. Each write holds the
 * refusals since the one before. A failed write is not repeated, because it may have been counted.
 */
export class RefusalPublisher implements InformerHandler<FleetAutoscaler> {
  readonly #options: DemandPublisherOptions;
  /** The number of adaptive buffers by namespace. */
  readonly #wanted = new Map<string | undefined, number>();
  /** By namespace. An entry exists while a write is due, running or less than an interval ago. */
  readonly #unreported = new Map<string, RequestGroups>();

  constructor(options: DemandPublisherOptions) {
    this.#options = options;
  }

  add(autoscaler: FleetAutoscaler): void {
    this.#count(autoscaler, 1);
  }

  update(autoscaler: FleetAutoscaler, old: FleetAutoscaler): void {
    this.#count(autoscaler, 1);
    this.#count(old, -1);
  }

  delete(old: FleetAutoscaler): void {
    this.#count(old, -1);
  }

  refused(namespace: string, spec: GameServerAllocationSpec): void {
    if (!this.#wanted.has(namespace)) return;
    if (!this.#unreported.has(namespace)) this.#options.clock.after(0, () => void this.#report(namespace));
    this.#unreported.getOrInsertComputed(namespace, () => new RequestGroups()).add(spec);
  }

  #count({ metadata: { namespace }, spec }: FleetAutoscaler, by: 1 | -1): void {
    if (!spec.behavior?.adaptiveBuffer) return;
    const count = (this.#wanted.get(namespace) ?? 0) + by;
    if (count > 0) this.#wanted.set(namespace, count);
    else this.#wanted.delete(namespace);
  }

  async #report(namespace: string): Promise<void> {
    const { client, clock, log, replica } = this.#options;
    const refused = this.#unreported.get(namespace)?.list() ?? [];
    if (refused.length === 0) return void this.#unreported.delete(namespace);
    this.#unreported.set(namespace, new RequestGroups());
    const target = { namespace, name: `${replica}-refused`, expiresAt: clock.now() + LIFETIME_MS, mayExist: true };
    await writeDemand(client, target, { requests: [], refused }).catch((error: unknown) =>
      log?.warn({ error, namespace }, "failed to report refused allocations to the autoscaler"),
    );
    clock.after(INTERVAL_MS, () => void this.#report(namespace));
  }
}
