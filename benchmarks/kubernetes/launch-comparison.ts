/** The phase `beside-agones` of `launch-day`. */
import { join } from "node:path";
import { realAgonesVersion } from "#tests/kubernetes/pod-cluster/agones-release.ts";
import { buildLastRelease } from "#tests/kubernetes/pod-cluster/last-release.ts";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { type Benchmark, BenchmarkSkipped, type Figure } from "../figure.ts";
import type { LaunchResult } from "./launch-client.ts";
import { alternate, runClient } from "./systems.ts";

const SERVERS = 2000;
const SYSTEMS = ["stadion", "agones-tuned", "released"];

export const compareLaunches: Benchmark = async (report, { runs = 1, profile }) => {
  const missing = [...missingRequirements(), ...(realAgonesVersion() ? [] : ["AGONES_CHART and AGONES_IMAGES"])];
  if (missing.length > 0) throw new BenchmarkSkipped(`the phase beside-agones needs ${missing.join(", ")}`);
  buildLastRelease();
  const client = join(import.meta.dirname, "launch-client.ts");
  // Each run gets a new cluster, because the API server slows down as the Events of earlier runs pile up.
  const of = await alternate(SYSTEMS, runs, report, (system) =>
    withTemporaryCluster((sandbox) =>
      runClient<LaunchResult>(sandbox, [client, system, `${SERVERS}`, ...(profile ? [profile] : [])], report),
    ),
  );
  const row = (name: string, field: keyof LaunchResult, target: number | null, system = "agones-tuned"): Figure => ({
    name: `launch-${name}`,
    value: of("stadion", field),
    unit: field.endsWith("Ms") ? "ms" : "requests",
    against: of(system, field),
    target,
  });
  return [
    row("scale-up", "scaleUpMs", 1 / 3),
    row("scale-down", "scaleDownMs", 1 / 2),
    row("rollout", "rolloutMs", 1 / 2.5),
    row("allocation", "allocationMs", null),
    row("allocation-against-release", "allocationMs", 1, "released"),
    row("allocations-refused", "refusals", null),
    row("match-api-server-cpu", "matchCpuMs", 0.4),
    row("match-requests", "matchRequests", null),
  ];
};
