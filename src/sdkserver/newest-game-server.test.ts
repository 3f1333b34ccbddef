import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { GameServerReader } from "./game-server-reader.ts";
import { NewestGameServer } from "./newest-game-server.ts";
import { FakeGameServerApi, gameServer, NAME, NAMESPACE } from "./testing/fake-gameserver-api.ts";

const at = (resourceVersion: string, uid = "own") => ({ ...gameServer(), metadata: { uid, resourceVersion } });

test.each([
  ["is deleted", undefined],
  ["is replaced", at("4", "other")],
])("subscribers get each newer version once, until they leave or the server %s", (_, end) => {
  const newest = new NewestGameServer();
  const [all, first]: [unknown[], unknown[]] = [[], []];
  newest.subscribe((server) => all.push(server?.metadata.resourceVersion));
  const leave = newest.subscribe((server) => {
    first.push(server?.metadata.resourceVersion);
    leave();
  });
  for (const offered of [at("2"), at("1"), at("2"), at("3"), end, at("5")]) newest.offer(offered);
  newest.lose();
  expect([all, first, newest.current]).toEqual([["2", "3", undefined], ["2"], at("3")]);
});

test("a read that waited and a watch that has ended leave no subscriber, listener or timer", async () => {
  const [clock, newest, { signal }] = [new FakeClock(), new NewestGameServer(), new AbortController()];
  const subscribers = new Set<unknown>();
  const subscribe = newest.subscribe.bind(newest);
  newest.subscribe = (listener) => {
    subscribers.add(listener);
    const leave = subscribe(listener);
    return () => subscribers.delete(listener) && leave();
  };
  const reader = new GameServerReader(
    { namespace: NAMESPACE, name: NAME, source: new FakeGameServerApi(), clock },
    newest,
  );
  const watch = reader.watch(signal);
  const waiting = Promise.all([reader.read(signal), watch.next()]);
  await clock.advance(1000);
  newest.offer(at("1"));
  await waiting;
  await watch.return(undefined);
  expect([subscribers.size, getEventListeners(signal, "abort"), clock.pending]).toEqual([0, [], 0]);
});
