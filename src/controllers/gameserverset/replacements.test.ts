/**
 * Replacement of marked servers, with all controllers running.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { statusError } from "#api/meta/status.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { inState, settled, update, versionOf, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { Traffic } from "#tests/controller-harness/traffic.ts";
import type { World } from "#tests/controller-harness/world.ts";

async function mark(world: World, servers: readonly GameServer[], value: string | null = "Manual") {
  const patch = { metadata: { annotations: { "stadion.dev/replace": value } } };
  for (const { metadata } of servers)
    await world.api.client.patch(GAMESERVERS, "default", metadata.name ?? "", { type: "merge", patch });
}
const living = async (world: World) => (await world.servers()).filter((server) => !isBeingDeleted(server));
const markedIdle = async (world: World) =>
  inState(await living(world), "Ready").filter(({ metadata }) => metadata.annotations?.["stadion.dev/replace"]);

test("every marked server is replaced within the surge and without reducing Ready, across a restart", {
  tags: "main",
}, async () => {
  const world = await withFleet(fleetOf("arena", 8));
  await mark(world, await world.servers());
  for (let turn = 0; turn < 100; turn++) {
    if (turn === 3) {
      await world.stopControllers();
      world.startControllers();
    }
    await world.pass(100);
    const servers = await living(world);
    expect(inState(servers, "Ready").length).toBeGreaterThanOrEqual(8);
    expect(servers.length).toBeLessThanOrEqual(10);
  }
  expect(await markedIdle(world)).toEqual([]);
  expect(await living(world)).toHaveLength(8);
});

test("marked servers stay while their replacements do not start, and unmarking them removes the replacements", async () => {
  const world = await withFleet(fleetOf("arena", 4));
  const before = await world.servers();
  world.nodes.gamesBecomeReady = false;
  await mark(world, before);
  await world.pass(60_000, 2000);
  expect([(await markedIdle(world)).length, (await living(world)).length]).toEqual([4, 5]);
  // Autoscalers compute from the status, so it must not include the surge.
  expect((await world.api.client.get(FLEETS, "default", "arena")).status).toMatchObject({
    replicas: 4,
    readyReplicas: 4,
  });
  await mark(world, before, null);
  await world.pass(2000);
  expect((await living(world)).map(({ metadata }) => metadata.uid)).toEqual(before.map(({ metadata }) => metadata.uid));
});

test("a server that is marked again waits for a new replacement, if its first one has become a replica", async () => {
  const world = await withFleet(fleetOf("arena", 1));
  const first = await world.servers();
  world.nodes.gamesBecomeReady = false;
  await mark(world, first);
  await world.pass(1000, 500);
  await world.stopControllers();
  await mark(world, first, null);
  await world.scale("arena", 2);
  const [set] = await world.sets();
  const patch = { spec: { replicas: 2 } };
  await world.api.client.patch(GAMESERVERSETS, "default", set?.metadata.name ?? "", { type: "merge", patch });
  world.startControllers();
  world.nodes.gamesBecomeReady = true;
  await world.pass(3000, 500);
  world.nodes.gamesBecomeReady = false;
  await mark(world, first);
  await world.pass(3000, 500);
  expect(inState(await living(world), "Ready")).toHaveLength(2);
});

test("replacement finishes while other servers are always starting", { tags: "slow" }, async () => {
  const world = await withFleet(undefined);
  const traffic = new Traffic(world, { startMs: 4000, matchMs: 10_000 });
  await traffic.open(fleetOf("arena", 0), 12);
  await traffic.run(20_000);
  // Hidden from allocation, so that only a replacement can remove them.
  const hidden = inState(await living(world), "Ready").slice(0, 2);
  for (const { metadata } of hidden) {
    const patch = { metadata: { labels: { "agones.dev/fleet": "other" } } };
    await world.api.client.patch(GAMESERVERS, "default", metadata.name ?? "", { type: "merge", patch });
  }
  await mark(world, hidden);
  await traffic.run(10_000);
  expect([await markedIdle(world), traffic.refused]).toEqual([[], 0]);
});

test("a rollout and a replacement both finish", async () => {
  const world = await withFleet(fleetOf("arena", 8));
  await mark(world, await world.servers());
  await update(world, "2");
  await settled(world);
  expect((await living(world)).map(versionOf)).toEqual(Array(8).fill("2"));
});

test("replacements that never start do not block the rollout that fixes them", async () => {
  const world = await withFleet(fleetOf("arena", 8));
  world.nodes.gamesBecomeReady = false;
  await mark(world, await world.servers());
  await world.pass(5000);
  await update(world, "2");
  for (let turn = 0; turn < 60; turn++) {
    await world.pass(1000, 500);
    for (const server of inState(await living(world), "Scheduled"))
      if (versionOf(server) === "2") await world.nodes.setState(server, "RequestReady");
  }
  expect((await living(world)).map(versionOf)).toEqual(Array(8).fill("2"));
});

test("replacements that a quota refuses do not delay the set's own replicas", async () => {
  let isFull = false;
  const error = statusError("Forbidden", "exceeded quota: pods");
  const world = await withFleet(fleetOf("arena", 8), {
    wrapClient: (client) =>
      withFaults(client, ({ verb, resource }) =>
        isFull && verb === "create" && resource === "pods" ? { type: "refuse", error } : undefined,
      ),
  });
  const [first, ...others] = await world.servers();
  isFull = true;
  await mark(world, first ? [first] : []);
  await world.pass(600_000, 2000);
  isFull = false;
  for (const server of others) await world.nodes.setState(server, "Shutdown");
  await world.pass(3000);
  expect(inState(await living(world), "Ready")).toHaveLength(8);
});

test("a stadion.dev/replace annotation in the template replaces no servers", async () => {
  const fleet = fleetOf("arena", 2);
  const template = { ...fleet.spec.template, metadata: { annotations: { "stadion.dev/replace": "Manual" } } };
  const world = await withFleet({ ...fleet, spec: { ...fleet.spec, template } });
  const before = await world.servers();
  await world.pass(5000);
  expect(await world.servers()).toEqual(before);
});
