import { expect, onTestFinished, test } from "vitest";
import { responseError } from "#kube/transport/response-error.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { followWaitLimit } from "./wait-limit.ts";

async function open(gitVersion: string, maxWaitingAllocations: number, isDown = false) {
  const cluster = { isDown, requests: 0 };
  const exchange = async () => {
    cluster.requests++;
    if (cluster.isDown) throw responseError(502, undefined);
    return { gitVersion };
  };
  const clock = new FakeClock();
  const settings = { maxWaitingAllocations, maxWaitingOutsideGke: 20 };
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

test.for([
  ["v1.34.3", 4, 20, 1],
  ["v1.34.3-gke.1000", 4, 4, 1],
  ["v1.34.3", 30, 30, 0],
] as const)("on %s, a limit of %i becomes %i with %i requests", async ([version, least, limit, requests]) => {
  const { cluster, current } = await open(version, least);
  expect([current(), cluster.requests]).toEqual([limit, requests]);
});

test("the limit stays low during an outage, and rises after it", async () => {
  const { cluster, clock, current } = await open("v1.34.3", 4, true);
  await clock.advance(120_000);
  expect(current()).toBe(4);
  cluster.isDown = false;
  await clock.advance(5000);
  expect([current(), clock.pending]).toEqual([20, 0]);
});
