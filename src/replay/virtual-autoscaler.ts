/** Presents a virtual fleet to the controller's own decision code. Times are in seconds. */
import { featureGates } from "#api/agones/feature-gates.ts";
import type { Fleet, FleetStatus } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type BufferUnit, buffersOf, describeUnit, simplePolicies, unitsOf } from "#api/autoscaling/buffers.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { ChainEntry } from "#api/autoscaling/policy.ts";
import { AdaptiveBuffer, slackOf } from "#controllers/fleetautoscaler/adaptive-buffer.ts";
import { copiesOf, type Fill, fillOf } from "#controllers/fleetautoscaler/decide-avoided.ts";
import { boundsOf, decideBehavior, type Recommendation } from "#controllers/fleetautoscaler/decide-behavior.ts";
import { decidePolicy, linksOf } from "#controllers/fleetautoscaler/decide-policy.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { type MissesAtLimit, SimulationError } from "./model.ts";
import type { VirtualFleet } from "./virtual-fleet.ts";

const GATES = featureGates();
const NO_NODES = new Map();
const NO_FLEET: Fleet = {
  apiVersion: "agones.dev/v1",
  kind: "Fleet",
  metadata: {},
  spec: { template: { spec: { template: { spec: { containers: [] } } } } },
};

export class VirtualAutoscaler {
  /** The matches that a server can host, for a Counter or List policy. */
  readonly slots: number | undefined;
  readonly adaptive: AdaptiveBuffer | undefined;
  /** The number of matches at which an adaptive buffer has drained. */
  drainThreshold = Number.POSITIVE_INFINITY;
  /** The limits that the last decision reached. */
  readonly reached: Record<keyof MissesAtLimit, boolean> = { maximum: false, maxBufferSize: false };
  readonly #autoscaler: FleetAutoscaler;
  readonly #fleet: Fleet;
  readonly #unit: BufferUnit;
  readonly #fresh: Fill = { count: 0n, capacity: 1n };
  readonly #idleServer: GameServer;
  readonly #links: ReturnType<typeof linksOf>;
  #history: readonly Recommendation[] | undefined;

  constructor(autoscaler: FleetAutoscaler, fleet: Fleet | undefined) {
    const { policy, behavior, fleetName } = autoscaler.spec;
    const external = simplePolicies(policy).find(({ type }) => type === "Webhook" || type === "Wasm");
    if (external)
      throw new SimulationError(
        `a ${external.type} policy cannot be simulated, because it runs your own code, which may depend on real time and other services`,
      );
    const buffers = buffersOf(policy);
    const unit = buffers[0]?.unit;
    if (!unit) throw new SimulationError("the policy has no Buffer, Counter or List entry");
    if (unitsOf(buffers).length > 1)
      throw new SimulationError(`a chain that counts ${unitsOf(buffers).join(" and ")} cannot be simulated`);
    this.#autoscaler = autoscaler;
    this.#fleet = fleet ?? NO_FLEET;
    this.#unit = unit;
    this.#links = linksOf(policy, GATES);
    const { spec } = this.#fleet.spec.template;
    const { counters, lists } = spec;
    this.#idleServer = { ...NO_FLEET, kind: "GameServer", spec, status: { state: "Ready", counters, lists } };
    if (behavior?.adaptiveBuffer) this.adaptive = new AdaptiveBuffer(0);
    if (unit.kind === "server") return;
    const fresh = fillOf(unit.kind, spec, unit.key);
    if (!fresh || fresh.capacity <= fresh.count)
      throw new SimulationError(
        fleet
          ? `the template of Fleet ${fleetName} has no free capacity in ${describeUnit(unit)}`
          : `the capacity of ${describeUnit(unit)} is unknown; add Fleet ${fleetName} to the file`,
      );
    this.#fresh = fresh;
    this.slots = Number(fresh.capacity - fresh.count);
  }

  /** The fleet's new size. It keeps its size while no schedule is active. `date` is in milliseconds since the epoch. */
  decide(virtual: VirtualFleet, waitingRequests: number, now: number, date: number): number {
    const autoscaler = this.#autoscaler;
    const { behavior } = autoscaler.spec;
    const adaptive =
      behavior?.adaptiveBuffer && this.adaptive?.decide(now * 1000, behavior.adaptiveBuffer, waitingRequests);
    const { apiVersion, kind, metadata, spec } = this.#fleet;
    const { template, scheduling } = spec;
    const fleet: Fleet = {
      apiVersion,
      kind,
      metadata,
      spec: { template, scheduling, replicas: virtual.replicas },
      status: this.#statusOf(virtual),
    };
    // Policies look only at the servers that they may remove.
    const idle = virtual.ready + virtual.unready;
    const view = { fleet, groups: () => (idle > 0 ? [copiesOf(this.#idleServer, idle)] : []), nodes: NO_NODES };
    const waiting = { servers: Math.ceil(waitingRequests / virtual.slots), requests: [{ count: waitingRequests }] };
    const context = { view, gates: GATES, now: date, bounds: boundsOf(autoscaler, adaptive?.size), waiting };
    this.drainThreshold = Number.POSITIVE_INFINITY;
    this.reached.maximum = false;
    this.reached.maxBufferSize = adaptive !== undefined && adaptive.size === behavior?.adaptiveBuffer?.maxBufferSize;
    for (const link of this.#links) {
      const decision = explained(() => decidePolicy(link, context));
      if (decision.type !== "size") continue;
      if (adaptive) this.drainThreshold = virtual.matches + slackOf(adaptive, decision.size.buffer);
      const evaluation = {
        type: "sized",
        size: decision.size,
        policy: link.type,
        chainId: (link as ChainEntry).id ?? "",
      } as const;
      const usage = { fleet, inUse: () => virtual.allocated, waiting: waiting.servers };
      const { size, history } = decideBehavior(autoscaler, evaluation, usage, this.#history, now * 1000);
      this.#history = history;
      this.reached.maximum = size.limit === "maximum";
      return size.replicas;
    }
    return virtual.replicas;
  }

  #statusOf({ allocated, ready, unready, matches }: VirtualFleet): FleetStatus {
    const replicas = allocated + ready + unready;
    const status = { replicas, readyReplicas: ready, allocatedReplicas: allocated };
    if (this.#unit.kind === "server") return status;
    const { count, capacity } = this.#fresh;
    const totals = {
      [this.#unit.key]: {
        count: count * BigInt(replicas) + BigInt(matches),
        capacity: capacity * BigInt(replicas),
        allocatedCount: count * BigInt(allocated) + BigInt(matches),
      },
    };
    return { ...status, counters: totals, lists: totals };
  }
}

/** Admission does not validate a policy inside a schedule, so it can still fail here. */
function explained<T>(decide: () => T): T {
  try {
    return decide();
  } catch (error) {
    throw new SimulationError(`the policy failed: ${messageOf(error)}`, { cause: error });
  }
}
