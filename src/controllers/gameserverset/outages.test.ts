/**
 * Games that crash at start for a while, under the real controllers.
 * @module-tag slow
 */
import { expect, test } from "vitest";
import { fixed, times } from "#tests/controller-harness/release-fleets.ts";
import type { World } from "#tests/controller-harness/world.ts";

const START_MS = 6000;
const created = (world: World) => world.recorder.events.filter(({ reason }) => reason === "SuccessfulCreate").length;

async function outage(replicas: number, build: "exits" | "dies") {
  const { world, traffic } = await fixed(replicas, { startMs: START_MS, turnMs: 1000 });
  await traffic.idle(15_000, 5000);
  traffic.behavesAs = () => build;
  for (const server of await world.servers()) await traffic.crash(server);
  return { world, traffic };
}

test.each([
  [1, "exits", 100],
  [4, "exits", 187],
  [4, "exits", 193],
  [3, "dies", 230],
  [8, "dies", 125],
] as const)("a fleet of %i whose game %s for %i s recovers at once, and again", async (replicas, build, seconds) => {
  const { world, traffic } = await outage(replicas, build);
  for (const ms of [seconds * 1000, 60_000]) {
    await traffic.idle(ms);
    traffic.behavesAs = () => undefined;
    await traffic.idle(10_000 + START_MS);
    expect(await traffic.ready()).not.toEqual([]);
    await traffic.idle(2 * START_MS);
    expect(await traffic.ready()).toEqual(times(replicas, "good"));
    traffic.behavesAs = () => build;
    for (const server of await world.servers()) await traffic.crash(server);
  }
});

test.each(["exits", "dies"] as const)(
  "a game that always %s makes half as many servers as on Agones",
  async (build) => {
    const { world, traffic } = await outage(6, build);
    const before = created(world);
    await traffic.idle(180_000);
    // Agones replaces each at once. The harness adds a turn for each step of a start.
    const lifeMs = START_MS + (build === "dies" ? 4000 : 1000);
    expect(created(world) - before).toBeLessThanOrEqual((6 * 180_000) / lifeMs / 2);
  },
);

test("servers that hung during the outage do not hold up the others", async () => {
  const { world, traffic } = await outage(4, "exits");
  await traffic.idle(100_000);
  while (traffic.hung.size < 2) {
    await traffic.idle(1000);
    for (const { metadata, status } of await world.servers())
      if (status?.state === "Scheduled") traffic.hung.add(metadata.uid);
  }
  traffic.behavesAs = () => undefined;
  await traffic.idle(2 * START_MS + 10_000);
  expect(await traffic.ready()).toEqual(times(2, "good"));
});

test("a broken release backs off for minutes, until the stable revision fails too", async () => {
  const { world, traffic } = await fixed(4, { turnMs: 1000 });
  await traffic.idle(15_000, 5000);
  await traffic.release("exits");
  await traffic.idle(700_000, 5000);
  expect(created(world) - 4).toBeLessThan(12);
  // The backend now accepts only the new build.
  traffic.behavesAs = ({ spec }) => (spec.template.spec.containers[0]?.image === "game:good" ? "exits" : "good");
  for (const server of await world.servers()) await traffic.crash(server);
  await traffic.idle(15_000);
  expect(await traffic.ready()).toContain("exits");
});

test("a node on which every game crashes does not empty a Distributed fleet", async () => {
  const options = { everyMs: 10_000, matchMs: 60_000, startMs: 10_000, turnMs: 2500 };
  const { world, traffic } = await fixed(0, { ...options, spec: { scheduling: "Distributed" } });
  await world.nodes.add("node-2");
  await world.scale("arena", 18);
  await traffic.idle(40_000, 5000);
  await world.nodes.add("node-3");
  for (let turn = 0; turn < 120; turn++) {
    await traffic.run(2500);
    for (const server of await world.servers()) if (server.status?.nodeName === "node-3") await traffic.crash(server);
  }
  expect(traffic.refused).toBe(0);
});
