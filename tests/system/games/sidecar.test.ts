/**
 * The Kubernetes SDK sidecar as a separate process, with the published client.
 * @module-tag extra
 */

import { once } from "node:events";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, inject, onTestFinished, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { EVENTS } from "#api/core/resources.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import type { HttpTransport } from "#kube/transport/transport-http.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { type EmbeddedServer, startEmbedded } from "#tests/kubernetes/rig/embedded.ts";
import { CutProxy } from "#tests/process-harness/cut-proxy.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { SdkServerProgram } from "#tests/process-harness/sdk-server.ts";
import { SlowLoad } from "#tests/process-harness/slow-load.ts";
import packageJson from "../../../package.json" with { type: "json" };

let folder: string;
let api: EmbeddedServer;
let transport: HttpTransport;
let client: Client;
let proxy: CutProxy;
let kubeconfig: string;

beforeAll(async () => {
  folder = mkdtempSync(join(inject("runFolder"), "sidecar-"));
  api = await startEmbedded(folder, packageJson.version);
  const access = await kubeconfigAccess(api.kubeconfig, { clock });
  transport = httpsTransport(access);
  client = createClient(transport);
  proxy = await CutProxy.open(Number(new URL(access.server).port));
  kubeconfig = join(folder, "through-proxy");
  writeFileSync(
    kubeconfig,
    readFileSync(api.kubeconfig, "utf8").replace(access.server, `https://127.0.0.1:${proxy.port}`),
  );
});

afterAll(async () => {
  await proxy?.[Symbol.asyncDispose]();
  await transport?.close();
  await api?.stop();
});

/** A Scheduled GameServer: the Pod is running, and the game has made no call. */
async function scheduled(name: string, health: object = { disabled: true }): Promise<void> {
  await client.create(GAMESERVERS, {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name, namespace: "default" },
    spec: { health, template: { spec: { containers: [{ name: "game", image: "game:1" }] } } },
  });
  await setState(name, "Scheduled");
}

const server = (name: string): Promise<GameServer> => client.get(GAMESERVERS, "default", name);

async function setState(name: string, state: GameServerState): Promise<void> {
  const stored = await server(name);
  await client.update(GAMESERVERS, { ...stored, status: { ...stored.status, state } });
}

const hasState = (name: string, state: GameServerState): Promise<void> =>
  eventually(async () => expect((await server(name)).status?.state).toBe(state));

const sidecar = (name: string, flags: readonly string[] = [], env: Readonly<Record<string, string>> = {}) =>
  new SdkServerProgram(["--grpc-port=0", "--http-port=0", "--health-port=0", ...flags], {
    GAMESERVER_NAME: name,
    POD_NAMESPACE: "default",
    KUBECONFIG: kubeconfig,
    ...env,
  });

const WITHOUT_SIDECARS = { FEATURE_GATES: "SidecarContainers=false" };

/** Connects as soon as the port is open. */
const connectTo = (port: number, host = "127.0.0.1"): Promise<Socket> =>
  eventually(() => connectOnce(port, host), { every: 10 });

async function connectOnce(port: number, host = "127.0.0.1"): Promise<Socket> {
  const socket = connect(port, host);
  await once(socket, "connect");
  return socket;
}

async function ask(port: number | undefined, path: string): Promise<{ status: number; body: string }> {
  const { promise, resolve, reject } = Promise.withResolvers<{ status: number; body: string }>();
  get({ port, path }, async (response) => resolve({ status: response.statusCode ?? 0, body: await text(response) })).on(
    "error",
    reject,
  );
  return promise;
}

test("a game's requests are written, recorded as an event, and visible to the game", { tags: "main" }, async () => {
  await scheduled("plain");
  await using program = sidecar("plain");
  const sdk = await program.client();
  const seen: string[] = [];
  sdk.watchGameServer(
    ({ status }) => seen.push(status?.state ?? ""),
    () => {},
  );
  await sdk.ready();
  await hasState("plain", "RequestReady");
  await setState("plain", "Ready");
  await sdk.setLabel("mode", "duel");
  await sdk.setAnnotation("map", "dust");
  await sdk.allocate();
  await hasState("plain", "Allocated");
  await eventually(async () => {
    const { metadata } = await server("plain");
    expect(metadata.labels).toMatchObject({ "agones.dev/sdk-mode": "duel" });
    expect(metadata.annotations).toMatchObject({
      "agones.dev/sdk-map": "dust",
      "agones.dev/last-allocated": expect.any(String),
    });
    expect(seen.filter((state, at) => state !== seen[at - 1])).toEqual([
      "Scheduled",
      "RequestReady",
      "Ready",
      "Allocated",
    ]);
  });
  await eventually(async () => {
    const { items } = await client.list(EVENTS, { namespace: "default" });
    const own = items.filter(({ involvedObject }) => involvedObject.name === "plain");
    expect(own.map(({ reason, source }) => `${source?.component} ${reason}`)).toEqual(
      expect.arrayContaining(["gameserver-sidecar RequestReady", "gameserver-sidecar Allocated"]),
    );
  });
});

