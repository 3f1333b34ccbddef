/**
 * The time from creating one GameServer of Agones' Go example until it is Ready, on an idle node that has the images. Stadion and Agones
 * each have a cluster, and take turns with a plain Pod. `--servers` is the number of starts of each (default 20).
 * Needs what `npm run test:kubernetes` needs, `AGONES_EXAMPLE_GAME` (`agones-example.ts`) and the real Agones (`agones-release.ts`).
 * The targets are for Kubernetes 1.37.
 *
 * - `pod-start-median`, `pod-start-slowest`: against Agones. With the suffix `-pod`, against the time until a plain Pod runs.
 * - `pod-start-retried`, `agones-pod-start-retried`: the games whose first connection to the sidecar failed, against all games.
 */
import { AGONES_EXAMPLE } from "#tests/kubernetes/pod-cluster/agones-example.ts";
import { realAgonesVersion } from "#tests/kubernetes/pod-cluster/agones-release.ts";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { type Benchmark, BenchmarkSkipped } from "../figure.ts";
import { measureStarts, prepareStarts } from "./single-starts.ts";

export const benchmark: Benchmark = async (report, { servers: [rounds = 20] = [] }) => {
  const [missing, game] = [missingRequirements(), AGONES_EXAMPLE];
  if (missing.length > 0) throw new BenchmarkSkipped(`needs ${missing.join(", ")}`);
  if (!game || !realAgonesVersion()) throw new BenchmarkSkipped("needs AGONES_EXAMPLE_GAME and AGONES_CHART");
  return withTemporaryCluster((stadion) =>
    withTemporaryCluster(async (agones) => {
      await prepareStarts(stadion, "stadion", game);
      await prepareStarts(agones, "agones", game);
      return measureStarts({ stadion, agones }, rounds, report);
    }),
  );
};
