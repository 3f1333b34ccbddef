/**
 * Releases, scale-downs and drains of Ready servers on which the wrapper counts players, under the real controllers.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { MAINTENANCE_TAINT } from "#rules/gameserver/leaving-node.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { WRAPPER_PLAYERS_ANNOTATION } from "#rules/match/keys.ts";
import { conditionOfFleet, update, versionOf, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { cordon, restore, SPOT_TAINT, taint } from "#tests/controller-harness/node-changes.ts";

const RECREATE = { strategy: { type: "Recreate" } } as const;

/** A fleet of the version 1 on `node-1`, with players on its first server. */
async function occupied(replicas: number, spec: Partial<Fleet["spec"]> = {}) {
  const world = await withFleet(fleetOf("arena", replicas, "1", spec));
  const { client } = world.api;
  const name = (await world.servers())[0]?.metadata.name ?? "";
  const annotate = (annotations: Record<string, string>) =>
    client.patch(GAMESERVERS, "default", name, { type: "merge", patch: { metadata: { annotations } } });
  const count = (players: number) => annotate({ [WRAPPER_PLAYERS_ANNOTATION]: `${players}` });
  await count(2);
  const describe = (server: GameServer): string =>
    `${server.metadata.name === name ? "played" : `v${versionOf(server)}`} ${waitsForPlayers(server) ? "waits" : server.status?.state}`;
  /** The servers after this many seconds. */
  const serversAfter = async (seconds: number): Promise<string[]> => {
    await world.pass(seconds * 1000, seconds > 100 ? 10_000 : 1000);
    return (await world.servers()).map(describe).sort();
  };
  const fleet = () => client.get(FLEETS, "default", "arena");
  return { world, client, name, annotate, count, serversAfter, fleet };
}

describe("a release", () => {
  test("replaces the server at once, and stops it when it is empty", { tags: "main" }, async () => {
    const { world, serversAfter, count, fleet } = await occupied(2);
    await update(world, "2");
    expect(await serversAfter(60)).toEqual(["played waits", "v2 Ready", "v2 Ready"]);
    expect((await fleet()).status).toMatchObject({ replicas: 2, readyReplicas: 2, rollout: { phase: "Complete" } });
    expect((await conditionOfFleet(world, "WaitingForPlayers"))?.status).toBe("True");
    await count(0);
    expect(await serversAfter(5)).toEqual(["v2 Ready", "v2 Ready"]);
    expect([(await world.sets()).length, await conditionOfFleet(world, "WaitingForPlayers")]).toEqual([1, undefined]);
  });

  test("waits for ten minutes at most, even if the controller restarts and the players change", async () => {
    const { world, serversAfter, count } = await occupied(1, RECREATE);
    await update(world, "2");
    await serversAfter(300);
    await world.stopControllers();
    await count(5);
    world.startControllers();
    expect(await serversAfter(280)).toEqual(["played waits"]);
    expect(await serversAfter(40)).toEqual(["v2 Ready"]);
  });

  test("with Recreate keeps the server's place, and is complete as with a match", async () => {
    const { world, serversAfter, fleet } = await occupied(3, RECREATE);
    await update(world, "2");
    expect(await serversAfter(20)).toEqual(["played waits", "v2 Ready", "v2 Ready"]);
    expect((await fleet()).status?.rollout?.phase).toBe("Complete");
  });

  test("gives the server a match only as a last resort, and then keeps it", async () => {
    const { world, serversAfter } = await occupied(2, RECREATE);
    await update(world, "2");
    await serversAfter(20);
    await world.allocate("arena");
    expect(await serversAfter(1)).toEqual(["played waits", "v2 Allocated"]);
    await world.allocate("arena");
    expect(await serversAfter(700)).toEqual(["played Allocated", "v2 Allocated"]);
  });

  test.each([{}, RECREATE])("that is undone keeps the server: %j", async (spec) => {
    const { world, serversAfter } = await occupied(1, spec);
    await update(world, "2");
    expect(await serversAfter(60)).toContain("played waits");
    await update(world, "1");
    expect(await serversAfter(700)).toEqual(["played Ready"]);
  });

  test("that needs the server's port is not blamed for the wait", async () => {
    const ports = [{ name: "play", portPolicy: "Static" as const, hostPort: 7777, containerPort: 7777 }];
    const template = (version: string) => ({ spec: { ...templateOf(version).spec, ports } });
    const { world, serversAfter, count, fleet } = await occupied(1, { template: template("1") });
    await world.changeFleet("arena", (each) => ({ ...each, spec: { ...each.spec, template: template("2") } }));
    expect(await serversAfter(500)).toContain("played waits");
    expect((await fleet()).status?.rollout?.phase).toBe("Progressing");
    await count(0);
    expect(await serversAfter(60)).toEqual(["v2 Ready"]);
  });
});

