/**
 * Allocations from 40 servers through the aggregated API, on a one-node cluster with real Pods and sidecars and the chart's two extensions
 * replicas. Needs what `npm run test:kubernetes` needs.
 *
 * `pod-burst`: the time for each allocation, against 40 PUTs at once of the same GameServers. Both are medians of five bursts.
 * `pod-match-api-server-cpu`: the API server's CPU time for each of 40 matches that are allocated, ended and replaced. It includes the
 * requests of the kubelet, the scheduler and the sidecars.
 *
 * With the real Agones (`agones-release.ts`), the systems run in turn, `--runs` times, and Agones is the baseline of the figures below.
 * Each is repeated with the suffix `-tuned`, against Agones with an `allocationBatchWaitTime` of 5 ms.
 *
 * - `pod-allocation-alone`: the median time of one caller's allocations.
 * - `pod-allocation-burst`: the time for each of 40 allocations at once. A refused one is repeated.
 * - `pod-increment`: the time for each success, when 256 callers try 1,500 counter increments. `pod-increments-refused` counts the rest.
 */
import { join } from "node:path";
import { realAgonesVersion } from "#tests/kubernetes/pod-cluster/agones-release.ts";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { type Benchmark, BenchmarkSkipped, type Figure } from "../figure.ts";
import type { BurstResult } from "./burst-client.ts";
import { alternate, runClient } from "./systems.ts";

export const benchmark: Benchmark = async (report, { runs = 1 }) => {
  const missing = missingRequirements();
  if (missing.length > 0) throw new BenchmarkSkipped(`needs ${missing.join(", ")}`);
  return withTemporaryCluster(async (sandbox) => {
    const client = join(import.meta.dirname, "burst-client.ts");
    const systems = realAgonesVersion() ? ["stadion", "agones", "agones-tuned"] : ["stadion"];
    const of = await alternate(systems, runs, report, (system) =>
      runClient<BurstResult>(sandbox, [client, system], report),
    );
    const compared = (name: string, field: keyof BurstResult, unit: Figure["unit"] = "ms"): Figure[] => {
      const figure = { name, value: of("stadion", field), unit, against: of("agones", field), target: null };
      const against = of("agones-tuned", field);
      return systems.length > 1 ? [figure, { ...figure, name: `${name}-tuned`, against }] : [figure];
    };
    return [
      { name: "pod-burst", value: of("stadion", "burstMs"), unit: "ms", against: of("stadion", "putMs"), target: 1.25 },
      ...compared("pod-match-api-server-cpu", "matchCpuMs"),
      ...compared("pod-allocation-alone", "aloneMs"),
      ...compared("pod-allocation-burst", "burstMs"),
      ...compared("pod-increment", "incrementMs"),
      ...compared("pod-increments-refused", "refused", "requests"),
    ];
  });
};
