/** @module-tag linux */
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { streamStateOf } from "#rules/gameserver/sdk-streams.ts";
import { FORWARDER_NAME } from "#rules/pod/node-sdk.ts";
import { TestNode } from "#tests/controller-harness/sdk-node.ts";

const GAMES = { silent: "127.0.0.2", reopens: "127.0.0.3", unchecked: "127.0.0.4" };

test("games with streams are marked before the server stops, and until they reopen them", async () => {
  const node = await TestNode.open();
  const watch = async (address: string) => once(await node.grpc(address, "WatchGameServer"), "data");
  const states = () => Promise.all(Object.keys(GAMES).map(async (name) => streamStateOf(await node.get(name))));
  for (const [name, address] of Object.entries(GAMES)) await node.addGame(name, address);
  await watch(GAMES.silent);
  await watch(GAMES.reopens);
  await text(await node.grpc(GAMES.unchecked, "Health"));
  await node.stop();
  expect(await states()).toEqual(["Reconnecting", "Reconnecting", "Open"]);
  await node.start();
  await watch(GAMES.reopens);
  await node.clock.advance(21_000);
  expect(await states()).toEqual(["Lost", "Open", "Open"]);
});

test("a restart of the forwarder loses streams too", async () => {
  const node = await TestNode.open();
  await node.addGame("game", GAMES.silent, { health: true });
  await text(await node.grpc(GAMES.silent, "Health"));
  for (const restartCount of [0, 1]) {
    const status = { name: FORWARDER_NAME, image: "runner", imageID: "", ready: true, state: { running: {} } };
    await node.publish("game", GAMES.silent, { initContainerStatuses: [{ ...status, restartCount }] });
  }
  await node.clock.advance(21_000);
  expect(streamStateOf(await node.get("game"))).toBe("Lost");
});
