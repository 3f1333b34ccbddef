/** @module-tag extra */
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { EVENTS, PODS } from "#api/core/resources.ts";
import type { ServerView } from "#dashboard/protocol.ts";
import { RELOAD_MS, SESSION_SECONDS } from "#dashboard/support/access.ts";
import { confine } from "#dashboard/support/confine.ts";
import { MAX_CONNECTIONS, MAX_LOGS, MAX_PAGES } from "#dashboard/support/server.ts";
import { VIEWS } from "#dashboard/view-query.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { describeMatch } from "#rules/match/describe.ts";
import { matchMetadata } from "#rules/match/names.ts";
import { transition } from "#rules/match/transition.ts";
import { type Clock, systemClock } from "#runtime/clock.ts";
import { DASHBOARD_CALLS } from "#tests/access/table.ts";
import { recordRevision, reportRollout } from "#tests/cli-harness/rollouts.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { storedServer } from "#tests/process-harness/dashboard.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { permissionFor, permissionsIn } from "./permissions.ts";
import { HOST, setUpSupport, TOKEN } from "./support-fixture.ts";

const NAMES = { namespace: "default", name: "arena" };
const TARGET = "namespace=default&name=arena";
const SERVED = ["GET /api/view", "GET /api/logs", "POST /api/match-log"];

/** A fleet with two revisions, and a running match. Every text that a visitor must not see contains "swordfish". */
async function arrangeMatch(client: Client) {
  const stored = storedServer({ name: "arena" });
  const parameters = [
    { name: "PASSWORD", default: "" },
    { name: "ADMIN", default: "swordfish-default" },
  ];
  const containers = [{ name: "game", image: "game", env: [{ name: "KEY", value: "swordfish-env" }] }];
  const spec = {
    ...stored.spec,
    launch: { when: "Allocated" as const, parameters },
    template: { spec: { containers } },
  };
  const annotations = { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify({ spec }) };
  const plain = fleetOf("arena", 1);
  const fleet = await client.create(FLEETS, {
    ...plain,
    metadata: { ...plain.metadata, annotations },
    spec: { ...plain.spec, template: { spec } },
  });
  await recordRevision(client, fleet, 1, plain.spec.template);
  await recordRevision(client, fleet, 2);
  await reportRollout(client, { phase: "Complete", revision: 2, stableRevision: 2 });
  const idle = await client.create(GAMESERVERS, { ...stored, metadata: { ...stored.metadata, annotations }, spec });
  const request = { metadata: matchMetadata<string>({}, {}, "final"), parameters: { PASSWORD: "swordfish-given" } };
  const server = await client.update(GAMESERVERS, transition(idle, { type: "Allocate", request, now: Date.now() }));
  const owner = { apiVersion: "agones.dev/v1", kind: "GameServer", name: "arena", uid: server.metadata.uid ?? "" };
  const metadata = { ...NAMES, ownerReferences: [{ ...owner, controller: true }] };
  await client.create(PODS, { apiVersion: "v1", kind: "Pod", metadata, spec: { containers } });
  return { fleet, server, matchUid: describeMatch(server).matchUid };
}

/** Real time, in which the token is read again at once, and which can jump ahead. */
function quickClock(): Clock & { ahead: number } {
  const clock = {
    ...systemClock,
    ahead: 0,
    now: () => Date.now() + clock.ahead,
    sleep: (ms: number, signal?: AbortSignal) => systemClock.sleep(ms === RELOAD_MS ? 20 : ms, signal),
  };
  return clock;
}

test("no route answers without the token, under another host name or to another origin", { tags: "main" }, async () => {
  const { call, send, signIn } = await setUpSupport();
  const statuses = async (headers: object): Promise<Set<unknown>> => {
    const found = new Set();
    for (const route of Object.keys(DASHBOARD_CALLS)) {
      const [method, path] = route.split(" ");
      const query = `view=overview&${TARGET}&token=${TOKEN}`;
      found.add((await call(`${path}?${query}`, method === "POST" ? NAMES : undefined, headers)).status);
    }
    return found;
  };
  expect(await signIn(`${TOKEN}x`)).toBeUndefined();
  expect((await call("/api/sign-in", { token: 1 })).status).toBe(400);
  expect((await send(`/?token=${TOKEN}`)).resume().headers["set-cookie"]).toBeUndefined();
  expect(await statuses({})).toEqual(new Set([401]));

  const cookie = await signIn(` ${TOKEN} `);
  expect(cookie).toMatch(/^__Host-.*; Path=\/; Secure; HttpOnly; SameSite=Strict$/);
  expect(cookie).not.toContain(TOKEN);
  const extended = cookie?.split(";")[0]?.replace("=", "=9");
  expect(await statuses({ cookie: extended })).toEqual(new Set([401]));
  for (const headers of [
    { host: "other.example.com", origin: "https://other.example.com" },
    { host: "127.0.0.1", origin: "http://127.0.0.1" },
    { origin: "https://other.example.com" },
    { origin: `http://${HOST}` },
  ]) {
    expect(await statuses(headers)).toEqual(new Set([403]));
    expect((await call("/api/sign-in", { token: TOKEN }, headers)).status).toBe(403);
  }
  expect(await statuses({ "sec-fetch-site": "same-site" })).toEqual(new Set([403]));
  expect((await call("/", undefined, { host: "other.example.com" })).status).toBe(403);
  const proxied = { host: HOST.toUpperCase(), origin: `https://${HOST}:8443` };
  expect((await call("/api/sign-in", { token: TOKEN }, proxied)).status).toBe(200);
});