test("a game without health pings becomes Unhealthy, counting from the kubelet's first probe", async () => {
  await scheduled("silent", { periodSeconds: 1, failureThreshold: 2 });
  await using program = sidecar("silent");
  const { healthPort } = await program.ports();
  expect(await ask(healthPort, "/healthz")).toEqual({ status: 200, body: "ok" });
  await expect(fetch(`http://127.0.0.2:${healthPort}/healthz`)).rejects.toMatchObject({
    cause: { code: "ECONNREFUSED" },
  });
  expect(await ask(healthPort, "/elsewhere")).toMatchObject({ status: 404 });
  await eventually(async () => expect(await ask(healthPort, "/gshealthz")).toEqual({ status: 500, body: "" }));
  await hasState("silent", "Unhealthy");
});

test("calls made during an API server outage are written when it returns", async () => {
  await scheduled("away");
  await using program = sidecar("away");
  const sdk = await program.client();
  await eventually(async () => expect((await sdk.getGameServer()).objectMeta.name).toBe("away"));
  proxy.cut();
  try {
    await sdk.ready();
    await sdk.setLabel("while", "away");
  } finally {
    proxy.restore();
  }
  await hasState("away", "RequestReady");
  await eventually(async () =>
    expect((await server("away")).metadata.labels).toMatchObject({ "agones.dev/sdk-while": "away" }),
  );
});

test("waits for the API server on start, and already accepts the game's calls", async () => {
  await scheduled("early");
  proxy.cut();
  await using program = sidecar("early");
  try {
    const sdk = await program.client();
    await sdk.ready();
    expect(await ask((await program.ports()).healthPort, "/gshealthz")).toMatchObject({ status: 200 });
  } finally {
    proxy.restore();
  }
  await hasState("early", "RequestReady");
});

