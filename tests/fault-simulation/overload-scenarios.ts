/** Scenarios with more callers than the API can serve. Each leaves after a second, and some announce that deadline. */
import { DEFAULT_MAX_API_WAITS } from "#api/allocation/limits.ts";
import type { Outcome, Request } from "./callers.ts";
import { checkRecovery } from "./final-checks.ts";
import { createPool } from "./fleets.ts";
import { GamePod } from "./game-pod.ts";
import type { Scenario } from "./run.ts";
import type { Settings, Simulation } from "./simulation.ts";
import type { Timeline } from "./timeline.ts";

const PATIENCE_MS = 1000;
const BURST_CALLERS = 600;
/** The requests of a burst are sent together, but arrive one after another. */
const TRANSIT_MS_EACH = 0.5;
/** Of what the API can serve in that second, or of the requests that one replica holds on the aggregated API. */
const MIN_BURST_SHARE = 0.5;
/** `announcing` is the fraction of callers that send their deadline. */
const WITH_DEADLINES = { announcing: 1, aggregated: false, maxLeaked: 2 };
const BURSTS = [
  WITH_DEADLINES,
  { announcing: 0, aggregated: false, maxLeaked: 30 },
  { announcing: 1, aggregated: true, maxLeaked: 30 },
  { announcing: 0, aggregated: true, maxLeaked: 30 },
  { announcing: 0.5, aggregated: false, maxLeaked: 30 },
];
const OVERLOAD = { durationMs: 15_000, maxLeakedFraction: 0.01, minThroughputFraction: 0.7 };
const OVERLOADS = [2, 5, 20].flatMap((factor) => [1, 0, 0.5].map((announcing) => ({ factor, announcing })));
const CALIBRATION = { callers: 16, warmUpMs: 1000, durationMs: 4000 };

/** Either the API server or the allocators' own throttling limits the cluster to about `perSecond` requests. */
function limitedTo(perSecond: number, timeline: Timeline): Settings {
  const allocators = timeline.pick([1, 2, 3]);
  const isThrottled = timeline.chance(0.5);
  const share = Math.round(perSecond / allocators);
  return {
    allocators,
    allocatorRate: isThrottled ? { perSecond: share, burst: share } : { perSecond: 400, burst: 500 },
    controllerRate: { perSecond: 400, burst: 500 },
    capacity: isThrottled ? 2000 : perSecond,
    latencyMs: 1,
    writeLatencyMs: timeline.pick([3, 20]),
    watchLagMs: timeline.pick([2, 50]),
    skewMs: 1000,
    failureRates: {},
  };
}

/** The callers of one run all send the same kind of request, to fleets that have `servers` in all. */
async function chooseCallers(
  simulation: Simulation,
  servers: number,
  announcing: number,
  aggregated = false,
  keyed = false,
) {
  const { timeline, callers, variant } = simulation;
  const pools = Array.from({ length: timeline.pick([1, 1, 5]) }, (_, index) => `pool${index}`);
  const options = keyed ? { keyed } : timeline.pick([{}, {}, { keyed: true }, { waitSeconds: 10 }]);
  Object.assign(variant, options, { announcing, aggregated, fleets: pools.length });
  for (const pool of pools) await createPool(simulation, pool, servers / pools.length);
  const requests: Request[] = [];
  const request = (): Request => {
    requests.push(callers.request({ ...options, fleet: timeline.pick(pools) }));
    return requests.at(-1) as Request;
  };
  return {
    requests,
    patient: (): Promise<Outcome> => request().send(),
    impatient: (transitMs = 0): Promise<Outcome> =>
      request().send({
        patienceMs: PATIENCE_MS,
        announcesDeadline: timeline.chance(announcing),
        aggregated,
        transitMs,
      }),
  };
}

/**
 * Lets the allocators finish, and returns the number of servers that were allocated to no one. Their games then start.
 * Those of `returning` that have a key first repeat it. A key exists for that, so a server that the repeat collects has not leaked.
 */
async function countLeaked(simulation: Simulation, returning: readonly Request[] = []): Promise<number> {
  const { records, timeline, callers, games } = simulation;
  await simulation.expectWithin(60_000, "every call finishes", () => callers.unfinished.values().next().value?.id);
  await timeline.sleep(5000);
  for (const { record, send } of returning)
    if (record.keyed && record.received.size === 0 && record.allocations.length > 0) await send();
  const leaked = [...records.requests.values()].flatMap(({ received, allocations }) =>
    received.size === 0 ? allocations : [],
  );
  for (const { server } of leaked) if (!games.has(server.name)) new GamePod(simulation, server.name).addGame();
  records.totals.leaked = leaked.length;
  return leaked.length;
}

