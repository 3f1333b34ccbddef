/** The fleet controller with stale caches: it must not harm objects that it has not seen, or treat them as absent. */
import { expect, test } from "vitest";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { gameServerFromSet, gameServerSetFromFleet } from "#rules/fleet/children.ts";
import { changeObject, fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { type EmbeddedTestApi, gates } from "#tests/controller-harness/embedded-api.ts";
import { type LateCache, withLateCache, withoutWatchOf } from "#tests/controller-harness/late-cache.ts";
import { createFleetController } from "./controller.ts";

const setsOf = async ({ client }: EmbeddedTestApi): Promise<Readonly<Record<string, number>>> => {
  const { items } = await client.list(GAMESERVERSETS);
  return Object.fromEntries(items.map(({ metadata, spec }) => [metadata.name, spec.replicas]));
};
const createFleet = (api: EmbeddedTestApi, replicas: number): Promise<Fleet> =>
  api.client.create(FLEETS, fleetOf("arena", replicas));
const createSet = (api: EmbeddedTestApi, fleet: Fleet, name: string, replicas: number): Promise<GameServerSet> =>
  api.client.create(GAMESERVERSETS, gameServerSetFromFleet(fleet, { name, replicas, gates }));
const update = (api: EmbeddedTestApi): Promise<void> =>
  changeObject(api.client, FLEETS, "arena", (fleet) => ({
    ...fleet,
    spec: { ...fleet.spec, template: templateOf("2") },
  }));
const reportReady = async (api: EmbeddedTestApi, name: string, replicas: number): Promise<void> => {
  const set = await api.client.get(GAMESERVERSETS, "default", name);
  const available = {
    type: "Available",
    status: "True" as const,
    reason: "AllReady",
    message: "",
    lastTransitionTime: "2026-01-01T00:00:00Z",
    observedGeneration: set.metadata.generation,
  };
  const status = {
    ...set.status,
    replicas,
    readyReplicas: replicas,
    shutdownReplicas: 0,
    conditions: [available],
  };
  await api.client.updateStatus(GAMESERVERSETS, { ...set, status });
};

test("an old set that reports zero replicas is kept while it owns a server that is not cached", async () => {
  const { api, clock, hide } = await withLateCache(createFleetController);
  hide(GAMESERVERS.plural);
  const fleet = await createFleet(api, 0);
  await update(api);
  const old = await createSet(api, fleet, "arena-old", 0);
  const server = await api.client.create(GAMESERVERS, gameServerFromSet(old, "arena-old-1"));
  await reportReady(api, "arena-old", 0);
  await clock.advance(30_000);
  expect(await setsOf(api)).toHaveProperty("arena-old", 0);

  const { metadata } = await api.client.get(GAMESERVERS, "default", server.metadata.name ?? "");
  await api.client.update(GAMESERVERS, { ...server, metadata: { ...metadata, finalizers: [] } });
  await api.client.delete(GAMESERVERS, "default", server.metadata.name ?? "");
  // No event announces the deletion, because the cache never showed the server.
  await clock.advance(30_000);
  expect(await setsOf(api)).not.toHaveProperty("arena-old");
});

test("a new set stays within maxSurge when the old set is not cached yet", async () => {
  const { api, clock, hide, show } = await withLateCache(createFleetController);
  for (const { plural } of [FLEETS, GAMESERVERSETS]) hide(plural);
  // Another leader made the set just before it lost the lease.
  await createSet(api, await createFleet(api, 8), "arena-old", 8);
  await update(api);
  show(FLEETS.plural);
  await clock.advance(30_000);
  expect(await setsOf(api)).toEqual({ "arena-old": 8 });

  await reportReady(api, "arena-old", 8);
  show(GAMESERVERSETS.plural);
  await clock.advance(30_000);
  const { "arena-old": old, ...others } = await setsOf(api);
  expect([old, Object.values(others)]).toEqual([6, [2]]);
});

test("replicas written to an uncached set are remembered when the cache shows an older version", async () => {
  const created: unknown[] = [];
  const { api, clock, hide, show } = await withLateCache(createFleetController, (client) => ({
    ...client,
    create: (type, object) => {
      created.push(object);
      return client.create(type, object);
    },
  }));
  hide(GAMESERVERSETS.plural);
  await createFleet(api, 0);
  await clock.advance(1000);
  await changeObject(api.client, FLEETS, "arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, replicas: 2 } }));
  await clock.advance(1000);
  const [old = ""] = Object.keys(await setsOf(api));
  expect(await setsOf(api)).toEqual({ [old]: 2 });

  // The cache shows only the set's first version.
  show(GAMESERVERSETS.plural);
  hide(GAMESERVERSETS.plural);
  await clock.advance(1000);
  await update(api);
  await clock.advance(100);
  // The new set gets one surge server. The old set has no Ready servers, so it is scaled to zero.
  expect(created.at(-1)).toMatchObject({ spec: { replicas: 1 } });
  expect(await setsOf(api)).toHaveProperty(old, 0);
});

test("uses cache updates that arrive while a set is being read from the API", async () => {
  let readGate = Promise.resolve();
  const { api, clock, hide, show } = await withLateCache(createFleetController, (client) => ({
    ...client,
    get: (...args) => readGate.then(() => client.get(...args)),
  }));
  await createFleet(api, 0);
  await clock.advance(1000);
  const [old = ""] = Object.keys(await setsOf(api));
  await reportReady(api, old, 0);
  await clock.advance(1000);
  hide(GAMESERVERSETS.plural);
  await changeObject(api.client, FLEETS, "arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, replicas: 2 } }));
  await clock.advance(1000);
  const scaledSet = await api.client.get(GAMESERVERSETS, "default", old);
  await api.client.create(GAMESERVERS, gameServerFromSet(scaledSet, `${old}-1`));
  await update(api);
  await clock.advance(1000);
  const [made = ""] = Object.keys(await setsOf(api)).filter((name) => name !== old);
  // The old set's status is outdated, so the new set waits.
  expect(await setsOf(api)).toEqual({ [old]: 2, [made]: 0 });

  const { promise, resolve } = Promise.withResolvers<void>();
  readGate = promise;
  await changeObject(api.client, FLEETS, "arena", (fleet) => ({
    ...fleet,
    metadata: { ...fleet.metadata, labels: { again: "yes" } },
  }));
  await clock.advance(1000);
  show(GAMESERVERSETS.plural);
  await clock.advance(1000);
  resolve();
  await clock.advance(1000);
  // The new set was not scaled in between either.
  expect((await api.client.get(GAMESERVERSETS, "default", made)).metadata.generation).toBe(1);
});

test("a set that is deleted before it was ever cached is recreated", async () => {
  const { api, clock } = await withLateCache(createFleetController, withoutWatchOf(GAMESERVERSETS.plural));
  await createFleet(api, 2);
  await clock.advance(1000);
  const [made = ""] = Object.keys(await setsOf(api));
  await api.client.delete(GAMESERVERSETS, "default", made);
  expect(await setsOf(api)).toEqual({});
  await clock.advance(5000);
  expect(Object.values(await setsOf(api))).toEqual([2]);
});

test("a set that the fleet's status names is scaled before it is cached", async () => {
  const { api, clock, hide, show } = await withLateCache(createFleetController);
  for (const { plural } of [FLEETS, GAMESERVERSETS]) hide(plural);
  // Another leader made the set and wrote the status.
  const fleet = await createFleet(api, 5);
  await createSet(api, fleet, "arena-first", 2);
  const rollout = { revision: 1, gameServerSet: "arena-first" };
  await api.client.updateStatus(FLEETS, { ...fleet, status: { ...fleet.status, rollout } } as Fleet);
  show(FLEETS.plural);
  await clock.advance(10_000);
  expect(await setsOf(api)).toEqual({ "arena-first": 5 });
});

test("a set that another leader has just created is not created under a second name", async () => {
  const { api, clock }: LateCache = await withLateCache(createFleetController, (client) => ({
    ...client,
    create: async (type, object) => {
      if ((await client.list(type)).items.length === 0) await client.create(type, object);
      await clock.sleep(100);
      return client.create(type, object);
    },
  }));
  await createFleet(api, 2);
  await clock.advance(300);
  expect(Object.values(await setsOf(api))).toEqual([2]);
});
