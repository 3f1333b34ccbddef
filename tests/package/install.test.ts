/** Packs the project, installs it outside the checkout, and uses it through the CLI and the import. */
import { spawnSync } from "node:child_process";
import { globSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { userPath } from "#local/user-path.ts";
import { isNewEnough } from "#runtime/node-versions.mjs";
import { PINNED, PLATFORM } from "#runtime/pinned-node.mjs";
import { askUdp } from "#tests/process-harness/ask.ts";
import { ROOT } from "#tests/process-harness/cluster.ts";
import { killAll, processesOf } from "#tests/process-harness/processes.ts";
import { Program } from "#tests/process-harness/program.ts";
import { version } from "../../src/bin/wiring/version.ts";
import { canUnshare, copySources, UNSHARE } from "./new-clone.ts";

const home = mkdtempSync("/tmp/stadion-package-");
const repository = join(home, "repository");
const sources = { tarball: "", git: `git+file://${repository}` };
/** The machine's own Node.js, which may be as old as 20, and the pinned one. */
const NODES = [process.env.npm_node_execpath ?? process.execPath, process.execPath];

function launch(cwd: string, [file = "", ...args]: string[], node = NODES[0]!) {
  const PATH = dirname(node) + delimiter + userPath(process.env.PATH ?? "");
  return new Program(file, args, { cwd, env: { PATH, npm_config_audit: "false", npm_config_prefer_offline: "true" } });
}

async function output(cwd: string, command: string[], node?: string) {
  const { code, out, err } = await launch(cwd, command, node).ended;
  expect(code, `${command.join(" ")}\n${out}${err}`).toBe(0);
  return out.trim();
}

const snapshot = (folder: string) =>
  Object.fromEntries(globSync("**", { cwd: folder }).map((file) => [file, statSync(join(folder, file)).mtimeMs]));

async function playThroughCli(stadion: string[], cwd: string, node?: string) {
  const command = [...stadion, "--data-dir", mkdtempSync(join(home, "data-"))];
  await using cluster = launch(cwd, [...command, "start", "--api-port", "0"], node);
  await cluster.prints(/Ctrl-C stops it/);
  const { status } = JSON.parse(await output(cwd, [...command, "allocate", "simple-game-server", "-o", "json"], node));
  expect(await askUdp({ address: status.address, port: status.ports[0].port }, "hello")).toBe("ACK: hello\n");
  cluster.ctrlC();
  expect((await cluster.ended).err).toContain("Stopped.");
}

beforeAll(async () => {
  copySources(repository);
  for (const command of ["init -q", "add -A", "-c user.name=test -c user.email=test@example.com commit -qm test"])
    await output(repository, ["git", ...command.split(" ")]);
  // The README's `init` step leaves this in a clone.
  writeFileSync(join(repository, "examples/arena/fleet.yaml"), "");
  sources.tarball = join(repository, await output(repository, ["npm", "pack", "--silent"]));
});

afterAll(() => {
  const left = processesOf(home);
  killAll(left);
  rmSync(home, { recursive: true, force: true });
  expect(left).toEqual([]);
});

const MATCHMAKER = `
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { start } from "stadion";
const cluster = await start();
await cluster.apply(readFileSync(new URL(import.meta.resolve("stadion/examples/simple-game-server/fleet.yaml")), "utf8"));
await cluster.waitForFleet("simple-game-server");
const { address, ports } = await cluster.allocate({ fleet: "simple-game-server" });
const socket = createSocket("udp4");
socket.send("hello", ports[0].port, address);
console.log(String((await once(socket, "message"))[0]));
socket.close();
await cluster[Symbol.asyncDispose]();`;

const TYPED = `
import { StadionError, start } from "stadion";
await using cluster = await start();
export const port: number = (await cluster.allocate({ fleet: "arena" })).ports[0].port;
export const isEmpty = (error: unknown) => error instanceof StadionError && error.code === "NotAllocated";
// @ts-expect-error
await cluster.waitForFleet(3);`;

function createProject(name: string) {
  const project = join(home, name);
  mkdirSync(project);
  const manifest = JSON.stringify({ scripts: { "which-node": "node -p process.execPath" } });
  for (const [file, text] of Object.entries({ "package.json": manifest, "play.mjs": MATCHMAKER, "typed.mts": TYPED }))
    writeFileSync(join(project, file), text);
  return project;
}

async function expectOwnNode(project: string, packageManager = ["npm"]) {
  expect((await output(project, [...packageManager, "run", "which-node"])).split("\n")).toContain(NODES[0]);
  expect(readdirSync(join(project, "node_modules/.bin"))).toEqual(["stadion"]);
}

test("the package has the README's game, and not the manifest that was written for it", async () => {
  const files = (await output(home, ["tar", "-tzf", sources.tarball])).split("\n");
  expect(files.filter((file) => file.includes("examples/arena/"))).toEqual(["package/examples/arena/server.mjs"]);
  expect(files).toContain("package/examples/tutorial/fleet.yaml");
});

describe.each(["tarball", "git"] as const)("installed from %s", (source) => {
  const tags = source === "git" ? ["full"] : [];

  test("into a project, it serves the CLI and the import, has types, and writes nothing inside itself", {
    tags,
  }, async () => {
    const project = createProject(source);
    await output(project, ["npm", "install", sources[source]]);
    await expectOwnNode(project);
    const installed = snapshot(join(project, "node_modules/stadion"));
    expect(Object.keys(installed).filter((file) => /\.test\.|(?<!\.d)\.ts$/.test(file))).toEqual([]);
    // A running cluster starts its processes from this path after an upgrade too.
    const node = join(project, "node_modules/stadion/build/node", PLATFORM, "node");
    expect(await output(project, [node, "-p", "process.versions.node"])).toBe(PINNED?.version);
    expect(Object.keys(installed)).toContain("src/proto/allocation/allocation.proto");
    await playThroughCli(["npx", "--no", "--", "stadion"], project);
    for (const node of NODES) expect(await output(project, [node, "play.mjs"], node)).toBe("ACK: hello");
    await output(project, [
      join(ROOT, "node_modules/.bin/tsc"),
      ..."--noEmit --strict --module nodenext --target es2022 typed.mts".split(" "),
    ]);
    expect(snapshot(join(project, "node_modules/stadion"))).toEqual(installed);
  });

  test("globally, it serves the CLI", { tags: "full" }, async () => {
    const prefix = join(home, `global-${source}`);
    await output(home, ["npm", "install", "--global", "--prefix", prefix, sources[source]]);
    for (const node of NODES) await playThroughCli([join(prefix, "bin/stadion")], home, node);
  });
});

describe("installed with --ignore-scripts", { tags: "full" }, () => {
  const project = join(home, "no-scripts");
  const prefix = join(home, "global-no-scripts");
  beforeAll(async () => {
    await output(createProject("no-scripts"), ["npm", "install", "--ignore-scripts", sources.tarball]);
    await output(home, ["npm", "install", "--ignore-scripts", "--global", "--prefix", prefix, sources.tarball]);
  });

  test("the project keeps its own Node.js and a valid dependency tree, also after npm ci", async () => {
    await expectOwnNode(project);
    await output(project, ["npm", "ci", "--ignore-scripts"]);
    await expectOwnNode(project);
    await output(project, ["npm", "ls", "--all"]);
  });

  test.skipIf(!canUnshare)("the import and the CLI need no network", async () => {
    expect(await output(project, [...UNSHARE, "node", "play.mjs"])).toBe("ACK: hello");
    for (const stadion of [join(project, "node_modules/.bin/stadion"), join(prefix, "bin/stadion")]) {
      const command = [stadion, "--data-dir", mkdtempSync(join(home, "data-"))];
      await using cluster = launch(home, [...UNSHARE, ...command, "start"]);
      await cluster.prints(/Ctrl-C stops it/);
      // The CLI reaches the cluster through a socket in the data folder.
      expect(await output(home, [...command, "allocate", "simple-game-server", "-o", "json"])).toContain('"Allocated"');
      cluster.ctrlC();
      expect((await cluster.ended).err).toContain("Stopped.");
    }
  });
});

test.each([
  ["pnpm", "pnpm@10.34.10"],
  ["yarn", "yarn@1.22.22"],
  ["yarn", "@yarnpkg/cli-dist@4.19.0"],
])(
  "installed with %s (%s), it serves the CLI and the import, and the project keeps its own Node.js",
  { tags: "full" },
  async (name, spec) => {
    const project = createProject(spec.replace(/\W/g, "-"));
    await output(home, ["npm", "install", "--prefix", `${project}-tool`, spec]);
    const registry = await output(home, ["npm", "config", "get", "registry"]);
    writeFileSync(join(project, ".yarnrc"), `registry "${registry}"\n`);
    writeFileSync(join(project, ".yarnrc.yml"), `nodeLinker: node-modules\nnpmRegistryServer: "${registry}"\n`);
    // Keep the archive out of the user's caches.
    const caches = [
      `YARN_CACHE_FOLDER=${project}-cache`,
      `YARN_GLOBAL_FOLDER=${project}-cache`,
      `npm_config_store_dir=${project}-cache`,
    ];
    const packageManager = ["env", ...caches, `${project}-tool/node_modules/.bin/${name}`];
    await output(project, [...packageManager, "add", `stadion@file:${sources.tarball}`]);
    await expectOwnNode(project, packageManager);
    await playThroughCli([join(project, "node_modules/.bin/stadion")], project);
    expect(await output(project, ["node", "play.mjs"])).toBe("ACK: hello");
  },
);

const isOldNode = !isNewEnough(String(spawnSync(NODES[0]!, ["-p", "process.versions.node"]).stdout));

describe.runIf(isOldNode)("without a Node.js for this platform in the package", { tags: "full" }, () => {
  const project = join(home, "download");
  const stadion = join(project, "node_modules/.bin/stadion");
  const withCache = (name: string) => ["env", `XDG_CACHE_HOME=${join(home, name)}`];
  /** Makes every download fail at once. */
  const offline = ["npm_config_offline=true", `npm_config_cache=${join(home, "empty-npm-cache")}`];
  beforeAll(async () => {
    await output(createProject("download"), ["npm", "install", sources.tarball]);
    // The project has an old version of the same package, which must not be used.
    const name = `node-${process.platform}-${process.arch}`;
    const old = join(project, "node_modules", name);
    mkdirSync(old);
    renameSync(join(project, "node_modules/stadion/build/node", PLATFORM), join(old, "bin"));
    writeFileSync(join(old, "package.json"), JSON.stringify({ name, version: "22.0.0" }));
    writeFileSync(join(project, "package.json"), JSON.stringify({ devEngines: { packageManager: { name: "pnpm" } } }));
  });

  test("the CLI downloads it once, and then runs offline", async () => {
    const first = await launch(project, [...withCache("cli-cache"), stadion, "--version"]).ended;
    expect(first).toEqual({ code: 0, out: `${version}\n`, err: expect.stringMatching(/^Downloading Node.js 26.*\n$/) });
    await playThroughCli([...withCache("cli-cache"), ...offline, stadion], project);
  });

  test("start() downloads it without printing anything", async () => {
    const result = await launch(project, [...withCache("library-cache"), "node", "play.mjs"]).ended;
    expect(result).toEqual({ code: 0, out: "ACK: hello\n\n", err: "" });
    expect(globSync("library-cache/stadion/*/*", { cwd: home })).toHaveLength(1);
  });

  test("a failed download is reported with npm's reason", async () => {
    const environment = [...withCache("failed-cache"), ...offline];
    const message = /needs Node.js 26.4 or later.*ENOTCACHED/s;
    const cli = await launch(project, [...environment, stadion, "start"]).ended;
    expect(cli).toEqual({ code: 1, out: "", err: expect.stringMatching(message) });
    const { err } = await launch(project, [...environment, "node", "play.mjs"]).ended;
    expect(err).toMatch(message);
    expect(err).toContain("code: 'NotRunning'");
  });
});
