/** Feeds each adaptive buffer with what its fleet's servers do. Fleets without one cost a map lookup for each event. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted, isStarting } from "#api/agones/gameserver/predicates.ts";
import { type BufferUnit, buffersOf, describeUnit } from "#api/autoscaling/buffers.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { memberOf } from "#api/meta/json.ts";
import { objectKey } from "#api/meta/object.ts";
import { isRetired } from "#rules/gameserver/drain.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { isClosedToBackfills } from "#rules/match/marks.ts";
import type { Clock } from "#runtime/clock.ts";
import { BY_FLEET, type ControllerInformers, fleetKeyOf } from "../informers.ts";
import { AdaptiveBuffer, type AdaptiveDecision, type Supply, slackOf } from "./adaptive-buffer.ts";
import { fillOf } from "./decide-avoided.ts";
import { amountOf, type FleetDemand } from "./decide-demand.ts";

export interface FleetActivityOptions {
  readonly informers: Pick<ControllerInformers, "fleets" | "gameServers">;
  readonly clock: Clock;
}

/** How late the report of a refusal can arrive. */
const REFUSAL_DELAY_MS = 3000;

interface Followed {
  /** The key of the autoscaler. */
  readonly owner: string;
  /** Changes when the measurements no longer apply. */
  readonly identity: string;
  readonly unit: BufferUnit;
  readonly buffer: AdaptiveBuffer;
  /** When the servers that are starting were first seen, by UID. Undefined for those that were already there. */
  readonly starting: Map<string | undefined, number | undefined>;
  /** Available capacity on running servers. */
  free: number;
  ready: number;
  /** When the fleet last had no Ready server. */
  lackedReadyAt: number;
  /** The last request was refused, so what is free is of no use to it. */
  refusing: boolean;
  /** The amount in use at which the buffer has drained. */
  drainThreshold: number;
}

export class FleetActivity {
  readonly #options: FleetActivityOptions;
  readonly #hurry: (autoscalerKey: string) => void;
  /** By key of the fleet. */
  readonly #followed = new Map<string, Followed>();

  /** `hurry` is called when an autoscaler should not wait for its next sync. */
  constructor(options: FleetActivityOptions, hurry: (autoscalerKey: string) => void) {
    this.#options = options;
    this.#hurry = hurry;
    options.informers.gameServers.addHandler({
      add: (server) => this.#changed(server, undefined),
      update: (server, old) => this.#changed(server, old),
      delete: (old) => this.#changed(undefined, old),
    });
    // Policies read the Fleet's status, so an evaluation before that shows the allocations would change nothing.
    options.informers.fleets.addHandler({
      update: (fleet) => {
        const followed = this.#followed.get(objectKey(fleet));
        if (followed && inUse(fleet, followed.unit) >= followed.drainThreshold) hurry(followed.owner);
      },
      delete: (fleet) => this.#followed.delete(objectKey(fleet)),
    });
  }

  /** Undefined unless the autoscaler has an adaptive buffer. The first call starts to follow the fleet. */
  decide(autoscaler: FleetAutoscaler, fleet: Fleet, waiting: FleetDemand | undefined): AdaptiveDecision | undefined {
    const spec = autoscaler.spec.behavior?.adaptiveBuffer;
    const unit = spec && buffersOf(autoscaler.spec.policy)[0]?.unit;
    if (!spec || !unit) return void this.#followed.delete(objectKey(fleet));
    const followed = this.#follow(autoscaler, fleet, unit);
    const now = this.#options.clock.monotonic();
    followed.buffer.setSupply(now, supplyOf(followed, fleet));
    return followed.buffer.decide(now, spec, waiting && followed.ready === 0 ? amountOf(waiting, unit) : 0);
  }

  /** Follows the drain of the buffer that a policy gave for `fleet`. It is larger than the decision's if the floor applies. */
  applied(fleet: Fleet, decision: AdaptiveDecision, buffer: number | undefined): void {
    const followed = this.#followed.get(objectKey(fleet));
    if (followed) followed.drainThreshold = inUse(fleet, followed.unit) + slackOf(decision, buffer);
  }

  refused(key: string, demand: FleetDemand): void {
    const followed = this.#followed.get(key);
    const now = this.#options.clock.monotonic();
    // A request that no Ready server suits is not helped by more of them.
    if (!followed || (followed.ready > 0 && now - followed.lackedReadyAt > REFUSAL_DELAY_MS)) return;
    followed.refusing = followed.ready === 0;
    followed.buffer.refused(now, amountOf(demand, followed.unit));
    this.#hurry(followed.owner);
  }

