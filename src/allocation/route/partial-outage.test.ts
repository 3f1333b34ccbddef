/**
 * A cluster that allocates for some requests and hangs for the others. Time is virtual.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { openFakeClusters, type Result } from "#tests/controller-harness/fake-clusters.ts";

const PER_SECOND = 20;
const SECONDS = 30;

test.each([
  ["control: every write hangs", Number.POSITIVE_INFINITY],
  ["nine writes in ten hang", 10],
  ["every second write hangs", 2],
])("requests move to a healthy cluster (%s)", async (_, worksEvery) => {
  const { world, clock, endpoint, start } = await openFakeClusters(["near", "far"]);
  const near = endpoint("near");
  const allocate = near.allocate.bind(near);
  let count = 0;
  near.allocate = (...call) => {
    near.behavior = ++count % worksEvery === 0 ? "working" : "unwritable";
    return allocate(...call);
  };
  const calls: Promise<Result>[] = [];
  while (calls.length < PER_SECOND * SECONDS) {
    calls.push(start({ idempotencyKey: `match-${calls.length}` }, { timeoutMs: 1800 }));
    await clock.advance(1000 / PER_SECOND);
  }
  const results = await world.until(Promise.all(calls));
  // Later failures are the trials of a recovery.
  const later = results.slice(5 * PER_SECOND);
  expect(later.filter(({ error }) => error).length).toBeLessThanOrEqual(later.length / 100);
});

test("a trial that passes by luck costs only one more request", { tags: "main" }, async () => {
  const { world, clock, endpoint, start } = await openFakeClusters(["near", "far"]);
  const near = endpoint("near");
  let keys = 0;
  const send = () => start({ idempotencyKey: `match-${keys++}` }, { timeoutMs: 3000 });
  near.behavior = "unwritable";
  await world.until(send());
  near.behavior = "working";
  await clock.advance(10_000);
  expect((await world.until(send())).outcome).toBe("near");
  near.behavior = "unwritable";
  const calls = [send(), send(), clock.sleep(500).then(send)];
  const results = await world.until(Promise.all(calls));
  expect(results.filter(({ error }) => error)).toHaveLength(1);
});
