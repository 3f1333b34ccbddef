/**
 * Plain fleets go through the days in `days.ts`. The API server, scheduler and node controller are real, and the kubelets, games and
 * players are simulated. A table of the results goes to standard error. `--phases` selects days, and `--seeds` plays random ones.
 * `--no-safeguards` turns the fleets' safeguards off.
 *
 * `--batch` days run side by side, with a calm day as their control. If that loses matches, the machine was too busy, and the batch
 * is invalid. `--save` stores the valid results. The baseline is `agones.json` in this folder, if a run on Agones was saved there.
 *
 * `--kubeconfig FILE` uses a throwaway cluster that has Agones or Stadion, instead of starting one. With `--baseline`, that checkout
 * runs afterwards on a cluster of its own.
 *
 * `--virtual` plays the days in turn on a virtual clock, without Kubernetes and without a control. The baseline is then the saved
 * virtual run with the other setting of the safeguards.
 */
import { setMaxListeners } from "node:events";
import { join } from "node:path";
import { Installation } from "#tests/kubernetes/rig/installation.ts";
import { inFolder, ROOT } from "../cluster.ts";
import { type Benchmark, type BenchmarkOptions, selectPhases, withBaseline } from "../figure.ts";
import { CALM, DAYS, type Day } from "./days.ts";
import { openCluster } from "./kubernetes-cluster.ts";
import { playDay } from "./play.ts";
import { describeDay, randomDay } from "./random-days.ts";
import { figuresOf, judgeBatch, tableOf } from "./results.ts";
import { type Result, SavedScores } from "./saved-scores.ts";
import { playVirtualDay } from "./virtual-cluster.ts";

const CONTROLLERS = "garbagecollector,nodelifecycle,podgc,taint-eviction-controller";
/** The days start this far apart, so that their events do not compete for the machine. */
const STAGGER_MS = 1300;
/** Agones keeps up with this many days and their control on two cores. */
const DEFAULT_BATCH = 4;

type Report = (progress: string) => void;
type Play = (kubeconfig: string, interrupt?: AbortSignal) => Promise<readonly Result[]>;

export const benchmark: Benchmark = (report, options) =>
  options.isVirtual ? inVirtualTime(report, options) : inRealTime(report, options);

const inVirtualTime: Benchmark = async (report, options) => {
  const days = daysOf(options);
  const [file, source] = options.withoutSafeguards
    ? ["virtual.generated.json", "with safeguards"]
    : ["virtual-no-safeguards.generated.json", "without safeguards"];
  const baseline = new SavedScores(join(import.meta.dirname, file), { isVirtual: true });
  const saved = openSaved(options);
  const results: Result[] = [];
  for (const day of days) {
    if (!DAYS.some(({ name }) => name === day.name)) report(describeDay(day));
    const result = { day, score: await playVirtualDay(day), isValid: true };
    report(historyOf(result));
    saved?.add([result]);
    results.push(result);
  }
  report(`results\n${tableOf(results, baseline, source)}`);
  return figuresOf(results, baseline);
};

const inRealTime: Benchmark = async (report, options) => {
  const { kubeconfig, baseline, seeds = [] } = options;
  const batches = batchesOf(options);
  const agones = new SavedScores(join(import.meta.dirname, "agones.json"));
  const saved = openSaved(options);
  for (const seed of seeds) report(describeDay(randomDay(seed)));
  const player =
    (say: Report, store?: SavedScores): Play =>
    async (cluster, interrupt) => {
      const results: Result[] = [];
      for (const [index, days] of batches.entries()) {
        say(`playing batch ${index + 1} of ${batches.length}, for up to eight minutes`);
        const batch = await playBatch(cluster, days, say, interrupt);
        for (const result of batch) say(historyOf(result));
        store?.add(batch);
        results.push(...batch);
      }
      say(`results\n${tableOf(results, agones)}`);
      return results;
    };
  const play = player(report, saved);
  const own = await (kubeconfig ? interruptibly((signal) => play(kubeconfig, signal)) : onNewCluster(ROOT, play));
  const playBaseline = player((text) => report(`baseline: ${text}`));
  const other = baseline ? await onNewCluster(baseline, playBaseline) : [];
  return withBaseline(figuresOf(own, agones), figuresOf(other, agones));
};

