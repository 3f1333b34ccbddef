/** The set controller with stale caches or lost requests: it must end no match and create no surplus server. */
import { expect, test } from "vitest";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { changeObject, templateOf } from "#tests/controller-harness/changes.ts";
import { type LateCache, withLateCache } from "#tests/controller-harness/late-cache.ts";
import { SPOT_TAINT, taint } from "#tests/controller-harness/node-changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";
import { createGameServerSetController } from "./controller.ts";

const createSet = ({ api }: LateCache, replicas: number): Promise<GameServerSet> =>
  api.client.create(GAMESERVERSETS, {
    apiVersion: "agones.dev/v1",
    kind: "GameServerSet",
    metadata: { name: "arena", namespace: "default" },
    spec: { replicas, template: templateOf("1") },
  });
async function withSet(replicas: number, wrapClient?: (client: Client) => Client): Promise<LateCache> {
  const cache = await withLateCache(createGameServerSetController, wrapClient);
  await createSet(cache, replicas);
  await cache.clock.advance(1000);
  return cache;
}
const servers = async ({ api }: LateCache): Promise<readonly GameServer[]> =>
  (await api.client.list(GAMESERVERS)).items;
const states = async (cache: LateCache): Promise<readonly unknown[]> =>
  (await servers(cache)).map(({ status }) => status?.state).sort();
const become = ({ api }: LateCache, { metadata }: GameServer, state: GameServerState): Promise<void> =>
  changeObject(api.client, GAMESERVERS, metadata.name ?? "", (server) => ({
    ...server,
    status: { ...server.status, state },
  }));
const scale = ({ api }: LateCache, replicas: number): Promise<void> =>
  changeObject(api.client, GAMESERVERSETS, "arena", (set) => ({ ...set, spec: { ...set.spec, replicas } }));
const conditionOfSet = async ({ api }: LateCache, type: string) =>
  conditionOf((await api.client.get(GAMESERVERSETS, "default", "arena")).status?.conditions, type);
async function remove({ api }: LateCache, { metadata: { name = "" } }: GameServer): Promise<void> {
  await api.client.patch(GAMESERVERS, "default", name, { type: "merge", patch: { metadata: { finalizers: null } } });
  await api.client.delete(GAMESERVERS, "default", name);
}

test("a scale-down spares a server that was allocated after its cached version", async () => {
  const cache = await withSet(3);
  for (const server of await servers(cache)) await become(cache, server, "Ready");
  await cache.clock.advance(1000);
  cache.hide(GAMESERVERS.plural);
  const [match] = await servers(cache);
  if (match) await become(cache, match, "Allocated");
  await scale(cache, 0);
  await cache.clock.advance(30_000);
  expect(await states(cache)).toEqual(["Allocated", "Shutdown", "Shutdown"]);
});

test("a creation that reaches the API after its connection broke does not cause a second server", async () => {
  const arrival = Promise.withResolvers<void>();
  let late: Promise<unknown> | undefined;
  const cache = await withSet(1, (client) => ({
    ...client,
    create: async (type, object) => {
      if (late) return client.create(type, object);
      late = arrival.promise.then(() => client.create(type, object)).catch(() => {});
      throw new TransportError("the connection broke");
    },
  }));
  await cache.clock.advance(5000);
  expect(await servers(cache)).toHaveLength(1);
  arrival.resolve();
  await late;
  await cache.clock.advance(1000);
  expect(await servers(cache)).toHaveLength(1);
});

test.each(["before its repeat", "after a repeat that is throttled"])(
  "a creation that arrives %s causes no second server, and blocks no later one",
  async (when) => {
    let [creations, commit] = [0, async (): Promise<unknown> => undefined];
    const cache = await withSet(1, (client) =>
      withFaults(client, ({ verb }) => {
        if (verb !== "create" || ++creations > 2) return undefined;
        if (creations === 1) return { type: "commit-late", hold: (it) => (commit = () => it().catch(() => {})) };
        if (when === "before its repeat") return { type: "delay", until: commit() };
        return { type: "refuse", error: statusError("TooManyRequests", "slow down") };
      }),
    );
    await commit();
    await cache.clock.advance(1000);
    expect(await states(cache)).toEqual(["Creating"]);
    await scale(cache, 2);
    await cache.clock.advance(1000);
    expect(await states(cache)).toEqual(["Creating", "Creating"]);
  },
);

