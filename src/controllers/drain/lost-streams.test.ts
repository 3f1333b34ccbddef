/** @module-tag extra */
import { expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { type StreamState, withStreamState } from "#rules/gameserver/sdk-streams.ts";
import { inState, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";
import type { World } from "#tests/controller-harness/world.ts";

const names = async (world: World) => (await world.servers()).map(({ metadata }) => metadata.name).sort();
const survivors = async (world: World, before: readonly unknown[]) =>
  (await world.servers()).filter(({ metadata }) => before.includes(metadata.name));

async function mark(world: World, state: StreamState, count = Infinity): Promise<void> {
  for (const server of (await world.servers()).slice(0, count))
    await world.api.client.update(GAMESERVERS, withStreamState(server, state));
  await world.pass(2000, 200);
}

test("an idle server gets no match while it reconnects, and is replaced if it does not", async () => {
  const world = await withFleet(fleetOf("arena", 4));
  await world.allocate("arena");
  const before = await names(world);
  await mark(world, "Reconnecting");
  expect((await world.allocate("arena")).state).toBe("UnAllocated");
  expect(await names(world)).toEqual(before);
  await mark(world, "Lost");
  expect(inState(await world.servers(), "Ready")).toHaveLength(3);
  const left = await survivors(world, before);
  expect(left.map(({ status }) => status?.state)).toEqual(["Allocated"]);
  await world.nodes.setState(left[0]!, "RequestReady");
  await world.pass(2000, 200);
  expect(await survivors(world, before)).toEqual([]);
});

test("a fleet that has opted out keeps such servers as a last resort", async () => {
  const world = await withFleet(fleetOf("arena", 3));
  const allowMoves = (value: string) =>
    world.api.client.patch(FLEETS, "default", "arena", {
      type: "merge",
      patch: { metadata: { annotations: { "stadion.dev/move-idle-servers": value } } },
    });
  await allowMoves("false");
  await world.pass(100);
  const before = await names(world);
  await mark(world, "Lost", 2);
  expect(await names(world)).toEqual(before);
  expect(await world.allocate("arena")).toMatchObject({ gameServer: { metadata: { name: before[2] } } });
  expect((await world.allocate("arena")).state).toBe("Allocated");
  await allowMoves("true");
  await world.pass(2000, 200);
  expect((await survivors(world, before)).map(({ status }) => status?.state)).toEqual(["Allocated", "Allocated"]);
});

test.each([
  ["Reconnecting", false],
  ["Open", true],
] as const)("idle games that exit while their streams are %s block a release: %s", async (state, blocks) => {
  const { world, traffic } = await fixed(4, { turnMs: 500 });
  await traffic.release("good2");
  await traffic.idle(4000);
  const phases = new Set<unknown>();
  for (const server of inState(await world.servers(), "Ready"))
    await world.nodes.setState(await world.api.client.update(GAMESERVERS, withStreamState(server, state)), "Unhealthy");
  for (let turn = 0; turn < 10; turn++) {
    await traffic.idle(500);
    phases.add((await traffic.rollout()).phase);
  }
  expect(phases.has("Blocked")).toBe(blocks);
});
