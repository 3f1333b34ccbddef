/** @module-tag slow */
import { expect, test } from "vitest";
import { type ScenarioName, simulate } from "./run.ts";

/** Returns the totals, with which each test checks that its run exercised what it should. */
async function run(scenario: ScenarioName, seed: number) {
  const { failure, totals } = await simulate(scenario, seed);
  if (failure) expect.fail(failure);
  return totals;
}

/** Callers that send their deadline are refused, and the others leave. */
const unserved = (totals: Record<string, number>) =>
  (totals["outcome Overloaded"] ?? 0) + (totals["outcome Left"] ?? 0);

test("with failed requests and killed allocators, allocations, keys, counters and claims stay exact", {
  tags: "slow",
}, async () => {
  const totals = await run("steady", 20);
  expect(totals.allocations).toBeGreaterThan(200);
  expect(totals["API failures"]).toBeGreaterThan(50);
  expect(totals.replays).toBeGreaterThan(30);
  expect(totals["claim timeouts"]).toBeGreaterThan(3);
  expect(totals["merged writes"]).toBeGreaterThan(0);
  expect(totals["allocator restarts"]).toBeGreaterThan(0);
});

test("the invariants hold with throttling, lag, skew, outages and leader changes", async () => {
  const totals = await run("chaos", 1);
  expect(totals.allocations).toBeGreaterThan(50);
  expect(totals["outcome Left"]).toBeGreaterThan(20);
  expect(totals.leaders).toBeGreaterThan(1);
});

test("with reuse, the matches of a server stay apart, and a release and a drain finish", { tags: "slow" }, async () => {
  const totals = await run("reuse", 4);
  expect(totals.restarts).toBeGreaterThan(50);
  expect(totals["late calls"]).toBeGreaterThan(30);
  expect(totals["replays of ended matches"]).toBeGreaterThan(10);
});

test("a deposed leader stops writing, and a seed determines the whole run", { tags: "slow" }, async () => {
  const [first, second] = [await simulate("failover", 2), await simulate("failover", 2)];
  if (first.failure) expect.fail(first.failure);
  expect(first.totals.leaders).toBe(2);
  expect(second).toEqual(first);
});

test.for([2, 3])("allocation recovers from a failed processor (seed %i)", { tags: "slow" }, async (seed) => {
  expect((await run("processor-failover", seed)).allocations).toBeGreaterThan(80);
});

test.for([1, 2, 3, 4])("a few slow updates harm no other request (seed %i)", { tags: "slow" }, async (seed) => {
  expect((await run("slow-updates", seed))["slow or unserved"]).toBeGreaterThan(1);
});

test.for([1, 2])("callers in a loop wait equally long (seed %i)", { tags: ["slow", "full"] }, async (seed) => {
  expect((await run("closed-loop", seed))["mean ms"]).toBeGreaterThan(3000);
});

test.for([1, 2])(
  "a keyed burst on a small API server leaks few servers (seed %i)",
  { tags: ["slow", "full"] },
  async (seed) => {
    expect(unserved(await run("keyed-burst", seed))).toBeGreaterThan(500);
  },
);

test.for([1, 2, 3, 4])("a burst is served in part, and leaks few servers (seed %i)", { tags: "slow" }, async (seed) => {
  expect(unserved(await run("burst", seed))).toBeGreaterThan(100);
});

// Consecutive seeds take a scenario's cases in turn.
test.for([1, 2, 3, 4, 5])(
  "each kind of request keeps its throughput (seed %i)",
  { tags: ["slow", "full"] },
  async (seed) => {
    expect(unserved(await run("sustained", seed))).toBeGreaterThan(500);
  },
);

test.for([1, 2, 6])("a flood of one fleet hardly slows another (seed %i)", { tags: ["slow", "full"] }, async (seed) => {
  expect((await run("flood", seed))["healthy confirmations"]).toBe(80);
});

test.for([1, 2])("requests leave a partly failed cluster (seed %i)", { tags: "slow" }, async (seed) => {
  const totals = await run("partial-outage", seed);
  // The arrivals are random, 120 on average.
  expect(Number(totals["of those, moved"]) / Number(totals["requests after five seconds"])).toBeGreaterThan(0.9);
});

// Five times the capacity, from callers that send their deadline and from callers that do not.
test.each([4, 5])(
  "sustained overload keeps the throughput and leaks few servers, seed %i",
  { tags: ["slow", "full"] },
  async (seed) => {
    const totals = await run("overload", seed);
    // The number of calls follows the measured capacity, which is lower for callers with keys.
    expect(unserved(totals)).toBeGreaterThan(2 * Number(totals["outcome Allocated"]));
  },
);

test("callers that wait on the aggregated API leave seats for the controller and for other fleets", async () => {
  expect((await run("shortage", 2))["outcome Overloaded"]).toBeGreaterThan(500);
});

test("a slow fleet slows only itself", { tags: "slow" }, async () => {
  expect((await run("slow-fleet", 2))["healthy requests served"]).toBe(30);
});

test("requests avoid a dark region within three seconds, and return to it without flapping", {
  tags: "slow",
}, async () => {
  const totals = await run("dark-region", 3);
  expect(totals.failovers).toBeGreaterThan(30);
  expect(totals["stuck keys"]).toBeGreaterThan(0);
  expect(totals["waits served"]).toBe(4);
});

test("requests avoid a region that is slow, fails, or has lost its API server", {
  tags: ["slow", "full"],
}, async () => {
  expect((await run("broken-region", 3)).failovers).toBeGreaterThan(30);
});

test("a key takes one server in an allowed region, whatever fails in three clusters", {
  tags: ["slow", "full"],
}, async () => {
  const totals = await run("region-storm", 2);
  expect(totals.replays).toBeGreaterThan(30);
  expect(totals["allocator restarts"]).toBeGreaterThan(3);
  expect(totals["servers collected late"]).toBeGreaterThan(0);
});