test("no route or stream has a parameter's value or YAML, and none changes the cluster", { tags: "main" }, async () => {
  const { client, call, frame, signIn, log, writes, transport } = await setUpSupport();
  const { fleet, server, matchUid } = await arrangeMatch(client);
  log.mockImplementation(async ({ query }) =>
    Readable.from([Buffer.from(query?.container === "game" ? "2030-01-01T00:00:00Z hello\n" : JSON.stringify(server))]),
  );
  await signIn();
  const { uid } = server.metadata;
  const everything = async (): Promise<string> => {
    const sent: unknown[] = [];
    for (const view of VIEWS)
      for (const own of [matchUid, uid, ""])
        sent.push(await frame(`view=${view}&${TARGET}&uid=${own}&reveal=${own || matchUid}`));
    for (const container of ["", "&container=game", "&container=agones-gameserver-sidecar"])
      sent.push(await call(`/api/logs?${TARGET}${container}`));
    sent.push(await call("/api/match-log", { ...NAMES, uid: matchUid }));
    const body = { ...NAMES, uid: fleet.metadata.uid, to: "arena-1", manifest: "spec: {}", replicas: 0 };
    for (const route of Object.keys(DASHBOARD_CALLS).filter((each) => !SERVED.includes(each)))
      expect((await call(route.slice("POST ".length), body)).status, route).toBe(404);
    return JSON.stringify(sent);
  };

  await eventually(async () =>
    expect((await frame(`view=server&${TARGET}`)).view).toMatchObject({
      match: { matchId: "final" },
      parameters: [{ name: "PASSWORD" }, { name: "ADMIN" }],
    }),
  );
  expect(JSON.stringify(server)).toContain("swordfish-given");
  const running = await everything();
  expect(running).toContain("hello");
  expect(running).not.toMatch(/swordfish|apiVersion/);
  // A search must not confirm a guess either.
  expect((await frame("view=servers&q=swordfish")).view).toMatchObject({ serverCount: 0, matchCount: 0 });
  const confined = createClient(confine(transport, ["default"]));
  const read = [await confined.get(GAMESERVERS, "default", "arena"), await confined.list(GAMESERVERS, NAMES)];
  const changes = await confined.watch(GAMESERVERS, NAMES);
  for await (const batch of changes) if (read.push(batch as never)) break;
  for (const each of read) expect(JSON.stringify(each)).toMatch(/^(?!.*swordfish-given).*launch-parameters/);

  await client.update(GAMESERVERS, { ...server, status: { ...server.status, state: "Unhealthy" } });
  await client.delete(GAMESERVERS, "default", "arena");
  await eventually(async () => expect((await frame("view=ended")).view).toMatchObject({ serverCount: 1 }));
  expect(await everything()).not.toMatch(/swordfish|apiVersion/);
  expect(writes().filter(([{ path }]) => !path.endsWith("/checkmatches"))).toEqual([]);
});

