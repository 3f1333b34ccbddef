import { describe, expect, onTestFinished, test, vi } from "vitest";
import { AllocationEngine } from "#allocation/engine.ts";
import { overloaded } from "#allocation/failure.ts";
import { type Allocate, refused } from "#allocation/outcome.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { ApiHandler, ApiResponse, Method } from "#api/meta/exchange.ts";
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import type { Client } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { FakeEventRecorder } from "#kube/testing/fake-event-recorder.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { warningsOf } from "#net/http/warning-headers.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { gates, openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { withEntrySteps } from "#tests/controller-harness/entry-steps.ts";
import { allocationGroup } from "./allocation-group.ts";

const PATH = "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations";

const duel = serverOf("duel-1");

interface Listener {
  readonly client: Client;
  send(
    method: Method,
    target: string,
    body?: JsonValue,
  ): Promise<{ status: number; body: JsonObject; warning: string | undefined }>;
}

/** The API server with the allocation group installed as in the control plane, and these servers. */
async function open(
  servers: readonly GameServer[],
  { wrapClient = (client: Client) => client, signal = new AbortController().signal } = {},
): Promise<Listener> {
  const clock = new FakeClock();
  let group: ReturnType<typeof allocationGroup> | undefined;
  const late = {
    ...allocationGroup({ allocate: vi.fn<Allocate>(), gates, clock }),
    handle: (request: Parameters<ApiHandler>[0]): Promise<ApiResponse> => {
      if (!group) throw new Error("not yet");
      return group.handle(request);
    },
  };
  const api = await openTestApi({ clock, random: () => 0.5, groups: [late] });
  const stop = new AbortController();
  onTestFinished(async () => {
    stop.abort();
    await api.close();
  });
  for (const server of servers) await api.client.create(GAMESERVERS, server);
  const gameServers = createInformer(api.client, GAMESERVERS, { clock, log: silentLogger, freeze: true });
  const recorder = new FakeEventRecorder();
  const nodeCounts = new NodeCounts();
  const client = wrapClient(api.client);
  const engine = new AllocationEngine({ client, gameServers, nodeCounts, gates, recorder, clock });
  group = allocationGroup({ allocate: withEntrySteps(engine.allocate, clock), gates, clock });
  // Started after the engine, so a request that arrives before the cache has synced waits for it.
  void gameServers.run(stop.signal);
  return {
    client: api.client,
    send: async (method, target, body) => {
      const [path = "", query = ""] = target.split("?", 2);
      const response = await api.handler({
        method,
        path,
        query: new URLSearchParams(query),
        headers: { ...(body !== undefined && { "content-type": "application/json" }) },
        body,
        user: { username: "admin", groups: ["system:masters"] },
        signal,
      });
      if (response.type === "watch") throw new Error(`${method} ${target} unexpectedly returned a watch`);
      const { status, headers } = response;
      return { status, body: response.type === "json" ? response.value : {}, warning: headers?.warning };
    },
  };
}

const request = (spec: JsonObject = {}, metadata: JsonObject = {}): JsonObject => ({
  apiVersion: "allocation.agones.dev/v1",
  kind: "GameServerAllocation",
  metadata,
  spec,
});
const arena = { selectors: [{ matchLabels: { "agones.dev/fleet": "arena" } }] };
const stateOf = ({ body }: { body: JsonObject }) => (body as unknown as GameServerAllocation).status?.state;

