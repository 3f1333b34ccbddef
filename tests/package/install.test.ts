/** Packs the project, installs it outside the checkout, and uses it through the CLI and the import. */
import { globSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { userPath } from "#local/user-path.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { ROOT } from "#tests/process-harness/cluster.ts";
import { killAll, processesOf } from "#tests/process-harness/processes.ts";
import { Program } from "#tests/process-harness/program.ts";
import { canUnshare, copySources, UNSHARE } from "./new-clone.ts";

const home = mkdtempSync("/tmp/stadion-package-");
const repository = join(home, "repository");
const sources = { tarball: "", git: `git+file://${repository}` };
/** The machine's own Node.js, instead of the clone's pinned one. */
const NODE = process.env.npm_node_execpath ?? process.execPath;

function launch(cwd: string, [file = "", ...args]: string[]) {
  const PATH = dirname(NODE) + delimiter + userPath(process.env.PATH ?? "");
  return new Program(file, args, { cwd, env: { PATH, npm_config_audit: "false", npm_config_prefer_offline: "true" } });
}

async function output(cwd: string, command: string[]) {
  const { code, out, err } = await launch(cwd, command).ended;
  expect(code, `${command.join(" ")}\n${out}${err}`).toBe(0);
  return out.trim();
}

const snapshot = (folder: string) =>
  Object.fromEntries(globSync("**", { cwd: folder }).map((file) => [file, statSync(join(folder, file)).mtimeMs]));

async function playThroughCli(stadion: string[], cwd: string) {
  const command = [...stadion, "--data-dir", mkdtempSync(join(home, "data-"))];
  await using cluster = launch(cwd, [...command, "start", "--api-port", "0"]);
  await cluster.prints(/Ctrl-C stops it/);
  const { status } = JSON.parse(await output(cwd, [...command, "allocate", "simple-game-server", "-o", "json"]));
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
  expect((await output(project, [...packageManager, "run", "which-node"])).split("\n")).toContain(NODE);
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
    expect(Object.keys(installed)).toContain("src/proto/allocation/allocation.proto");
    await playThroughCli(["npx", "--no", "--", "stadion"], project);
    expect(await output(project, ["node", "play.mjs"])).toBe("ACK: hello");
    await output(project, [
      join(ROOT, "node_modules/.bin/tsc"),
      ..."--noEmit --strict --module nodenext --target es2022 typed.mts".split(" "),
    ]);
    expect(snapshot(join(project, "node_modules/stadion"))).toEqual(installed);
  });

  test("globally, it serves the CLI", { tags: "full" }, async () => {
    const prefix = join(home, `global-${source}`);
    await output(home, ["npm", "install", "--global", "--prefix", prefix, sources[source]]);
    await playThroughCli([join(prefix, "bin/stadion")], home);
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

  test("on an older Node.js, the import and the CLI name the version that they need", async () => {
    const older = [
      "node",
      '--import=data:text/javascript,Object.defineProperty(process.versions,"node",{value:"24.1.0"})',
    ];
    const message = /needs Node\.js 26\.4 or later.* is 24\.1\.0/;
    const cli = await launch(project, [...older, "node_modules/.bin/stadion", "start"]).ended;
    expect(cli).toEqual({ code: 1, out: "", err: expect.stringMatching(message) });
    const { err } = await launch(project, [...older, "play.mjs"]).ended;
    expect(err).toMatch(message);
    expect(err).toContain("code: 'NotRunning'");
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
