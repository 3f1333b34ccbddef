/**
 * More keyed multi-cluster requests than the replica can store pins for. Time is virtual.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import type { Clock } from "#runtime/clock.ts";
import { openFakeClusters, type Result } from "#tests/controller-harness/fake-clusters.ts";

/** With 16 calls at once, the replica can store 160 pins a second. */
const KEY_CALL_MS = 100;
const SECONDS = 5;

test.each([
  ["control: below its capacity", 140],
  ["at a quarter above its capacity", 200],
  ["at five times its capacity", 800],
])("a replica keeps serving keyed multi-cluster requests (%s)", async (_, perSecond) => {
  let time: Clock | undefined;
  const slowKeys = (client: Client): Client =>
    withFaults(client, ({ resource }) =>
      time && resource === "allocationkeys" ? { type: "delay", until: time.sleep(KEY_CALL_MS) } : undefined,
    );
  const { world, clock, endpoint, start } = await openFakeClusters(["us"], slowKeys);
  time = clock;
  endpoint("us").delayMs = 150;

  const calls: Promise<Result>[] = [];
  for (let tick = 0; tick < SECONDS * 20; tick++) {
    for (let each = 0; each < perSecond / 20; each++)
      calls.push(start({ idempotencyKey: `match-${calls.length}` }, { timeoutMs: 1000 }));
    await clock.advance(50);
  }
  const results = await world.until(Promise.all(calls));
  const servedEachSecond = Array.from({ length: SECONDS }, (_, second) =>
    results.slice(second * perSecond, (second + 1) * perSecond).filter(({ outcome }) => outcome === "us"),
  ).map(({ length }) => length);
  // The other cluster got these calls, and was cut off before it could respond.
  const cutOff = endpoint("us").calls.length - results.filter(({ outcome }) => outcome === "us").length;
  const outcomes = Object.entries(Object.groupBy(results, ({ outcome }) => outcome)).map(
    ([outcome, all]) => `${outcome}: ${all?.length}`,
  );

  const summary = `served in each second: ${servedEachSecond}; cut off: ${cutOff}; ${outcomes.join(", ")}`;
  expect(servedEachSecond.at(-1), summary).toBeGreaterThanOrEqual(0.7 * 160);
  expect(cutOff, summary).toBeLessThan(calls.length / 100);
});
