/**
 * How a shortage of servers ends, on a real API server with the chart's settings and simulated nodes and games. Callers of one service
 * account wait on the aggregated API and honour `Retry-After`. Two seconds after they arrive, and then every two seconds, the fleet
 * gains five servers. Each figure with 2,000 callers has the same figure with 50 as its baseline.
 *
 * `--phases` selects from `levels` and `no-levels` (with the chart's priority levels, and without), and `gke` (the chart's defaults for
 * GKE, on an API server with 122 slots). The figures are:
 * - `first-ready`: from the first scale-up to its first Ready server. `first-ready-p50` is the median of all nine scale-ups.
 * - `all-served-p50`: from a scale-up until callers have all five servers.
 * - `bystander-p50`, `-p99`: the latency of another service account's GET.
 * - `lost-leaders`: against one.
 *
 * With `--baseline`, that checkout's figures follow with the prefix `baseline-`. It runs with its default values.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { inFolder, ROOT } from "../cluster.ts";
import { type Benchmark, type Figure, median, selectPhases, withBaseline } from "../figure.ts";
import { type Setup, Shortage, SMALL_GKE } from "./shortage.ts";
import { formatCounts, readUsage, usageSince } from "./usage.ts";

const SETUPS = { levels: {}, "no-levels": { settings: ["stadion.flowControl.enabled=false"] }, gke: SMALL_GKE };
const [FEW, MANY] = [50, 2000];
const SCALE_UPS = 9;
const SERVERS = 5;
const PAUSE_MS = 2000;

type Report = (progress: string) => void;

export const benchmark: Benchmark = async (report, options) => {
  const figures: Figure[] = [];
  for (const phase of selectPhases(["levels", "no-levels", "gke"] as const, options))
    figures.push(...(await measure(ROOT, phase, SETUPS[phase], report)));
  return options.baseline ? withBaseline(figures, await measure(options.baseline, "defaults", {}, report)) : figures;
};

const measure = (checkout: string, phase: string, setup: Setup, report: Report): Promise<Figure[]> =>
  inFolder(async (folder) => {
    await using shortage = await Shortage.open(checkout, folder, setup);
    {
      await using _warmUp = shortage.startCallers(SERVERS);
      for (let round = 0; round < 3; round++) await shortage.scaleUp(SERVERS);
    }
    const few = await run(shortage, FEW, (progress) => report(`${phase}, ${progress}`));
    const many = await run(shortage, MANY, (progress) => report(`${phase}, ${progress}`));
    const figure = (name: string, value: number, against: number, target: number | null): Figure => ({
      name: `${phase}-${name}`,
      value,
      unit: "ms",
      against,
      target,
    });
    return [
      figure("first-ready", many.firstReady[0] ?? 0, few.firstReady[0] ?? 0, 2),
      figure("first-ready-p50", median(many.firstReady), median(few.firstReady), 2),
      figure("all-served-p50", median(many.allServed), median(few.allServed), null),
      figure("bystander-p50", median(many.bystander), median(few.bystander), 2),
      figure("bystander-p99", p99(many.bystander), p99(few.bystander), null),
      { name: `${phase}-lost-leaders`, value: await shortage.lostLeaders(), unit: "runs", against: 1, target: 0 },
    ];
  });

async function run(shortage: Shortage, callers: number, report: Report) {
  const [firstReady, allServed, bystander]: [number[], number[], number[]] = [[], [], []];
  const [queuing, usage] = [await shortage.watchQueuing(), await readUsage(shortage.installation)];
  const [refusedBefore, started] = [shortage.matchmaker.refusals, performance.now()];
  {
    await using _bystander = shortage.startBystander(bystander);
    await using _callers = shortage.startCallers(callers);
    for (let round = 0; round < SCALE_UPS; round++) {
      await sleep(PAUSE_MS);
      const { firstReadyMs, allServedMs } = await shortage.scaleUp(SERVERS);
      firstReady.push(firstReadyMs);
      allServed.push(allServedMs);
    }
  }
  const seconds = (performance.now() - started) / 1000;
  const { fullMs } = await queuing();
  report(
    [
      `${callers} callers for ${seconds.toFixed(0)} s: ${shortage.matchmaker.refusals - refusedBefore} refusals`,
      `first Ready after ms: ${firstReady.map(Math.round).join(", ")}`,
      `ms with a full priority level: ${formatCounts(new Map(Object.entries(fullMs).filter(([, ms]) => ms > 0)))}`,
      `CPU ms: ${formatCounts(usageSince(usage, await readUsage(shortage.installation)).cpuMs)}`,
    ].join("\n    "),
  );
  return { firstReady, allServed, bystander };
}

const p99 = (times: readonly number[]): number => times.toSorted((a, b) => a - b)[Math.floor(0.99 * times.length)] ?? 0;
