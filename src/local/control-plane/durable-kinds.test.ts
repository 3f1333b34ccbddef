import { expect, onTestFinished, test } from "vitest";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import { createClient } from "#kube/api-client.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { MemoryStore } from "#local-kube/store/testing/memory-store.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import type { ApiListeners } from "./api-listeners.ts";
import { openEmbeddedApi } from "./embedded-api.ts";

async function open(store: MemoryStore) {
  const listeners = { serve() {}, async close() {} } as unknown as ApiListeners;
  const api = await openEmbeddedApi({
    ...{ dataDir: "unused", store: Promise.resolve(store), listeners, admission: [], groups: [] },
    ...{ definitions: buildCustomResourceDefinitions(), version: "1", clock: new FakeClock(), log },
  });
  const stop = new AbortController();
  const running = api.server.run(stop.signal);
  onTestFinished(async () => {
    stop.abort();
    await running;
    await api.close();
  });
  await api.server.ready?.();
  const client = createClient(inProcessTransport(api.handler, { username: "admin", groups: ["system:masters"] }));
  return { client, get: async <T>(path: string) => (await client.raw("GET", path)) as T };
}

test("of all the kinds that the API serves, only Events and Leases are acknowledged before they are on disk", async () => {
  const empty = new MemoryStore();
  const { get } = await open(empty);
  const { groups } = await get<{ groups: { preferredVersion: { groupVersion: string } }[] }>("/apis");
  const [paths, rows] = [new Map<string, string>(), [...empty.rows.values()]];
  for (const apiVersion of ["v1", ...groups.map(({ preferredVersion }) => preferredVersion.groupVersion)]) {
    const [prefix, group] = apiVersion === "v1" ? ["/api/v1", ""] : [`/apis/${apiVersion}`, apiVersion.split("/")[0]];
    type Resource = { name: string; kind: string; namespaced: boolean; verbs: string[] };
    for (const { name: plural, kind, namespaced, verbs } of (await get<{ resources: Resource[] }>(prefix)).resources) {
      if (!verbs.includes("delete")) continue;
      // The server interprets stored definitions, so a real one stands in.
      const name = kind === "CustomResourceDefinition" ? "fleets.agones.dev" : "sample";
      const metadata = { name, uid: "uid", resourceVersion: "2", ...(namespaced && { namespace: "default" }) };
      const value = Buffer.from(JSON.stringify({ apiVersion, kind, metadata, spec: {} }));
      if (name === "sample")
        rows.push({ key: `${group}/${plural}/${metadata.namespace ?? ""}/${name}`, revision: 2, value });
      paths.set(kind, `${prefix}${namespaced ? "/namespaces/default" : ""}/${plural}/${name}`);
    }
  }

  let isFull = false;
  const beforeCommit = () => (isFull ? Promise.reject(new Error("the disk is full")) : undefined);
  const { client } = await open(new MemoryStore({ beforeCommit }, rows, 1000));
  isFull = true;
  const acknowledged: string[] = [];
  for (const [kind, path] of paths)
    await client.raw("DELETE", path).then(
      () => acknowledged.push(kind),
      (error) => expect(error.message, kind).toContain("the store refused a write"),
    );
  expect([...paths.keys()]).toEqual(expect.arrayContaining(["GameServer", "AllocationKey", "Secret"]));
  expect(acknowledged).toEqual(["Event", "Lease"]);
});
