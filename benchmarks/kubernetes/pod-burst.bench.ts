/**
 * A burst of 40 allocations through the aggregated API, on a one-node cluster with real Pods and sidecars and the chart's two extensions
 * replicas. Needs what `npm run test:kubernetes` needs.
 *
 * `pod-burst`: the time for each allocation, against 40 PUTs at once of the same GameServers. Both are medians of five bursts.
 * `pod-match-api-server-cpu`: the API server's CPU time for each of 40 matches that are allocated, ended and replaced. It includes the
 * requests of the kubelet, the scheduler and the sidecars.
 */
import { join } from "node:path";
import { run } from "#tests/kubernetes/pod-cluster/commands.ts";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { type Benchmark, BenchmarkSkipped } from "../figure.ts";

export const benchmark: Benchmark = async () => {
  const missing = missingRequirements();
  if (missing.length > 0) throw new BenchmarkSkipped(`needs ${missing.join(", ")}`);
  return withTemporaryCluster(async (sandbox) => {
    const client = join(import.meta.dirname, "burst-client.ts");
    const { allocationMs, putMs, matchCpuMs } = JSON.parse(await run(sandbox.inNetwork([process.execPath, client])));
    return [
      { name: "pod-burst", value: allocationMs, unit: "ms", against: putMs, target: 1.25 },
      { name: "pod-match-api-server-cpu", value: matchCpuMs, unit: "ms", against: 0, target: null },
    ];
  });
};
