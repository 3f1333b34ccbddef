import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDeletable } from "#api/agones/gameserver/predicates.ts";
import {
  ALLOCATIONDEMANDS,
  type AllocationDemand,
  EXPIRES_LABEL,
  type WaitingRequests,
} from "#api/allocation/coordination.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { controllerOf } from "#api/meta/object.ts";
import { byName } from "#api/meta/object-order.ts";
import type { Client } from "#kube/client.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { BY_OWNER, type ControllerInformers } from "../informers.ts";
import { effectivePolicy, type FleetUsage, maxReplicas } from "./decide-behavior.ts";
import { decideDemand, type FleetDemand, type ScalableFleet } from "./decide-demand.ts";
import type { FleetCapacities } from "./fleet-capacities.ts";

export interface WaitingDemandOptions {
  readonly client: Client;
  readonly informers: Pick<ControllerInformers, "fleets" | "gameServerSets" | "gameServers">;
  readonly autoscalers: Informer<FleetAutoscaler>;
  readonly capacities: FleetCapacities;
  readonly gates: FeatureGates;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The minimum interval at which a namespace's demand wakes its autoscalers, however many processes report it. */
const WAKE_INTERVAL_MS = 100;

/** Follows the waiting and refused requests that allocating processes report, and attributes them to autoscaled fleets. */
export class WaitingDemand {
  readonly informer: Informer<AllocationDemand>;
  readonly #options: WaitingDemandOptions;
  readonly #wake: (fleetKey: string) => void;
  /** Allocated and Reserved servers by the UID of their set. The status of a set lags during a burst. */
  readonly #inUseBySet = new Map<string | undefined, number>();
  /** Namespaces within their minimum interval, and whether their demand has changed again. */
  readonly #resting = new Map<string | undefined, boolean>();

  /** `wake` is called with the key of each fleet that requests are waiting for, and `refused` with new refusals. */
  constructor(
    options: WaitingDemandOptions,
    wake: (fleetKey: string) => void,
    refused: (fleetKey: string, demand: FleetDemand) => void,
  ) {
    const { client, informers, clock, log } = options;
    this.#options = options;
    this.#wake = wake;
    this.informer = createInformer(client, ALLOCATIONDEMANDS, { clock, log });
    const changed = ({ metadata: { namespace }, spec }: AllocationDemand): void => {
      if (!spec.refused) this.#changed(namespace);
      // The first list holds refusals of any age.
      else if (this.informer.synced)
        for (const [fleet, demand] of this.#attribute(namespace, spec.refused))
          refused(`${namespace}/${fleet}`, demand);
    };
    this.informer.addHandler({ add: changed, update: changed });
    informers.gameServers.addHandler({
      add: (server) => this.#count(server, 1),
      update: (server, old) => {
        this.#count(server, 1);
        this.#count(old, -1);
      },
      delete: (old) => this.#count(old, -1),
    });
  }

  usageOf(fleet: Fleet): FleetUsage & { readonly demand: FleetDemand | undefined } {
    const { namespace, name = "" } = fleet.metadata;
    const demand = this.#needed(namespace).get(name);
    const reported = this.#options.capacities.reported(fleet);
    return { fleet: reported, inUse: () => this.#inUse(fleet), waiting: demand?.servers ?? 0, demand };
  }

  #needed(namespace: string | undefined): ReadonlyMap<string, FleetDemand> {
    const { clock } = this.#options;
    const requests = this.informer.lister
      .list()
      .filter(
        ({ metadata }) =>
          metadata.namespace === namespace && Number(metadata.labels?.[EXPIRES_LABEL]) * 1000 > clock.now(),
      )
      .flatMap(({ spec }) => spec.requests);
    return this.#attribute(namespace, requests);
  }

  #attribute(namespace: string | undefined, requests: readonly WaitingRequests[]): ReadonlyMap<string, FleetDemand> {
    const { autoscalers, gates } = this.#options;
    if (requests.length === 0) return new Map();
    const own = autoscalers.lister.list().filter(({ metadata }) => metadata.namespace === namespace);
    return decideDemand(
      requests,
      own.sort(byName).flatMap((autoscaler) => this.#scalable(autoscaler) ?? []),
      gates,
    );
  }

  #scalable(autoscaler: FleetAutoscaler): ScalableFleet | undefined {
    const { metadata, spec, status } = autoscaler;
    const fleet = this.#options.informers.fleets.lister.get(`${metadata.namespace}/${spec.fleetName}`);
    if (!fleet || status?.ableToScale === false || conditionOf(status?.conditions, "ScalingActive")?.status === "False")
      return undefined;
    const reported = this.#options.capacities.reported(fleet);
    const max = maxReplicas(effectivePolicy(autoscaler), reported) ?? Number.POSITIVE_INFINITY;
    return { fleet, reported, headroom: max - this.#inUse(fleet), lacksNodes: this.#setsOf(fleet).some(lacksNodes) };
  }

  #setsOf({ metadata: { uid = "" } }: Fleet): readonly GameServerSet[] {
    return this.#options.informers.gameServerSets.lister.byIndex(BY_OWNER, uid);
  }

  #inUse(fleet: Fleet): number {
    return this.#setsOf(fleet).reduce((sum, { metadata }) => sum + (this.#inUseBySet.get(metadata.uid) ?? 0), 0);
  }

  #count(server: GameServer, by: 1 | -1): void {
    if (isDeletable(server)) return;
    const set = controllerOf(server)?.uid;
    const count = (this.#inUseBySet.get(set) ?? 0) + by;
    if (count > 0) this.#inUseBySet.set(set, count);
    else this.#inUseBySet.delete(set);
  }

  #changed(namespace: string | undefined): void {
    const isResting = this.#resting.has(namespace);
    this.#resting.set(namespace, isResting);
    if (isResting) return;
    this.#options.clock.after(WAKE_INTERVAL_MS, () => {
      const hasChanged = this.#resting.get(namespace);
      this.#resting.delete(namespace);
      if (hasChanged) this.#changed(namespace);
    });
    for (const fleet of this.#needed(namespace).keys()) this.#wake(`${namespace}/${fleet}`);
  }
}
