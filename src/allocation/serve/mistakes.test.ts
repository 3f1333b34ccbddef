/**
 * What a caller of the allocator service is told about a request that is not what it meant.
 * @module-tag extra
 */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { WireType } from "@bufbuild/protobuf/wire";
import { ConnectError, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { Registry } from "@prometheus-io/client";
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { warningsOf } from "#net/http/warning-headers.ts";
import {
  AllocationRequestSchema,
  AllocationService,
  GameServerSelectorSchema,
} from "#proto/gen/allocation/allocation_pb.ts";
import { ErrorInfoSchema, RetryInfoSchema } from "#proto/gen/google/rpc/error_details_pb.ts";
import { names, serverOf } from "#tests/controller-harness/allocation.ts";
import { GrpcClient } from "#tests/process-harness/allocator-clients.ts";
import { openTestCluster, openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { failure, overloaded, SHUTTING_DOWN } from "../failure.ts";
import { type Allocate, type Failed, failed, outcomeOfError, refused } from "../outcome.ts";
import { mistakeMetric } from "./request-options.ts";

const namespace = "default";
const STRICT = "?fieldValidation=Strict";

async function serve(allocate: Allocate) {
  const registry = new Registry();
  const { port } = await openTestService(allocate, { countMistakes: mistakeMetric(registry) });
  const baseUrl = `http://127.0.0.1:${port}`;
  const post = async (body: object | string, query = "", headers = {}) => {
    const text = typeof body === "string" ? body : JSON.stringify({ namespace, ...body });
    const response = await fetch(`${baseUrl}/gameserverallocation${query}`, { method: "POST", body: text, headers });
    const { warning, "stadion-reason": reason, "retry-after": retryAfter } = Object.fromEntries(response.headers);
    const json = (await response.json()) as Record<string, unknown>;
    return { status: response.status, body: json, warnings: warningsOf(warning), reason, retryAfter };
  };
  return { port, baseUrl, registry, post, grpc: createClient(AllocationService, createGrpcTransport({ baseUrl })) };
}

async function open(servers = 1) {
  const { allocate, client } = await openTestCluster(names(servers).map((name) => serverOf(name)));
  const taken = async () =>
    (await client.list(GAMESERVERS)).items.filter(({ status }) => status?.state !== "Ready").length;
  return { ...(await serve(allocate)), taken };
}

test("a mistake is refused in strict mode, and otherwise gives a warning with the nearest word", {
  tags: "main",
}, async () => {
  const cases: [body: object, message: string, query?: string, headers?: object][] = [
    [{ gameServerSelector: [{}] }, 'unknown field "gameServerSelector"; did you mean "gameServerSelectors"?'],
    [{ selectors: [{}, { matchLabel: {} }] }, 'unknown field "selectors[1].matchLabel"; did you mean "matchLabels"?'],
    [
      { spec: { preferred: [{ counters: { rooms: { minAvailible: 1 } } }] } },
      'unknown field "spec.preferred[0].counters[rooms].minAvailible"; did you mean "minAvailable"?',
    ],
    [{ spec: {}, metadata: { namespce: "a" } }, 'unknown field "metadata.namespce"; did you mean "namespace"?'],
    [{ metadata: { label: {} } }, 'unknown field "metadata.label"; did you mean "labels"?'],
    [{ fleet: "arena" }, 'unknown field "fleet"'],
    [{ constructor: 1 }, 'unknown field "constructor"'],
    [{ required: "arena" }, 'field "required" must be an object'],
    [
      { gameServerSelectors: [{ gameServerState: "ALLOCATE" }] },
      'unknown value "ALLOCATE" of field "gameServerSelectors[0].gameServerState", which takes READY, ALLOCATED; did you mean "ALLOCATED"?',
    ],
    [{ scheduling: 7 }, 'unknown value 7 of field "scheduling", which takes Packed, Distributed'],
    [{}, 'unknown query parameter "fieldValidaton"; did you mean "fieldValidation"?', "&fieldValidaton=Strict"],
    ...["2s", "2000ms", "2.0S"].map((value): [object, string, string, object] => [
      {},
      `malformed Grpc-Timeout "${value}": it takes up to 8 digits and a unit, such as 2S for seconds or 500m for milliseconds`,
      "",
      { "grpc-timeout": value },
    ]),
  ];
  const { post, taken, registry } = await open(cases.length + 1);
  for (const [body, message, query = "", headers] of cases)
    expect(await post(body, STRICT + query, headers)).toMatchObject({
      status: 400,
      reason: "INVALID_REQUEST",
      body: { code: 3, message: `strict decoding error: ${message}` },
    });
  expect(await taken()).toBe(0);
  for (const [body, message, query = "", headers] of cases)
    expect(await post(body, `?${query}`, headers)).toMatchObject({ status: 200, warnings: [message] });
  expect(await post({ fleet: "arena" }, "?fieldValidation=Ignore")).toMatchObject({ status: 200, warnings: [] });
  expect(await registry.metrics()).toContain('mistakes_total{type="UnknownField",suggestion="matchLabels"} 2');
});

test("a whole manifest, and values in any case, pass strict validation", { tags: "main" }, async () => {
  const { post } = await open();
  const manifest = {
    apiVersion: "allocation.agones.dev/v1",
    kind: "GameServerAllocation",
    metadata: { generateName: "a-", creationTimestamp: null, labels: { any: "label" } },
    spec: {
      multiClusterSetting: { policySelector: {} },
      required: {},
      selectors: [{ gameServerState: "Ready", matchExpressions: [{ key: "a", operator: "doesnotexist" }] }],
      scheduling: "",
      metadata: { annotations: { any: "annotation" } },
      lists: { players: { capacity: 3 } },
    },
    status: { state: "" },
  };
  expect(await post(JSON.stringify(manifest), STRICT)).toMatchObject({ status: 200, warnings: [] });
});

test("a caller's text stays text in a short header, and makes no metric label", async () => {
  const { post, registry } = await open(2);
  const injected = await post({ 'a"\r\nSet-Cookie: b\u202e😀\ud800': 1 });
  expect(injected.warnings).toEqual(['unknown field "a\\"\\r\\nSet-Cookie: b\\u202e???"']);
  const many = await post(Object.fromEntries(names(2000).map((name) => [name + '"'.repeat(500), 1])));
  expect([many.status, many.warnings.length > 0, many.warnings.join("").length <= 1024]).toEqual([200, true, true]);
  expect((await registry.metrics()).match(/^stadion.*/gm)).toEqual([
    'stadion_allocation_mistakes_total{type="UnknownField",suggestion="none"} 11',
  ]);
});

test("gRPC reports unknown field numbers and enum values", async () => {
  const { grpc, port, taken } = await open();
  const selector = create(GameServerSelectorSchema, { gameServerState: 5 as never });
  selector.$unknown = [{ no: 99, wireType: WireType.Varint, data: new Uint8Array([1]) }];
  const built = create(AllocationRequestSchema, { namespace, gameServerSelectors: [selector] });
  const request = fromBinary(AllocationRequestSchema, toBinary(AllocationRequestSchema, built));
  const messages = [
    'unknown field number 99 in "gameServerSelectors[0]"',
    'unknown value 5 of field "gameServerSelectors[0].gameServerState", which takes READY, ALLOCATED',
  ];
  using client = new GrpcClient(port);
  await expect(client.allocate(request, { headers: { "field-validation": "Strict" } })).rejects.toMatchObject({
    code: 3,
    details: `strict decoding error: ${messages.join(", ")}`,
  });
  expect(await taken()).toBe(0);
  const seen: (readonly string[])[] = [];
  await grpc.allocate(request, { onHeader: (headers) => seen.push(warningsOf(headers.get("warning") ?? "")) });
  seen.push(
    warningsOf(ConnectError.from(await grpc.allocate(request).catch((error) => error)).metadata.get("warning") ?? ""),
  );
  expect(seen).toEqual([messages, messages]);
});

test("no spelling or value of a dry run allocates", async () => {
  const { post, grpc, taken } = await open();
  for (const query of ["?dryRun=All", "?dry-run=All", "?dryrun=All"])
    expect(await post({}, query)).toMatchObject({ status: 200, body: { explanation: [{ matched: 1 }] } });
  expect(await post({}, "", { "dry-run": "All" })).toMatchObject({ status: 200 });
  for (const query of ["?dryRun", "?dryRun=true", "?dryRun=false", "?dryRun=All&dryRun=no", "?fieldValidation=Strct"])
    expect(await post({}, query)).toMatchObject({ status: 400, reason: "INVALID_REQUEST" });
  for (const body of [{ dryRun: true }, { spec: { dry_run: "All" } }])
    expect(await post(body, "?fieldValidation=Ignore")).toMatchObject({ status: 400 });
  expect(await grpc.allocate({ namespace }, { headers: { "dry-run": "All" } })).toMatchObject({ explanation: [{}] });
  await expect(grpc.allocate({ namespace }, { headers: { "dry-run": "yes" } })).rejects.toThrow("must be All");
  expect(await taken()).toBe(0);
});

test("an invalid request has code 422, with HTTP 500 by default and 400 in strict mode", async () => {
  const { post } = await open();
  const expected = { body: { code: 422 }, reason: "INVALID_REQUEST", retryAfter: undefined };
  expect(await post({ waitSeconds: 60 })).toMatchObject({ ...expected, status: 500 });
  expect(await post({ waitSeconds: 60 }, STRICT)).toMatchObject({ ...expected, status: 400 });
});

test.each<[string, Failed, number | undefined]>([
  ["OVERLOADED", refused(overloaded("requests", 3)), 3],
  ["UNAVAILABLE", outcomeOfError(SHUTTING_DOWN), 1],
  ["NO_SERVER", refused(failure("ResourceExhausted", "none")), 1],
  ["OUTCOME_UNKNOWN", failed(overloaded("requests"), true), undefined],
  ["OUTCOME_UNKNOWN", outcomeOfError(new Error("anything")), undefined],
])("both protocols give the reason %s, and a delay only if a repeat is safe", async (reason, outcome, seconds) => {
  const { post, grpc } = await serve(async () => outcome);
  const retryAfter = seconds?.toString();
  expect(await post({}, STRICT)).toMatchObject({ reason, retryAfter, body: { details: [{ reason }] } });
  const failure = ConnectError.from(await grpc.allocate({}).catch((error) => error));
  expect(failure.findDetails(ErrorInfoSchema)).toMatchObject([{ reason, domain: "stadion.dev" }]);
  expect(failure.findDetails(RetryInfoSchema)[0]?.retryDelay?.seconds.toString()).toBe(retryAfter);
  expect(failure.metadata.get("stadion-features")).toContain("dry-run");
});

test("errors that came before any write do not claim an unknown outcome", async () => {
  const { post, baseUrl } = await open(0);
  expect(await post("{")).toMatchObject({ status: 400, reason: "INVALID_REQUEST" });
  for (const idempotencyKey of ["", "k"])
    expect(await post({ waitSeconds: 5, idempotencyKey }, "", { "grpc-timeout": "50m" })).toMatchObject({
      status: 504,
      reason: "UNAVAILABLE",
    });
  const { status, headers } = await fetch(`${baseUrl}/gameserverallocation`);
  expect([status, headers.get("stadion-reason")]).toEqual([501, "INVALID_REQUEST"]);
  expect(headers.get("stadion-features")).toContain("idempotency-key");
});

test("a request with only Agones' fields keeps the text for no server, and has the mistake in its details", {
  tags: "main",
}, async () => {
  const { post } = await open();
  const message = "there is no available GameServer to allocate";
  const metadata = { fleet: "minee", message: 'fleet "minee" not found in namespace "default"' };
  expect(await post({ selectors: [{ matchLabels: { "agones.dev/fleet": "minee" } }] })).toMatchObject({
    status: 429,
    retryAfter: undefined,
    body: { code: 8, message, details: [{ reason: "UNKNOWN_FLEET", metadata }] },
  });
});