test("it reads only the game namespaces, with exactly the permissions of the chart's role", async () => {
  const { client, call, frame, signIn, requests } = await setUpSupport({ namespaces: ["default", "games"] });
  const { server, matchUid } = await arrangeMatch(client);
  await signIn();
  await eventually(async () => expect((await frame("view=matches")).view).toMatchObject({ running: 1 }));
  expect(await frame("view=servers&namespace=kube-system")).toMatchObject({
    namespaces: ["default", "games"],
    forbidden: [],
    view: { type: "forbidden" },
  });
  expect((await call("/api/logs?namespace=kube-system&name=arena")).status).toBe(403);
  expect((await call("/api/match-log", { namespace: "kube-system", name: "arena", uid: matchUid })).status).toBe(403);
  await call("/api/match-log", { ...NAMES, uid: matchUid });
  await call(`/api/logs?${TARGET}`);
  for (const view of VIEWS) await frame(`view=${view}&${TARGET}`);
  await client.update(GAMESERVERS, { ...server, status: { ...server.status, state: "Shutdown" } });

  const template = readFileSync(join(CHART, "templates", "dashboard.yaml"), "utf8");
  const rules = parse(/^rules:\n((?: {2}.*\n)+)/m.exec(template)?.[1]?.replace(/^ *\{\{.*\n/gm, "") ?? "");
  await eventually(() => expect([...new Set(requests().map(permissionFor))].sort()).toEqual(permissionsIn(rules)));
  expect(requests().filter(({ path }) => !/\/namespaces\/(default|games)\//.test(path))).toEqual([]);
});

test.each([
  ["too-short-for-a-token", "at least 32 characters, but has 21"],
  [`${TOKEN}\n${TOKEN}`, "one line"],
])("it refuses to start with the token %j", async (token, message) => {
  const { tokenFile, start } = await setUpSupport();
  writeFileSync(tokenFile, token);
  const error = await start().catch((thrown) => thrown);
  expect(error).toMatchObject({ code: "Usage", message: expect.stringContaining(message) });
  expect(error.message).not.toContain(token);
});

test("a session outlasts a restart, and ends with its streams when the token changes or its time is up", async () => {
  const clock = quickClock();
  const { tokenFile, reports, send, call, signIn, start } = await setUpSupport({ clock });
  const expectSignedOutBy = async (change: () => unknown): Promise<void> => {
    const stream = await send("/api/view?view=overview");
    expect(stream.statusCode).toBe(200);
    const closed = new Promise((resolve) => stream.resume().once("close", resolve));
    change();
    await closed;
    expect((await call("/api/view?view=overview")).status).toBe(401);
  };
  await signIn();
  expect((await send("/api/view?view=overview", undefined, {}, await start())).statusCode).toBe(200);

  const next = TOKEN.toUpperCase();
  await expectSignedOutBy(() => writeFileSync(tokenFile, next));
  await eventually(async () => expect(await signIn(next)).toBeDefined());
  expect(await signIn(TOKEN)).toBeUndefined();
  await expectSignedOutBy(() => (clock.ahead = SESSION_SECONDS * 1000));
  await signIn(next);
  await expectSignedOutBy(() => writeFileSync(tokenFile, "short"));
  for (const token of ["short", next, ""]) expect((await call("/api/sign-in", { token })).status).toBe(503);
  writeFileSync(tokenFile, TOKEN);
  await eventually(async () => expect(await signIn()).toBeDefined());
  await expectSignedOutBy(() => rmSync(tokenFile));
  expect(reports.join("\n")).toMatch(/signed out[\s\S]*at least 32 characters/);
  expect(reports.join("\n").toLowerCase()).not.toContain(TOKEN);
});

test("twenty pages, each of another server, start no watch", async () => {
  const { client, send, frame, signIn, requests } = await setUpSupport();
  await arrangeMatch(client);
  const names = Array.from({ length: 20 }, (_, at) => `server-${at}`);
  for (const name of names) {
    const { metadata } = await client.create(GAMESERVERS, storedServer({ name }));
    const involvedObject = { kind: "GameServer", namespace: "default", name, uid: metadata.uid };
    const event = { apiVersion: "v1", kind: "Event", metadata: { namespace: "default", name }, involvedObject };
    await client.create(EVENTS, { ...event, reason: "Ready", message: `of ${name}` });
  }
  await signIn();
  const watches = () => requests().filter(({ query }) => query?.watch);
  await eventually(() => expect(watches().map(permissionFor)).toContain("watch stadion.dev/matchhistories"));
  for (const name of names)
    await eventually(async () => {
      const { events } = (await frame(`view=server&namespace=default&name=${name}`)).view as ServerView;
      expect(events).toMatchObject([{ kind: "GameServer", message: `of ${name}` }]);
    });
  const pages = [...names.map((name) => `view=server&namespace=default&name=${name}`), `view=fleet&${TARGET}`];
  for (const query of pages) await once(await send(`/api/view?${query}`), "data");
  // Events have a second watch, for the warnings.
  expect(watches().length).toBe(new Set(watches().map(({ path }) => path)).size + 1);
});

test("pages, logs and connections beyond their limits are refused until others close", async () => {
  const { client, send, call, frame, signIn, log, port } = await setUpSupport();
  const { matchUid } = await arrangeMatch(client);
  log.mockImplementation(async ({ signal }) => new PassThrough({ signal }));
  await signIn();
  await eventually(async () => expect((await frame("view=matches")).view).toMatchObject({ running: 1 }));
  const admitted = (path: string) =>
    eventually(async () => {
      const response = (await send(path)).resume();
      expect(response.statusCode).toBe(200);
      return response;
    });
  for (const [path, max] of [
    ["/api/view?view=fleets", MAX_PAGES],
    [`/api/logs?${TARGET}`, MAX_LOGS],
  ] as const) {
    const open = [];
    while (open.length < max) open.push(await admitted(path));
    expect(await call(path)).toEqual({ status: 429, text: expect.stringContaining(`limit of ${max}`) });
    open.pop()?.destroy();
    await admitted(path);
  }
  expect((await call("/api/match-log", { ...NAMES, uid: matchUid })).status).toBe(429);

  const idle = Array.from({ length: MAX_CONNECTIONS - MAX_PAGES - MAX_LOGS }, () => connect(port, "127.0.0.1"));
  onTestFinished(() => idle.forEach((socket) => void socket.destroy()));
  await Promise.all(idle.map((socket) => once(socket, "connect")));
  await expect(call("/")).rejects.toThrow();
  for (const socket of idle) socket.destroy();
  await admitted("/");
});