const historyOf = ({ day, score }: Result): string => `${day.name.padEnd(18)} ${score.history}`;

function openSaved({ save, isVirtual = false }: BenchmarkOptions): SavedScores | undefined {
  const saved = save ? new SavedScores(save, { isVirtual }) : undefined;
  // A file that cannot be written must not cost a run.
  saved?.add([]);
  return saved;
}

function daysOf(options: BenchmarkOptions): readonly Day[] {
  const { seeds, phases = seeds && [], withoutSafeguards = false } = options;
  const known = DAYS.map(({ name }) => name);
  const names = selectPhases(known, { phases });
  const days = [...DAYS.filter(({ name }) => names.includes(name)), ...(seeds ?? []).map(randomDay)];
  return days.map((day) => ({ ...day, withoutSafeguards }));
}

/** Each batch begins with its control. */
function batchesOf(options: BenchmarkOptions): readonly (readonly Day[])[] {
  const { batch = DEFAULT_BATCH, withoutSafeguards = false } = options;
  const days = daysOf(options).filter(({ name }) => name !== CALM.name);
  return Array.from({ length: Math.ceil(days.length / batch) || 1 }, (_, index) => [
    { ...CALM, withoutSafeguards },
    ...days.slice(index * batch, (index + 1) * batch),
  ]);
}

const onNewCluster = (checkout: string, play: Play): Promise<readonly Result[]> =>
  inFolder(async (folder) => {
    // The node controller needs the default admission plugins.
    await using installation = await Installation.open(checkout, folder, [], []);
    await installation.startExtensions();
    await installation.start("controller", 1);
    const programs = [
      installation.startKubernetes("kube-scheduler"),
      installation.startKubernetes("kube-controller-manager", `--controllers=${CONTROLLERS}`),
      ...installation.replicas.map(({ process }) => process),
    ];
    return await play(installation.controlPlane.kubeconfig).finally(() => {
      const ended = programs.find(({ hasEnded }) => hasEnded);
      if (ended) throw new Error(`${ended.name} exited during the run: ${ended.output.slice(-1000)}`);
    });
  });

/** Makes SIGINT and SIGTERM abort the work instead of ending the process, so that it can clean up. */
async function interruptibly<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const stop = new AbortController();
  using restore = new DisposableStack();
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    const listeners = process.listeners(signal);
    process.removeAllListeners(signal).on(signal, () => stop.abort());
    restore.defer(() => {
      process.removeAllListeners(signal);
      for (const listener of listeners) process.once(signal, listener);
    });
  }
  return await work(stop.signal).catch((error: unknown) => {
    if (error === stop.signal.reason) process.exit(1);
    throw error;
  });
}

async function playBatch(
  kubeconfig: string,
  days: readonly Day[],
  report: Report,
  interrupt?: AbortSignal,
): Promise<readonly Result[]> {
  await using cluster = await openCluster(kubeconfig);
  const stop = new AbortController();
  const signal = AbortSignal.any([stop.signal, ...(interrupt ? [interrupt] : [])]);
  setMaxListeners(0, signal);
  const playing = days.map(async (day, index) => {
    await cluster.clock.sleep(index * STAGGER_MS, signal);
    return { day, score: await playDay(day, cluster, signal) };
  });
  try {
    const results = await Promise.all(playing);
    for (const [message, { length }] of Map.groupBy(cluster.errors, String))
      report(`${length} of the allocations failed: ${message}`);
    return judgeBatch(results);
  } finally {
    stop.abort();
    await Promise.allSettled(playing);
    report("cleaning up");
  }
}
