/**
 * Keeps six runs of `stadion check` playing on real Pods, through an upgrade from the last release and a series of faults.
 *
 *   --minutes 60   how long each check plays
 *   --rate 6       the most matches in a second, of all checks together
 *   --pause 45     seconds between faults
 *   --seed 1       decides the order of the faults
 *
 * It needs root and `.ci/setup-kubernetes`, and writes its reports and samples to build/endurance.json.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { reportText } from "#check/report-text.ts";
import type { Report } from "#check/results.ts";
import { ROOT } from "#tests/conformance/workspace.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { ALLOCATOR_VALUES, allocatorFlags } from "#tests/kubernetes/pod-cluster/allocator-flags.ts";
import { PodCluster, RELEASE, TEST_VALUES } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { retry } from "#tests/kubernetes/pod-cluster/commands.ts";
import { buildPreviousRelease, PREVIOUS_RELEASES } from "#tests/kubernetes/pod-cluster/previous-releases.ts";
import { startWorkers } from "#tests/kubernetes/pod-cluster/start.ts";
import { runAttached, withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import manifest from "../../../package.json" with { type: "json" };
import { FAULTS, type Fault, type Target } from "./faults.ts";
import { sampleUsage, trendsOf, type Usage } from "./usage.ts";

const VALUES = `stadion.nodeSdkServer.enabled=true,agones.ping.install=false,${ALLOCATOR_VALUES}`;
const FROM = PREVIOUS_RELEASES[0] ?? assert.fail("there is no earlier release");
/** A new Pod for each match takes so much CPU that reuse has to supply most of the matches. */
const PLAIN_RATE = 0.1;
/** A shorter run says nothing about growth. In a longer one, the second half has no fault that restarts a component. */
const MIN_MINUTES_FOR_TRENDS = 30;
const SAMPLE_MS = 20_000;

const string = { type: "string" } as const;
const { values } = parseArgs({ options: { minutes: string, rate: string, pause: string, seed: string } });
function option(name: keyof typeof values, otherwise: number, least: number): number {
  const value = Number(values[name] ?? otherwise);
  assert(value >= least, `--${name} must be a number of at least ${least}, not "${values[name]}"`);
  return value;
}
const [minutes, rate, pause, seed] = [
  option("minutes", 60, 1),
  option("rate", 6, 1),
  option("pause", 45, 0),
  option("seed", 1, 0),
];
const judgesTrends = minutes >= MIN_MINUTES_FOR_TRENDS;

const log = (line: string): void => console.log(`${new Date().toISOString().slice(11, 19)} ${line}`);
const children: ChildProcess[] = [];

/** Resolves once the check's fleet plays. */
async function startCheck({ stadion: [file = "", ...args] }: Target, name: string, flags: string) {
  const common = `check -o json --yes --allow-private --timeout 5m --for ${minutes}m`;
  const image = `--image localhost/stadion-simple-game-server:${manifest.version}`;
  const child = spawn(file, [...args, ...`${common} ${image} ${flags}`.split(" ")]);
  children.push(child);
  const output = text(child.stdout);
  await new Promise<void>((resolve, reject) => {
    createInterface(child.stderr)
      .on("line", (line) => {
        if (!/failures: 0, (?!.*m0s)/.test(line)) log(`[${name}] ${line}`);
        if (line.startsWith("Playing matches")) resolve();
      })
      .on("close", () => reject(new Error(`the check "${name}" ended before its fleet played`)));
  });
  return { name, output };
}

async function installLastRelease(cluster: PodCluster): Promise<void> {
  for (const machine of [cluster.sandbox, ...(await startWorkers(cluster.sandbox, 3))])
    machine.ctr("images", "import", FROM.images);
  const settings = `--set=${VALUES},agones.image.tag=${FROM.tag}`;
  await cluster.helm("install", RELEASE, FROM.chart, "--create-namespace", `--values=${TEST_VALUES}`, settings);
  await cluster.untilServing();
}

