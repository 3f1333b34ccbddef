import { describe, expect, onTestFinished, test } from "vitest";
import { CONFIG_MAPS, CUSTOM_RESOURCE_DEFINITIONS, NODES, SECRETS } from "#api/core/resources.ts";
import type { KubeObject, OwnerReference, ResourceType } from "#api/meta/object.ts";
import { isNotFound } from "#api/meta/status.ts";
import { createClient } from "#kube/api-client.ts";
import { type FaultPlan, withFaults } from "#kube/testing/fault-injection.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { startTestServer } from "../apiserver/testing/test-server.ts";
import { createGarbageCollector } from "./garbage-collector.ts";

const WIDGETS: ResourceType<KubeObject> = {
  group: "example.com",
  version: "v1",
  kind: "Widget",
  plural: "widgets",
  namespaced: true,
  decode: (json) => json as unknown as KubeObject,
};

async function startCluster(plan: FaultPlan = () => undefined) {
  const server = await startTestServer();
  const { clock } = server;
  const client = createClient(inProcessTransport(server.handler, { username: "gc", groups: ["system:masters"] }));
  const collector = createGarbageCollector({ client: withFaults(client, plan), clock, log });
  const stop = new AbortController();
  const running = collector.run(stop.signal);
  onTestFinished(async () => {
    stop.abort();
    await running;
  });
  const advanceTime = async (ms = 1_000) => {
    for (let each = 0; each < 10; each++) await clock.advance(ms / 10);
  };
  await advanceTime();
  const add = (name: string, owners: readonly OwnerReference[] = [], more: Partial<KubeObject["metadata"]> = {}) =>
    client.create(CONFIG_MAPS, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name, namespace: "default", ownerReferences: owners, ...more },
    });
  const find = (name: string, namespace = "default") =>
    client.get(CONFIG_MAPS, namespace, name).catch((error: unknown) => {
      if (!isNotFound(error)) throw error;
      return undefined;
    });
  const remove = (name: string, propagationPolicy?: "Background" | "Foreground" | "Orphan") =>
    client.delete(CONFIG_MAPS, "default", name, { propagationPolicy });
  const names = async () => (await client.list(CONFIG_MAPS)).items.map(({ metadata }) => metadata.name).sort();
  return { client, clock, advanceTime, add, find, remove, names };
}

const ownedBy = ({ apiVersion, kind, metadata }: KubeObject, blockOwnerDeletion = true): OwnerReference => ({
  apiVersion,
  kind,
  name: metadata.name ?? "",
  uid: metadata.uid ?? "",
  blockOwnerDeletion,
});

