/**
 * `npm run bench [-- NAME… OPTION…]` runs all benchmarks, or those named, and prints one JSON line for each figure. Progress goes to
 * standard error. It exits with 1 if a benchmark throws, but not for a missed target. `BenchmarkOptions` lists the options.
 */
import { globSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { bundle } from "../tools/build/bundle.ts";
import { type Benchmark, type BenchmarkOptions, BenchmarkSkipped, figureLine } from "./figure.ts";

const SUFFIX = ".bench.ts";
const files = new Map(
  globSync(`*/*${SUFFIX}`, { cwd: import.meta.dirname }).map((file) => [basename(file, SUFFIX), file]),
);
const known = [...files.keys()].sort();
const { values, positionals: wanted } = parseArgs({
  allowPositionals: true,
  options: {
    servers: { type: "string" },
    baseline: { type: "string" },
    phases: { type: "string" },
    runs: { type: "string", default: "1" },
    profile: { type: "string" },
    kubeconfig: { type: "string" },
  },
});
const absolute = (path: string | undefined): string | undefined => path && resolve(process.env.INIT_CWD ?? "", path);
const options: BenchmarkOptions = {
  servers: values.servers?.split(",").map(Number),
  baseline: absolute(values.baseline),
  phases: values.phases?.split(","),
  runs: Number(values.runs),
  profile: absolute(values.profile),
  kubeconfig: absolute(values.kubeconfig),
};
if (options.servers?.some((count) => !Number.isInteger(count) || count < 1)) {
  console.error(`--servers must be positive integers separated by commas, not "${values.servers}"`);
  process.exit(2);
}
if (!/^[1-9]\d*$/.test(values.runs)) {
  console.error(`--runs must be a positive integer, not "${values.runs}"`);
  process.exit(2);
}
if (values.kubeconfig === "") {
  console.error('--kubeconfig must name a file, not ""');
  process.exit(2);
}
const unknown = wanted.filter((name) => !known.includes(name));
if (unknown.length > 0) {
  console.error(`no benchmark is called ${unknown.join(", ")}; there are ${known.join(", ")}`);
  process.exit(2);
}

// Runs the exit handlers, which end child processes.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

// Measures the bundles that `npm start` runs.
const root = join(import.meta.dirname, "..");
await bundle(root, join(root, "dist"));
for (const name of wanted.length > 0 ? wanted : known) {
  try {
    const { benchmark } = (await import(`./${files.get(name)}`)) as { readonly benchmark: Benchmark };
    const figures = await benchmark((progress) => console.error(`${name}: ${progress}`), options);
    for (const figure of figures) console.log(figureLine(figure));
  } catch (error) {
    const isSkipped = error instanceof BenchmarkSkipped;
    console.error(`${name}:`, isSkipped ? error.message : error);
    // A run of all benchmarks may leave out those whose tools are missing.
    if (!isSkipped || wanted.length > 0) process.exitCode = 1;
  }
}