describe("a scale-down", () => {
  test("stops empty servers first, and the server returns when the fleet grows", async () => {
    const { world, serversAfter } = await occupied(3);
    await world.scale("arena", 1);
    expect(await serversAfter(5)).toEqual(["played Ready"]);
    await world.scale("arena", 0);
    expect(await serversAfter(5)).toEqual(["played waits"]);
    await world.scale("arena", 1);
    expect(await serversAfter(700)).toEqual(["played Ready"]);
  });

  test("does not wait without safeguards, or for a game's own counter", async () => {
    const counters = { players: { count: 3n, capacity: 10n } };
    const { world, serversAfter } = await occupied(2, { template: { spec: { ...templateOf("1").spec, counters } } });
    await world.scale("arena", 0);
    expect(await serversAfter(5)).toEqual(["played waits"]);
    const annotations = { "stadion.dev/safeguards": "false" };
    await world.changeFleet("arena", (fleet) => ({ ...fleet, metadata: { ...fleet.metadata, annotations } }));
    expect(await serversAfter(5)).toEqual([]);
  });
});

test.each([
  { type: "Buffer", buffer: { bufferSize: 2, maxReplicas: 9 } },
  { type: "Counter", counter: { key: "players", bufferSize: 20, maxCapacity: 90n } },
])("a $type autoscaler keeps its buffer beside the server", async (policy) => {
  const counters = { players: { count: 0n, capacity: 10n } };
  const template = (version: string) => ({ spec: { ...templateOf(version).spec, counters } });
  const { world, client, name, serversAfter } = await occupied(2, { template: template("1") });
  await client.patch(GAMESERVERS, "default", name, {
    type: "merge",
    patch: { status: { counters: { players: { count: 2 } } } },
  });
  await client.create(FLEETAUTOSCALERS, {
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "arena", namespace: "default" },
    spec: { fleetName: "arena", policy },
  } as never);
  await world.changeFleet("arena", (each) => ({ ...each, spec: { ...each.spec, template: template("2") } }));
  expect(await serversAfter(200)).toEqual(["played waits", "v2 Ready", "v2 Ready"]);
});

describe("a drain", () => {
  async function withSpareNode(replicas = 1) {
    const setup = await occupied(replicas);
    await setup.world.nodes.add("spare");
    return setup;
  }

  test("replaces the server at once, and the replacement's matches do not extend the wait", async () => {
    const { world, client, serversAfter } = await withSpareNode();
    await cordon(client, "node-1");
    expect(await serversAfter(300)).toEqual(["played waits", "v1 Ready"]);
    const { gameServer } = (await world.allocate("arena")) as { gameServer: GameServer };
    await world.nodes.setState(gameServer, "Shutdown");
    expect(await serversAfter(280)).toEqual(["played waits", "v1 Ready"]);
    expect(await serversAfter(40)).toEqual(["v1 Ready"]);
  });

  test("that is undone keeps the server, and stops its empty replacement", async () => {
    const { client, serversAfter } = await withSpareNode();
    await taint(client, "node-1", MAINTENANCE_TAINT);
    expect(await serversAfter(300)).toEqual(["played waits", "v1 Ready"]);
    await restore(client, "node-1");
    expect(await serversAfter(700)).toEqual(["played Ready"]);
  });

  test.each([
    ["a deadline", MAINTENANCE_TAINT],
    ["a notice", SPOT_TAINT],
  ])("with %s leaves the game its grace period", async (_, key) => {
    const { world, client, serversAfter } = await withSpareNode();
    await taint(client, "node-1", key, { value: `${Math.floor(world.clock.now() / 1000) + 120}` });
    await serversAfter(40);
    await world.stopControllers();
    world.startControllers();
    expect(await serversAfter(45)).toContain("played waits");
    expect(await serversAfter(8)).toEqual(["v1 Ready"]);
  });

  test.each([
    ["is terminating at an unknown time", "cloud.google.com/impending-node-termination"],
    ["is off", "node.kubernetes.io/out-of-service"],
  ])("does not wait on a node that %s", async (_, key) => {
    const { client, serversAfter } = await withSpareNode();
    await taint(client, "node-1", MAINTENANCE_TAINT);
    expect(await serversAfter(10)).toContain("played waits");
    const taints = [MAINTENANCE_TAINT, key].map((each) => ({ key: each, effect: "NoSchedule" }));
    await client.patch(NODES, "", "node-1", { type: "merge", patch: { spec: { taints } } });
    expect(await serversAfter(10)).toEqual(["v1 Ready"]);
  });
});

test("a server beyond maxReadySeconds waits too", async () => {
  const { serversAfter } = await occupied(1, {
    template: { spec: { ...templateOf("1").spec, lifetime: { maxReadySeconds: 200 } } },
  });
  expect(await serversAfter(700)).toContain("played waits");
  expect((await serversAfter(150)).join()).not.toContain("played");
});

test("a server that was deleted by name does not wait", async () => {
  const { annotate, serversAfter } = await occupied(1);
  await annotate({ [REPLACE_ANNOTATION]: "Deleted" });
  expect(await serversAfter(10)).toEqual(["v1 Ready"]);
});