describe("the garbage collector", () => {
  test("deletes the dependents of a deleted owner recursively, and nothing else", async () => {
    const { add, remove, advanceTime, names } = await startCluster();
    const fleet = await add("fleet");
    const set = await add("set", [ownedBy(fleet)]);
    await add("server", [ownedBy(set)]);
    await add("other");
    await advanceTime();
    expect(await names()).toEqual(["fleet", "other", "server", "set"]);
    await remove("fleet");
    await advanceTime();
    expect(await names()).toEqual(["other"]);
  });

  test("collects objects whose owner was deleted before discovery succeeded", async () => {
    let discoveryFails = true;
    const { add, remove, advanceTime, names } = await startCluster(({ verb }) =>
      verb === "raw" && discoveryFails ? { type: "refuse" } : undefined,
    );
    const owner = await add("owner");
    await add("left", [ownedBy(owner)]);
    await remove("owner");
    await advanceTime();
    expect(await names()).toEqual(["left"]);
    discoveryFails = false;
    await advanceTime(40_000);
    expect(await names()).toEqual([]);
  });

  test("does not treat a recreated object with the same name as the owner", async () => {
    const { add, remove, advanceTime, names } = await startCluster();
    const first = await add("owner");
    await remove("owner");
    await add("owner");
    await add("dependent", [ownedBy(first)]);
    await advanceTime();
    expect(await names()).toEqual(["owner"]);
  });

  test("keeps an object with a remaining owner and removes the dangling reference", async () => {
    const { add, remove, advanceTime, find } = await startCluster();
    const [a, b] = [await add("a"), await add("b")];
    await add("dependent", [ownedBy(a), ownedBy(b)]);
    await advanceTime();
    await remove("a");
    await advanceTime();
    expect((await find("dependent"))?.metadata.ownerReferences).toEqual([ownedBy(b)]);
  });

  test.each([
    { write: "delete", before: ["gone"], during: [], after: [] },
    { write: "delete", before: ["gone"], during: ["new"], after: ["new"] },
    { write: "delete", before: ["gone"], during: ["gone", "new"], after: ["new"] },
    { write: "patch", before: ["gone", "old"], during: ["gone", "old", "new"], after: ["old", "new"] },
    { write: "patch", before: ["gone", "old"], during: ["gone", "new"], after: ["new"] },
  ])("respects owners that change from $before to $during just before its $write", async (row) => {
    const changed = Promise.withResolvers<void>();
    const writes: string[] = [];
    const { client, add, remove, advanceTime, find } = await startCluster(({ verb, name }) => {
      if (name !== "dependent" || verb === "get") return undefined;
      writes.push(verb);
      return { type: "delay", until: changed.promise };
    });
    const owners = [await add("gone"), await add("old"), await add("new")].map((owner) => ownedBy(owner));
    const named = (names: readonly string[]) => owners.filter(({ name }) => names.includes(name));
    const dependent = await add("dependent", named(row.before));
    await remove("gone");
    await advanceTime();
    expect(writes).toEqual([row.write]);
    const metadata = { ...dependent.metadata, ownerReferences: named(row.during) };
    await client.update(CONFIG_MAPS, { ...dependent, metadata });
    changed.resolve();
    await advanceTime();
    const kept = await find("dependent");
    expect(kept && (kept.metadata.ownerReferences ?? [])).toEqual(named(row.after));
  });

  test("propagationPolicy Orphan keeps the dependents and removes their owner references", async () => {
    const { add, remove, advanceTime, names, find } = await startCluster();
    const owner = await add("owner");
    await add("dependent", [ownedBy(owner)]);
    await advanceTime();
    await remove("owner", "Orphan");
    await advanceTime();
    expect(await names()).toEqual(["dependent"]);
    expect((await find("dependent"))?.metadata.ownerReferences ?? []).toEqual([]);
  });

  test("Foreground keeps the owner until its blocking dependents are gone", async () => {
    const { add, remove, advanceTime, names, find, client } = await startCluster();
    const owner = await add("owner");
    await add("blocking", [ownedBy(owner)], { finalizers: ["example.com/busy"] });
    await add("loose", [ownedBy(owner, false)], { finalizers: ["example.com/busy"] });
    await advanceTime();
    await remove("owner", "Foreground");
    await advanceTime();
    expect(await names()).toEqual(["blocking", "loose", "owner"]);
    expect((await find("blocking"))?.metadata.deletionTimestamp).toBeDefined();
    expect((await find("loose"))?.metadata.deletionTimestamp).toBeDefined();
    await client.patch(CONFIG_MAPS, "default", "blocking", {
      type: "merge",
      patch: { metadata: { finalizers: null } },
    });
    await advanceTime();
    expect(await names()).toEqual(["loose"]);
  });

  test("does not delete a dependent whose owner is only missing from the cache", async () => {
    const secretsListed = Promise.withResolvers<void>();
    const { client, add, advanceTime, names } = await startCluster(({ verb, resource }) =>
      verb === "list" && resource === "secrets" ? { type: "delay", until: secretsListed.promise } : undefined,
    );
    const owner = await client.create(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "owner", namespace: "default" },
    });
    await add("dependent", [ownedBy({ ...owner, apiVersion: "v1", kind: "Secret" })]);
    await advanceTime(120_000);
    expect(await names()).toEqual(["dependent"]);
    await client.delete(SECRETS, "default", "owner");
    await advanceTime(60_000);
    expect(await names()).toEqual([]);
    secretsListed.resolve();
  });

  test("keeps objects whose owner is of an unserved kind or cannot be resolved", async () => {
    const { client, add, advanceTime, names } = await startCluster();
    await add("strange", [{ apiVersion: "example.com/v1", kind: "Widget", name: "w", uid: "gone" }]);
    await client.create(NODES, {
      apiVersion: "v1",
      kind: "Node",
      metadata: {
        name: "n",
        ownerReferences: [{ apiVersion: "v1", kind: "ConfigMap", name: "nowhere", uid: "gone" }],
      },
    });
    await advanceTime(120_000);
    expect(await names()).toEqual(["strange"]);
    expect((await client.list(NODES)).items).toHaveLength(1);
  });

  test("an owner of another namespace counts as absent", async () => {
    const { add, advanceTime, names } = await startCluster();
    const owner = await add("owner");
    await add("far", [ownedBy(owner)], { namespace: "kube-public" });
    await advanceTime();
    expect(await names()).toEqual(["owner"]);
  });

  test("watches kinds that are defined after it starts", async () => {
    const { client, add, advanceTime, names } = await startCluster();
    const schema = { openAPIV3Schema: { type: "object" } };
    await client.create(CUSTOM_RESOURCE_DEFINITIONS, {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: "widgets.example.com" },
      spec: {
        group: "example.com",
        scope: "Namespaced",
        names: { plural: "widgets", kind: "Widget" },
        versions: [{ name: "v1", served: true, storage: true, schema }],
      },
    } as never);
    await advanceTime();
    const widget = await client.create(WIDGETS, {
      apiVersion: "example.com/v1",
      kind: "Widget",
      metadata: { name: "w", namespace: "default" },
    });
    await add("dependent", [ownedBy(widget)]);
    await advanceTime();
    expect(await names()).toEqual(["dependent"]);
    await client.delete(WIDGETS, "default", "w");
    await advanceTime();
    expect(await names()).toEqual([]);
  });
});