export const burst: Scenario = {
  settings: (timeline) => limitedTo(timeline.pick([100, 300]), timeline),
  run: (simulation) => runBurst(simulation, simulation.timeline.caseOf(BURSTS)),
};

/** If all replicas filled their slots, no request would finish in time. */
export const keyedBurst: Scenario = {
  settings: (timeline) => ({
    ...limitedTo(100, timeline),
    capacity: 100,
    allocators: 3,
    allocatorRate: { perSecond: 400, burst: 500 },
  }),
  run: (simulation) => runBurst(simulation, WITH_DEADLINES, true),
};

async function runBurst(
  simulation: Simulation,
  { announcing, aggregated, maxLeaked }: typeof WITH_DEADLINES,
  keyed = false,
): Promise<void> {
  const { records, timeline } = simulation;
  simulation.matchesEnd = false;
  const { impatient, requests } = await chooseCallers(simulation, BURST_CALLERS, announcing, aggregated, keyed);
  const transits = Array.from({ length: BURST_CALLERS }, (_, index) => index * TRANSIT_MS_EACH);
  const outcomes = await Promise.all(transits.map((ms) => timeline.sleep(ms).then(() => impatient(ms))));
  const served = outcomes.filter((outcome) => outcome === "Allocated").length;
  const leaked = await countLeaked(simulation);
  const { capacity, allocators, allocatorRate } = simulation.settings;
  const possible = Math.min(capacity, allocators * allocatorRate.perSecond) / (requests[0]?.record.keyed ? 3 : 1);
  const minServed = Math.floor(
    MIN_BURST_SHARE * Math.min(possible, aggregated ? 2 * DEFAULT_MAX_API_WAITS : BURST_CALLERS),
  );
  if (leaked > maxLeaked || served < minServed)
    records.violation(
      `a burst serves at least ${minServed} callers and leaks at most ${maxLeaked} servers`,
      `${served} of ${BURST_CALLERS} callers got a server, and ${leaked} servers leaked`,
    );
  await checkRecovery(simulation);
}

/** Successful responses per second to a few patient callers, each of which sends its next request at once. */
export async function measureCapacity({ timeline }: Simulation, send: () => Promise<Outcome>): Promise<number> {
  const start = timeline.now + CALIBRATION.warmUpMs;
  const end = start + CALIBRATION.durationMs;
  let served = 0;
  const caller = async (): Promise<void> => {
    while (timeline.now < end) {
      const outcome = await send();
      if (outcome !== "Allocated") await timeline.sleep(10);
      else if (timeline.now >= start && timeline.now < end) served++;
    }
  };
  await Promise.all(Array.from({ length: CALIBRATION.callers }, caller));
  return (served * 1000) / CALIBRATION.durationMs;
}

export const overload: Scenario = {
  settings: (timeline) => limitedTo(48, timeline),
  run: async (simulation) => {
    const { timeline, records } = simulation;
    simulation.matchesEnd = false;
    const { factor, announcing } = timeline.caseOf(OVERLOADS);
    const { patient, impatient, requests } = await chooseCallers(simulation, 1300, announcing);
    Object.assign(simulation.variant, { factor });
    const capacity = await measureCapacity(simulation, patient);
    // Let the deferred events of the calibration drain.
    await timeline.sleep(60_000);
    const calls: Promise<Outcome>[] = [];
    const stop = timeline.repeat(1000 / (capacity * factor), () => calls.push(impatient()));
    await timeline.sleep(OVERLOAD.durationMs);
    stop();
    const served = (await Promise.all(calls)).filter((outcome) => outcome === "Allocated").length;
    const throughput = (served * 1000) / OVERLOAD.durationMs;
    const leaked = await countLeaked(simulation, requests);
    records.totals["percent of capacity served"] = Math.round((100 * throughput) / capacity);
    // Most leaks come at the start of an overload, however mild, so a milder one is allowed as many as a fivefold one.
    if (leaked > calls.length * Math.max(1, 5 / factor) * OVERLOAD.maxLeakedFraction)
      records.violation("under overload, at most 1% of requests leak a server", `${leaked} of ${calls.length} did`);
    if (throughput < capacity * OVERLOAD.minThroughputFraction)
      records.violation(
        "under overload, successful responses stay at 70% of the unloaded rate",
        `${throughput.toFixed(1)} a second, against ${capacity.toFixed(1)}`,
      );
    await checkRecovery(simulation);
  },
};
