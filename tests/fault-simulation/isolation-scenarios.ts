/** Scenarios in which the trouble of one fleet must not reach another, or the controllers. */
import { NAMESPACES } from "#api/core/resources.ts";
import type { Outcome } from "./callers.ts";
import { checkRecovery } from "./final-checks.ts";
import { createFleets, createPool, patchFleet } from "./fleets.ts";
import type { Scenario } from "./run.ts";
import type { Settings, Simulation } from "./simulation.ts";
import type { Timeline } from "./timeline.ts";

const HEALTHY = "healthy";
const DEADLINE = { patienceMs: 2000, announcesDeadline: true };
const SHORTAGE = { callers: 600, servers: 5, withinMs: 10_000 };
const FLOOD = { perSecond: 1000, warmUpMs: 500, samples: 40, intervalMs: 75, maxSlowdown: 2 };
/** The flood exceeds either the calls that a replica makes at once, or the API server's capacity. */
const FLOODED_API_SERVERS = [
  { capacity: 2000, latencyMs: 25 },
  { capacity: 500, latencyMs: 1 },
];
const OTHER_NAMESPACE = "flooded";
const FLOODS = [{ namespace: OTHER_NAMESPACE }, {}, { loadSeconds: 10 }].flatMap((request) =>
  FLOODED_API_SERVERS.map((api) => ({ api, request })),
);

export const healthySettings = (timeline: Timeline): Settings => ({
  allocators: timeline.pick([1, 2]),
  allocatorRate: { perSecond: 400, burst: 500 },
  controllerRate: { perSecond: 400, burst: 500 },
  capacity: 2000,
  latencyMs: 1,
  writeLatencyMs: timeline.pick([3, 10]),
  watchLagMs: timeline.pick([2, 50]),
  skewMs: 1000,
  failureRates: {},
});

/** Sends the healthy fleet a request each second. All must be served. */
async function expectHealthyFleetServed(simulation: Simulation, seconds: number, aggregated: boolean): Promise<void> {
  const { timeline, callers, records } = simulation;
  const calls: Promise<Outcome>[] = [];
  for (let second = 0; second < seconds; second++) {
    await timeline.sleep(1000);
    calls.push(callers.request({ fleet: HEALTHY, keyed: timeline.chance(0.5) }).send({ ...DEADLINE, aggregated }));
  }
  const served = (await Promise.all(calls)).filter((outcome) => outcome === "Allocated").length;
  records.totals["healthy requests served"] = served;
  if (served < seconds)
    records.violation("a healthy fleet serves every request", `${served} of ${seconds} were served`);
}

/** Hundreds of callers wait on the aggregated API for an empty fleet, which is then scaled up. */
export const shortage: Scenario = {
  settings: healthySettings,
  run: async (simulation) => {
    const { timeline, callers, records, network } = simulation;
    simulation.matchesEnd = false;
    await createPool(simulation, HEALTHY, 30);
    await createFleets(simulation, { empty: { replicas: 0 } });
    const { leader } = simulation;
    const keyed = timeline.chance(0.5);
    const endsAt = timeline.now + 45_000;
    let served = 0;
    const wait = async (): Promise<void> => {
      const request = callers.request({ fleet: "empty", waitSeconds: 45, keyed });
      await timeline.sleep(timeline.between(0, 1000));
      while (timeline.now < endsAt) {
        const outcome = await request.send({ aggregated: true });
        if (outcome === "Allocated") served++;
        if (outcome !== "Overloaded") return;
        await timeline.sleep(request.record.retryAfterMs ?? 1000);
      }
    };
    const waits = Array.from({ length: SHORTAGE.callers }, wait);
    const healthy = expectHealthyFleetServed(simulation, 20, true);
    await timeline.sleep(2000);
    await patchFleet(simulation, "empty", { replicas: SHORTAGE.servers });
    await simulation.expectWithin(SHORTAGE.withinMs, "waiting callers get the servers that start", () =>
      served < SHORTAGE.servers ? `${served} of ${SHORTAGE.servers} were served` : undefined,
    );
    await Promise.all([healthy, ...waits]);
    if (!leader || leader.process.killed.aborted) records.violation("a shortage costs no leader", "the leader exited");
    const queuedMs = network.seats.longestWaitMs.get("controller") ?? 0;
    if (queuedMs > 1000) records.violation("a shortage does not delay other accounts", `by ${queuedMs} ms`);
    await checkRecovery(simulation);
  },
};

