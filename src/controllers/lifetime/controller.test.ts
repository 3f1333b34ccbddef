/** @module-tag extra */
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { transition } from "#rules/match/transition.ts";
import { inState, withFleet } from "#tests/controller-harness/arena.ts";
import { changeObject, templateOf } from "#tests/controller-harness/changes.ts";
import type { World } from "#tests/controller-harness/world.ts";
import { buildFleet } from "../testing/fixtures.ts";
import { MAX_CLOCK_SKEW_MS } from "./controller.ts";

const fleetWith = (lifetime: object, replicas = 1) => ({
  ...buildFleet(replicas, { spec: { template: { spec: { ...templateOf("1").spec, lifetime } } } }),
  metadata: { name: "arena", namespace: "default" },
});
const open = (lifetime: object, replicas?: number) => withFleet(fleetWith(lifetime, replicas), { endings: true });
const pass = (world: World, seconds: number) => world.pass(seconds * 1000, 1000);
const reasons = (world: World) => world.ended.map(({ ending }) => ending.reason);
const first = async (world: World) => (await world.servers())[0] as GameServer;
const warning = async (world: World) => (await first(world)).metadata.annotations?.["stadion.dev/drain-reason"];

async function allocate(world: World, skewMs = 0) {
  await changeObject(world.api.client, GAMESERVERS, (await first(world)).metadata.name ?? "", (server) =>
    transition(server, {
      type: "Allocate",
      request: { metadata: { labels: { match: "m1" } } },
      now: world.clock.now() + skewMs,
    }),
  );
}

test("maxAllocatedSeconds warns and then ends a match, counting from its first allocation despite a slow allocator clock", {
  tags: "main",
}, async () => {
  const world = await open({ maxAllocatedSeconds: 100 });
  await allocate(world, -3_600_000);
  await pass(world, 50);
  await allocate(world);
  await pass(world, 39);
  expect(await warning(world)).toBeUndefined();
  await pass(world, 10);
  expect([await warning(world), reasons(world)]).toEqual(["MaxAllocatedSeconds", []]);
  await pass(world, 5);
  const records = await world.all(GAMESERVERRECORDS);
  expect(records.map(({ spec }) => spec)).toMatchObject([
    { reason: "MaxAllocatedSeconds", inMatch: true, fleetName: "arena", revision: 1, labels: { match: "m1" } },
  ]);
  expect(records[0]?.spec.stateSeconds?.allocated).toBeCloseTo(100.5, -0.3);
});

test("maxAllocatedSeconds applies across a restart, and does not end a match early if the allocator's clock is behind", async () => {
  const world = await open({ maxAllocatedSeconds: 300 });
  await pass(world, 60);
  await allocate(world, -MAX_CLOCK_SKEW_MS);
  await pass(world, 200);
  await world.stopControllers();
  world.startControllers();
  await pass(world, 99);
  expect(reasons(world)).toEqual([]);
  await pass(world, 5);
  expect(reasons(world)).toEqual(["MaxAllocatedSeconds"]);
});

test("a server that returns to Ready loses its drain warning, and its next match gets the full maxAllocatedSeconds", {
  tags: "main",
}, async () => {
  const world = await open({ maxAllocatedSeconds: 100 });
  await allocate(world);
  await pass(world, 95);
  await world.nodes.setState(await first(world), "RequestReady");
  await pass(world, 1);
  await allocate(world);
  await pass(world, 85);
  expect([await warning(world), reasons(world)]).toEqual([undefined, []]);
});

test("raising the limit of a running match withdraws its warning", async () => {
  const world = await open({ maxAllocatedSeconds: 100 });
  await allocate(world);
  await pass(world, 95);
  await changeObject(world.api.client, GAMESERVERS, (await first(world)).metadata.name ?? "", (server) => ({
    ...server,
    spec: { ...server.spec, lifetime: { maxAllocatedSeconds: 200 } },
  }));
  await pass(world, 80);
  expect([await warning(world), reasons(world)]).toEqual([undefined, []]);
  await pass(world, 30);
  expect(reasons(world)).toEqual(["MaxAllocatedSeconds"]);
});

test("maxReadySeconds replaces idle servers without reducing Ready, and leaves no GameServerRecord", async () => {
  const world = await open({ maxReadySeconds: 60 }, 4);
  await pass(world, 55);
  expect(reasons(world)).toEqual([]);
  for (let turn = 0; turn < 80; turn++) {
    await world.pass(500, 500);
    expect(inState(await world.servers(), "Ready").length).toBeGreaterThanOrEqual(4);
  }
  expect(reasons(world)).toEqual(Array(4).fill("MaxReadySeconds"));
  expect(await world.all(GAMESERVERRECORDS)).toEqual([]);
});

test("maxStartingSeconds ends a server that never calls Ready", async () => {
  const world = await withFleet(undefined, { endings: true });
  world.nodes.gamesBecomeReady = false;
  await world.api.client.create(FLEETS, fleetWith({ maxStartingSeconds: 20 }));
  await pass(world, 19);
  expect(reasons(world)).toEqual([]);
  await pass(world, 5);
  expect(reasons(world)).toEqual(["MaxStartingSeconds"]);
});

test("a crash while no controller runs is reported once, as a crash in a match", async () => {
  const world = await open({});
  await allocate(world);
  await world.stopControllers();
  for (const pod of await world.nodes.pods()) await world.nodes.endGame(pod, "Failed");
  world.startControllers();
  await pass(world, 60);
  expect(world.ended.map(({ ending }) => ending)).toMatchObject([{ reason: "Crashed", inMatch: true, exitCode: 1 }]);
});

test.each([0, -1, 1.5, "10m", 31_536_001])(
  "maxReadySeconds %s is rejected with an error that names the field",
  async (value) => {
    const world = await withFleet(undefined);
    await expect(world.api.client.create(FLEETS, fleetWith({ maxReadySeconds: value }))).rejects.toThrow(
      /lifetime\.maxReadySeconds/,
    );
  },
);
