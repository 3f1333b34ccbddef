import type { Controller } from "#kube/runtime/controller.ts";
import type { HealthChecks } from "#runtime/health.ts";

/** Agones' names for each queue's liveness checks. Dashboards and alerts depend on them. */
const CHECKS: Readonly<Record<string, readonly string[]>> = {
  "agones.dev.GameServerController": ["gameserver-workerqueue"],
  "agones.dev.GameServerControllerCreation": ["gameserver-creation-workerqueue"],
  "agones.dev.GameServerControllerDeletion": ["gameserver-deletion-workerqueue"],
  "agones.dev.HealthController": ["gameserver-health-workerqueue"],
  "agones.dev.MigrationController": ["gameserver-migration-workerqueue"],
  "agones.dev.MissingPodController": ["gameserver-missing-pod-workerqueue"],
  "agones.dev.SucceededController": ["gameserver-succeeded-workerqueue"],
  "stadion.dev.NodeLossController": ["gameserver-node-loss-workerqueue"],
  "stadion.dev.WorldController": ["gameserver-world-workerqueue"],
  "agones.dev.GameServerSetController": ["gameserverset-workerqueue", "gameserverset-allocationoverflow-workerqueue"],
  "agones.dev.FleetController": ["fleet-workerqueue"],
  "autoscaling.agones.dev.FleetAutoscalerController": ["fleetautoscaler-workerqueue"],
  "stadion.dev.ClaimController": ["claim-workerqueue"],
  "stadion.dev.LoadController": ["load-workerqueue"],
  "stadion.dev.DrainController": ["drain-workerqueue"],
  "stadion.dev.FleetHistoryController": ["fleet-history-workerqueue"],
  "stadion.dev.LifetimeController": ["lifetime-workerqueue"],
  "stadion.dev.ReuseController": ["reuse-workerqueue"],
};

/** Adds a liveness check per controller, which fails if workers are missing. It passes before the controller starts. */
export function watchWorkers(health: HealthChecks, controllers: readonly Controller[]): void {
  for (const controller of controllers)
    for (const check of CHECKS[controller.name] ?? [controller.name])
      health.addLiveness(check, () => {
        if (!controller.healthy()) throw new Error("some workers are not running");
      });
}
