import { Gauge, type Registry } from "@prometheus-io/client";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { buffersOf } from "#api/autoscaling/buffers.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { memberOf } from "#api/meta/json.ts";
import { controllerOf } from "#api/meta/object.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { actingAutoscaler } from "#rules/fleet/acting-autoscaler.ts";
import { eligibilityOf } from "#rules/gameserver/eligibility.ts";
import { type NodeTaints, nodeAvailability } from "#rules/gameserver/leaving-node.ts";
import { isClosedToBackfills } from "#rules/match/marks.ts";
import type { Clock } from "#runtime/clock.ts";
import { type CapacityKind, fillsOf, slotId } from "../fleetautoscaler/decide-avoided.ts";
import { boundsOf, effectivePolicy } from "../fleetautoscaler/decide-behavior.ts";
import { bufferOf } from "../fleetautoscaler/decide-size.ts";
import { BY_OWNER, type ControllerInformers } from "../informers.ts";
import { countServersOnNodes, Sums } from "../running-totals.ts";
import { autoscalerLabels } from "./autoscaler-samples.ts";

interface CapacitySources extends Omit<ControllerInformers, "pods"> {
  readonly autoscalers: Informer<FleetAutoscaler>;
  readonly taints?: NodeTaints;
  readonly clock: Clock;
}

/** The gauges that tell alerts whether a fleet has run out, whichever unit its policy counts in. */
export function capacityMetrics(registry: Registry, sources: CapacitySources): void {
  const { autoscalers, gameServerSets, taints } = sources;
  new Gauge({
    name: "stadion_autoscaler_at_maximum",
    help: "1 while maxReplicas or maxCapacity keeps a fleet smaller than its policy asks for",
    labelNames: ["name", "fleet_name", "namespace"],
    registers: [registry],
    collect() {
      this.reset();
      for (const autoscaler of autoscalers.lister.list()) {
        const limited = conditionOf(autoscaler.status?.conditions, "ScalingLimited");
        this.set(autoscalerLabels(autoscaler), limited?.reason === "AtMaximum" ? 1 : 0);
      }
    },
  });

  /** By the UID of the set, and the counter or list. */
  const joinable = new Sums();
  countServersOnNodes(
    sources,
    (node) => nodeAvailability(node, taints),
    (server, sign, node = "Available") => {
      if (server.status?.state !== "Allocated" || isClosedToBackfills(server)) return;
      if (eligibilityOf(server, node, undefined).rank === "Never") return;
      for (const [id, { count, capacity }] of fillsOf(server.status))
        if (capacity > count) joinable.add(`${controllerOf(server)?.uid} ${id}`, BigInt(sign) * (capacity - count));
    },
  );
  const slotGauge = (name: string, help: string, read: (fleet: SlotFleet) => number) =>
    new Gauge({
      name,
      help: `${help}. Only for fleets with a Counter or List policy`,
      labelNames: ["name", "namespace"],
      registers: [registry],
      collect() {
        this.reset();
        for (const each of slotFleets(sources)) {
          const { name, namespace } = each.fleet.metadata;
          this.set({ name, namespace }, read(each));
        }
      },
    });
  slotGauge("stadion_fleet_buffer_slots", "The free slots that a fleet's bufferSize asks for", bufferSlots);
  slotGauge(
    "stadion_fleet_joinable_slots",
    "Free slots on Allocated game servers that take new players",
    ({ fleet, kind, key }) =>
      gameServerSets.lister
        .byIndex(BY_OWNER, fleet.metadata.uid ?? "")
        .reduce((sum, { metadata }) => sum + joinable.of(`${metadata.uid} ${slotId(kind, key)}`), 0),
  );
}

interface SlotFleet {
  readonly fleet: Fleet;
  readonly autoscaler: FleetAutoscaler;
  readonly kind: CapacityKind;
  readonly key: string;
  readonly bufferSize: number | string;
}

/** The fleets whose acting autoscaler counts slots. */
function slotFleets({ autoscalers, fleets, clock }: CapacitySources): SlotFleet[] {
  const byFleet = Map.groupBy(
    autoscalers.lister.list(),
    ({ metadata, spec }) => `${metadata.namespace}/${spec.fleetName}`,
  );
  return [...byFleet].flatMap(([key, own]) => {
    const [fleet, autoscaler] = [fleets.lister.get(key), actingAutoscaler(own, clock.now())];
    if (!fleet || !autoscaler) return [];
    // A webhook in a chain has no unit, so its fallback's applies.
    const [buffer] = [effectivePolicy(autoscaler) ?? {}, autoscaler.spec.policy].flatMap(buffersOf);
    return buffer && buffer.unit.kind !== "server"
      ? { fleet, autoscaler, ...buffer.unit, bufferSize: buffer.bufferSize }
      : [];
  });
}

function bufferSlots({ fleet: { status }, autoscaler, kind, key, bufferSize }: SlotFleet): number {
  const inUse = memberOf(kind === "counter" ? status?.counters : status?.lists, key)?.allocatedCount ?? 0n;
  try {
    return Number(bufferOf(bufferSize, inUse, boundsOf(autoscaler, undefined)));
  } catch {
    // Admission does not validate a size inside a schedule. The autoscaler reports the error.
    return 0;
  }
}
