/**
 * Matches that end at once, with real Pods of a small native game and its sidecar on a one-node cluster. Needs what
 * `npm run test:kubernetes` needs, and a C compiler. `--phases` selects among these:
 *
 * - `turnover`: 20 servers with `maxMatches: 100`, against the same fleet without `reuse`. `reuse-match-time` is the inverse of the matches
 *   a second, and `reuse-match-cpu` covers every process of the cluster. `reuse-match-requests` counts all API requests but watches and
 *   leases, against a limit of five. All three include the servers' replacement. `replaced-match-time` and `replaced-match-cpu` are
 *   for the fleet without `reuse`, and `ready-again-match-time` and `ready-again-match-cpu` for a game that calls `Ready()` again.
 *   The baseline of those four is the real Agones, if it is available (`agones-release.ts`). With the suffix `-tuned`, it has short allocation batches.
 * - `growth`: one server hosts 1,000 matches. `reuse-match-writes` counts the writes to it, against a limit of four. The runner's and the
 *   sidecar's anonymous memory at the end is compared with that after 300 matches, and `reuse-runner-resident` with a limit of 4 MB.
 * - `autoscaler`: `reuse-new-pods` against the matches, under a Buffer autoscaler with its defaults and steady demand.
 */
import { join } from "node:path";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { goVersion } from "../../tools/images/runner.ts";
import { type Benchmark, BenchmarkSkipped, type Figure, selectPhases } from "../figure.ts";
import { runClient } from "./systems.ts";

export const benchmark: Benchmark = async (report, options) => {
  const phases = selectPhases(["turnover", "growth", "autoscaler"], options);
  const missing = [...missingRequirements(), ...(onPath("cc") ? [] : ["cc"]), ...(goVersion() ? [] : ["Go"])];
  if (missing.length > 0) throw new BenchmarkSkipped(`needs ${missing.join(", ")}`);
  const client = [join(import.meta.dirname, "reuse-client.ts"), ...phases];
  return withTemporaryCluster((sandbox) => runClient<Figure[]>(sandbox, client, report));
};
