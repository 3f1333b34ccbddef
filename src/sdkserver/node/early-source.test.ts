import { expect, test, vi } from "vitest";
import type { Client } from "#kube/client.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { FakeGameServerApi, NAME, NAMESPACE } from "../testing/fake-gameserver-api.ts";
import { startSession } from "../testing/session-fixture.ts";
import { earlySource } from "./early-source.ts";

test("a game on a node writes its match back after an etcd restore, which only a list shows", async () => {
  const api = new FakeGameServerApi();
  const options = { namespace: NAMESPACE, name: NAME, client: {} as Client, clock: new FakeClock(), log: silentLogger };
  const source = { synced: api.synced, get: () => api.get(), subscribe: api.subscribe.bind(api) };
  const { clock, state } = startSession(api, { source: earlySource({ ...options, source }) });
  const snapshot = api.stored;
  api.write({ status: { state: "Allocated" } });
  api.restore(snapshot);
  await clock.advance(1000);
  expect(state()).toBe("Allocated");
});

test("a read that waits costs no API request once the node's cache has the GameServer", async () => {
  const [api, clock, list] = [new FakeGameServerApi(), new FakeClock(), vi.fn()];
  const client = { list } as unknown as Client;
  const source = earlySource({ namespace: NAMESPACE, name: NAME, source: api, client, clock, log: silentLogger });
  source.subscribe(NAMESPACE, NAME, () => {});
  void source.load?.();
  await clock.advance(400);
  api.write({ status: { nodeName: "here" } });
  await clock.advance(1000);
  expect(list).not.toHaveBeenCalled();
});