test.each<[GameServerState[], string]>([
  [["Ready", "Allocated", "Shutdown"], "False"],
  [["Shutdown"], "True"],
])("after a server was %j and gone between two passes, BackingOff is %s", async (history, backsOff) => {
  const cache = await withLateCache(createGameServerSetController);
  cache.hide(GAMESERVERS.plural);
  await createSet(cache, 1);
  await cache.clock.advance(10);
  const [server] = (await servers(cache)) as [GameServer];
  for (const state of history) await become(cache, server, state);
  await remove(cache, server);
  cache.show(GAMESERVERS.plural);
  await cache.clock.advance(2000);
  expect((await conditionOfSet(cache, "BackingOff"))?.status).toBe(backsOff);
});

test("a set at once follows its replicas and replaces a deleted server, and neither causes a back-off", async () => {
  const cache = await withSet(3);
  await cache.clock.advance(10_000);
  await scale(cache, 1);
  await cache.clock.advance(100);
  expect(await states(cache)).toEqual(["Creating", "Shutdown", "Shutdown"]);
  await cache.clock.advance(10_000);
  for (const server of await servers(cache)) await remove(cache, server);
  await cache.clock.advance(100);
  expect([await states(cache), (await conditionOfSet(cache, "BackingOff"))?.status]).toEqual([["Creating"], "False"]);
});

test("a marked server stops waiting for its replacement when only its node changes, to terminating", async () => {
  const cache = await withSet(1);
  const { client } = cache.api;
  await new Nodes(client).add("node-1");
  await client.patch(GAMESERVERS, "default", (await servers(cache))[0]?.metadata.name ?? "", {
    type: "merge",
    patch: {
      metadata: { annotations: { "stadion.dev/replace": "Manual" } },
      status: { state: "Ready", nodeName: "node-1" },
    },
  });
  await cache.clock.advance(10_000);
  expect(await states(cache)).toEqual(["Creating", "Ready"]);
  await taint(client, "node-1", SPOT_TAINT);
  await cache.clock.advance(100);
  expect(await states(cache)).toEqual(["Creating", "Shutdown"]);
});

test("a set reports its actual replicas when some creations fail", async () => {
  let made = 0;
  const error = statusError("InternalError", "etcdserver: request timed out");
  const cache = await withSet(5, (client) =>
    withFaults(client, ({ verb, resource }) =>
      verb === "create" && resource === "gameservers" && ++made > 2 ? { type: "refuse", error } : undefined,
    ),
  );
  await cache.clock.advance(30_000);
  expect(await servers(cache)).toHaveLength(2);
  const { status } = await cache.api.client.get(GAMESERVERSETS, "default", "arena");
  expect(status?.replicas).toBe(2);
  // A rollout would take CreationRefused for a quota.
  expect((await conditionOfSet(cache, "Available"))?.reason).toBe("ServersMissing");
});

test("a set larger than one batch gets exactly its replicas even if the cache shows none of its servers", async () => {
  const cache = await withLateCache(createGameServerSetController);
  cache.hide(GAMESERVERS.plural);
  await createSet(cache, 70);
  await cache.clock.advance(100);
  expect(await servers(cache)).toHaveLength(70);
  await cache.clock.advance(1000);
  expect(await servers(cache)).toHaveLength(70);
});

test("a recreated set does not inherit the back-off of its predecessor", async () => {
  const error = statusError("Forbidden", "exceeded quota: games");
  let refuses = true;
  const cache = await withSet(2, (client) =>
    withFaults(client, ({ verb }) => (verb === "create" && refuses ? { type: "refuse", error } : undefined)),
  );
  await cache.clock.advance(30_000);
  refuses = false;
  await cache.api.client.delete(GAMESERVERSETS, "default", "arena");
  await createSet(cache, 2);
  await cache.clock.advance(200);
  expect(await servers(cache)).toHaveLength(2);
});

test("a set scales up at full speed once a quota has accepted a server again", async () => {
  let error: Error | undefined = statusError("Forbidden", "exceeded quota: games");
  const cache = await withSet(1, (client) =>
    withFaults(client, ({ verb }) => (verb === "create" && error ? { type: "refuse", error } : undefined)),
  );
  error = undefined;
  await cache.clock.advance(10_000);
  await scale(cache, 4);
  await cache.clock.advance(100);
  expect(await servers(cache)).toHaveLength(4);
});