describe("POST of a GameServerAllocation", () => {
  test("returns 201 with the allocated server's details", async () => {
    const listener = await open([duel]);
    const { status, body } = await listener.send(
      "POST",
      PATH,
      request(arena, { namespace: "ignored", labels: { a: "b" } }),
    );
    expect(status).toBe(201);
    expect(body).toEqual({
      apiVersion: "allocation.agones.dev/v1",
      kind: "GameServerAllocation",
      metadata: {
        name: "duel-1",
        namespace: "default",
        creationTimestamp: "2030-01-01T00:00:00Z",
        labels: { a: "b" },
      },
      spec: {
        multiClusterSetting: { policySelector: {} },
        required: {},
        selectors: [{ matchLabels: { "agones.dev/fleet": "arena" }, gameServerState: "Ready" }],
        scheduling: "Packed",
        metadata: {},
      },
      status: {
        state: "Allocated",
        gameServerName: "duel-1",
        ports: [{ name: "play", port: 7000 }],
        address: "10.0.0.1",
        nodeName: "node-1",
        source: "local",
        metadata: {
          labels: { "agones.dev/fleet": "arena" },
          annotations: expect.objectContaining({ "agones.dev/last-allocated": "2030-01-01T00:00:00.000Z" }),
        },
      },
    });
    expect((await listener.client.get(GAMESERVERS, "default", "duel-1")).status?.state).toBe("Allocated");
  });

  test("an unknown field is rejected with Strict, ignored with Ignore, and otherwise produces a warning", async () => {
    const listener = await open([duel, serverOf("duel-2"), serverOf("duel-3")]);
    const misspelt = {
      ...request({
        selector: [],
        selectors: [{ matchLabels: { any: "key" }, gameServerstate: "Ready" }],
        priorities: [{ kez: "a" }],
      }),
      sped: {},
    };
    const words = [
      'unknown field "sped"',
      'unknown field "spec.selector"',
      'unknown field "spec.selectors[0].gameServerstate"',
      'unknown field "spec.priorities[0].kez"',
    ];
    const strict = await listener.send("POST", `${PATH}?fieldValidation=Strict`, misspelt);
    expect(strict.status).toBe(400);
    expect(strict.body.message).toBe(
      `GameServerAllocation in version "v1" cannot be handled as a GameServerAllocation: strict decoding error: ${words.join(", ")}`,
    );
    expect((await listener.client.list(GAMESERVERS)).items.map(({ status }) => status?.state)).toEqual([
      "Ready",
      "Ready",
      "Ready",
    ]);

    const withUnknownField = request({ ...arena, bogus: 1 });
    const warned = await listener.send("POST", PATH, withUnknownField);
    expect([stateOf(warned), warned.warning]).toEqual(["Allocated", '299 - "unknown field \\"spec.bogus\\""']);
    const ignored = await listener.send("POST", `${PATH}?fieldValidation=Ignore`, withUnknownField);
    expect([stateOf(ignored), ignored.warning]).toEqual(["Allocated", undefined]);
    const known = await listener.send("POST", `${PATH}?fieldValidation=Strict`, request(arena));
    expect([stateOf(known), known.warning]).toEqual(["Allocated", undefined]);
  });

  test("suggests the nearest field, and treats a malformed timeout like an unknown field", async () => {
    const listener = await open([duel]);
    const misspelled = request({ selectors: [{ matchLabel: {} }] });
    const strict = await listener.send("POST", `${PATH}?fieldValidation=Strict&timeout=2`, misspelled);
    expect(strict.body).toMatchObject({
      message: expect.stringContaining('malformed timeout "2"'),
      details: { causes: [{ field: "spec.selectors[0].matchLabel", message: 'did you mean "matchLabels"?' }] },
    });
    expect(warningsOf((await listener.send("POST", `${PATH}?timeout=2`, misspelled)).warning)).toEqual([
      'unknown field "spec.selectors[0].matchLabel"',
      'malformed timeout "2": it takes a duration such as 2s',
      '"spec.selectors[0].matchLabel" is ignored; did you mean "matchLabels"?',
    ]);
  });

  test("gives the reason for UnAllocated only to a request that is not plain Agones", async () => {
    const listener = await open([]);
    const statusOf = async (query: string, spec: JsonObject) =>
      (await listener.send("POST", PATH + query, request(spec))).body.status;
    const plain = { state: "UnAllocated", gameServerName: "", source: "" };
    const extended = { ...plain, errorInfo: { reason: "NO_SERVER" } };
    expect(await statusOf("?fieldValidation=Strict", arena)).toEqual(plain);
    expect(await statusOf("?includeReason=true", arena)).toEqual(extended);
    expect(await statusOf("", { ...arena, claimTimeoutSeconds: 5 })).toEqual(extended);
  });

  test("accepts the legacy required selector, and returns 201 with UnAllocated when no server matches", async () => {
    const listener = await open([duel]);
    const old = request({ required: { matchLabels: { "agones.dev/fleet": "arena" } } });
    expect(stateOf(await listener.send("POST", PATH, old))).toBe("Allocated");
    const { status, body } = await listener.send("POST", `${PATH}/`, old);
    expect(status).toBe(201);
    expect(body).toMatchObject({ status: { state: "UnAllocated", gameServerName: "", source: "" } });
    expect(body.metadata).not.toHaveProperty("name");
  });

  test.each([
    ["timeout=1.5s", 1500],
    ["timeout=0s", Number.POSITIVE_INFINITY],
    ["timeout=soon", Number.POSITIVE_INFINITY],
    ["", Number.POSITIVE_INFINITY],
  ])("for the query '%s', gives the call %s ms, and reports overload as 429", async (query, expected) => {
    const allocate = vi.fn<Allocate>(async () => refused(overloaded("requests")));
    const response = allocationGroup({ allocate, gates, clock: new FakeClock() }).handle({
      method: "POST",
      path: PATH,
      query: new URLSearchParams(query),
      headers: {},
      body: request(arena),
      user: { username: "admin", groups: [] },
      signal: new AbortController().signal,
    });
    await expect(response).rejects.toMatchObject({ status: { code: 429, reason: "TooManyRequests" } });
    expect(allocate.mock.lastCall?.[1].deadline.remainingMs).toBe(expected);
  });

  test("returns UnAllocated when every update of the only matching server conflicts", async () => {
    const taken = await open([duel], {
      wrapClient: (client) => ({
        ...client,
        update: async (type, object) => {
          await client.update(type, { ...object, metadata: { ...object.metadata, annotations: { other: "one" } } });
          return client.update(type, object);
        },
      }),
    });
    const answer = await taken.send("POST", PATH, request(arena));
    expect([answer.status, stateOf(answer)]).toEqual([201, "UnAllocated"]);
  });

  test("allocates only in the path's namespace, and drops a status in the request", async () => {
    const listener = await open([duel]);
    const elsewhere = PATH.replace("default", "elsewhere");
    const sent = { ...request(arena, { namespace: "default" }), status: { state: "Allocated", gameServerName: "old" } };
    const { body } = await listener.send("POST", elsewhere, sent);
    expect(body).toMatchObject({
      metadata: { namespace: "elsewhere" },
      status: { state: "UnAllocated", gameServerName: "" },
    });
  });

  test("allocates nothing with dryRun=All", async () => {
    const listener = await open([duel]);
    expect(stateOf(await listener.send("POST", `${PATH}?dryRun=All`, request(arena)))).toBe("Allocated");
    for (const query of ["dryRun=true", "dryRun="])
      expect((await listener.send("POST", `${PATH}?${query}`, request(arena))).status).toBe(400);
    expect((await listener.send("POST", PATH, request({ dryRun: true }))).status).toBe(400);
    expect((await listener.client.get(GAMESERVERS, "default", "duel-1")).status?.state).toBe("Ready");
  });

  test("an empty JSON object allocates any Ready server", async () => {
    const listener = await open([duel]);
    const { body } = await listener.send("POST", PATH, {});
    expect(body).toMatchObject({
      apiVersion: "allocation.agones.dev/v1",
      kind: "GameServerAllocation",
      status: { gameServerName: "duel-1" },
    });
  });

  test("keeps counts beyond 2^53 exact", async () => {
    const listener = await open([serverOf("big", { counters: { rooms: { count: 0n, capacity: 2n ** 63n - 1n } } })]);
    const spec = { ...arena, counters: { rooms: { action: "Increment", amount: 9007199254740993n } } };
    const { body } = await listener.send("POST", PATH, request(spec));
    expect(body).toMatchObject({
      status: { counters: { rooms: { count: 9007199254740993n, capacity: 2n ** 63n - 1n } } },
    });
  });
});