/** Injects each fault once in every round. Resolves with their names. */
async function disturb(target: Target, calmFrom: number, until: number): Promise<string[]> {
  const injected: string[] = [];
  let round: readonly Fault[] = [];
  while (performance.now() < until) {
    if (round.length === 0) round = FAULTS;
    const fault = target.pick(round);
    round = round.filter((other) => other !== fault);
    if (fault.restarts && performance.now() >= calmFrom) continue;
    log(`Fault: ${fault.name}`);
    await fault.inject(target);
    injected.push(fault.name);
    await sleep(pause * 1000);
    await retry(() => target.cluster.untilServing());
  }
  return injected;
}

async function soak(): Promise<boolean> {
  const cluster = await PodCluster.connect();
  const random = seededRandom(seed);
  const target: Target = {
    cluster,
    stadion: [process.execPath, join(ROOT, "dist/stadion.mjs"), "--kubeconfig", cluster.sandbox.path("kubeconfig")],
    pick: (some) => some[Math.floor(random() * some.length)] ?? assert.fail("there is nothing to pick"),
  };
  await installLastRelease(cluster);
  const service = await allocatorFlags(cluster);
  const startPair = (name: string, flags: string) => [
    startCheck(target, `${name}, sidecar`, flags),
    startCheck(target, `${name}, node`, `${flags} --sdk-server node ${service}`),
  ];
  const checks = await Promise.all(startPair("plain", `--rate ${PLAIN_RATE} --servers 3`));
  log(`Upgrading from ${FROM.version}`);
  await cluster.install(VALUES);
  await cluster.kubectl("rollout", "status", "daemonset", "--namespace=agones-system", "--timeout=5m");
  // These start later, because a reused game of 0.4.0 sees its server's last allocation, which the check reports.
  const share = (rate - 2 * PLAIN_RATE) / 4;
  const reuse = `--reuse --rate ${share} --servers ${Math.max(2, Math.ceil(5 * share))}`;
  checks.push(...(await Promise.all([...startPair("reuse", reuse), ...startPair("launch", `${reuse} --launch`)])));

  const until = performance.now() + minutes * 60_000 - 30_000;
  const calmFrom = judgesTrends ? performance.now() + minutes * 30_000 : until;
  const samples: Usage[] = [];
  const sample = (): void => {
    if (performance.now() < until && (!judgesTrends || performance.now() >= calmFrom))
      sampleUsage(cluster).then(
        (usage) => samples.push(usage),
        () => log("A sample failed"),
      );
  };
  using _sampling = setInterval(sample, SAMPLE_MS);
  // The checks' reports matter most when the cluster does not recover.
  const faults = await disturb(target, calmFrom, until).catch((error) => void log(`The faults stopped: ${error}`));
  const reports = await Promise.all(
    checks.map(async ({ name, output }) => ({ name, ...(JSON.parse(await output) as Report) })),
  );

  const trends = trendsOf(samples);
  mkdirSync(join(ROOT, "build"), { recursive: true });
  writeFileSync(
    join(ROOT, "build/endurance.json"),
    JSON.stringify({ minutes, rate, seed, faults, reports, trends, samples }),
  );
  for (const report of reports) console.log(`\n${report.name}\n${reportText(report)}`);
  console.table(trends);
  if (!judgesTrends) log(`Growth is judged only in a run of ${MIN_MINUTES_FOR_TRENDS} minutes or more.`);
  const isLevel = !judgesTrends || (trends.length > 0 && !trends.some(({ grows }) => grows));
  const hasPassed = !!faults && isLevel && reports.every(({ result }) => result === "Passed");
  log(
    `${hasPassed ? "Passed" : "Failed"} after ${reports.reduce((sum, { matches }) => sum + matches.finished, 0)} matches`,
  );
  return hasPassed;
}

if (process.env.STADION_CLUSTER) {
  try {
    process.exitCode = (await soak()) ? 0 : 1;
  } finally {
    for (const child of children) child.kill("SIGKILL");
  }
} else {
  buildPreviousRelease(FROM);
  const again = [process.execPath, import.meta.filename, ...process.argv.slice(2)];
  process.exitCode = await withTemporaryCluster((sandbox) => runAttached(sandbox, again));
}
