import { expect, onTestFinished, test } from "vitest";
import { responseError } from "#kube/transport/response-error.ts";
import type { TransportRequest } from "#kube/transport/transport.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { followWaitLimit, type WaitLimitSettings } from "./wait-limit.ts";

/** The priority levels of allocations, of Stadion's own requests, and of other service accounts. */
type Levels = readonly [allocations?: string, own?: string, others?: string];
const CHART_LEVELS: Levels = ["allocations", "high", "low"];
const NO_LEVELS: Levels = ["low", "low", "low"];

async function open(levels: Levels, gitVersion = "v1.34.3", more: Partial<WaitLimitSettings> = {}) {
  const cluster = { levels, isDown: false, requests: 0 };
  const exchange = async ({ method, path, onHeaders }: TransportRequest) => {
    cluster.requests++;
    if (cluster.isDown && path !== "/version") throw responseError(502, undefined);
    const [allocations, own, others] = cluster.levels;
    const level = path === "/version" ? others : method === "POST" ? allocations : own;
    onHeaders?.({ "x-kubernetes-pf-prioritylevel-uid": level });
    if (path !== "/version") throw responseError(method === "POST" ? 403 : 404, undefined);
    return { gitVersion };
  };
  const clock = new FakeClock();
  const settings = { maxWaitingAllocations: 4, maxWaitingOutsideGke: 20, maxWaitingWithPriorityLevel: 50, ...more };
  const { run, current } = followWaitLimit(settings, { transport: { exchange }, clock, log });
  const stop = new AbortController();
  const running = run(stop.signal);
  onTestFinished(() => {
    stop.abort();
    return running;
  });
  await clock.advance(0);
  return { cluster, clock, current };
}

test.for<[string, number, ...Parameters<typeof open>]>([
  ["the chart's levels", 50, CHART_LEVELS],
  ["the built-in levels", 20, NO_LEVELS],
  ["a level for all of Stadion's requests", 20, ["high", "high", "low"]],
  ["the chart's schemas without its levels", 20, ["low", "high", "low"]],
  ["no flow control", 20, []],
  ["GKE", 4, CHART_LEVELS, "v1.34.3-gke.1000"],
  ["a higher limit of the user's", 30, NO_LEVELS, "v1.34.3", { maxWaitingAllocations: 30 }],
])("with %s, %i allocations may wait", async ([, limit, ...cluster]) => {
  expect((await open(...cluster)).current()).toBe(limit);
});

test("the limit survives an outage, and falls when the level is removed", async () => {
  const { cluster, clock, current } = await open(CHART_LEVELS);
  cluster.isDown = true;
  await clock.advance(120_000);
  expect(current()).toBe(50);
  Object.assign(cluster, { isDown: false, levels: NO_LEVELS });
  await clock.advance(60_000);
  expect([current(), clock.pending]).toEqual([20, 0]);
});

test("a fixed limit costs no request", async () => {
  const fixed = { maxWaitingOutsideGke: 0, maxWaitingWithPriorityLevel: 0 };
  const { cluster, current } = await open(CHART_LEVELS, "v1.34.3", fixed);
  expect([current(), cluster.requests]).toEqual([4, 0]);
});
