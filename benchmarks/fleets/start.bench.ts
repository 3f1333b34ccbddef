/**
 * The time from the command to three Ready servers, in a new data folder.
 *
 * - `start`: `node tools/start.mjs`, which `npm start` runs, until it reports that the cluster is running. It does so
 *   once three quick-start servers are Ready. An earlier start has already built the bundles.
 * - `start-with-npm`: the same through `npm start`, including npm's own start-up.
 * - `start-first`: the first start of an installed tree, which bundles the sources.
 *
 * Baseline: five sequential runs of `node -e 0` on the pinned Node. Medians of interleaved runs.
 */
import { spawnSync } from "node:child_process";
import { cpSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { inFolder, ROOT, RunningCluster, START } from "../cluster.ts";
import { type Benchmark, median } from "../figure.ts";

const ROUNDS = 7;
const FIRST_ROUNDS = 3;

export const benchmark: Benchmark = async (report) => {
  const times = { bare: [] as number[], start: [] as number[], npm: [] as number[], first: [] as number[] };
  await timeToRun(START);
  for (let round = 1; round <= ROUNDS; round++) {
    times.bare.push(bareStarts());
    times.start.push(await timeToRun(START));
    times.npm.push(await timeToRun(["npm", "start", "--silent", "--", "--api-port", "0"]));
    if (round <= FIRST_ROUNDS) times.first.push(await timeToFirstRun());
    report(`round ${round} of ${ROUNDS}`);
  }
  const against = median(times.bare);
  return [
    { name: "start", value: median(times.start), unit: "ms", against, target: null },
    { name: "start-with-npm", value: median(times.npm), unit: "ms", against, target: null },
    { name: "start-first", value: median(times.first), unit: "ms", against, target: null },
  ];
};

function bareStarts(): number {
  const started = performance.now();
  for (let count = 0; count < 5; count++) spawnSync(process.execPath, ["-e", "0"]);
  return performance.now() - started;
}

const timeToRun = (command: readonly string[], root = ROOT): Promise<number> =>
  inFolder(async (folder) => {
    await using cluster = await RunningCluster.start(command, join(folder, "data"), root);
    return cluster.startedInMs;
  });

/** Runs in a copy of the sources, which has no bundles or compiled code. */
const timeToFirstRun = (): Promise<number> =>
  inFolder(async (root) => {
    for (const part of [
      "src",
      "clients/node/src",
      "tools",
      "examples",
      "package.json",
      "package-lock.json",
      "tsconfig.json",
    ])
      cpSync(join(ROOT, part), join(root, part), { recursive: true });
    symlinkSync(join(ROOT, "node_modules"), join(root, "node_modules"));
    try {
      return await timeToRun(START, root);
    } finally {
      rmSync(join(root, "node_modules"));
    }
  });
