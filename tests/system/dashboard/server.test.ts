import { expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { matchCallPath } from "#api/allocation/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { Node } from "#api/core/node.ts";
import { NODES } from "#api/core/resources.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { statusError } from "#api/meta/status.ts";
import type { DryRun } from "#dashboard/allocation-protocol.ts";
import { MAX_DIFF_LINES } from "#dashboard/protocol.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { pendingRequest } from "#rules/fleet/rollout.ts";
import { withWorld } from "#rules/match/testing/world-fixture.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { autoscalerManifest } from "#tests/cli-harness/command-line.ts";
import { recordRevision, reportRollout } from "#tests/cli-harness/rollouts.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { storedServer } from "#tests/process-harness/dashboard.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

import { setUp, signIn } from "./fixture.ts";

test("rejects a wrong token, a foreign Host or Origin, unknown routes and invalid bodies, and writes nothing", async () => {
  const { dashboard, call, writes } = await setUp();
  expect(await signIn(`${dashboard.url}x`)).toBeNull();
  expect(await signIn(dashboard.launchUrl)).toMatch(/HttpOnly; SameSite=Strict/);
  expect(await signIn(dashboard.launchUrl)).toBeNull();
  expect((await fetch(dashboard.url)).headers.get("content-security-policy")).toContain("default-src 'none'");
  const scale = { namespace: "default", name: "arena", uid: "any", replicas: 1 };
  for (const [headers, status] of [
    [{ cookie: "" }, 401],
    [{ host: "other.invalid", origin: "http://other.invalid" }, 403],
    [{ origin: "http://127.0.0.1:1" }, 403],
    [{ "sec-fetch-site": "same-site" }, 403],
  ] as const) {
    expect((await call("/api/scale", scale, headers)).status).toBe(status);
    expect((await call("/api/view?view=overview", undefined, headers)).status).toBe(status);
  }
  for (const path of ["/api/v1/secrets", "/stadion.mjs", "/api/scale"]) expect((await call(path)).status).toBe(404);
  expect((await call("/api/logs?namespace=default&name=other&container=app")).text).toContain("no game server other");
  for (const change of [{ name: ".." }, { namespace: "" }, { replicas: -1 }, { replicas: "2" }])
    expect(await call("/api/scale", { ...scale, ...change })).toEqual({
      status: 400,
      text: expect.stringContaining(`${Object.keys(change)} must be`),
    });
  expect((await call("/api/scale", { name: "a".repeat(66_000) })).status).toBe(413);
  expect(writes()).toEqual([]);
});

test("a dry run writes nothing to the cluster, and read-only mode rejects every action", async () => {
  const { client, call, expectFrame, writes } = await setUp({ readOnly: true });
  const { metadata } = await client.create(GAMESERVERS, storedServer({ name: "idle" }));
  await client.create(GAMESERVERS, storedServer({ name: "busy" }, { state: "Allocated" }));
  await expectFrame("view=servers", { view: { servers: { total: 2 } } });
  const dryRun = (manifest: string) => call("/api/dry-run", { namespace: "default", manifest });
  expect(JSON.parse((await dryRun("spec: {}")).text).selectors).toEqual([
    {
      candidates: 2,
      matched: 1,
      examples: ["idle"],
      clauses: [{ clause: "state Ready", removed: 1, examples: ["busy"] }],
    },
  ]);
  for (const [manifest, status, message] of [
    ["spec: {selector: []}", 400, "spec.selector"],
    ["spec: {selectors: 1}", 400, "spec.selectors"],
    ["spec: {scheduling: Tight}", 422, "Tight"],
    ["{metadata: {namespace: other}, spec: {}}", 400, "metadata.namespace"],
    ["spec: [", 400, "YAML"],
    ["{apiVersion: agones.dev/v1, spec: {}}", 400, "apiVersion must be allocation.agones.dev/v1"],
    ["---\nspec: {}\n---\n", 200, "idle"],
    ["spec: {}\n---\nspec: {}", 400, "one YAML document"],
    ["spec: {selectors: [{}, {matchLabels: {a: 'b c'}}]}", 422, "spec.selectors[1]"],
    [`spec: {matchId: ${"m".repeat(1025)}}`, 422, "spec.matchId"],
  ] as const)
    expect(await dryRun(manifest)).toEqual({ status, text: expect.stringContaining(message) });
  for (const action of [
    "allocate",
    "end-match",
    "scale",
    "delete-server",
    "delete-fleet",
    "roll-back",
    "pause",
    "promote",
    "abort",
  ])
    expect(
      (await call(`/api/${action}`, { ...metadata, replicas: 1, endMatches: true, manifest: "spec: {}" })).status,
    ).toBe(403);
  expect(writes()).toEqual([]);
});

test("rollout actions apply only to the fleet, revision and step that the page showed", async () => {
  const { client, call, writes } = await setUp();
  const fleet = await client.create(FLEETS, fleetOf("arena", 1));
  const annotations = Object.fromEntries(Array.from({ length: 1000 }, (_, n) => [`key-${n}`, "x".repeat(n)]));
  await recordRevision(client, fleet, 1, { ...templateOf("0"), metadata: { annotations } });
  await recordRevision(client, fleet, 2);
  await reportRollout(client, { phase: "Paused", revision: 2, stableRevision: 1, canary: { step: 1 } });
  const target = { namespace: "default", name: "arena", uid: fleet.metadata.uid };
  for (const [action, body, status] of [
    ["promote", { position: "2/0/" }, 409],
    ["abort", { position: "1/1/" }, 409],
    ["pause", { paused: true, uid: "other" }, 409],
    ["pause", { paused: "yes" }, 400],
    ["roll-back", { to: "arena-9" }, 404],
    ["diff", { to: ".." }, 400],
  ] as const)
    expect((await call(`/api/${action}`, { ...target, ...body })).status, action).toBe(status);
  const diff = JSON.parse((await call("/api/diff", { ...target, to: "arena-1" })).text);
  expect([diff.truncated, diff.lines.length <= MAX_DIFF_LINES]).toEqual([true, true]);
  expect(writes()).toEqual([]);
  expect((await call("/api/promote", { ...target, position: "2/1/", full: true })).status).toBe(200);
  expect(pendingRequest(await client.get(FLEETS, "default", "arena"))).toBe("promote-full");
  await call("/api/pause", { ...target, paused: true });
  expect(await call("/api/roll-back", { ...target, to: "arena-1" })).toEqual({
    status: 409,
    text: expect.stringContaining("is paused"),
  });
});

test.each([
  [statusError("Forbidden", "cannot patch fleets/scale"), 403, "Nothing was changed"],
  [statusError("Conflict", "it has changed"), 409, "it has changed"],
  [statusError("InternalError", "etcd timed out"), 503, "result is unknown"],
  [new TransportError("connect ENOENT api.sock"), 503, "result is unknown"],
])("a write that fails with %s says whether it may have taken effect", async (error, status, text) => {
  const { call } = await setUp({ before: ({ method }) => method === "PATCH" && Promise.reject(error) });
  const scale = { namespace: "default", name: "arena", uid: "any", replicas: 1 };
  expect(await call("/api/scale", scale)).toEqual({ status, text: expect.stringContaining(text) });
});

test("an allocation's request timeout exceeds its waitSeconds", async () => {
  let timeoutMs: number | undefined;
  const { call } = await setUp({
    before: (sent) => {
      if (sent.method !== "POST") return;
      timeoutMs = sent.timeoutMs;
      throw new Error("not sent");
    },
  });
  await call("/api/allocate", { namespace: "default", manifest: "spec: {waitSeconds: 50}" });
  expect(timeoutMs).toBeGreaterThan(50_000);
});

test("an unconfirmed delete never ends a match, even one that starts during the request", async () => {
  const allocate = (): Promise<unknown> =>
    client.patch(GAMESERVERS, "default", "raced", { type: "merge", patch: { status: { state: "Allocated" } } });
  const { client, call } = await setUp({ before: ({ method }) => method === "DELETE" && allocate() });
  for (const [name, state, status] of [
    ["raced", "Ready", 409],
    ["busy", "Allocated", 409],
    ["held", "Reserved", 409],
    ["idle", "Ready", 200],
  ] as const) {
    const { metadata } = await client.create(GAMESERVERS, storedServer({ name }, { state }));
    expect((await call("/api/delete-server", metadata)).status).toBe(status);
  }
  const sameNameOtherUid = { namespace: "default", name: "busy", uid: "earlier", endMatches: true };
  expect((await call("/api/delete-server", sameNameOtherUid)).status).toBe(409);
  expect((await call("/api/delete-fleet", (await client.create(FLEETS, fleetOf("arena", 1))).metadata)).status).toBe(
    409,
  );
  expect((await client.list(GAMESERVERS)).items.map(({ metadata }) => metadata.name)).toEqual([
    "busy",
    "held",
    "raced",
  ]);
});

test("pages long lists, groups similar problems and keeps 64-bit counters exact", { tags: "extra" }, async () => {
  const { client, expectFrame } = await setUp();
  const counters = { score: { count: 1n, capacity: 9007199254740993n } };
  await client.create(FLEETS, fleetOf("arena", 60));
  const servers = Array.from({ length: 60 }, (_, index) =>
    storedServer(
      { name: `s-${index}` },
      { nodeName: `node-${Math.min(index, 19)}`, state: "Unhealthy", address: "2001:db8::1", counters },
    ),
  );
  await Promise.all(servers.map((server) => client.create(GAMESERVERS, server)));
  await expectFrame("view=servers&page=9", { view: { servers: { total: 60, offset: 50, number: 2 } } });
  await expectFrame("view=servers&namespace=other", { view: { servers: { total: 0 } } });
  const { view } = await expectFrame("view=fleet&namespace=default&name=arena", {
    view: { problems: { items: [{ reason: "ServerFailed", similar: 59 }] } },
  });
  expect(view.type === "fleet" && view.nodes.items.map(({ counts }) => counts.Failed)).toEqual([
    41,
    ...Array(11).fill(1),
  ]);
  await expectFrame("view=server&namespace=default&name=s-1", {
    view: { usage: [{ capacity: "9007199254740993" }], server: { addresses: [{ address: "[2001:db8::1]:7000" }] } },
  });
});

test("falls back to single namespaces without cluster-wide access", async () => {
  const { expectFrame } = await setUp({
    before: ({ path }) => {
      if (!path.includes("/namespaces/default/") || path.endsWith("/pods")) throw statusError("Forbidden", "denied");
    },
  });
  await expectFrame("view=overview", {
    restricted: true,
    namespace: "default",
    forbidden: ["pods", "nodes"],
    view: { type: "overview" },
  });
  await expectFrame("view=overview&namespace=other", { view: { type: "forbidden", message: "denied" } });
});

test("reports a cluster that stops responding while the watches stay open", { tags: "extra" }, async () => {
  const clock = new FakeClock();
  let silent = true;
  const { expectFrame } = await setUp({
    clock,
    before: ({ query }) => silent && String(query?.limit) === "1" && new Promise(() => {}),
  });
  await expectFrame("view=overview", { view: { type: "overview" } });
  await clock.advance(10_000);
  await expectFrame("view=overview", { disconnected: "API server is not responding" });
  silent = false;
  await clock.advance(10_000);
  await eventually(async () => expect((await expectFrame("view=overview", {})).disconnected).toBeUndefined());
});

test("reports a fleet's abandoned servers as one problem", async () => {
  const { client, expectFrame } = await setUp();
  await client.create(FLEETS, fleetOf("arena", 3));
  const labels = { "agones.dev/fleet": "arena", "stadion.dev/abandoned": "true" };
  await client.create(GAMESERVERS, storedServer({ name: "idle", labels }));
  for (const name of ["a", "b"])
    await client.create(GAMESERVERS, storedServer({ name, labels }, { state: "Allocated" }));
  await expectFrame("view=fleet&namespace=default&name=arena", {
    view: { problems: { items: [{ severity: "warning", kind: "GameServer", similar: 1 }] } },
  });
});

test("shows recorded failures, with a failed match ahead of a later crash loop", { tags: "extra" }, async () => {
  const { client, expectFrame } = await setUp();
  await client.create(FLEETS, fleetOf("arena", 0));
  const record = (name: string, minutesAgo: number, facts: object) => {
    const endedAt = new Date(Date.now() - minutesAgo * 60_000).toISOString();
    const names = { gameServerName: name, gameServerUID: `uid-${name}`, fleetName: "arena" };
    return client.create(GAMESERVERRECORDS, {
      apiVersion: "stadion.dev/v1",
      kind: "GameServerRecord",
      metadata: { namespace: "default", name },
      spec: { ...names, reason: "Crashed", inMatch: false, endedAt, ...facts },
    });
  };
  await record("match", 600, { inMatch: true, exitCode: 139, signal: "SIGSEGV", output: "started\nno owner" });
  await record("old-match", 3000, { inMatch: true, reason: "FromANewerRelease" });
  await Promise.all(Array.from({ length: 60 }, (_, index) => record(`loop-${index}`, 1, {})));

  const match = { name: "match", state: "Crashed", ending: { signal: "SIGSEGV", lastLine: "no owner" } };
  const older = { name: "old-match", state: "FromANewerRelease" };
  await expectFrame("view=ended", { view: { serverCount: 62, servers: { items: [match, older, { similar: 59 }] } } });
  await expectFrame("view=ended&uid=uid-loop-7", { view: { serverCount: 60, servers: { total: 60 } } });
  await expectFrame("view=ended&state=FailedMatch&q=owner", { view: { servers: { items: [match] } } });
  await expectFrame("view=ended&namespace=other", { view: { servers: { total: 0 } } });
  await expectFrame("view=overview", {
    view: { failedMatches: { items: [match] }, problems: { items: [{ similar: 59 }] } },
  });
  await expectFrame("view=fleets", { view: { fleets: { items: [{ name: "arena", failedMatches: 1 }] } } });
  await expectFrame("view=server&namespace=default&name=match", {
    view: { server: match, lastOutput: "started\nno owner", mayHaveKeptLog: false },
  });
});

test.each([
  ["NotFound", "has no GameServerRecord"],
  ["Forbidden", "may not list"],
] as const)(
  "lists the ended servers that it observed itself when listing records, Pods and nodes fails with %s",
  async (reason, message) => {
    const { client, expectFrame } = await setUp({
      before: ({ path }) => {
        if (/\/(gameserverrecords|pods|nodes)$/.test(path)) throw statusError(reason, "refused");
      },
    });
    await client.create(GAMESERVERS, storedServer({ name: "match" }, { state: "Allocated" }));
    await expectFrame("view=servers", { view: { servers: { total: 1 } } });
    await client.patch(GAMESERVERS, "default", "match", { type: "merge", patch: { status: { state: "Unhealthy" } } });
    await client.patch(GAMESERVERS, "default", "match", { type: "merge", patch: { metadata: { finalizers: null } } });
    await client.delete(GAMESERVERS, "default", "match");
    await expectFrame("view=ended", {
      view: {
        recordsUnavailable: expect.stringContaining(message),
        servers: { items: [{ state: "Unhealthy", ending: { failed: true, inMatch: true } }] },
      },
    });
  },
);

test("marks leaving nodes, and the servers that are draining or being replaced", { tags: "extra" }, async () => {
  const { client, call, expectFrame } = await setUp();
  await client.create(FLEETS, fleetOf("arena", 0));
  const spec = { unschedulable: true };
  await client.create(NODES, { apiVersion: "v1", kind: "Node", metadata: { name: "node-1" }, spec });
  const deadline = "2030-01-01T00:00:00Z";
  const replace = { "stadion.dev/replace": "NodeLeaving" };
  const annotations = {
    ...replace,
    "stadion.dev/drain-reason": "NodeTerminating",
    "stadion.dev/drain-deadline": deadline,
    "agones.dev/last-allocated": "2029-01-01T00:00:00Z",
  };
  const lists = { players: { capacity: 8n, values: ["a", "b"] } };
  for (const server of [
    storedServer({ name: "busy", annotations }, { state: "Allocated", nodeName: "node-2", lists }),
    storedServer({ name: "idle", annotations: replace }, { nodeName: "node-1" }),
    storedServer({ name: "other" }),
  ])
    await client.create(GAMESERVERS, server);

  const nodes = [
    { name: "node-2", notice: { kind: "Terminating", deadline: Date.parse(deadline) }, counts: { Allocated: 1 } },
    { name: "node-1", notice: { kind: "Leaving", cause: "cordoned" }, counts: { Ready: 1 } },
  ];
  await expectFrame("view=overview", { view: { leavingNodes: { items: nodes } } });
  await expectFrame("view=fleet&namespace=default&name=arena", {
    view: { nodes: { items: [nodes[1], nodes[0], { name: "node-0" }] } },
  });
  const busy = {
    drain: { kind: "Draining" },
    usage: { name: "players", count: "2", capacity: "8" },
    matchStart: Date.UTC(2029, 0),
  };
  await expectFrame("view=servers&state=Draining", {
    view: { servers: { items: [busy, { drain: { kind: "Replacing" } }] } },
  });
  await expectFrame("view=servers&state=Avoided", {
    view: { servers: { items: [{ restriction: { rank: "Never" } }, { restriction: { reason: "node is leaving" } }] } },
  });
  const dryRun = async (selectors: string) =>
    JSON.parse(
      (await call("/api/dry-run", { namespace: "default", manifest: `spec: {selectors: ${selectors}}` })).text,
    );
  expect((await dryRun("[{gameServerState: Allocated}, {}]")).selectors).toMatchObject([
    { matched: 0, clauses: [{}, { clause: "node is in service", examples: ["busy"] }] },
    { examples: ["other"], clauses: [{}, { clause: "node is not leaving", examples: ["idle"] }] },
  ]);
  await client.delete(GAMESERVERS, "default", "other");
  await expectFrame("view=servers&state=Ready", { view: { servers: { total: 1 } } });
  expect(await dryRun("[{}]")).toMatchObject({ lastResort: "node is leaving", selectors: [{ examples: ["idle"] }] });
});

test("a dry run with a match ID says what it cannot know, and sends no allocation to a cluster without the match service", async () => {
  const { client, call, expectFrame, writes } = await setUp();
  await client.create(GAMESERVERS, storedServer({ name: "idle" }));
  await expectFrame("view=servers", { view: { servers: { total: 1 } } });
  const { text } = await call("/api/dry-run", { namespace: "default", manifest: "spec: {matchId: m}" });
  expect(JSON.parse(text)).toMatchObject({ unknown: expect.any(String), selectors: [{ examples: ["idle"] }] });
  expect(writes().map(([{ path }]) => path)).toEqual([matchCallPath("default", "getMatch")]);
});

test("a search for key=value needs the label's whole value, and a server's row counts its rooms", {
  tags: "extra",
}, async () => {
  const { client, expectFrame } = await setUp();
  const lists = { rooms: { capacity: 50n, values: ["r1", "r2"] } };
  for (const mode of ["ranked", "ranked-duo"])
    await client.create(GAMESERVERS, storedServer({ name: mode, labels: { "example.com/mode": mode } }, { lists }));
  const usage = { name: "rooms", count: "2", capacity: "50" };
  const finds = (q: string, ...names: string[]) =>
    expectFrame(`view=servers&q=${q}`, { view: { servers: { items: names.map((name) => ({ name, usage })) } } });
  await finds("mode=", "ranked", "ranked-duo");
  await finds("mode=ranked", "ranked");
  await finds("example.com/mode=Ranked-duo", "ranked-duo");
});

test("a dry run follows the rules of seats and named worlds", async () => {
  const { client, call, expectFrame } = await setUp();
  const lists = { players: { capacity: 2n, values: [] } };
  await client.create(GAMESERVERS, storedServer({ name: "idle" }, { lists }));
  const host = await client.create(GAMESERVERS, storedServer({ name: "host" }, { state: "Allocated", lists }));
  await client.update(GAMESERVERS, withWorld(host, "castle"));
  await expectFrame("view=servers", { view: { servers: { total: 2 } } });
  const matches = async (spec: string) => {
    const { text } = await call("/api/dry-run", { namespace: "default", manifest: `spec: {${spec}}` });
    return (JSON.parse(text) as DryRun).selectors.map(({ examples }) => examples);
  };
  const party = "lists: {players: {addValues: [a, b, c], holdSeconds: 30}}";
  await eventually(async () => expect(await matches("exclusiveKey: castle")).toEqual([["host"]]));
  expect(await matches("selectors: [{gameServerState: Allocated}, {}]")).toEqual([[], ["idle"]]);
  expect([await matches(party), await matches(`exclusiveKey: castle, ${party}`)]).toEqual([[[]], [[]]]);
});

test("describes an autoscaler's percentage buffer with its minimum and maximum", async () => {
  const { client, expectFrame } = await setUp();
  await client.create(FLEETS, fleetOf("arena", 4));
  await client.create(FLEETAUTOSCALERS, {
    ...autoscalerManifest("percent", "arena"),
    spec: {
      fleetName: "arena",
      policy: { type: "Buffer", buffer: { bufferSize: "20%", minReplicas: 1, maxReplicas: 12 } },
      behavior: { minBufferSize: 4, maxBufferSize: 6 },
    },
  });
  const reasons = [
    "Allocated servers plus a buffer, for a total of 1 to 12",
    "The buffer is 20% of the fleet, but at least 4 and at most 6",
  ];
  await expectFrame("view=fleet&namespace=default&name=arena", { view: { autoscaler: { reasons } } });
});

test("during a drain, the overview has one cause instead of its symptoms, and counts no server as Ready", async () => {
  const { client, expectFrame } = await setUp();
  const spec: Node["spec"] = { taints: [{ key: "stadion.dev/maintenance", effect: "NoSchedule" }] };
  await client.create(NODES, { apiVersion: "v1", kind: "Node", metadata: { name: "node-0" }, spec });
  for (const name of ["arena", "duel"]) await client.create(FLEETS, fleetOf(name, 1));
  await client.create(GAMESERVERS, storedServer({ name: "idle" }));
  await expectFrame("view=overview", {
    view: {
      answer: { state: "AtRisk", causes: { items: [{ reason: "Drain", command: "drain node-0 --undo" }] } },
      counts: { Ready: 0, Unavailable: 1 },
      problems: { total: 0 },
      leavingNodes: { items: [{ notice: { kind: "Draining" } }] },
    },
  });
  await expectFrame("view=servers&state=Ready", { view: { servers: { total: 0 } } });
});