describe("errors", () => {
  test("returns 422 for an invalid request, with every cause and the name in the message", async () => {
    const listener = await open([]);
    const { status, body } = await listener.send("POST", PATH, request({ scheduling: "wrong" }));
    expect([status, body.code]).toEqual([422, 422]);
    const message = 'Unsupported value: "wrong": supported values: "Packed", "Distributed"';
    expect(body).toEqual({
      kind: "Status",
      apiVersion: "v1",
      metadata: {},
      status: "Failure",
      message: `GameServerAllocation.allocation.agones.dev "" is invalid: spec.scheduling: ${message}`,
      reason: "Invalid",
      details: {
        group: "allocation.agones.dev",
        kind: "GameServerAllocation",
        causes: [{ reason: "FieldValueNotSupported", message, field: "spec.scheduling" }],
      },
      code: 422,
    });
    const label = request({ metadata: { labels: { $$$$$$$: "v" } } }, { name: "mine" });
    const named = await listener.send("POST", PATH, label);
    expect(named.body.message).toContain(
      'GameServerAllocation.allocation.agones.dev "mine" is invalid: spec.metadata.labels',
    );
  });

  test.each<[what: string, body: JsonValue | undefined, message: RegExp]>([
    ["no body", undefined, /is required in the body/],
    ["a list", [], /must be a GameServerAllocation object/],
    ["another kind", { apiVersion: "v1", kind: "Pod" }, /found Pod of v1/],
    ["another version", { ...request(), apiVersion: "allocation.agones.dev/v2" }, /v2/],
    ["a spec that is not an object", { ...request(), spec: "Packed" }, /error decoding body: .*spec/],
    ["a field of the wrong type", request({ selectors: "all" }), /error decoding body: .*spec\.selectors/],
  ])("returns 400 with a reason for %s", async (_, body, message) => {
    const listener = await open([]);
    const answer = await listener.send("POST", PATH, body);
    expect(answer).toMatchObject({
      status: 400,
      body: { reason: "BadRequest", message: expect.stringMatching(message) },
    });
  });

  test.each<Method>(["GET", "PUT", "PATCH", "DELETE"])("returns 405 for %s", async (method) => {
    const listener = await open([]);
    const answer = await listener.send(method, PATH, method === "GET" || method === "DELETE" ? undefined : request());
    expect(answer).toMatchObject({ status: 405, body: { reason: "MethodNotAllowed" } });
  });

  test.each([
    `${PATH}/duel-1`,
    "/apis/allocation.agones.dev/v1/gameserverallocations",
    PATH.replace("ations", "ators"),
  ])("returns 404 for the path %s", async (path) => {
    const listener = await open([]);
    expect((await listener.send("POST", path, request())).status).toBe(404);
  });

  test("returns 500 'could not update the selected GameServer' when the update fails", async () => {
    const listener = await open([duel], {
      wrapClient: (client) =>
        withFaults(client, ({ verb }) =>
          verb === "update" ? { type: "refuse", error: statusError("Unauthorized", "no token") } : undefined,
        ),
    });
    const { status, body } = await listener.send("POST", PATH, request(arena));
    expect([status, body.message]).toEqual([500, "could not update the selected GameServer"]);
  });

  test("allocates nothing when the caller has disconnected", async () => {
    const listener = await open([duel], { signal: AbortSignal.abort() });
    expect((await listener.send("POST", PATH, request(arena))).body).toMatchObject({ reason: "Timeout" });
    expect((await listener.client.get(GAMESERVERS, "default", "duel-1")).status?.state).toBe("Ready");
  });
});

test("discovery lists one resource that supports only create", async () => {
  const listener = await open([]);
  expect((await listener.send("GET", "/apis/allocation.agones.dev/v1")).body).toMatchObject({
    kind: "APIResourceList",
    groupVersion: "allocation.agones.dev/v1",
    resources: [
      {
        name: "gameserverallocations",
        singularName: "gameserverallocation",
        namespaced: true,
        kind: "GameServerAllocation",
        verbs: ["create"],
        shortNames: ["gsa"],
      },
    ],
  });
});
