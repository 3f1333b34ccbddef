/** What the controller makes of its settings. */
import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { formatDuration } from "#api/meta/duration.ts";
import { parseAdditionalRanges, portRanges } from "#controllers/ports/port-range.ts";
import type { ControllersOptions } from "#manager/controllers.ts";
import type { Config } from "#runtime/config.ts";
import type { CONTROLLER } from "./settings-kubernetes.ts";
import { nodeTaints } from "./settings-nodes.ts";
import { sidecarResources } from "./sidecar-resources.ts";
import { version } from "./version.ts";

/** The same Lease as Agones uses, so that only one controller of either project leads during a migration. */
export const CONTROLLER_LEASE = "agones-controller-lock";

/** Throws if a setting is invalid. */
export function controllerOptions(
  config: Config<typeof CONTROLLER.options>,
): Omit<ControllersOptions, "client" | "clock" | "log"> {
  const gates = parseFeatureGates(config.featureGates);
  const additional = gates.PortRanges ? parseAdditionalRanges(config.additionalPortRanges) : undefined;
  const ranges = portRanges({ min: config.minPort, max: config.maxPort }, additional);
  const resources = sidecarResources(config);
  return {
    gates,
    ranges,
    portSetting: "a wider range from --min-port to --max-port",
    workers: config.numWorkers,
    taints: nodeTaints(config),
    consolidateAfterMs: config.consolidateAfter,
    historyLimit: config.matchHistoryLimit,
    logUrl: config.logUrl,
    systemNamespace: config.podNamespace,
    pod: {
      version,
      sidecar: {
        image: config.sidecarImage,
        alwaysPull: config.alwaysPullSidecar,
        resources,
        runAsUser: config.sidecarRunAsUser,
        ...(Object.keys(config.sidecarSecurityContext).length > 0 && {
          securityContext: config.sidecarSecurityContext,
        }),
        stateVolume: true,
        maxListItems: config.maxListItems,
        requestsRateLimit: formatDuration(config.sidecarRequestsRateLimit),
      },
      runnerImage: config.runnerImage,
      serviceAccount: config.sdkServiceAccount,
      recordOutput: config.recordOutput,
    },
    limits: {
      maxCreations: config.maxGameServerCreationsPerBatch,
      maxDeletions: config.maxGameServerDeletionsPerBatch,
      creationParallelism: config.maxCreationParallelism,
      deletionParallelism: config.maxDeletionParallelism,
      maxPending: config.maxPodPendingCount,
    },
  };
}