/** The updates of some fleets succeed slowly, as behind a slow admission webhook, and their callers are patient. */
export const slowFleet: Scenario = {
  settings: healthySettings,
  run: async (simulation) => {
    const { timeline, callers, network, variant } = simulation;
    simulation.matchesEnd = false;
    const slow = Array.from({ length: timeline.pick([1, 3]) }, (_, index) => `slow${index}`);
    const [delayMs, perSecond] = [timeline.pick([1500, 3000, 10_000]), timeline.pick([2, 20])];
    const aggregated = timeline.chance(0.5);
    Object.assign(variant, { slow, delayMs, perSecond, aggregated });
    await createPool(simulation, HEALTHY, 40);
    for (const fleet of slow) await createPool(simulation, fleet, 300 / slow.length);
    network.admissionDelayMs = ({ method, path }) =>
      method === "PUT" && path.includes("/gameservers/slow") ? delayMs : 0;
    const calls: Promise<Outcome>[] = [];
    const stop = timeline.repeat(1000 / perSecond, () =>
      calls.push(callers.request({ fleet: timeline.pick(slow) }).send({ aggregated })),
    );
    await expectHealthyFleetServed(simulation, 30, aggregated);
    stop();
    network.admissionDelayMs = () => 0;
    await Promise.all(calls);
    await checkRecovery(simulation);
  },
};

/** Allocates from the healthy fleet with keys, and confirms each claim. Returns the mean time of each kind of call. */
async function timeHealthyFleet({ timeline, callers, records }: Simulation) {
  const meanMs = { allocations: 0, confirmations: 0 };
  const time = async (kind: keyof typeof meanMs, call: () => Promise<Outcome>): Promise<void> => {
    const start = timeline.now;
    const outcome = await call();
    meanMs[kind] += (timeline.now - start) / FLOOD.samples;
    if (outcome === "Allocated") records.count(`healthy ${kind}`);
    else records.violation("a healthy fleet serves every request", `one of its ${kind} ended as ${outcome}`);
  };
  const match = async (index: number): Promise<void> => {
    await timeline.sleep(index * FLOOD.intervalMs);
    const request = callers.request({ fleet: HEALTHY, keyed: true, claimTimeoutSeconds: 30 });
    await time("allocations", () => request.send(DEADLINE));
    await time("confirmations", () => request.confirm(DEADLINE));
  };
  await Promise.all(Array.from({ length: FLOOD.samples }, (_, index) => match(index)));
  return meanMs;
}

/** Keyed requests flood a fleet without servers. Each makes the allocator look for an earlier result. */
export const flood: Scenario = {
  settings: (timeline) => ({ ...healthySettings(timeline), ...timeline.caseOf(FLOODS).api }),
  run: async (simulation) => {
    const { timeline, callers, records, client, variant } = simulation;
    const { request } = timeline.caseOf(FLOODS);
    simulation.matchesEnd = false;
    const habits = timeline.pick([{}, DEADLINE]);
    Object.assign(variant, habits, request);
    await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: OTHER_NAMESPACE } });
    await createPool(simulation, HEALTHY, 3 * FLOOD.samples);
    const calm = await timeHealthyFleet(simulation);
    const calls: Promise<Outcome>[] = [];
    const stop = timeline.repeat(1000 / FLOOD.perSecond, () =>
      calls.push(callers.request({ ...request, fleet: "empty", keyed: true }).send(habits)),
    );
    await timeline.sleep(FLOOD.warmUpMs);
    const flooded = await timeHealthyFleet(simulation);
    stop();
    await Promise.all(calls);
    records.totals["flooding requests"] = calls.length;
    for (const kind of ["allocations", "confirmations"] as const) {
      records.totals[`percent of calm time for ${kind}`] = Math.round((100 * flooded[kind]) / calm[kind]);
      if (flooded[kind] > FLOOD.maxSlowdown * calm[kind])
        records.violation(
          `during a flood of another fleet, ${kind} take at most twice as long`,
          `${flooded[kind].toFixed(1)} ms, against ${calm[kind].toFixed(1)} ms`,
        );
    }
  },
};
