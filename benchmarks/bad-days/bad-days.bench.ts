/**
 * Plain fleets go through the days in `days.ts`, side by side. The API server, scheduler and node controller are real, and the kubelets,
 * games and players are simulated. A table of the results goes to standard error. `--phases` selects days.
 *
 * The matches played and the Pods started are set against those recorded on Agones, which are not from the same run.
 *
 * `--kubeconfig FILE` uses a throwaway cluster that has Agones or Stadion, instead of starting one. With `--baseline`, that checkout
 * runs afterwards on a cluster of its own.
 */
import { setMaxListeners } from "node:events";
import Table from "cli-table3";
import { inFolder, ROOT } from "../cluster.ts";
import { type Benchmark, type Figure, selectPhases, withBaseline } from "../figure.ts";
import { Installation } from "../kubernetes/installation.ts";
import { DAYS, type Day } from "./days.ts";
import { openCluster } from "./kubernetes-cluster.ts";
import { playDay, type Score } from "./play.ts";

const CONTROLLERS = "garbagecollector,nodelifecycle,podgc,taint-eviction-controller";
/** The days start this far apart, so that their events do not compete for the machine. */
const STAGGER_MS = 1300;

type Report = (progress: string) => void;
type Result = Score & { readonly day: Day };

export const benchmark: Benchmark = async (report, options) => {
  const { kubeconfig, baseline } = options;
  const names = selectPhases(
    DAYS.map(({ name }) => name),
    options,
  );
  const days = DAYS.filter(({ name }) => names.includes(name));
  const own = await (kubeconfig
    ? interruptibly((signal) => playAll(kubeconfig, days, report, signal))
    : onNewCluster(ROOT, days, report));
  return withBaseline(own, baseline ? await onNewCluster(baseline, days, (text) => report(`baseline: ${text}`)) : []);
};

const onNewCluster = (checkout: string, days: readonly Day[], report: Report): Promise<readonly Figure[]> =>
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
    return await playAll(installation.controlPlane.kubeconfig, days, report).finally(() => {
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

async function playAll(
  kubeconfig: string,
  days: readonly Day[],
  report: Report,
  interrupt?: AbortSignal,
): Promise<readonly Figure[]> {
  await using cluster = await openCluster(kubeconfig);
  const stop = new AbortController();
  const signal = AbortSignal.any([stop.signal, ...(interrupt ? [interrupt] : [])]);
  setMaxListeners(0, signal);
  report("playing, for up to seven minutes");
  const playing = days.map(async (day, index): Promise<Result> => {
    await cluster.clock.sleep(index * STAGGER_MS, signal);
    return { day, ...(await playDay(day, cluster, signal)) };
  });
  try {
    const results = await Promise.all(playing);
    report(`results\n${tableOf(results)}`);
    for (const [message, { length }] of Map.groupBy(cluster.errors, String))
      report(`${length} of the allocations failed: ${message}`);
    return results.flatMap(figuresOf);
  } finally {
    stop.abort();
    await Promise.allSettled(playing);
    report("cleaning up");
  }
}

function tableOf(results: readonly Result[]): string {
  const table = new Table({
    head: ["Day", "Asked", "Played", "Refused", "Cut", "Wrong build", "Pods", "Agones played", "Target"],
    style: { head: [], border: [], compact: true },
  });
  for (const { day, asked, played, refused, cut, wrongBuild, pods } of results) {
    const target = played >= day.target && wrongBuild === 0 ? day.target : `${day.target}, missed`;
    table.push([day.name, asked, played, refused, cut, wrongBuild, pods, day.agones?.played ?? "", target]);
  }
  return table.toString();
}

function figuresOf({ day, played, refused, cut, wrongBuild, pods }: Result): readonly Figure[] {
  const figure = (name: string, value: number, unit: Figure["unit"], against = 0): Figure => ({
    name: `${day.name}-${name}`,
    value,
    unit,
    against,
    target: null,
  });
  return [
    figure("played", played, "matches", day.agones?.played),
    figure("refused", refused, "requests"),
    figure("cut", cut, "matches"),
    figure("wrong-build", wrongBuild, "matches"),
    figure("pods", pods, "servers", day.agones?.pods),
  ];
}