  /** The autoscaler was deleted, or no longer targets this fleet. */
  forget(autoscalerKey: string, key: string): void {
    if (this.#followed.get(key)?.owner === autoscalerKey) this.#followed.delete(key);
  }

  #follow(autoscaler: FleetAutoscaler, fleet: Fleet, unit: BufferUnit): Followed {
    const { informers, clock } = this.#options;
    const identity = `${autoscaler.metadata.uid} ${fleet.metadata.uid} ${describeUnit(unit)}`;
    const key = objectKey(fleet);
    const known = this.#followed.get(key);
    if (known?.identity === identity) return known;
    const servers = informers.gameServers.lister.byIndex(BY_FLEET, key);
    const running = servers.flatMap((server) => capacityOf(server, unit) ?? []);
    const followed: Followed = {
      owner: objectKey(autoscaler),
      identity,
      unit,
      buffer: new AdaptiveBuffer(clock.monotonic(), known ? undefined : autoscaler.status?.adaptiveBuffer),
      starting: new Map(servers.filter(isStarting).map(({ metadata }) => [metadata.uid, undefined])),
      free: running.reduce((sum, { free }) => sum + free, 0),
      ready: running.filter(({ isReady }) => isReady).length,
      lackedReadyAt: Number.NEGATIVE_INFINITY,
      refusing: false,
      drainThreshold: Number.POSITIVE_INFINITY,
    };
    this.#followed.set(key, followed);
    return followed;
  }

  /** A server that is relabelled or orphaned leaves its fleet's counts. */
  #changed(server: GameServer | undefined, old: GameServer | undefined): void {
    if (this.#followed.size === 0) return;
    const [from, to] = [old && fleetKeyOf(old), server && fleetKeyOf(server)];
    if (from !== undefined) this.#record(from, server, old);
    if (from === to || !server) return;
    if (from !== undefined) this.#record(from, undefined, server);
    if (to !== undefined) this.#record(to, server, undefined);
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split this function when you rewrite it
  #record(key: string, server: GameServer | undefined, old: GameServer | undefined): void {
    const followed = this.#followed.get(key);
    const metadata = (server ?? old)?.metadata;
    if (!followed || !metadata) return;
    const { buffer, starting, unit } = followed;
    const now = this.#options.clock.monotonic();
    const [before, after] = [old && capacityOf(old, unit), server && capacityOf(server, unit)];

    if (server && isStarting(server)) {
      if (!old || runOf(server) > runOf(old)) starting.set(metadata.uid, now);
    } else if (starting.has(metadata.uid)) {
      const since = starting.get(metadata.uid);
      starting.delete(metadata.uid);
      if (after) buffer.started(now, since === undefined ? undefined : (now - since) / 1000);
      else if (server?.status?.state === "Unhealthy" || server?.status?.state === "Error") buffer.startFailed(now);
    }

    const taken = before && after ? after.used - before.used : 0;
    if (taken > 0) buffer.served(now, taken);
    else if (taken < 0) buffer.returned(now, -taken);
    // A surplus is no loss. But slots vanish with a match, and a Packed fleet removes Ready servers before starting ones.
    else if (before?.free && !after && (old?.status?.state === "Allocated" || starting.size > 0))
      buffer.returned(now, -before.free);

    followed.free += (after?.free ?? 0) - (before?.free ?? 0);
    if (followed.ready === 0) followed.lackedReadyAt = now;
    followed.ready += (after?.isReady ? 1 : 0) - (before?.isReady ? 1 : 0);
    if (taken > 0 || followed.ready > 0) followed.refusing = false;
    const fleet = this.#options.informers.fleets.lister.get(key);
    if (fleet) buffer.setSupply(now, supplyOf(followed, fleet));
  }
}

function supplyOf({ free, refusing }: Followed, { spec, status }: Fleet): Supply {
  if (free > 0 && !refusing) return "available";
  return (spec.replicas ?? 0) > (status?.allocatedReplicas ?? 0) + (status?.reservedReplicas ?? 0) ? "awaited" : "none";
}

interface Capacity {
  readonly used: number;
  readonly free: number;
  readonly isReady: boolean;
}

/** Undefined unless the server is running. A Reserved server cannot be allocated but, as in the Buffer policy, is not in use. */
function capacityOf(server: GameServer, unit: BufferUnit): Capacity | undefined {
  if (!isActive(server) || isBeingDeleted(server)) return undefined;
  const state = server.status?.state;
  const isReady = state === "Ready";
  if (unit.kind === "server") return { used: state === "Allocated" ? 1 : 0, free: isReady ? 1 : 0, isReady };
  const { count = 0n, capacity = 0n } = fillOf(unit.kind, server.status, unit.key) ?? {};
  const isClosed = state === "Reserved" || isRetired(server) || isClosedToBackfills(server);
  // Sums of these must stay exact, and a counter's capacity can be 2^63.
  const free = isClosed ? 0 : Math.max(0, Math.min(2 ** 31, Number(capacity - count)));
  return { used: Number(count), free, isReady };
}

const inUse = ({ status }: Fleet, unit: BufferUnit): number =>
  unit.kind === "server"
    ? (status?.allocatedReplicas ?? 0)
    : Number(memberOf(unit.kind === "counter" ? status?.counters : status?.lists, unit.key)?.count ?? 0);
