import { describe, expect, test } from "vitest";
import { parse as parseYaml } from "yaml";
import type { AdmissionPlugin, ApiGroup } from "#api/meta/admission.ts";
import type { ApiRequest, ApiResponse, Method } from "#api/meta/exchange.ts";
import { isJsonObject, type JsonObject, type JsonValue, parseJson, stringifyJson } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { silentLogger } from "#runtime/logger.ts";
import { createExtensionsHandler } from "./extensions-handler.ts";

const rules = [{ group: "example.dev", resource: "widgets", operations: ["CREATE"] }] as const;
const plugin: AdmissionPlugin = {
  name: "widgets",
  mutate: {
    rules,
    admit: ({ object }) => ({
      allowed: true,
      patch: [{ op: "add", path: "/spec", value: object?.count ?? 0 }],
      warnings: ["look out"],
    }),
  },
  validate: {
    rules,
    admit: ({ object }) => {
      if (object?.broken) throw new Error("out of order");
      return { allowed: false, status: statusError("Invalid", "too wide", { causes: [{ field: "spec" }] }).status };
    },
  },
};

const group: ApiGroup = {
  group: "hall.example.dev",
  version: "v1",
  resources: [{ name: "seats", singularName: "seat", namespaced: true, kind: "Seat", verbs: ["create"] }],
  openApi: () => ({ openapi: "3.0.0" }),
  handle: async ({ method, path, body }) => {
    if (method !== "POST") throw statusError("MethodNotAllowed", "Method not supported");
    return { type: "json", status: 201, value: { path, body: body instanceof Uint8Array ? "bytes" : (body ?? null) } };
  },
};

const handler = createExtensionsHandler({ admission: [plugin], groups: [group], log: silentLogger });

function ask(
  method: Method,
  path: string,
  body?: string | Uint8Array,
  headers: ApiRequest["headers"] = { "content-type": "application/json" },
): Promise<ApiResponse> {
  return handler({
    method,
    path,
    query: new URLSearchParams(),
    headers,
    ...(body !== undefined && { body: typeof body === "string" ? new TextEncoder().encode(body) : body }),
    user: { username: "kube", groups: [] },
    signal: new AbortController().signal,
  });
}

async function responseTo(...request: Parameters<typeof ask>): Promise<{ status: number; value: JsonValue }> {
  const response = await ask(...request);
  if (response.type === "json") return { status: response.status, value: response.value };
  if (response.type !== "bytes" || !(response.body instanceof Uint8Array)) throw new Error("the response is a stream");
  return { status: response.status, value: new TextDecoder().decode(response.body) };
}

