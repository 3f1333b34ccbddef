import { beforeEach, expect, test } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { metaOf } from "../resources/object-fields.ts";
import { startTestServer, type TestServer } from "../testing/test-server.ts";
import { serveWidgets, WIDGETS, widget } from "../testing/widgets.ts";
import { managedFieldsOf } from "./managed-fields.ts";

const WIDGET = `${WIDGETS}/a`;
let server: TestServer;

beforeEach(async () => {
  server = await startTestServer();
  await serveWidgets(server);
});

const apply = (manager: string, body: JsonObject | Uint8Array, path = WIDGET) =>
  server.call("PATCH", `${path}?fieldManager=${manager}`, body, {
    headers: { "content-type": "application/apply-patch+yaml" },
  });

test("creates from YAML, keeps int64 exact, and a repeated apply writes nothing", async () => {
  const yaml = Buffer.from("apiVersion: example.dev/v1\nkind: Widget\nspec: {size: 1, big: 9007199254740993}");
  const created = await apply("one", yaml);
  expect(created).toMatchObject({ status: 201, body: { spec: { big: 9_007_199_254_740_993n, color: "red" } } });
  expect(managedFieldsOf(created.body).map(({ fieldsV1 }) => fieldsV1)).toEqual([
    { "f:spec": { "f:big": {}, "f:size": {} } },
  ]);
  await server.clock.advance(5000);
  expect(await apply("one", yaml)).toEqual({ ...created, status: 200 });
});

test("removes an omitted field only when its last owner drops it", async () => {
  for (const manager of ["one", "two"]) await apply(manager, widget("a", { size: 1, color: "blue" }));
  expect((await apply("one", widget("a"))).body.spec).toEqual({ size: 1, color: "blue" });
  expect((await apply("two", widget("a"))).body.spec).toEqual({ size: 1, color: "red" });
});

test("returns 409 for a field that another manager has updated, unless force=true", async () => {
  await apply("one", widget("a"));
  await server.patch(`${WIDGET}?fieldManager=edit`, "merge", { spec: { size: 2 } });
  expect((await apply("one", widget("a"))).body).toMatchObject({
    code: 409,
    message: 'Apply failed with 1 conflict: conflict with "edit" using example.dev/v1: .spec.size',
  });
  expect((await apply("one&force=true", widget("a"))).body).toMatchObject({
    spec: { size: 1 },
    metadata: { managedFields: [{ manager: "one" }] },
  });
});

test("merges keyed lists item by item", async () => {
  const applyPorts = async (manager: string, ...numbers: number[]) => {
    const spec = { ports: numbers.map((port) => ({ name: `p${port}`, port })) };
    return (await apply(manager, { apiVersion: "v1", kind: "Service", spec }, "/api/v1/namespaces/default/services/a"))
      .body.spec;
  };
  await applyPorts("one", 1, 2);
  await applyPorts("two", 3);
  expect(await applyPorts("one", 2)).toMatchObject({ ports: [{ port: 2 }, { port: 3 }] });
});

test("kubectl takes ownership of the fields that it applied client-side", async () => {
  const spec = { size: 1, replicas: 2 };
  const last = JSON.stringify(widget("a", spec, { annotations: {} }));
  await server.make(
    WIDGETS,
    widget("a", spec, { annotations: { note: "kept", "kubectl.kubernetes.io/last-applied-configuration": last } }),
  );
  const { body } = await apply("kubectl", widget("a"));
  expect(body.spec).toEqual({ size: 1, color: "red" });
  expect(metaOf(body).annotations?.note).toBe("kept");
  const exported = await apply("kubectl", widget("a", { size: 1 }, { annotations: metaOf(body).annotations }));
  expect(Object.values(metaOf(exported.body).annotations ?? {}).join()).not.toContain("last-applied");
});

test("keeps fields that were written before the first apply", async () => {
  await server.make(WIDGETS, widget("a", { size: 1 }, { labels: { old: "1" }, finalizers: ["example.dev/old"] }));
  await apply("one", widget("a", { size: 1 }, { labels: { new: "1" }, finalizers: ["example.dev/new"] }));
  const { labels, finalizers } = metaOf((await apply("one", widget("a"))).body);
  expect({ labels, finalizers }).toEqual({ labels: { old: "1" }, finalizers: ["example.dev/old"] });
});

test("concurrent first applies all take effect", async () => {
  await Promise.all(["x", "y", "z"].map((name) => apply(name, widget("a", { size: 1 }, { labels: { [name]: "" } }))));
  expect(metaOf((await server.call("GET", WIDGET)).body).labels).toEqual({ x: "", y: "", z: "" });
});

test.each<[string, JsonObject | Uint8Array, number]>([
  ["one&dryRun=All", widget("a"), 201],
  ["", widget("a"), 422],
  ["one", widget("b"), 400],
  ["one", widget("a", { size: 0 }), 422],
  ["one&fieldValidation=Strict", widget("a", { size: 1, typo: 1 }), 400],
  ["one", widget("a", { size: 1 }, { managedFields: [{}] }), 400],
  ["one", Buffer.from("{["), 400],
])("stores nothing for manager %j and body %j", async (manager, body, status) => {
  expect((await apply(manager, body)).status).toBe(status);
  expect((await server.call("GET", WIDGETS)).body.items).toEqual([]);
});
