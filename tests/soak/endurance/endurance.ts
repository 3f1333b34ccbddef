/**
 * Keeps six runs of `stadion check` playing on real Pods through an upgrade from the last release, and six more through a series of faults.
 *
 *   --minutes 60     how long the faults last
 *   --rate 4         the most matches in a second, of all checks together
 *   --pause 45       seconds between faults
 *   --seed 1         decides the order of the faults
 *   --skip-upgrade   installs this checkout at once
 *
 * It needs root and `.ci/setup-kubernetes`, and writes its reports, samples and logs to build/endurance.
 */
import assert from "node:assert/strict";
import { loadavg } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { reportText } from "#check/report-text.ts";
import { ROOT } from "#tests/conformance/workspace.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { ALLOCATOR_VALUES } from "#tests/kubernetes/pod-cluster/allocator-flags.ts";
import { PodCluster, RELEASE, SYSTEM, TEST_VALUES } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { retry } from "#tests/kubernetes/pod-cluster/commands.ts";
import { buildLastRelease, LAST_RELEASE as FROM } from "#tests/kubernetes/pod-cluster/last-release.ts";
import { NODE_NAME } from "#tests/kubernetes/pod-cluster/sandbox.ts";
import { startWorkers } from "#tests/kubernetes/pod-cluster/start.ts";
import { runAttached, withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { workersOf } from "#tests/kubernetes/pod-cluster/worker.ts";
import { type RunningCheck, startChecks } from "./checks.ts";
import { FAULTS, type Fault, type Target } from "./faults.ts";
import { FOLDER, log, save, saveClusterState } from "./output.ts";
import { sampleUsage, trendsOf, type Usage } from "./usage.ts";

const VALUES = [
  `stadion.nodeSdkServer.enabled=true,agones.ping.install=false,${ALLOCATOR_VALUES}`,
  // As by default. A leader exits when it loses its lease, and the kubelet doubles its delay at each restart.
  "agones.controller.replicas=2",
  // On a worker, a drain would restart them, and so hide a leak.
  ...["controller", "extensions", "allocator"].map(
    (component) => `agones.${component}.nodeSelector.kubernetes\\.io/hostname=${NODE_NAME}`,
  ),
].join();

const UPGRADE = { minutes: 2.5, rate: 1.4 };
/** A shorter run says nothing about growth. In a longer one, the second half has no fault that restarts a component. */
const MIN_MINUTES_FOR_TRENDS = 30;
const SAMPLE_MS = 20_000;
/** The kubelet delays a restart by up to five minutes. */
const RECOVERY_MS = 6 * 60_000;

const string = { type: "string" } as const;
const { values } = parseArgs({
  options: { minutes: string, rate: string, pause: string, seed: string, "skip-upgrade": { type: "boolean" } },
});
function option(name: keyof typeof values, otherwise: number, least: number): number {
  const value = Number(values[name] ?? otherwise);
  assert(value >= least, `--${name} must be a number of at least ${least}, not "${values[name]}"`);
  return value;
}
const [minutes, rate, pause, seed] = [
  option("minutes", 60, 1),
  option("rate", 4, 1),
  option("pause", 45, 0),
  option("seed", 1, 0),
];
const judgesTrends = minutes >= MIN_MINUTES_FOR_TRENDS;

function seededPicker(): Target["pick"] {
  const random = seededRandom(seed);
  return (some) => some[Math.floor(random() * some.length)] ?? assert.fail("there is nothing to pick");
}

const problems: string[] = [];
let matches = 0;
/** The soak goes on, so that one problem does not cost the other results. */
function fail(problem: string): void {
  problems.push(problem);
  log(`PROBLEM: ${problem}`);
}

async function judgeReports(checks: readonly RunningCheck[]): Promise<void> {
  for (const check of checks) {
    const report = await check.report;
    if (report) log(`${check.name}\n${reportText(report)}\n`);
    else fail(`${check.name} has no report`);
    matches += report?.matches.finished ?? 0;
    for (const each of report?.checks ?? [])
      if (each.result !== "Passed" && each.result !== "Skipped") fail(`${check.name}: ${each.name} ${each.result}`);
  }
}

async function playThroughUpgrade(target: Target): Promise<void> {
  const { cluster } = target;
  for (const machine of [cluster.sandbox, ...workersOf(cluster.sandbox)]) machine.ctr("images", "import", FROM.images);
  const settings = `--set=${VALUES},agones.image.tag=${FROM.tag}`;
  await cluster.helm("install", RELEASE, FROM.chart, "--create-namespace", `--values=${TEST_VALUES}`, settings);
  await cluster.untilServing();
  const checks = await startChecks(target, "upgrade", UPGRADE.minutes, UPGRADE.rate);
  log(`Upgrading from ${FROM.version}`);
  await cluster.install(VALUES);
  await cluster.kubectl("rollout", "status", "daemonset", `--namespace=${SYSTEM}`, "--timeout=5m");
  log("Upgraded");
  for (const { name, isPlaying } of checks) if (!isPlaying) fail(`${name} did not play until the end of the upgrade`);
  await judgeReports(checks);
  await saveClusterState(cluster, "upgrade");
}

/** Injects each fault once in every round. Resolves with how often. */
async function disturb(target: Target, isCalm: () => boolean, goesOn: () => boolean): Promise<Record<string, number>> {
  const injected: Record<string, number> = {};
  // Not the target's, whose retries would change the order.
  const pick = seededPicker();
  let round: readonly Fault[] = [];
  while (goesOn()) {
    if (round.length === 0) round = FAULTS;
    const fault = pick(round);
    round = round.filter((other) => other !== fault);
    if (fault.restarts && isCalm()) continue;
    log(`Fault: ${fault.name}`);
    await fault.inject(target).then(
      () => (injected[fault.name] = (injected[fault.name] ?? 0) + 1),
      (error) => fail(`could not ${fault.name}: ${error}`),
    );
    await sleep(pause * 1000);
    await retry(() => target.cluster.untilServing(), RECOVERY_MS).catch((error) => fail(`no recovery: ${error}`));
  }
  return injected;
}

async function playThroughFaults(target: Target): Promise<void> {
  const checks = await startChecks(target, "faults", minutes, rate);
  const start = performance.now();
  const elapsed = (): number => (performance.now() - start) / 60_000;
  const isCalm = (): boolean => judgesTrends && elapsed() >= minutes / 2;
  // A release or a drain must end before the first check removes its fleet.
  const lastMinute = minutes - Math.min(3, minutes / 2);
  const goesOn = (): boolean => elapsed() < lastMinute && checks.some(({ isPlaying }) => isPlaying);
  const samples: Usage[] = [];
  const sample = async (): Promise<void> => {
    const counts = checks.map((check) => check.counts.matches);
    const failures = checks.reduce((sum, check) => sum + check.counts.failures, 0);
    const played = `${counts.reduce((sum, count) => sum + count)} matches (${counts.join(" ")}), ${failures} failures`;
    log(`Minute ${elapsed().toFixed(1)}: ${played}, load ${loadavg()[0]}`);
    const usage = await sampleUsage(target.cluster);
    save("samples.jsonl", JSON.stringify({ minute: elapsed(), ...usage }));
    if (goesOn() && (isCalm() || !judgesTrends)) samples.push(usage);
  };
  using _sampling = setInterval(() => sample().catch(() => log("A sample failed")), SAMPLE_MS);
  log(`Faults: ${JSON.stringify(await disturb(target, isCalm, goesOn))}`);
  await judgeReports(checks);
  await saveClusterState(target.cluster, "faults");

  for (const { name, earlier, later, grows } of trendsOf(samples))
    (grows && judgesTrends ? fail : log)(`${name} went from ${earlier} to ${later}`);
  if (!judgesTrends) log(`Growth is judged only in a run of ${MIN_MINUTES_FOR_TRENDS} minutes or more.`);
  else if (samples.length < (minutes * 60_000) / SAMPLE_MS / 4) fail("over half of the samples are missing");
}

async function soak(): Promise<void> {
  log(`Writing the results of ${JSON.stringify({ minutes, rate, pause, seed })} to ${FOLDER}`);
  const cluster = await PodCluster.connect();
  const target: Target = {
    cluster,
    stadion: [process.execPath, join(ROOT, "dist/stadion.mjs"), "--kubeconfig", cluster.sandbox.path("kubeconfig")],
    pick: seededPicker(),
  };
  await startWorkers(cluster.sandbox, 3);
  await (values["skip-upgrade"] ? cluster.install(VALUES) : playThroughUpgrade(target));
  await playThroughFaults(target);
}

if (process.env.STADION_CLUSTER) {
  await soak().catch((error: Error) => fail(`the soak stopped: ${error.stack}`));
  log([`${problems.length > 0 ? "Failed" : "Passed"} after ${matches} matches`, ...problems].join("\n  "));
  process.exit(problems.length > 0 ? 1 : 0);
} else {
  buildLastRelease();
  const again = [process.execPath, import.meta.filename, ...process.argv.slice(2)];
  process.exitCode = await withTemporaryCluster((sandbox) => runAttached(sandbox, again));
}
