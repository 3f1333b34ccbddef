/**
 * Keyed requests for an empty fleet, beside the confirmations and worlds of another namespace. Time is virtual.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { change, names, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";

/** One fleet may have 10,000 requests in progress. */
const FLOODS = [
  ["control: no other requests", 0],
  ["2,000 requests", 2000],
] as const;
const READ_MS = 50;

async function open() {
  const world = await openAllocationWorld();
  const { clock } = world;
  await world.make(serverOf("a"), serverOf("b"));
  const engine = await world.engine((client) =>
    withFaults(client, ({ verb }) => (verb === "get" ? { type: "delay", until: clock.sleep(READ_MS) } : undefined)),
  );
  const flood = (count: number) =>
    Promise.all(
      names(count).map((idempotencyKey) =>
        engine.allocate("other-team", requestOf({ idempotencyKey }), { timeoutMs: 10_000 }).catch(() => {}),
      ),
    );
  /** The milliseconds that a request in the namespace `default` takes. */
  const timeOf = async (...spec: Parameters<typeof requestOf>) => {
    const started = clock.monotonic();
    const done = engine.allocate("default", requestOf(...spec), { timeoutMs: 2000 }).then(({ state }) => {
      expect(state).toBe("Allocated");
      return clock.monotonic() - started;
    });
    return world.until(done);
  };
  return { world, flood, timeOf };
}

test.each(FLOODS)("a confirmation does not wait for another namespace's empty fleet (%s)", async (_, count) => {
  const { world, flood, timeOf } = await open();
  await timeOf({ idempotencyKey: "match-1", claimTimeoutSeconds: 5 });
  const flooding = flood(count);
  await world.settle();
  const ms = await timeOf({ idempotencyKey: "match-1", confirm: true });
  await world.until(flooding);
  // It takes two reads alone.
  expect(ms).toBeLessThanOrEqual(4 * READ_MS);
});

test.each(FLOODS)("reopening a world does not wait for another namespace's empty fleet (%s)", async (_, count) => {
  const { world, flood, timeOf } = await open();
  await timeOf({ exclusiveKey: "castle" });
  await change(world, "a", { state: "Ready" });
  const flooding = flood(count);
  await world.settle();
  const outcome = await timeOf({ exclusiveKey: "castle" }).then(
    () => "Allocated",
    ({ message }: Error) => message,
  );
  await world.until(flooding);
  expect(outcome).toBe("Allocated");
});
