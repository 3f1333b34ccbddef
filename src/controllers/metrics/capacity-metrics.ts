import { Gauge, type Registry } from "prom-client";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { buffersOf } from "#api/autoscaling/buffers.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { actingAutoscaler } from "#rules/fleet/acting-autoscaler.ts";
import { eligibilityOf } from "#rules/gameserver/eligibility.ts";
import { type NodeTaints, nodeAvailability } from "#rules/gameserver/leaving-node.ts";
import { readMatch } from "#rules/match/read.ts";
import type { Clock } from "#runtime/clock.ts";
import { fillOf } from "../fleetautoscaler/decide-avoided.ts";
import { effectivePolicy } from "../fleetautoscaler/decide-behavior.ts";
import { type ControllerInformers, serversOfFleet } from "../informers.ts";
import { autoscalerLabels } from "./autoscaler-samples.ts";

interface CapacitySources extends Omit<ControllerInformers, "pods"> {
  readonly autoscalers: Informer<FleetAutoscaler>;
  readonly taints?: NodeTaints;
  readonly clock: Clock;
}

/** The gauges that tell alerts whether a fleet has run out, whichever unit its policy counts in. */
export function capacityMetrics(registry: Registry, sources: CapacitySources): void {
  const { autoscalers, fleets, nodes, taints, clock } = sources;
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

  const isJoinable = (server: GameServer): boolean => {
    if (server.status?.state !== "Allocated" || readMatch(server).world) return false;
    const node = nodes.lister.get(server.status.nodeName ?? "");
    return eligibilityOf(server, node ? nodeAvailability(node, taints) : "Available", undefined).rank !== "Never";
  };
  new Gauge({
    name: "stadion_fleet_joinable_slots",
    help: "Free slots on Allocated game servers that take new players. Only for fleets with a Counter or List policy",
    labelNames: ["name", "namespace"],
    registers: [registry],
    collect() {
      this.reset();
      const byFleet = Map.groupBy(
        autoscalers.lister.list(),
        ({ metadata, spec }) => `${metadata.namespace}/${spec.fleetName}`,
      );
      for (const [key, own] of byFleet) {
        const [fleet, acting] = [fleets.lister.get(key), actingAutoscaler(own, clock.now())];
        if (!fleet || !acting) continue;
        // A webhook in a chain has no unit, so its fallback's applies.
        const unit = [effectivePolicy(acting) ?? {}, acting.spec.policy].flatMap(buffersOf)[0]?.unit;
        if (!unit || unit.kind === "server") continue;
        const free = serversOfFleet(sources, fleet)
          .filter(isJoinable)
          .flatMap(({ status }) => fillOf(unit.kind, status, unit.key) ?? [])
          .reduce((sum, { count, capacity }) => sum + Math.max(0, Number(capacity - count)), 0);
        this.set({ name: fleet.metadata.name, namespace: fleet.metadata.namespace }, free);
      }
    },
  });
}
