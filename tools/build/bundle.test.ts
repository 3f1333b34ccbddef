/** @module-tag slow */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { bundle, programs } from "./bundle.ts";

const ROOT = join(import.meta.dirname, "..", "..");
/** Outside the repository, so that a bundle cannot resolve installed packages. */
let home: string;
let dist: string;
let built: ReadonlyMap<string, number>;
const running: ChildProcess[] = [];

beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), "stadion-build-"));
  dist = join(home, "dist");
  built = await bundle(ROOT, dist);
});

afterAll(async () => {
  for (const child of running) {
    if (child.exitCode !== null || child.signalCode !== null) continue;
    const ended = once(child, "exit");
    child.kill("SIGKILL");
    await ended;
  }
  rmSync(home, { recursive: true, force: true });
});

const entryOf = (program: string): string => join(dist, `${program}.mjs`);

async function run(program: string, ...args: readonly string[]): Promise<{ code: number; output: string }> {
  const child = spawn(process.execPath, [entryOf(program), ...args]);
  running.push(child);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", (text) => (output += text));
  const [code] = await once(child, "close");
  return { code, output };
}

test("each program is one file, with its data files next to it", () => {
  for (const name of Object.keys(programs(ROOT))) expect(built.get(`${name}.mjs`)).toBeGreaterThan(4_000);
  for (const [name, bytes] of built) expect(readFileSync(join(dist, name)).byteLength).toBe(bytes);
  expect([...built.keys()]).toEqual(expect.arrayContaining(["protobuf-tables.generated.json"]));
});

function copyOfSources(name: string): string {
  const root = join(home, name);
  mkdirSync(root);
  for (const part of [
    "src",
    "clients/node/src",
    "examples",
    "tools",
    "package.json",
    "package-lock.json",
    "tsconfig.json",
  ])
    cpSync(join(ROOT, part), join(root, part), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(root, "node_modules"));
  return root;
}

test("no program has an ES import of a built-in module, which would slow down its start", () => {
  const imports = Object.keys(programs(ROOT)).flatMap((name) =>
    Array.from(readFileSync(entryOf(name), "utf8").matchAll(/^import\b[^;(]*?"([^."][^"]*)";/gm), ([line]) => line),
  );
  expect(imports).toEqual([]);
});

test("a build with a truncated or missing file is stale", { tags: "full" }, async () => {
  const root = copyOfSources("spoilt");
  const isBundled = () =>
    JSON.parse(
      String(
        spawnSync(process.execPath, ["--print", 'String(require("./tools/bundled.mjs").isBundled())'], { cwd: root })
          .stdout,
      ),
    );
  await bundle(root, join(root, "dist"));
  expect(isBundled()).toBe(true);
  for (const corrupt of [truncateSync, rmSync]) {
    corrupt(join(root, "dist", "node-agent.mjs"));
    expect(isBundled()).toBe(false);
  }
});

test("fails with IncompleteBundle and writes nothing when a source refers to a missing file", {
  tags: "full",
}, async () => {
  const root = copyOfSources("broken");
  appendFileSync(join(root, "src/bin/wiring/version.ts"), 'console.log(new URL("./gone.json", import.meta.url));\n');
  await expect(bundle(root, join(root, "dist"))).rejects.toMatchObject({ code: "IncompleteBundle" });
  expect(existsSync(join(root, "dist"))).toBe(false);
});

const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));

test.each(["control-plane", "node-agent", "controller", "extensions", "sdk-server", "ping"])(
  "%s prints its flags and its version",
  async (program) => {
    expect(await run(program, "--version")).toEqual({ code: 0, output: `${version}\n` });
    const { code, output } = await run(program, "--help");
    expect(code).toBe(0);
    expect(output).toMatch(new RegExp(`^Usage: ${program} `, "m"));
    expect(output).toContain("--log-level, LOG_LEVEL (default info)\n");
  },
);

test("the command line runs, and the game server and the node agent read their flags", async () => {
  expect(await run("stadion", "--version")).toEqual({ code: 0, output: `${version}\n` });
  expect((await run("stadion", "nonsense")).code).toBe(2);
  expect(await run("simple-game-server", "--nope")).toMatchObject({
    code: 1,
    output: expect.stringContaining("--nope"),
  });
  const { code, output } = await run("node-agent", "--data-dri=x");
  expect(code).toBe(1);
  expect(JSON.parse(output)).toEqual({
    severity: "fatal",
    message: "unknown flag --data-dri: did you mean --data-dir?",
  });
});

test("the control plane serves from its bundle, with the store's thread and the generated tables", async () => {
  const data = join(home, "data");
  mkdirSync(data);
  writeFileSync(join(data, "token"), "secret");
  const child = spawn(process.execPath, [entryOf("control-plane"), `--data-dir=${data}`, "--api-port=0"], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  running.push(child);
  const [message] = await once(child, "message");
  expect(message).toMatchObject({ type: "ready", address: expect.stringMatching(/^https:/) });
  const transport = httpTransport({ socketPath: join(data, "api.sock") });
  const get = (path: string) => transport.exchange({ method: "GET", path });
  expect(await get("/apis/agones.dev/v1/fleets")).toMatchObject({ kind: "FleetList", items: [] });
  expect(await get("/openapi/v3/api/v1")).toMatchObject({ openapi: "3.0.0" });
  await transport.close();
  child.kill("SIGTERM");
  expect(await once(child, "exit")).toEqual([0, null]);
});
