/**
 * One cluster has servers again after an outage, and the others have none.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { type Behavior, openFakeClusters } from "#tests/controller-harness/fake-clusters.ts";

/** `lost` has refused connections for `outageMs`. */
async function inOutage(names: readonly string[], outageMs = 3000) {
  const clusters = await openFakeClusters(names);
  for (const name of names) clusters.endpoint(name).behavior = name === "lost" ? "refusing" : "empty";
  await clusters.clock.advance(outageMs);
  return clusters;
}

test("a cluster that was slow keeps serving once it is fast again", { tags: "main" }, async () => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("far").behavior = "empty";
  for (const delayMs of [1200, 1200, 0, 0, 0]) {
    endpoint("near").delayMs = delayMs;
    expect(await send()).toMatchObject({ outcome: "near" });
  }
});

test.each([
  ["the preferred cluster", ["lost", "a"], 3000, 500, 15_000],
  ["the spare cluster", ["a", "lost"], 3000, 500, 15_000],
  ["one of three clusters", ["lost", "a", "b"], 3000, 500, 15_000],
  ["a cluster that it has seen fail", ["lost", "a"], 0, 500, 3000],
  ["a cluster that recovers in its last turn", ["lost", "a"], 3000, 25_000, 31_000],
])("a waiting request returns to %s", async (_, names, outageMs, recoversAfterMs, withinMs) => {
  for (const idempotencyKey of [undefined, "key"]) {
    const { clock, endpoint, send } = await inOutage(names, outageMs);
    clock.after(recoversAfterMs, () => {
      endpoint("lost").behavior = "working";
    });
    const { outcome, ms } = await send({ waitSeconds: 30, idempotencyKey }, { timeoutMs: 40_000 });
    expect(outcome).toBe("lost");
    expect(ms).toBeLessThan(withinMs);
  }
});

test.each([0, 3000])(
  "a cluster that stays down does not shorten the wait, %i ms into its outage",
  { tags: "main" },
  async (outageMs) => {
    const { send } = await inOutage(["a", "lost"], outageMs);
    const { outcome, ms } = await send({ waitSeconds: 60 }, { timeoutMs: 70_000 });
    expect([outcome, Math.round(ms / 1000)]).toEqual(["ResourceExhausted", 60]);
  },
);

test.each(["its link flaps", "its writes still hang"])("a waiting key stays out of a cluster if %s", async (fault) => {
  const { clock, endpoint, send } = await inOutage(["lost", "a"], fault === "its link flaps" ? 3000 : 0);
  const after = (ms: number, name: string, behavior: Behavior) =>
    clock.after(ms, () => Object.assign(endpoint(name), { behavior }));
  if (fault === "its link flaps") {
    after(2200, "lost", "hanging");
    after(6500, "lost", "silent");
  } else {
    endpoint("lost").behavior = "unwritable";
    await send({ idempotencyKey: "first" });
  }
  after(13_000, "a", "working");
  expect(await send({ waitSeconds: 30, idempotencyKey: "key" }, { timeoutMs: 40_000 })).toMatchObject({ outcome: "a" });
});

test("a cluster that recovers without servers does not end the wait", async () => {
  const { clock, endpoint, send } = await inOutage(["lost", "a"]);
  clock.after(500, () => Object.assign(endpoint("lost"), { behavior: "empty" }));
  clock.after(15_000, () => Object.assign(endpoint("a"), { behavior: "working" }));
  expect(await send({ waitSeconds: 30 }, { timeoutMs: 40_000 })).toMatchObject({ outcome: "a" });
});

test("a wait does not flood clusters that all ignore it", { tags: "main" }, async () => {
  const { endpoint, send } = await inOutage(["a", "b"], 0);
  for (const agones of ["a", "b"].map(endpoint)) {
    const allocate = agones.allocate.bind(agones);
    agones.allocate = (request, ...rest) => {
      if (agones.calls.length > 20) agones.behavior = "working";
      return allocate({ ...request, waitSeconds: 0 }, ...rest);
    };
  }
  expect(await send({ waitSeconds: 30 }, { timeoutMs: 40_000 })).toMatchObject({ outcome: "ResourceExhausted" });
});

test("an outage elsewhere adds no calls to a cluster that ignores waits, as Agones does", async () => {
  const { endpoint, send } = await inOutage(["lost", "agones"]);
  const agones = endpoint("agones");
  const allocate = agones.allocate.bind(agones);
  agones.allocate = (request, ...rest) => allocate({ ...request, waitSeconds: 0 }, ...rest);
  expect(await send({ waitSeconds: 30 }, { timeoutMs: 40_000 })).toMatchObject({ outcome: "ResourceExhausted" });
  expect(agones.calls.length).toBeLessThanOrEqual(2);
});