test("connections made while it loads are served in their order, without the API server", {
  tags: "main",
}, async () => {
  await scheduled("loading");
  const stateFile = join(folder, "early.json");
  writeFileSync(stateFile, "{}");
  const loading = new SlowLoad(stateFile);
  const [grpcPort, httpPort] = [await freePort(), await freePort()];
  await using program = sidecar("loading", [`--grpc-port=${grpcPort}`, `--http-port=${httpPort}`], {
    STATE_FILE: loading.file,
  });
  const grpc = await connectTo(grpcPort);
  const session = connectHttp2("http://localhost", { createConnection: () => grpc }).on("error", () => {});
  onTestFinished(() => session.destroy());
  const greeted = once(session, "remoteSettings");
  const send = async (request: string, body = "") => {
    const socket = await connectTo(httpPort);
    socket.write(
      `${request} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
    return { response: text(socket) };
  };
  (await connectTo(httpPort)).resetAndDestroy();
  const unknown = await send("GET /none");
  const labels = [];
  for (const value of ["first", "second", "last"])
    labels.push(await send("PUT /metadata/label", JSON.stringify({ key: "order", value })));
  expect(program.out).not.toContain("SDK server is listening");

  proxy.cut();
  onTestFinished(() => proxy.restore());
  await loading.end();
  await greeted;
  expect(await unknown.response).toMatch(/^HTTP\/1.1 404/);
  proxy.restore();
  for (const { response } of labels) expect(await response).toMatch(/^HTTP\/1.1 200/);
  await eventually(async () =>
    expect((await server("loading")).metadata.labels?.["agones.dev/sdk-order"]).toBe("last"),
  );
  expect(await program.ports()).toMatchObject({ grpcPort, httpPort });
});

test.each(["--grpc-port", "--http-port"])("a taken port is reported with the flag %s", async (flag) => {
  await using holder = createServer().listen(0, "127.0.0.1");
  await once(holder, "listening");
  const { port } = holder.address() as AddressInfo;
  await using program = sidecar("taken", [`${flag}=${port}`]);
  const { code, err } = await program.ended;
  expect(code).toBe(1);
  expect(err).toContain(
    `port ${port} on localhost is in use by another process: stop that process, or choose another port with ${flag}`,
  );
});

test("its ports stay closed during --delay, and on every address but --address", async () => {
  await scheduled("elsewhere");
  const [delayed, elsewhere] = [await freePort(), await freePort()];
  await using _waiting = sidecar("elsewhere", [`--http-port=${delayed}`, "--delay=600"]);
  await using program = sidecar("elsewhere", [`--http-port=${elsewhere}`], { ADDRESS: "127.0.0.2" });
  await program.ports();
  (await connectOnce(elsewhere, "127.0.0.2")).destroy();
  for (const port of [delayed, elsewhere])
    await expect(connectOnce(port)).rejects.toMatchObject({ code: "ECONNREFUSED" });
});

test("flushes pending writes on shutdown, and exits", async () => {
  await scheduled("ending");
  await using program = sidecar("ending", ["--request-rate-limit=1m"]);
  const sdk = await program.client();
  await eventually(async () => expect((await sdk.getGameServer()).objectMeta.name).toBe("ending"));
  await sdk.setLabel("first", "1");
  await sdk.ready();
  program.signal("SIGTERM");
  expect((await program.ended).code).toBe(0);
  expect((await server("ending")).status?.state).toBe("RequestReady");
});

test("without sidecar containers it keeps serving after the stop signal, until the game calls Shutdown", async () => {
  await scheduled("graceful");
  await using program = sidecar("graceful", [], WITHOUT_SIDECARS);
  const sdk = await program.client();
  await sdk.ready();
  await hasState("graceful", "RequestReady");
  program.signal("SIGTERM");
  await program.prints(/serving until the game calls Shutdown/);
  expect((await sdk.getGameServer()).objectMeta.name).toBe("graceful");
  await sdk.shutdown();
  expect((await program.ended).code).toBe(0);
  expect((await server("graceful")).status?.state).toBe("Shutdown");
});

test.each([
  ["when the game never asked for a state", WITHOUT_SIDECARS, []],
  ["with --graceful-termination=false", WITHOUT_SIDECARS, ["--graceful-termination=false"]],
])("without sidecar containers it exits immediately %s", async (why, env, flags) => {
  const name = `at-once-${flags.length}`;
  await scheduled(name);
  await using program = sidecar(name, flags, env);
  const sdk = await program.client();
  await sdk.setLabel("why", "any");
  if (flags.length > 0) await sdk.ready();
  await program.prints(/GameServer loaded/);
  program.signal("SIGTERM");
  expect((await program.ended).code, why).toBe(0);
});

test("after a restart, health checks start at the game's next ping and a reservation resumes", {
  tags: "slow",
}, async () => {
  await scheduled("again", { periodSeconds: 1, failureThreshold: 1 });
  {
    await using program = sidecar("again");
    const sdk = await program.client();
    await sdk.reserve(6);
    await hasState("again", "Reserved");
    program.signal("SIGKILL");
    await program.ended;
  }
  await using program = sidecar("again");
  const { healthPort } = await program.ports();
  await program.prints(/GameServer loaded/);
  await ask(healthPort, "/gshealthz");
  await hasState("again", "RequestReady");
  expect(await ask(healthPort, "/gshealthz")).toMatchObject({ status: 200 });
  (await program.client()).health(() => {});
  await hasState("again", "Unhealthy");
});

test("with a state file, acknowledged calls survive a sidecar restart", { tags: "main" }, async () => {
  await scheduled("kept");
  const flags = [`--state-file=${join(folder, "kept.json")}`];
  {
    await using program = sidecar("kept", flags);
    const sdk = await program.client();
    await eventually(async () => expect((await sdk.getGameServer()).objectMeta.name).toBe("kept"));
    proxy.cut();
    await sdk.ready();
    program.signal("SIGKILL");
    await program.ended;
  }
  proxy.restore();
  await using _program = sidecar("kept", flags);
  await hasState("kept", "RequestReady");
});

test("fails when its GameServer is missing, or when it is stopped before it has loaded it", {
  tags: "slow",
}, async () => {
  await using missing = sidecar("missing");
  expect(await missing.ended).toMatchObject({
    code: 1,
    err: expect.stringContaining("GameServer default/missing not found"),
  });
  proxy.cut();
  try {
    await using early = sidecar("missing");
    await early.ports();
    early.signal("SIGTERM");
    expect((await early.ended).code).toBe(1);
  } finally {
    proxy.restore();
  }
  await using unnamed = new SdkServerProgram([], { GAMESERVER_NAME: "" });
  expect(await unnamed.ended).toMatchObject({ code: 1, err: expect.stringContaining("--local") });
});
