/**
 * `npm run bench [-- NAME… OPTION…]` runs all benchmarks, or those named, and prints one JSON line for each figure. Progress goes to
 * standard error. It exits with 1 if a benchmark throws, but not for a missed target. `BenchmarkOptions` lists the options.
 */
import { globSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { bundle } from "../tools/build/bundle.ts";
import { type Benchmark, type BenchmarkOptions, BenchmarkSkipped, figureLine } from "./figure.ts";

const MAX_SEEDS = 1000;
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
    seeds: { type: "string" },
    batch: { type: "string" },
    "no-safeguards": { type: "boolean" },
    virtual: { type: "boolean" },
    save: { type: "string" },
  },
});

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function seedsIn(range: string): readonly number[] {
  const [, first, last = first] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(range) ?? [];
  const length = Number(last) - Number(first) + 1;
  if (length >= 1 && length <= MAX_SEEDS) return Array.from({ length }, (_, index) => Number(first) + index);
  return refuse(`--seeds must be a number, or a range FIRST-LAST of at most ${MAX_SEEDS} numbers, not "${range}"`);
}

const absolute = (path: string | undefined): string | undefined => path && resolve(process.env.INIT_CWD ?? "", path);
const options: BenchmarkOptions = {
  servers: values.servers?.split(",").map(Number),
  baseline: absolute(values.baseline),
  phases: values.phases?.split(","),
  runs: Number(values.runs),
  profile: absolute(values.profile),
  kubeconfig: absolute(values.kubeconfig),
  seeds: values.seeds === undefined ? undefined : [...new Set(values.seeds.split(",").flatMap(seedsIn))],
  batch: values.batch === undefined ? undefined : Number(values.batch),
  withoutSafeguards: values["no-safeguards"],
  isVirtual: values.virtual,
  save: absolute(values.save),
};
if (options.servers?.some((count) => !Number.isInteger(count) || count < 1))
  refuse(`--servers must be positive integers separated by commas, not "${values.servers}"`);
for (const flag of ["runs", "batch"] as const)
  if (!/^[1-9]\d*$/.test(values[flag] ?? "1")) refuse(`--${flag} must be a positive integer, not "${values[flag]}"`);
for (const flag of ["kubeconfig", "save"] as const)
  if (values[flag] === "") refuse(`--${flag} must name a file, not ""`);
const unknown = wanted.filter((name) => !known.includes(name));
if (unknown.length > 0) refuse(`no benchmark is called ${unknown.join(", ")}; there are ${known.join(", ")}`);
if (values.virtual) {
  if (wanted.join() !== "bad-days")
    refuse(`--virtual works only with the benchmark bad-days, not with ${wanted.join(", ") || "all benchmarks"}`);
  for (const flag of ["kubeconfig", "baseline", "batch", "profile"] as const)
    if (values[flag] !== undefined)
      refuse(`--${flag} cannot be used with --virtual, which plays one day at a time in this process`);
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