const request = (changes: JsonObject = {}): JsonObject => ({
  uid: "r-1",
  kind: { group: "example.dev", version: "v1", kind: "Widget" },
  resource: { group: "example.dev", version: "v1", resource: "widgets" },
  operation: "CREATE",
  name: "w",
  userInfo: { username: "ann", groups: [] },
  object: { kind: "Widget" },
  ...changes,
});
const review = (changes?: JsonObject): string =>
  stringifyJson({ apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", request: request(changes) });

async function reviewed(path: string, body: string): Promise<JsonObject> {
  const { status, value } = await responseTo("POST", path, body);
  expect(status).toBe(200);
  if (!isJsonObject(value) || !isJsonObject(value.response)) throw new Error(`no response: ${stringifyJson(value)}`);
  expect(value).toMatchObject({ apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview" });
  return value.response;
}

describe("admission reviews", () => {
  test("a mutation returns a base64 JSONPatch with the request's uid, the warnings and exact int64 values", async () => {
    const { patch, ...others } = await reviewed("/mutate", review({ object: { count: 9223372036854775807n } }));
    expect(others).toEqual({ uid: "r-1", allowed: true, patchType: "JSONPatch", warnings: ["look out"] });
    expect(parseJson(Buffer.from(String(patch), "base64").toString())).toEqual([
      { op: "add", path: "/spec", value: 9223372036854775807n },
    ]);
  });

  test("a rejection returns its Status with all details", async () => {
    const { uid, allowed, status } = await reviewed("/validate", review());
    expect({ uid, allowed }).toEqual({ uid: "r-1", allowed: false });
    expect(status).toMatchObject({ reason: "Invalid", code: 422, details: { causes: [{ field: "spec" }] } });
  });

  test("a plugin exception becomes a rejection with an internal error", async () => {
    const { allowed, status } = await reviewed("/validate", review({ object: { broken: true } }));
    expect(allowed).toBe(false);
    expect(status).toMatchObject({
      status: "Failure",
      reason: "InternalError",
      message: "out of order",
      details: {
        name: "w",
        group: "example.dev",
        kind: "Widget",
        causes: [{ reason: "InternalError", message: "out of order" }],
      },
    });
  });

  test.each([
    ["another resource", { resource: { group: "example.dev", version: "v1", resource: "gadgets" } }],
    ["another operation", { operation: "DELETE", object: null }],
    ["a subresource", { subResource: "status" }],
  ])("%s that matches no plugin rule is allowed without a patch", async (_what, changes) => {
    expect(await reviewed("/mutate", review(changes))).toEqual({ uid: "r-1", allowed: true });
    expect(await reviewed("/validate", review(changes))).toEqual({ uid: "r-1", allowed: true });
  });

  test.each([
    ["no body", undefined],
    ["not JSON", "{"],
    ["an array", "[]"],
    ["another kind", '{"apiVersion":"admission.k8s.io/v1","kind":"Pod"}'],
    ["an older version", '{"apiVersion":"admission.k8s.io/v1beta1","kind":"AdmissionReview","request":{}}'],
    ["no request", '{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview"}'],
    ["a request without uid", review({ uid: null })],
    ["an object of the wrong JSON type", review({ object: 5 })],
    ["invalid UTF-8", new Uint8Array([0x22, 0xff, 0x22])],
  ])("returns a 500 Status with a message for an invalid review: %s", async (_what, body) => {
    for (const path of ["/mutate", "/validate"]) {
      const { status, value } = await responseTo("POST", path, body);
      expect(status).toBe(500);
      expect(value).toMatchObject({ kind: "Status", reason: "InternalError", message: expect.stringMatching(/./) });
    }
  });

  test("accepts only POST", async () => {
    expect(await responseTo("GET", "/mutate")).toMatchObject({ status: 405 });
  });
});

describe("the aggregated API", () => {
  const seats = "/apis/hall.example.dev/v1/namespaces/games/seats";

  test("discovery names the resources", async () => {
    expect(await responseTo("GET", "/apis/hall.example.dev/v1")).toEqual({
      status: 200,
      value: {
        kind: "APIResourceList",
        apiVersion: "v1",
        groupVersion: "hall.example.dev/v1",
        resources: group.resources,
      },
    });
  });

  test.each([
    ["GET", "/", 200, ""],
    ["POST", "/", 200, ""],
    ["GET", "/apis", 406, ""],
    ["GET", "/apis/hall.example.dev", 404, "404 page not found\n"],
    ["POST", "/apis/hall.example.dev/v1", 404, "404 page not found\n"],
    ["GET", "/apis/hall.example.dev/v10/seats", 404, "404 page not found\n"],
    ["GET", "/elsewhere", 404, "404 page not found\n"],
    ["GET", "/openapi/v2", 200, { info: { title: "hall.example.dev" }, paths: null }],
    ["GET", "/openapi/v3/apis/hall.example.dev/v1", 200, { openapi: "3.0.0" }],
    [
      "GET",
      "/openapi/v3",
      200,
      { paths: { "apis/hall.example.dev/v1": { serverRelativeURL: "/openapi/v3/apis/hall.example.dev/v1" } } },
    ],
  ] as const)("%s %s returns %i", async (method, path, status, value) => {
    expect(await responseTo(method, path)).toEqual({ status, value });
  });

  test("an unsupported method returns a Status", async () => {
    expect(await responseTo("GET", seats)).toMatchObject({
      status: 405,
      value: { kind: "Status", reason: "MethodNotAllowed", message: "Method not supported" },
    });
  });

  test.each([
    ["application/json", '{"count":9223372036854775807}'],
    ["application/json; charset=utf-8", '{"count":9223372036854775807}'],
    ["application/yaml", "count: 9223372036854775807"],
  ])("parses a body of type %s and keeps int64 values exact", async (contentType, body) => {
    expect(await responseTo("POST", seats, body, { "content-type": contentType })).toEqual({
      status: 201,
      value: { path: seats, body: { count: 9223372036854775807n } },
    });
  });

  test("an unsupported or malformed body is rejected with a Status", async () => {
    expect(await responseTo("POST", seats, "x", { "content-type": "text/csv" })).toMatchObject({
      status: 415,
      value: { reason: "UnsupportedMediaType" },
    });
    expect(await responseTo("POST", seats, "{")).toMatchObject({ status: 400, value: { reason: "BadRequest" } });
  });

  test.each([
    ["application/yaml", true],
    ["application/json, application/yaml", false],
    ["application/yaml, application/json", true],
    ["application/json;q=0.5, application/yaml", true],
    ["*/*, application/yaml", true],
    ["application/yaml;q=0", false],
    ["application/vnd.kubernetes.protobuf, */*", false],
    ["text/html", false],
    [undefined, false],
  ])("Accept %s returns YAML: %s", async (accept, yaml) => {
    const answer = await ask("POST", seats, '{"a":[1]}', { "content-type": "application/json", accept });
    expect(answer.type).toBe(yaml ? "bytes" : "json");
    if (answer.type !== "bytes") return;
    expect(answer).toMatchObject({ status: 201, contentType: "application/yaml" });
    expect(parseYaml(new TextDecoder().decode(answer.body as Uint8Array))).toEqual({ path: seats, body: { a: [1] } });
  });
});

test("a review may hold two objects at the value limit, and an API group request has a lower limit", async () => {
  const object = (values: number) => ({ items: Array(values - 2).fill(0) });
  const resource = { group: "example.dev", resource: "widgets" };
  const reviewOf = (values: number) =>
    JSON.stringify({
      apiVersion: "admission.k8s.io/v1",
      kind: "AdmissionReview",
      request: { uid: "1", kind: {}, resource, operation: "UPDATE", object: object(values), oldObject: object(values) },
    });
  expect(await ask("POST", "/validate", reviewOf(250_000))).toMatchObject({ value: { response: { allowed: true } } });
  expect(await ask("POST", "/validate", reviewOf(255_000))).toMatchObject({
    value: { message: "the body has more than 510000 values" },
  });
  expect(await ask("POST", "/apis/hall.example.dev/v1/seats", JSON.stringify(object(100_001)))).toMatchObject({
    value: { code: 400, message: "the body has more than 100000 values" },
  });
});
