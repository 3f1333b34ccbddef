/**
 * How long fleets do not scale during a switch from Agones, on real Pods. The baseline is the same pause while Stadion's
 * controllers restart. It needs the real Agones (`agones-release.ts`), because the stand-in keeps working under Stadion's roles.
 * Takes `--runs`, `--phases two-controllers,one-controller`, and `--baseline` to alternate with another checkout's chart.
 */
import { join } from "node:path";
import { realAgonesVersion } from "#tests/kubernetes/pod-cluster/agones-release.ts";
import { run } from "#tests/kubernetes/pod-cluster/commands.ts";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { CHART } from "../../tools/chart/files.ts";
import { type Benchmark, BenchmarkSkipped, type Figure, selectPhases } from "../figure.ts";

const CONTROLLERS = { "two-controllers": "2", "one-controller": "1" } as const;

export const benchmark: Benchmark = async (report, options) => {
  const phases = selectPhases(["two-controllers", "one-controller"], options);
  const missing = [...missingRequirements(), ...(realAgonesVersion() ? [] : ["AGONES_CHART"])];
  if (missing.length > 0) throw new BenchmarkSkipped(`needs ${missing.join(", ")}`);
  const charts = new Map([["switch", CHART]]);
  if (options.baseline) charts.set("baseline-switch", join(options.baseline, "deploy/helm/stadion"));
  const client = [process.execPath, join(import.meta.dirname, "switch-client.ts")];
  return withTemporaryCluster(async (sandbox) => {
    const figures: Figure[] = [];
    for (const phase of phases)
      for (let round = 0; round < (options.runs ?? 1); round++)
        for (const [prefix, chart] of charts) {
          const name = `${prefix}-${phase}`;
          const output = await run(sandbox.inNetwork([...client, chart, CONTROLLERS[phase]]));
          report(`${name} ${output.trim()}`);
          const { switchMs, restartMs } = JSON.parse(output);
          figures.push({ name, value: switchMs, unit: "ms", against: restartMs, target: null });
        }
    return figures;
  });
};
