/** Snapshots, from the commands that take them to the collector that deletes them. */
import { spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { collectSnapshots } from "#local/control-plane/snapshot-collector.ts";
import { imagesOf, loadImages } from "#operations/images.ts";
import { scanBuild, snapshotFolder, snapshotsFolder } from "#operations/snapshots/store.ts";
import { gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { recordRevision } from "#tests/cli-harness/rollouts.ts";

async function setUp() {
  const cli = await openCommandLine();
  const { client, dataDir, agent } = cli;
  agent.running = { pid: 1, version: "1.0.0", ready: true, copiesBuilds: true };
  const [before, home, store] = [process.cwd(), join(dataDir, "my game"), snapshotsFolder(dataDir)];
  mkdirSync(join(home, "build"), { recursive: true });
  process.chdir(home);
  onTestFinished(() => process.chdir(before));
  writeFileSync("build/game", "#!/bin/sh\n", { mode: 0o755 });
  writeFileSync("build/map", "one");
  const fleet = () => client.get(FLEETS, "default", "arena");
  return {
    ...cli,
    home,
    store,
    fleet,
    release: (command = ["./game"]) =>
      cli.run(["run", "--timeout=0", "--name=arena", "--copy=build", "--", ...command]),
    mapping: async () => (await loadImages(client))[imagesOf(await fleet())[0] ?? ""],
    maps: () =>
      readdirSync(store)
        .map((id) => readFileSync(join(store, id, "map"), "utf8"))
        .sort(),
    collect: (afterMs = 60_000) => collectSnapshots(dataDir, client, Date.now() + afterMs),
  };
}

const edit = (from: string, to: string) =>
  writeFileSync("fleet.yaml", readFileSync("fleet.yaml", "utf8").replace(from, to));

test("the program and its script run from the copy, however they are written", async () => {
  const { release, mapping, home } = await setUp();
  for (const path of ["./game", "build/game", `${home}/build/game`]) {
    await release([path, `${home}/build-saves`, "/Game/Maps/A"]);
    expect((await mapping())?.command).toEqual(["./game", `${home}/build-saves`, "/Game/Maps/A"]);
    await release(["/bin/sh", "-e", path]);
    expect((await mapping())?.command).toEqual(["/bin/sh", "-e", "./game"]);
  }
  expect((await release(["./game", "--map=build/map"])).err).toMatch(/^Warning: build\/map is not in /);
});

test("a path that may name the saves is refused, and nothing is stored", async () => {
  const { release, run, home, store } = await setUp();
  symlinkSync("build", "current");
  const build = `${home}/build`;
  for (const word of [
    build,
    `${build}/map`,
    `--save=${build}/new/world`,
    `-d${build}`,
    `sqlite://${build}/db`,
    `cat "${build}/map"`,
    `${home}/current/world`,
    "--save=../world",
    "-d../world",
    "cat ../world",
  ])
    expect(await release(["./game", word])).toMatchObject({ code: 2, err: expect.stringContaining(word) });
  for (const flag of ["--env", "--parameter"])
    expect(await run(`run --copy build ${flag} SAVES=../world -- ./game`)).toMatchObject({
      code: 2,
      err: expect.stringContaining("SAVES leads out"),
    });
  expect(existsSync(store)).toBe(false);
});

test("a release is refused if a rebuild has removed the link to the saves", async () => {
  const { release, run, mapping } = await setUp();
  mkdirSync("world");
  symlinkSync("../world", "build/world");
  await release();
  expect((await release()).err).not.toContain("Warning");
  rmSync("build/world");
  for (let attempt = 0; attempt < 2; attempt++)
    expect(await release()).toMatchObject({ code: 1, err: expect.stringContaining("build/world is no longer a link") });
  expect((await mapping())?.snapshot?.links).toEqual(["world"]);
  await run("run --name=arena --timeout=0 -- build/game");
  await release();
  expect((await mapping())?.snapshot?.links).toEqual([]);
});

test("an undo to a build without the link to the saves needs --force", async () => {
  const { release, run, client, fleet } = await setUp();
  await release();
  await recordRevision(client, await fleet(), 1);
  mkdirSync("world");
  symlinkSync("../world", "build/world");
  await release();
  await recordRevision(client, await fleet(), 2);
  const err = expect.stringContaining("world is not a link");
  expect(await run("rollout undo arena")).toMatchObject({ code: 1, err });
  expect(await run("rollout undo arena --force")).toMatchObject({ code: 0, err });
  expect((await run("rollout undo arena --to-revision 2")).code).toBe(0);
});

test("an older agent is given no copied build, and could not start in one", async () => {
  const { release, agent, mapping } = await setUp();
  await release();
  const { cwd = "." } = (await mapping()) ?? {};
  expect(existsSync(cwd)).toBe(false);
  agent.running = { pid: 1, version: "0.6.0", ready: true };
  expect(await release()).toMatchObject({ code: 1, err: expect.stringContaining("(0.6.0) cannot copy") });
});

test("a snapshot is kept while a revision or a server uses it", async () => {
  const { release, run, client, fleet, maps, collect } = await setUp();
  await release();
  await recordRevision(client, await fleet(), 1);
  utimesSync("build/map", 1, 1);
  expect((await release()).err).toMatch(/^Fleet arena unchanged/);
  for (const map of ["two", "six"]) {
    writeFileSync("build/map", map);
    await release();
  }
  await collect(0);
  expect(maps()).toEqual(["one", "six", "two"]);
  await collect();
  expect(maps()).toEqual(["one", "six"]);
  await client.create(GAMESERVERS, { ...gameServer("last"), spec: (await fleet()).spec.template.spec });
  await run("delete fleet arena");
  await collect();
  expect(maps()).toEqual(["six"]);
  await client.patch(GAMESERVERS, "default", "last", { type: "merge", patch: { metadata: { finalizers: null } } });
  await client.delete(GAMESERVERS, "default", "last");
  await collect();
  expect(maps()).toEqual([]);
});

test("the collector deletes what a killed command left, and nothing through a link", async () => {
  const { store, home, collect } = await setUp();
  const [killed = "", running = ""] = [spawnSync("true").pid, process.pid].map(
    (pid) => `partial-${pid}-${crypto.randomUUID()}`,
  );
  for (const name of [killed, running, "notes"]) mkdirSync(join(store, name), { recursive: true });
  for (const link of [`${killed}/saves`, "a".repeat(32)]) symlinkSync(join(home, "build"), join(store, link));
  await collect();
  expect(readdirSync(store)).toEqual(["notes", running]);
  expect(readdirSync("build")).toEqual(["game", "map"]);
});

test("an undo refuses a missing snapshot, and the same build brings one back without a rollout", async () => {
  const { release, run, client, fleet, store, maps } = await setUp();
  for (const number of [1, 2]) {
    writeFileSync("build/map", `${number}`);
    await release();
    await recordRevision(client, await fleet(), number);
  }
  rmSync(store, { recursive: true });
  expect(await run("rollout undo arena")).toMatchObject({
    code: 1,
    err: expect.stringContaining("snapshot of revision 1 is missing"),
  });
  expect((await release()).err).toMatch(/^Fleet arena unchanged/);
  expect(maps()).toEqual(["2"]);
});

test("a snapshot leaves out the data folder, keeps the meaning of links, and is refused if the build changes", async () => {
  const { home } = await setUp();
  const [build, dataDir] = [join(home, "build"), join(home, "build/data")];
  mkdirSync(dataDir);
  symlinkSync("../saves", "build/outer");
  symlinkSync(join(build, "map"), "build/inner");
  const early = await scanBuild(build, { dataDir });
  writeFileSync("build/map", "longer");
  await expect(early.keep()).rejects.toThrow("map changed meanwhile");
  expect(readdirSync(snapshotsFolder(dataDir))).toEqual([]);
  const { snapshot, keep } = await scanBuild(build, { dataDir });
  await Promise.all([keep(), keep()]);
  const folder = snapshotFolder(dataDir, snapshot);
  expect(readdirSync(folder)).toEqual(["game", "inner", "map", "outer"]);
  expect(["inner", "outer"].map((link) => readlinkSync(join(folder, link)))).toEqual(["map", join(home, "saves")]);
});

test("a manifest's tag stands for one snapshot while it is in use", async () => {
  const { run, maps, store } = await setUp();
  process.chdir("build");
  await run("init arena --image arena:1 --replicas 1 --copy . -- ./game");
  const apply = (flags = "") => run(`apply -f fleet.yaml${flags}`);
  await apply(" --dry-run");
  expect(existsSync(store)).toBe(false);
  expect((await apply()).err).toContain("deleted with the server");
  edit("replicas: 1", "replicas: 2");
  expect(await apply()).toMatchObject({ code: 0, err: "" });
  writeFileSync("map", "two");
  expect(await apply()).toMatchObject({ code: 0, err: expect.stringContaining("a new tag") });
  expect(maps()).toEqual(["one"]);
  edit("arena:1", "arena:2");
  await apply();
  expect(maps()).toEqual(["one", "two"]);
  edit('"true"', '"false"');
  expect(await apply()).toMatchObject({ code: 1, err: expect.stringContaining("is in use with") });
  edit('"false"', '"on"');
  expect(await apply()).toMatchObject({ code: 1, err: expect.stringContaining('but is "on"') });
});
