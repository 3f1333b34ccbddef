/** Each kind of request arrives faster than an API server can serve it, whose capacity all calls share. */
import type { Outcome } from "./callers.ts";
import { createPolicy, createPool } from "./fleets.ts";
import { measureCapacity } from "./overload-scenarios.ts";
import type { Scenario } from "./run.ts";
import type { Simulation } from "./simulation.ts";

const FACTORS = [1.25, 5];
const DURATION_MS = 8000;
const MIN_FRACTION_OF_PEAK = 0.7;
/** Long enough for deferred Events to be sent, and for the allocators to forget the last load. */
const PAUSE_MS = 30_000;
const DEADLINE = { patienceMs: 1000, announcesDeadline: true };
const FLEET = "pool";
const SERVERS = 1100;
const REMOTE = "us";

/** Each capacity allows about 40 allocations a second. `region` is the only one that a policy names. */
const CASES = [
  { capacity: 50, request: {} },
  { capacity: 130, request: { keyed: true } },
  { capacity: 90, request: { world: true } },
  { capacity: 170, request: { keyed: true, multiCluster: true }, region: "home" },
  { capacity: 130, request: { keyed: true, multiCluster: true }, region: REMOTE },
];

export const sustained: Scenario = {
  peers: (timeline) => (timeline.caseOf(CASES).region === REMOTE ? [REMOTE] : []),
  settings: (timeline) => ({
    allocators: timeline.pick([1, 2, 3]),
    allocatorRate: { perSecond: 400, burst: 500 },
    controllerRate: { perSecond: 400, burst: 500 },
    capacity: timeline.caseOf(CASES).capacity,
    latencyMs: 1,
    writeLatencyMs: timeline.pick([3, 20]),
    watchLagMs: timeline.pick([2, 50]),
    skewMs: 1000,
    failureRates: {},
  }),
  run: async (simulation) => {
    const { timeline, callers, records, peers, variant } = simulation;
    const { request: options, region } = timeline.caseOf(CASES);
    Object.assign(variant, options, { region });
    const cluster = peers.get(REMOTE)?.cluster ?? simulation;
    cluster.matchesEnd = false;
    if (region) await createPolicy(simulation, region, 0);
    await createPool(cluster, FLEET, SERVERS);
    const request = () => callers.request({ ...options, fleet: FLEET });
    const capacity = await measureCapacity(simulation, () => request().send());
    const rates = new Map<number, number>();
    for (const factor of FACTORS) {
      await timeline.sleep(PAUSE_MS);
      rates.set(factor, await measureThroughput(simulation, capacity * factor, () => request().send(DEADLINE)));
    }
    const peak = Math.max(capacity, ...rates.values());
    records.totals["peak per second"] = Math.round(peak);
    for (const [factor, rate] of rates) {
      records.totals[`percent of peak at ${factor} times`] = Math.round((100 * rate) / peak);
      if (rate < MIN_FRACTION_OF_PEAK * peak)
        records.violation(
          `at ${factor} times the capacity, throughput stays at 70% of its peak`,
          `${rate.toFixed(1)} a second, against ${peak.toFixed(1)}`,
        );
    }
    if (records.totals["outcome UnAllocated"]) records.violation("the scenario has enough servers", FLEET);
    await simulation.expectWithin(60_000, "every call finishes", () => callers.unfinished.values().next().value?.id);
  },
};

/** Successful responses per second: over the whole load, or over its second half if that is less, as after a collapse. */
async function measureThroughput(
  { timeline }: Simulation,
  perSecond: number,
  send: () => Promise<Outcome>,
): Promise<number> {
  const calls: Promise<Outcome>[] = [];
  const stop = timeline.repeat(1000 / perSecond, () => calls.push(send()));
  await timeline.sleep(DURATION_MS / 2);
  const half = calls.length;
  await timeline.sleep(DURATION_MS / 2);
  stop();
  const outcomes = await Promise.all(calls);
  const served = (from: number): number => outcomes.slice(from).filter((outcome) => outcome === "Allocated").length;
  return (1000 * Math.min(served(0), 2 * served(half))) / DURATION_MS;
}
