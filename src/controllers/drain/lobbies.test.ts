/**
 * Where players go when their lobby's node is taken out of service, with the controllers and the allocation engine together.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { cordon, restore, SPOT_TAINT, taint } from "#tests/controller-harness/node-changes.ts";

const HAS_ROOM = { players: { minAvailable: 1n } };

/** A lobby with the player `ana` on node-1, and an empty node-2. */
async function open() {
  const template = { spec: { ...templateOf("1").spec, lists: { players: { capacity: 4n, values: [] } } } };
  const world = await withFleet(fleetOf("arena", 4, "1", { template }));
  const { client } = world.api;
  const first = await world.allocate("arena", { lists: { players: { addValues: ["ana"] } } });
  const lobby = (first.state === "Allocated" && first.gameServer.metadata.name) || expect.unreachable();
  await world.nodes.add("node-2");
  /** A new match ends at once, so that the lobby remains the only one. */
  const join = async (selector: GameServerSelector = { lists: HAS_ROOM }): Promise<string> => {
    const selectors = [{ gameServerState: "Allocated", ...selector }, { gameServerState: "Ready" }];
    const result = await world.allocate("arena", { selectors });
    if (result.state !== "Allocated") return result.state;
    if (result.gameServer.metadata.name === lobby) return "lobby";
    await world.nodes.setState(result.gameServer, "Shutdown");
    return "new match";
  };
  const wait = (seconds: number) => world.pass(seconds * 1000, seconds * 100);
  const setGrace = (value: string) =>
    client.patch(FLEETS, "default", "arena", {
      type: "merge",
      patch: { metadata: { annotations: { "stadion.dev/cordon-grace-seconds": value } } },
    });
  return { world, client, lobby, join, wait, setGrace };
}

test("after a cordon, a lobby fills, and a friend reaches their room", { tags: "main" }, async () => {
  const { client, lobby, join, wait } = await open();
  const labels = { "agones.dev/sdk-room": "k7" };
  await client.patch(GAMESERVERS, "default", lobby, { type: "merge", patch: { metadata: { labels } } });
  await cordon(client, "node-1");
  await wait(280);
  expect([await join(), await join({ matchLabels: labels, lists: HAS_ROOM })]).toEqual(["lobby", "lobby"]);
});

test("a server stops refilling five minutes after the cordon, despite joins and restarts", async () => {
  const { world, client, join, wait } = await open();
  await cordon(client, "node-1");
  for (const seconds of [200, 110]) {
    await join();
    await world.stopControllers();
    world.startControllers();
    await wait(seconds);
  }
  expect([await join(), await join({ lists: { players: { containsValue: "ana" } } })]).toEqual(["new match", "lobby"]);
});

test("a second cordon starts a new grace period, and a leaving taint ends it", async () => {
  const { client, join, wait } = await open();
  await cordon(client, "node-1");
  await wait(400);
  await restore(client, "node-1");
  await wait(1);
  await cordon(client, "node-1");
  await wait(200);
  expect(await join()).toBe("lobby");
  await taint(client, "node-1", "karpenter.sh/disrupted");
  await wait(1);
  expect(await join()).toBe("new match");
});

test("the next match on a server gets a grace period of its own", async () => {
  const { world, client, lobby, join, wait } = await open();
  for (const node of ["node-1", "node-2"]) await cordon(client, node);
  await wait(400);
  // The Ready servers are no better placed, so players are not scattered over them.
  expect(await join()).toBe("lobby");
  for (const state of ["RequestReady", "Allocated"] as const) {
    await world.nodes.setState(await client.get(GAMESERVERS, "default", lobby), state);
    await wait(1);
  }
  await restore(client, "node-2");
  await wait(200);
  expect(await join()).toBe("lobby");
  await wait(110);
  expect(await join()).toBe("new match");
});

test("a fleet sets the length of the grace period, also during a cordon", async () => {
  const { world, client, join, wait, setGrace } = await open();
  await cordon(client, "node-1");
  for (const [value, seconds, expected] of [
    ["0", 20, "new match"],
    ["soon", 20, "lobby"],
    ["60", 30, "new match"],
    ["unlimited", 1000, "lobby"],
  ] as const) {
    await setGrace(value);
    await wait(seconds);
    expect(await join(), value).toBe(expected);
  }
  expect(await world.sets()).toHaveLength(1);
});

test("a request for green or else blue gets green, however long green's only node is cordoned", async () => {
  const { world, client, wait } = await open();
  await taint(client, "node-2", "blue-only");
  await cordon(client, "node-1");
  const { spec } = templateOf("2");
  const pod = { containers: [{ name: "game", image: "game:2" }], tolerations: [{ key: "blue-only" }] };
  await client.create(FLEETS, fleetOf("blue", 1, "2", { template: { spec: { ...spec, template: { spec: pod } } } }));
  await wait(1000);
  const selectors = ["arena", "blue"].map((fleet) => ({ matchLabels: { "agones.dev/fleet": fleet } }));
  for (const nodeName of ["node-1", "node-1", "node-1", "node-2"])
    expect(await world.allocate("arena", { selectors })).toMatchObject({ gameServer: { status: { nodeName } } });
});

test("after a termination notice, a player returns to their match, and a new player goes elsewhere", async () => {
  const { client, join, wait } = await open();
  await taint(client, "node-1", SPOT_TAINT);
  await wait(40);
  expect([await join({ lists: { players: { containsValue: "ana" } } }), await join()]).toEqual(["lobby", "new match"]);
});
