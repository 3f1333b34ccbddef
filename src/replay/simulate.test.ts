/** @module-tag extra */
import { describe, expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { buildFleet } from "#controllers/testing/fixtures.ts";
import { MAX_POINTS, type Scenario } from "./model.ts";
import { Simulation } from "./simulate.ts";

const START = Date.UTC(2026, 0, 5);
const HOUR = 3_600_000;
const SCENARIO: Scenario = {
  unit: "players",
  playersPerMatch: 10,
  matchSeconds: 600,
  serverStartSeconds: 30,
  serversPerNode: 10,
  nodeStartSeconds: 0,
  waitSeconds: 0,
  burstiness: 1,
  seed: 1,
};

const buffer = (bufferSize: number, maxReplicas = 10_000) => ({ type: "Buffer", buffer: { bufferSize, maxReplicas } });
const autoscaler = (policy: object, more = {}) =>
  ({ metadata: {}, spec: { fleetName: "arena", policy, ...more } }) as FleetAutoscaler;
const adaptive = (spec = {}) => autoscaler(buffer(1), { behavior: { adaptiveBuffer: spec } });
const steady = (value: number, hours: number): number[] => Array(hours + 1).fill(value);

/** One value for each hour. `undefined` is a gap. */
function run(scaler: FleetAutoscaler, values: readonly (number | undefined)[], scenario = {}, fleet?: Fleet) {
  const simulation = new Simulation(scaler, fleet, { ...SCENARIO, ...scenario });
  for (const [hour, value] of values.entries())
    if (value === undefined) simulation.gap();
    else simulation.add({ time: START + hour * HOUR, value });
  return simulation.finish();
}

const within = (low: number, high: number) => (value: number) => value >= low && value <= high;

describe("a simulation", () => {
  test("of a fleet at maxReplicas misses the share of requests that Erlang B predicts", { tags: "main" }, () => {
    // 100 servers, each taken for 630 s, and a load of 105: the formula gives 10.5%.
    const result = run(autoscaler(buffer(100, 100)), steady(1000, 72));
    expect(result.missPercent).toSatisfy(within(9.7, 11.3));
    expect(result.serverHours).toBeCloseTo(7200, 3);
    expect(result.nodeHours).toBeCloseTo(720, 3);
    expect(result).toMatchObject({ hours: expect.closeTo(72), peakServers: 100, scaleWrites: 0 });
  });

  test.each([
    ["without reuse", undefined, {}, 0.99, 1.2],
    ["with two matches for each Pod", { maxMatches: 2 }, {}, 0.49, 0.6],
    ["with reuse", { maxMatches: 100 }, {}, 0.01, 0.1],
    ["with reuse and no window", { maxMatches: 100 }, { scaleDown: { stabilizationWindowSeconds: 0 } }, 0.1, 0.3],
  ])("counts the Pods that matches need %s", (_, reuse, behavior, low, high) => {
    const { spec } = buildFleet(0).spec.template;
    const fleet = buildFleet(0, { spec: { template: { spec: { ...spec, reuse } } } });
    const { newPods, requests, missed } = run(autoscaler(buffer(40), { behavior }), steady(3000, 12), {}, fleet);
    expect(missed).toBeLessThan(requests / 100);
    expect(newPods / requests).toSatisfy(within(low, high));
  });

  test("keeps the number of servers in use at the trace's players divided by playersPerMatch", { tags: "main" }, () => {
    const { series, missed } = run(autoscaler(buffer(200)), [2000, 2000, 20_000, 20_000, 2000]);
    const inUseAt = (hour: number) => series.findLast(({ time }) => time <= START + hour * HOUR)?.inUse;
    expect(missed).toBe(0);
    expect(inUseAt(1.5)).toSatisfy(within(1000, 1200));
    expect(inUseAt(2.5)).toSatisfy(within(1850, 2150));
    expect(inUseAt(3.5)).toSatisfy(within(1000, 1200));
  });

  test("of an allocations trace generates the requests of every sample, and skips gaps", { tags: "main" }, () => {
    const result = run(autoscaler(buffer(200)), [3000, 6000, undefined, undefined, 3000, 3000], {
      unit: "allocations",
    });
    expect(result.hours).toBeCloseTo(4);
    expect(result.requests).toSatisfy(within(14_600, 15_400));
    expect(result.series.filter(({ time }) => time > START + 2 * HOUR && time < START + 3.9 * HOUR)).toEqual([]);
  });

  test("gives every autoscaler the same requests for a seed", () => {
    const requests = (scaler: FleetAutoscaler, seed: number) =>
      run(scaler, steady(500, 3), { seed, burstiness: 3 }).requests;
    expect(requests(adaptive(), 1)).toBe(requests(autoscaler(buffer(1)), 1));
    expect(requests(adaptive(), 2)).not.toBe(requests(adaptive(), 1));
  });

  test("serves waiting requests from a fleet at zero after one start", () => {
    const scaler = autoscaler(buffer(1), { behavior: { scaleToZero: true } });
    const result = run(scaler, steady(1, 200), { waitSeconds: 60 });
    expect(result.missed).toBe(0);
    expect(result.waitSeconds.max).toSatisfy(within(30, 31));
    expect(result.waitSeconds.p95).toSatisfy(within(30, 31));
    expect(run(scaler, steady(1, 200), { waitSeconds: 60, nodeStartSeconds: 120 }).missPercent).toBeGreaterThan(50);
  });

  test("keeps a buffer starting beside the waiting requests, which shortens their wait", () => {
    // At one request a second and a start of 30 s, a buffer of 15 covers at least half of the wait.
    const { waitSeconds } = run(autoscaler(buffer(15)), steady(3600, 1), { unit: "allocations", waitSeconds: 60 });
    expect(waitSeconds.mean).toBeLessThan(16);
  });

  test("applies a schedule at the trace's times", () => {
    const schedule = { activePeriod: { startCron: "0 2 * * *", duration: "1h" }, policy: buffer(50) };
    const chain = [
      { id: "peak", type: "Schedule", schedule },
      { id: "rest", ...buffer(5) },
    ];
    expect(run(autoscaler({ type: "Chain", chain }), steady(0, 4)).idleServerHours).toSatisfy(within(64, 65.5));
  });

  test("counts a Counter's free slots as fractions of an idle server", () => {
    const fleet = buildFleet(0, {
      spec: { template: { spec: { counters: { rooms: { capacity: 4n } }, template: { spec: { containers: [] } } } } },
    });
    const policy = { type: "Counter", counter: { key: "rooms", bufferSize: 20, maxCapacity: 1000n } };
    const result = run(autoscaler(policy), steady(1000, 12), {}, fleet);
    expect(result.missed).toBe(0);
    expect(result.idleServerHours / 12).toSatisfy(within(4.5, 7));
    expect(result.serverHours / 12).toSatisfy(within(29, 32));
    const adapted = run(
      autoscaler({ ...policy, counter: { ...policy.counter, bufferSize: 1 } }, { behavior: { adaptiveBuffer: {} } }),
      steady(1000, 24),
      {},
      fleet,
    );
    expect(adapted.missPercent).toBeLessThan(1.2);
  });

  test("returns a bounded series for a long trace", () => {
    const { series } = run(autoscaler(buffer(2), { sync: { fixedInterval: { seconds: 3600 } } }), steady(1, 5000));
    expect(series.length).toSatisfy(within(MAX_POINTS / 2, MAX_POINTS));
  });

  test.each([
    [{ type: "Webhook", webhook: { url: "http://scaler.test" } }, /Webhook policy cannot be simulated/],
    [{ type: "Chain", chain: [{ type: "Wasm" }, buffer(1)] }, /Wasm policy cannot be simulated/],
    [
      { type: "List", list: { key: "players", bufferSize: 1, maxCapacity: 9n } },
      /list "players" is unknown; add Fleet arena/,
    ],
  ])("refuses %o", { tags: "main" }, (policy, message) => {
    expect(() => run(autoscaler(policy), steady(1, 1))).toThrow(message);
  });

  test("accepts times with fractions of a millisecond", () => {
    const simulation = new Simulation(adaptive(), undefined, SCENARIO);
    for (const time of [100.1, HOUR + 100.1]) simulation.add({ time, value: 100 });
    expect(simulation.finish().hours).toBeCloseTo(1);
  });

  test("refuses demand beyond its limit", () => {
    expect(() => run(adaptive(), steady(1e9, 1))).toThrow(/166667 requests a second; the limit is 10000/);
    expect(() => run(adaptive(), steady(2e7, 1), { matchSeconds: 86_400 })).toThrow(/2000000 matches at once/);
  });
});

describe("the adaptive buffer", () => {
  test.each([
    [0.1, 1],
    [1, 1],
    [5, 1],
    [1, 4],
  ])("misses 0.15 to 1.3 times its target of %d%% with a burstiness of %d", (targetMissPercent, burstiness) => {
    const { missPercent } = run(adaptive({ targetMissPercent }), steady(3000, 48), { burstiness });
    expect(missPercent / targetMissPercent).toSatisfy(within(0.15, 1.3));
  });

  test("has fewer idle server hours and fewer misses than a fixed buffer over a daily cycle", () => {
    const day = Array.from({ length: 49 }, (_, hour) => 200 + 5000 * Math.sin((Math.PI * hour) / 24) ** 4);
    const sync = { fixedInterval: { seconds: 5 } };
    const fixed = run(autoscaler(buffer(30), { sync }), day);
    const adapted = run(autoscaler(buffer(1), { sync, behavior: { adaptiveBuffer: {} } }), day);
    expect(adapted.missPercent).toBeLessThan(fixed.missPercent);
    expect(adapted.idleServerHours).toBeLessThan(0.75 * fixed.idleServerHours);
  });
});
