import { describe, expect, test } from "vitest";
import { type JsonObject, parseJson } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { startTestServer } from "#local-kube/apiserver/testing/test-server.ts";
import { applyManifest, LAST_APPLIED, threeWayPatch } from "./apply.ts";

describe("the three-way patch", () => {
  test.each<[string, JsonObject, JsonObject, JsonObject, JsonObject]>([
    ["is empty when nothing differs", { a: 1 }, { a: 1 }, { a: 1, b: 2 }, {}],
    [
      "changes what differs, at any depth",
      {},
      { a: { b: { c: 2 } } },
      { a: { b: { c: 1, d: 1 } } },
      { a: { b: { c: 2 } } },
    ],
    [
      "removes a field that only the last apply set",
      { a: { x: 1, y: 1 } },
      { a: { x: 1 } },
      { a: { x: 1, y: 1 } },
      { a: { y: null } },
    ],
    ["keeps fields that other clients set", { a: 1 }, {}, { b: 2 }, {}],
    ["does not remove a field that is already absent", { a: 1 }, {}, {}, {}],
    ["replaces lists as a whole", {}, { a: [1, 2] }, { a: [1, 3] }, { a: [1, 2] }],
    ["replaces a value of another type", { a: 1 }, { a: { b: 1 } }, { a: 1 }, { a: { b: 1 } }],
    ["compares a bigint and a number by value", {}, { a: 1n, b: 2n }, { a: 1, b: 3 }, { b: 2n }],
    [
      "treats Object.prototype names as ordinary keys",
      { constructor: "x" },
      { toString: "y" },
      { constructor: "x" },
      { toString: "y", constructor: null },
    ],
  ])("%s", (_, last, wanted, stored, patch) => {
    expect(threeWayPatch(last, wanted, stored)).toEqual(patch);
  });
});

async function open() {
  const server = await startTestServer();
  const transport = inProcessTransport(server.handler, { username: "admin", groups: ["system:masters"] });
  const apply = (manifest: object, namespace = "default", options = {}) =>
    applyManifest(transport, { metadata: {}, ...manifest } as unknown as KubeObject, namespace, undefined, options);
  return { server, apply };
}
const configMap = (data: object, metadata: object = {}) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "a", ...metadata },
  data,
});

describe("applying", () => {
  test("onlyNew creates the object, and fails if it already exists", async () => {
    const { apply } = await open();
    const create = (x: string) => apply(configMap({ x }), "default", { onlyNew: true });
    expect((await create("1")).outcome).toBe("created");
    await expect(create("2")).rejects.toMatchObject({ status: { reason: "AlreadyExists" } });
  });

  test("records the last applied configuration, as kubectl does", async () => {
    const { apply } = await open();
    const { object, outcome } = await apply(configMap({ x: "1" }, { annotations: { mine: "1" } }));
    expect(outcome).toBe("created");
    const { annotations } = object.metadata as { annotations: Record<string, string> };
    expect(annotations.mine).toBe("1");
    const remembered = annotations[LAST_APPLIED] ?? "";
    expect(remembered.endsWith("}\n")).toBe(true);
    expect(parseJson(remembered)).toEqual(configMap({ x: "1" }, { annotations: { mine: "1" }, namespace: "default" }));
  });

  test("removes fields dropped since the last apply, and keeps fields set by others", async () => {
    const { apply, server } = await open();
    await apply(configMap({ x: "1", y: "1" }, { labels: { old: "1" } }));
    await server.patch("/api/v1/namespaces/default/configmaps/a", "merge", { data: { z: "others" } });
    const { object, outcome } = await apply(configMap({ x: "2" }));
    expect(outcome).toBe("configured");
    expect(object.data).toEqual({ x: "2", z: "others" });
    expect((object.metadata as JsonObject).labels).toBeUndefined();
  });

  test("applying the same manifest again changes nothing", async () => {
    const { apply } = await open();
    const first = await apply(configMap({ x: "1" }));
    const second = await apply(configMap({ x: "1" }));
    expect(second.outcome).toBe("unchanged");
    expect(second.object).toEqual(first.object);
  });

  test("takes over an object that was created without apply", async () => {
    const { apply, server } = await open();
    await server.make("/api/v1/namespaces/default/configmaps", configMap({ x: "1" }) as unknown as JsonObject);
    expect(await apply(configMap({ x: "1" }))).toMatchObject({ outcome: "configured", object: { data: { x: "1" } } });
  });

  test("ignores an unreadable last applied configuration", async () => {
    const { apply, server } = await open();
    const broken = configMap({ x: "1" }, { annotations: { [LAST_APPLIED]: "{" } });
    await server.make("/api/v1/namespaces/default/configmaps", broken as unknown as JsonObject);
    expect((await apply(configMap({ y: "1" }))).object.data).toEqual({ x: "1", y: "1" });
  });

  test("the manifest's namespace overrides the command's, and cluster-scoped objects get none", async () => {
    const { apply, server } = await open();
    await server.make("/api/v1/namespaces", { metadata: { name: "other" } });
    expect((await apply(configMap({}), "other")).object.metadata).toMatchObject({ namespace: "other" });
    expect((await apply(configMap({}, { namespace: "default" }), "other")).object.metadata).toMatchObject({
      namespace: "default",
    });
    const namespace = await apply({ apiVersion: "v1", kind: "Namespace", metadata: { name: "third" } });
    expect((namespace.object.metadata as JsonObject).namespace).toBeUndefined();
  });

  test("a manifest with generateName creates a new object each time", async () => {
    const { apply } = await open();
    const manifest = { ...configMap({}), metadata: { generateName: "g-" } };
    const names = [await apply(manifest), await apply(manifest)].map(
      ({ object }) => (object.metadata as JsonObject).name,
    );
    expect(new Set(names).size).toBe(2);
  });

  test("rejects an unknown field and creates nothing", async () => {
    const { apply, server } = await open();
    await expect(apply({ ...configMap({}), dat: {} })).rejects.toMatchObject({ code: "BadRequest" });
    expect((await server.call("GET", "/api/v1/namespaces/default/configmaps/a")).status).toBe(404);
  });

  test("rejects an unknown kind and names it", async () => {
    const { apply } = await open();
    await expect(apply({ apiVersion: "agones.dev/v2", kind: "Fleet" })).rejects.toMatchObject({
      code: "Refused",
      message: "unknown kind Fleet in version agones.dev/v2",
    });
  });
});

test("a manifest beyond the request limit is refused before it is sent", async () => {
  const server = await startTestServer();
  const real = inProcessTransport(server.handler, { username: "admin", groups: ["system:masters"] });
  const methods = new Set<string>();
  const transport: typeof real = {
    ...real,
    exchange: (request) => {
      methods.add(request.method);
      return real.exchange(request);
    },
  };
  const manifest = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "a" }, data: { a: "x".repeat(2_000_000) } };
  await expect(applyManifest(transport, manifest, "default")).rejects.toThrow("limit of 3145728 bytes");
  expect([...methods]).toEqual(["GET"]);
});
