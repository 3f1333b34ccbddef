/** `npm run generate -- NAME [--verify]`: rewrites one group of generated files. `--verify` only reports stale files. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { dispatch } from "./dispatch.ts";

/** A program of its own, because `benchmarks/` imports `tools/`. */
async function drawComparison(): Promise<void> {
  const program = join(import.meta.dirname, "..", "benchmarks", "comparison", "generate.ts");
  process.exitCode = spawnSync(process.execPath, [program, ...process.argv.slice(2)], { stdio: "inherit" }).status ?? 1;
}

await dispatch("generate", {
  chart: () => import("./generate-chart.ts"),
  comparison: drawComparison,
  kinds: () => import("./generate-kinds.ts"),
  kubernetes: () => import("./generate-kubernetes-tables.ts"),
  proto: () => import("./generate-proto.ts"),
  reference: () => import("./generate-reference.ts"),
});
