import { expect, test } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { startTestServer } from "../testing/test-server.ts";

const PATH = "/apis/apps/v1/namespaces/default/controllerrevisions";
const data = { spec: { template: { anything: [1, { nested: true }] } } };
const revision = (fields: JsonObject): JsonObject => ({ metadata: { name: "a" }, ...fields });

test("stores arbitrary data and allows only the revision number to change", async () => {
  const server = await startTestServer();
  expect(await server.make(PATH, revision({ data }))).toMatchObject({ data, revision: 0 });
  expect((await server.call("PUT", `${PATH}/a`, revision({ data, revision: 2 }))).body.revision).toBe(2);
  const { status, body } = await server.call("PUT", `${PATH}/a`, revision({ data: {}, revision: 3 }));
  expect([status, body.message]).toEqual([422, expect.stringContaining("data: Invalid value: {}: field is immutable")]);
});

test.for<[JsonObject, string]>([
  [{ revision: 1 }, "data: Required value: data is mandatory"],
  [{ data: [1] }, "data: Required value: data must be a valid JSON object"],
  [{ data, revision: -1 }, "revision: Invalid value: -1: must be greater than or equal to 0"],
])("rejects %j", async ([fields, message]) => {
  const server = await startTestServer();
  expect((await server.call("POST", PATH, revision(fields))).body.message).toContain(message);
});
