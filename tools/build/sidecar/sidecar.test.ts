/** @module-tag slow */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { createClient } from "#kube/api-client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { type EmbeddedServer, startEmbedded } from "#tests/kubernetes/rig/embedded.ts";
import { bundle } from "../bundle.ts";
import { writeCodeCache } from "./code-cache.ts";
import { SIDECAR_ENVIRONMENT, SIDECAR_FILES, SIDECAR_FLAGS } from "./command.ts";
import { FREE_PORTS, type Ports, portsOf, startGame } from "./game.ts";

let home: string;
let app: string;
let api: EmbeddedServer;

beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), "stadion-sidecar-"));
  app = join(home, "app");
  await bundle(join(import.meta.dirname, "../../.."), app);
  await writeCodeCache(app, process.execPath);
  api = await startEmbedded(home, "0.0.0");
  const transport = httpsTransport(await kubeconfigAccess(api.kubeconfig, { clock }));
  await createClient(transport).create(GAMESERVERS, {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name: "game", namespace: "default" },
    spec: { template: { spec: { containers: [{ name: "game", image: "game:1" }] } } },
  });
  await transport.close();
}, 120_000);

afterAll(async () => {
  await api.stop();
  rmSync(home, { recursive: true, force: true });
});

const node = (...args: readonly string[]) => promisify(execFile)(process.execPath, args, { env: {} });

const imageCommand = (folder = app): string[] => [...SIDECAR_FLAGS, join(folder, SIDECAR_FILES.loader)];

/** Serves a game until it has read its GameServer and called Ready. */
async function serve(command: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<Ports> {
  const pod = { GAMESERVER_NAME: "game", POD_NAMESPACE: "default", KUBECONFIG: api.kubeconfig };
  const child = spawn(process.execPath, [...command, ...FREE_PORTS], {
    env: { ...SIDECAR_ENVIRONMENT, ...pod, ...env },
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const ports = await portsOf(child.stdout);
  using game = await startGame(ports, "grpc");
  await game.getGameServer();
  return ports;
}

async function nameAt({ httpPort }: Ports): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${httpPort}/gameserver`);
  return ((await response.json()) as { object_meta: { name: string } }).object_meta.name;
}

/** Also checks that V8 knows every flag, since it prints those that it does not. */
async function usesCache(folder: string, ...flags: readonly string[]): Promise<boolean> {
  const probe = `const { runScript } = require(${JSON.stringify(join(import.meta.dirname, "script.ts"))});
    console.log(runScript(process.argv[1], require).cachedDataRejected === false);`;
  const { stdout, stderr } = await node(...SIDECAR_FLAGS, ...flags, "--eval", probe, folder, "--version");
  expect(stderr).toBe("");
  return JSON.parse(stdout.split("\n")[1] ?? "");
}

test("the image's flags keep the bytecode of Node.js' built-in modules valid", async () => {
  const print = ["--print", "v8.cachedDataVersionTag()"];
  expect((await node(...SIDECAR_FLAGS, ...print)).stdout).toBe((await node(...print)).stdout);
});

test("the sidecar starts from its code cache, and loads the WebSocket library on demand", async () => {
  expect(await usesCache(app)).toBe(true);
  const { httpPort } = await serve(imageCommand());
  const socket = new WebSocket(`ws://127.0.0.1:${httpPort}/watch/gameserver`);
  const [{ data }] = await once(socket, "message");
  socket.close();
  expect(JSON.parse(data).result.object_meta.name).toBe("game");
});

function edit(file: string, change: (bytes: Buffer) => unknown): void {
  const bytes = readFileSync(file);
  change(bytes);
  writeFileSync(file, bytes);
}

test.each<[string, (cache: string, script: string) => void]>([
  ["is missing", (cache) => rmSync(cache)],
  ["is truncated", (cache) => truncateSync(cache, 10_000)],
  ["is damaged", (cache) => edit(cache, (bytes) => bytes.fill(1, 50_000, 60_000))],
  [
    "is for another script of the same length",
    (_, script) => edit(script, (bytes) => bytes.write("(function(require,module)   {")),
  ],
])("the sidecar starts if its cache %s", async (_, spoil) => {
  const folder = mkdtempSync(join(home, "spoilt-"));
  for (const file of Object.values(SIDECAR_FILES)) cpSync(join(app, file), join(folder, file));
  spoil(join(folder, SIDECAR_FILES.cache), join(folder, SIDECAR_FILES.script));
  expect(await usesCache(folder)).toBe(false);
  expect(await nameAt(await serve(imageCommand(folder)))).toBe("game");
});

test("the sidecar starts with V8 flags that the cache does not fit", async () => {
  expect(await usesCache(app, "--expose-gc")).toBe(false);
  expect(await nameAt(await serve(imageCommand(), { NODE_OPTIONS: "--jitless" }))).toBe("game");
});

test("a regular expression that a preloaded module has used still works after the flags change", async () => {
  const preload = join(home, "preload.cjs");
  writeFileSync(
    preload,
    `const shout = (text) => text.replace(/a+/g, (found) => found.toUpperCase());
    shout("before");
    setImmediate(() => console.log(shout("after")));`,
  );
  const env = { NODE_OPTIONS: `--require=${preload}` };
  const { stdout } = await promisify(execFile)(process.execPath, [...imageCommand(), "--version"], { env });
  expect(stdout).toContain("After");
});

test("the command of earlier images still starts a sidecar", async () => {
  const flags = [
    "--max-semi-space-size=1",
    "--max-old-space-size=48",
    "--single-threaded",
    "--jitless",
    "--optimize-for-size",
  ];
  expect(await nameAt(await serve([...flags, join(app, "sdk-server.mjs")]))).toBe("game");
});

test("a YAML kubeconfig without a CA trusts the image's root certificates", async () => {
  const config = JSON.parse(readFileSync(api.kubeconfig, "utf8"));
  const { server, "certificate-authority-data": authority } = config.clusters[0].cluster;
  config.clusters[0].cluster = { server };
  const env = { KUBECONFIG: join(home, "without-ca.yaml"), SSL_CERT_FILE: join(home, "roots.crt") };
  writeFileSync(env.KUBECONFIG, `# YAML\n${JSON.stringify(config)}`);
  writeFileSync(env.SSL_CERT_FILE, atob(authority));
  expect(await nameAt(await serve(imageCommand(), env))).toBe("game");
});

test.each([
  ["a flag", ["--local"], {}],
  ["a variable", [], { LOCAL: "true" }],
])("the image's command runs local mode if %s asks for it", async (_, flags, env) => {
  const args = [...imageCommand(), ...flags, ...FREE_PORTS, "--timeout=1"];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env });
  expect(stdout).toContain("SDK server is listening");
});
