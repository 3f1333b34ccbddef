/**
 * Stadion's SDK servers against Agones' sidecar, with real Pods of Agones' Go example on one node. The two systems are installed in turn.
 * Needs what `npm run test:kubernetes` needs, `AGONES_EXAMPLE_GAME` (`agones-example.ts`) and the real Agones (`agones-release.ts`).
 * `--phases` selects `node-localhost` or `sidecar`. It also takes `--runs`, and `--servers` (default 60). The figures are medians.
 * With `node-localhost`, a game costs its forwarder and its share of the node SDK server. Only that phase has targets.
 *
 * - `PHASE-start-cpu-N`: CPU time for each game, from creating the Fleet until 15 s after all are Ready.
 * - `PHASE-match-cpu-N`: CPU time for each game during a minute of a match, with a watch, a ping every 2 s and a new label every 10 s.
 * - `PHASE-memory-N`: anonymous memory for each game after that minute.
 * - `PHASE-ready-N`: time until all are Ready.
 */
import { join } from "node:path";
import { AGONES_EXAMPLE, loadAgonesExample } from "#tests/kubernetes/pod-cluster/agones-example.ts";
import { realAgonesVersion } from "#tests/kubernetes/pod-cluster/agones-release.ts";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { type Benchmark, BenchmarkSkipped, type Figure, selectPhases } from "../figure.ts";
import { alternate, runClient } from "../kubernetes/systems.ts";
import type { SdkCost } from "./sdk-cost-client.ts";

const FIGURES = [
  ["start-cpu", "startCpuMs", "ms", 0.8],
  ["match-cpu", "matchCpuMs", "ms", 1],
  ["memory", "memoryMb", "MB", 0.4],
  ["ready", "readyMs", "ms", 0.9],
] as const;

export const benchmark: Benchmark = async (report, options) => {
  const { servers = [60], runs = 1 } = options;
  const modes = selectPhases(["node-localhost", "sidecar"], options);
  const [missing, game] = [missingRequirements(), AGONES_EXAMPLE];
  if (missing.length > 0) throw new BenchmarkSkipped(`needs ${missing.join(", ")}`);
  if (!game || !realAgonesVersion()) throw new BenchmarkSkipped("needs AGONES_EXAMPLE_GAME and AGONES_CHART");
  const client = join(import.meta.dirname, "sdk-cost-client.ts");
  return withTemporaryCluster(async (sandbox) => {
    await loadAgonesExample(sandbox, game);
    const figures: Figure[] = [];
    for (const count of servers) {
      const of = await alternate([...modes, "agones"], runs, report, (system) =>
        runClient<SdkCost>(sandbox, [client, system, `${count}`], report),
      );
      for (const mode of modes)
        figures.push(
          ...FIGURES.map(([name, field, unit, target]) => ({
            name: `${mode}-${name}-${count}`,
            value: of(mode, field),
            unit,
            against: of("agones", field),
            target: mode === "sidecar" ? null : target,
          })),
        );
    }
    return figures;
  });
};
