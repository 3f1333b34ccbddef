/** Clusters that work, but are distant, slow or briefly unreachable. */
import { expect, test } from "vitest";
import { openFakeClusters, type Result } from "#tests/controller-harness/fake-clusters.ts";

async function inTurn(count: number, send: (index: number) => Promise<Result>): Promise<string[]> {
  const outcomes: string[] = [];
  for (let index = 0; index < count; index++) outcomes.push((await send(index)).outcome);
  return outcomes;
}

test.each([
  [500, 280],
  [1000, 600],
])("with a deadline of %i ms, a cluster that needs %i ms is not left with a server", async (timeoutMs, delayMs) => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").delayMs = delayMs;
  expect(await inTurn(5, () => send({}, { timeoutMs }))).toEqual(Array(5).fill("near"));
  expect(endpoint("far").calls).toEqual([]);
});

test("a short deadline leaves time for the next cluster if the first does not connect", async () => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").behavior = "silent";
  expect(await send({}, { timeoutMs: 1000 })).toMatchObject({ outcome: "far", ms: 450 });
});

test.each([
  [3000, 1500],
  [undefined, 4000],
])("with a deadline of %s, a last cluster that needs %i ms keeps serving", async (timeoutMs, delayMs) => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").behavior = "empty";
  endpoint("far").delayMs = delayMs;
  expect(await inTurn(5, () => send({}, { timeoutMs }))).toEqual(Array(5).fill("far"));
});

test("a last cluster that is down gets the rest of the deadline for its call", async () => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").behavior = "empty";
  endpoint("far").behavior = "hanging";
  await send();
  Object.assign(endpoint("far"), { behavior: "working", delayMs: 1500 });
  expect(await send()).toMatchObject({ outcome: "far" });
});

test.each([0, 10])("a slow cluster serves when the others are empty, with a wait of %i s", async (waitSeconds) => {
  const { endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").delayMs = 1200;
  const request = (name: string) => (index: number) => send({ idempotencyKey: name + index, waitSeconds });
  expect(await inTurn(3, request("a"))).toEqual(["near", "near", "far"]);
  endpoint("far").behavior = "empty";
  expect(await inTurn(3, request("b"))).toEqual(Array(3).fill("near"));

  endpoint("near").behavior = "hanging";
  expect(await inTurn(2, request("c"))).toEqual(["DeadlineExceeded", "ResourceExhausted"]);
});

test("one failed probe does not hide a cluster's servers when the others are empty", async () => {
  const { clock, endpoint, send } = await openFakeClusters(["near", "far"]);
  endpoint("near").behavior = "refusing";
  await clock.advance(1000);
  endpoint("near").behavior = "working";
  expect(await send()).toMatchObject({ outcome: "far" });
  endpoint("far").behavior = "empty";
  expect(await send()).toMatchObject({ outcome: "near" });
});
