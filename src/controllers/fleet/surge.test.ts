/**
 * The feature gate RollingUpdateSurge, under the real controllers.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { GAMESERVERSETS } from "#api/agones/resources.ts";
import { conditionOfFleet } from "#tests/controller-harness/arena.ts";
import { changeObject, versionOf } from "#tests/controller-harness/changes.ts";
import { fixed, times } from "#tests/controller-harness/release-fleets.ts";

async function playing(replicas: number, matches: number, spec: Partial<Fleet["spec"]> = {}, isOn = true) {
  const gates = featureGates({ RollingUpdateSurge: isOn });
  const { world, traffic } = await fixed(replicas, { gates, spec, matchMs: 1e9, turnMs: 1000 });
  for (let match = 0; match < matches; match++) await traffic.request();
  const readyAfter = async (change: Promise<unknown>, ms = 20_000) => {
    await change;
    await traffic.idle(ms);
    return traffic.ready();
  };
  return { world, traffic, readyAfter };
}

test("old matches use the surge instead of a Ready server's place, also after scaling", async () => {
  const { world, traffic, readyAfter } = await playing(5, 1);
  expect(await readyAfter(traffic.release("good2"))).toEqual(times(5, "good2"));
  expect((await conditionOfFleet(world, "Progressing"))?.reason).toBe("UpToDate");
  await traffic.request();
  await traffic.request();
  expect(await readyAfter(world.scale("arena", 2), 4000)).toEqual([]);
  expect(await readyAfter(world.scale("arena", 5), 4000)).toEqual(times(3, "good2"));
  expect(await readyAfter(world.scale("arena", 0), 4000)).toEqual([]);
});

test.each([
  [true, 1],
  [false, 0],
])("with the gate %s, a fleet that shrinks to its one old match has %i Ready servers", async (isOn, ready) => {
  const { world, traffic, readyAfter } = await playing(3, 1, {}, isOn);
  await readyAfter(traffic.release("good2"), 3000);
  expect(await readyAfter(world.scale("arena", 1))).toEqual(times(ready, "good2"));
});

test("a fleet of one whose saves persist does not surge beside its match", { tags: "main" }, async () => {
  const { world, traffic, readyAfter } = await playing(1, 1);
  const annotations = { "stadion.dev/always-wait-for-exit": "true" };
  await world.changeFleet("arena", (fleet) => ({ ...fleet, metadata: { ...fleet.metadata, annotations } }));
  expect(await readyAfter(traffic.release("good2"))).toEqual([]);
});

test("Recreate does not surge", { tags: "main" }, async () => {
  const { traffic, readyAfter } = await playing(4, 3, { strategy: { type: "Recreate" } });
  expect(await readyAfter(traffic.release("good2"), 6000)).toEqual(["good2"]);
});

test("a broken build replaces no old server", async () => {
  const { traffic, readyAfter } = await playing(8, 6);
  expect(await readyAfter(traffic.release("exits"))).toEqual(times(2, "good"));
  expect((await traffic.rollout()).phase).toBe("Blocked");
});

test.each([6000, 20_000])("a release replaces one that has held the whole surge for %i ms", async (ms) => {
  const { world, traffic, readyAfter } = await playing(8, 4);
  const [first] = await world.sets();
  expect(await readyAfter(traffic.release("good2"), ms)).toEqual(times(6, "good2"));
  await changeObject(world.api.client, GAMESERVERSETS, first?.metadata.name ?? "", (set) => ({
    ...set,
    spec: { ...set.spec, replicas: 1 },
  }));
  expect(await readyAfter(traffic.release("good3"), 25_000)).toEqual(times(6, "good3"));
  expect((await world.sets()).map(({ spec }) => versionOf(spec.template)).sort()).toEqual(["good", "good3"]);
});
