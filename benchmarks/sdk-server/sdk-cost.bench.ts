/**
 * `node-localhost` against Agones and its sidecar, with real Pods of Agones' Go example on one node. The two systems are installed in turn.
 * Needs what `npm run test:kubernetes` needs, `AGONES_EXAMPLE_GAME` (`agones-example.ts`) and the real Agones (`agones-release.ts`).
 * Takes `--runs`, and `--servers` (default 60). The figures are medians. For Stadion, a game costs its forwarder and its share of the
 * node SDK server.
 *
 * - `sdk-start-cpu-N`: CPU time for each game, from creating the Fleet until 15 s after all are Ready.
 * - `sdk-match-cpu-N`: CPU time for each game during a minute of a match, with a watch, a ping every 2 s and a new label every 10 s.
 * - `sdk-memory-N`: anonymous memory for each game after that minute.
 * - `sdk-ready-N`: time until all are Ready.
 */
import { join } from "node:path";
import { AGONES_EXAMPLE, loadAgonesExample } from "#tests/kubernetes/pod-cluster/agones-example.ts";
import { realAgonesVersion } from "#tests/kubernetes/pod-cluster/agones-release.ts";
import { run } from "#tests/kubernetes/pod-cluster/commands.ts";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { type Benchmark, BenchmarkSkipped, type Figure, median } from "../figure.ts";
import type { SdkCost } from "./sdk-cost-client.ts";

const FIGURES = [
  ["start-cpu", "startCpuMs", "ms", 0.8],
  ["match-cpu", "matchCpuMs", "ms", 1],
  ["memory", "memoryMb", "MB", 0.4],
  ["ready", "readyMs", "ms", 0.9],
] as const;

export const benchmark: Benchmark = async (report, { servers = [60], runs = 1 }) => {
  const [missing, game] = [missingRequirements(), AGONES_EXAMPLE];
  if (missing.length > 0) throw new BenchmarkSkipped(`needs ${missing.join(", ")}`);
  if (!game || !realAgonesVersion()) throw new BenchmarkSkipped("needs AGONES_EXAMPLE_GAME and AGONES_CHART");
  const client = [process.execPath, join(import.meta.dirname, "sdk-cost-client.ts")];
  return withTemporaryCluster(async (sandbox) => {
    await loadAgonesExample(sandbox, game);
    const figures: Figure[] = [];
    for (const count of servers) {
      const costs: Record<"stadion" | "agones", SdkCost[]> = { stadion: [], agones: [] };
      for (let round = 0; round < runs; round++)
        for (const [system, results] of Object.entries(costs)) {
          const output = await run(sandbox.inNetwork([...client, system, `${count}`]));
          report(`${system} ${output.trim()}`);
          results.push(JSON.parse(output));
        }
      for (const [name, key, unit, target] of FIGURES) {
        const of = (results: readonly SdkCost[]): number => median(results.map((cost) => cost[key]));
        figures.push({
          name: `sdk-${name}-${count}`,
          value: of(costs.stadion),
          unit,
          against: of(costs.agones),
          target,
        });
      }
    }
    return figures;
  });
};
