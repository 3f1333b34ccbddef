/**
 * The time for each REST call to `stadion start` while 64 callers keep it busy: allocations with a match ID, lookups by that ID,
 * and allocations beside 64 more callers who look matches up. The control plane's CPU time for each call is reported too.
 *
 * Baseline: the checkout of `--baseline`. The two alternate `--runs` times, and the figures are medians.
 */
import { processorMs, ROOT } from "../cluster.ts";
import { type Benchmark, median } from "../figure.ts";
import { msPerOperation, scaled } from "./allocator-load.ts";
import { type LocalAllocator, withLocalAllocator } from "./local-allocator.ts";

const CALLERS = 64;
const MATCHES = scaled(1500);
const PHASES = ["allocation", "lookup", "allocation-beside-lookups"] as const;
type Times = Record<(typeof PHASES)[number], number>;

export const benchmark: Benchmark = async (report, { baseline, runs = 1 }) => {
  const [own, other]: [Times[], Times[]] = [[], []];
  const run = (checkout: string, prefix: string): Promise<Times> =>
    withLocalAllocator(checkout, 3 * MATCHES, (allocator) => measure(allocator, (line) => report(prefix + line)));
  while (own.length < runs) {
    own.push(await run(ROOT, ""));
    if (baseline) other.push(await run(baseline, "baseline: "));
  }
  return PHASES.map((phase) => ({
    name: `steady-local-${phase}`,
    value: median(own.map((times) => times[phase])),
    unit: "ms",
    against: baseline ? median(other.map((times) => times[phase])) : 0,
    target: 1.05,
  }));
};

async function measure({ cluster, post }: LocalAllocator, report: (progress: string) => void): Promise<Times> {
  const pid = cluster.pid("control-plane");
  const call = async (path: string, match: number): Promise<void> => {
    let status = 503;
    while (status === 503) status = await post(path, { matchId: `match-${match}` });
    if (status !== 200) throw new Error(`${path} returned ${status}`);
  };
  let [matches, lookups, isDone] = [0, 0, false];
  const allocate = () => call("/gameserverallocation", matches++);
  const lookUp = () => call("/matches/get", lookups++ % MATCHES);
  const time = async (name: string, count: number, operation: () => Promise<void>): Promise<number> => {
    const before = processorMs(pid);
    const ms = await msPerOperation(count, CALLERS, operation);
    report(`${name}: ${ms.toFixed(3)} ms, ${((processorMs(pid) - before) / count).toFixed(3)} ms of CPU time`);
    return ms;
  };
  await msPerOperation(MATCHES, CALLERS, allocate);
  const allocation = await time("allocation", MATCHES, allocate);
  const lookup = await time("lookup", 10 * MATCHES, lookUp);
  const readers = msPerOperation(CALLERS, CALLERS, async () => {
    while (!isDone) await lookUp();
  });
  const mixed = await time("beside lookups", MATCHES, allocate);
  isDone = true;
  await readers;
  return { allocation, lookup, "allocation-beside-lookups": mixed };
}
