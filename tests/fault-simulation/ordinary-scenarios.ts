/** Scenarios in which every caller can be served, so overload control must stay out of the way. */
import { createPool } from "./fleets.ts";
import { healthySettings } from "./isolation-scenarios.ts";
import type { Scenario } from "./run.ts";

const FLEET = "pool";
const STEADY = { requests: 160, intervalMs: 50, firstSlow: 20, promptMs: 500 };
/** The deadline of a client's first attempt. */
const DEADLINE = { patienceMs: 1800, announcesDeadline: true };
/** `delays` are those of consecutive updates, and `usualMs` that of the others. */
const SLOW_UPDATES = [
  { usualMs: 0, delays: [625, 4000] },
  { usualMs: 0, delays: [20_000, 20_000, 20_000, 20_000] },
  { usualMs: 0, delays: [900, 1500, 900, 4000, 1500] },
  { usualMs: 200, delays: [3000, 3500, 4000] },
];

const LOOP = { callers: 256, requests: 1280, perSecond: 64 };
/** Each call takes 4 s if they are served in order. */
const LOOP_CALLERS = [{}, { patienceMs: 8000, announcesDeadline: true }];

/** Far below the capacity, a few updates are slow or hang. */
export const slowUpdates: Scenario = {
  settings: (timeline) => ({ ...healthySettings(timeline), allocators: 1 }),
  run: async (simulation) => {
    const { timeline, callers, network, records } = simulation;
    const { usualMs, delays } = timeline.caseOf(SLOW_UPDATES);
    simulation.matchesEnd = false;
    await createPool(simulation, FLEET, STEADY.requests);
    let updates = 0;
    network.admissionDelayMs = ({ method, path }) =>
      method === "PUT" && path.includes("/gameservers/") ? (delays[updates++ - STEADY.firstSlow] ?? usualMs) : 0;
    const isPrompt = async (_: unknown, index: number): Promise<boolean> => {
      await timeline.sleep(index * STEADY.intervalMs);
      const start = timeline.now;
      const outcome = await callers.request({ fleet: FLEET, keyed: true }).send(DEADLINE);
      return outcome === "Allocated" && timeline.now - start <= STEADY.promptMs;
    };
    const results = await Promise.all(Array.from({ length: STEADY.requests }, isPrompt));
    const harmed = results.filter((each) => !each).length;
    records.totals["slow or unserved"] = harmed;
    if (harmed > delays.length)
      records.violation("a slow update harms only its own request", `${delays.length} updates harmed ${harmed}`);
  },
};

/** Each of many callers sends its next request as soon as it has a response. */
export const closedLoop: Scenario = {
  settings: (timeline) => ({ ...healthySettings(timeline), allocators: 1 }),
  run: async (simulation) => {
    const { timeline, callers, network, records } = simulation;
    simulation.matchesEnd = false;
    await createPool(simulation, FLEET, LOOP.requests + 1);
    const send = () => callers.request({ fleet: FLEET }).send(timeline.caseOf(LOOP_CALLERS));
    // The allocator has seen the API server idle.
    await send();
    network.conditions.capacity = LOOP.perSecond;
    const times: number[] = [];
    let sent = 0;
    const caller = async (): Promise<void> => {
      while (sent++ < LOOP.requests) {
        const start = timeline.now;
        const outcome = await send();
        times.push(timeline.now - start);
        if (outcome !== "Allocated") records.violation("every caller in a loop is served", outcome);
      }
    };
    await Promise.all(Array.from({ length: LOOP.callers }, caller));
    const mean = Math.round(times.reduce((sum, ms) => sum + ms) / times.length);
    const p99 = Math.round(times.sort((a, b) => a - b)[Math.floor(0.99 * times.length)] as number);
    Object.assign(records.totals, { "mean ms": mean, "p99 ms": p99 });
    if (p99 > 2 * mean) records.violation("the 99th percentile is at most twice the mean", `${p99} and ${mean} ms`);
  },
};
