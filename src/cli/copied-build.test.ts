/**
 * Snapshots, from the commands that take them to the collector that deletes them.
 * @module-tag extra
 */
import { spawnSync } from "node:child_process";
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { collectSnapshots } from "#local/control-plane/snapshot-collector.ts";
import { imagesOf, loadImages } from "#operations/images.ts";
import { scanBuild, snapshotFolder, snapshotsFolder } from "#operations/snapshots/store.ts";
import { limitRoom } from "#operations/snapshots/testing/folders.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { recordRevision } from "#tests/cli-harness/rollouts.ts";
import { copiedCommand, resolveInCopy } from "./copied-build.ts";

async function setUp() {
  const cli = await openCommandLine();
  const { client, dataDir, agent } = cli;
  agent.running = { pid: 1, version: "1.0.0", ready: true };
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

const UDP = { protocol: "UDP" } as const;

const edit = (from: string, to: string) =>
  writeFileSync("fleet.yaml", readFileSync("fleet.yaml", "utf8").replace(from, to));

test("the program and its script run from the copy, however they are written", { tags: "main" }, async () => {
  const { release, mapping, home } = await setUp();
  for (const path of ["./game", "build/game", `${home}/build/game`]) {
    await release([path, `${home}/build-saves`, "/Game/Maps/A"]);
    expect((await mapping())?.command).toEqual(["./game", `${home}/build-saves`, "/Game/Maps/A"]);
    await release(["/bin/sh", "-e", path]);
    expect((await mapping())?.command).toEqual(["/bin/sh", "-e", "./game"]);
  }
  expect((await release(["./game", "--map=build/map"])).err).toMatch(/^Warning: build\/map is not in /);
});

test("the folder must exist, and must not have the home folder", () => {
  for (const folder of [homedir(), dirname(homedir())].filter((each) => existsSync(each)))
    expect(() => copiedCommand(folder, ["./game"], UDP)).toThrow("has your home folder");
  for (const path of [import.meta.filename, `${import.meta.dirname}/missing`])
    expect(() => copiedCommand(path, ["./game"], UDP)).toThrow("is not one");
});

test("only the program and its script are looked for in the current folder, and after the build", async () => {
  const { home } = await setUp();
  mkdirSync("build/build");
  writeFileSync("build/build/map", "");
  const copied = (...words: string[]) => copiedCommand("build", words, UDP);
  expect(copied("sh", "build/map")).toMatchObject({ command: ["sh", "build/map"], warnings: [] });
  expect(copied("./game", "build/game").command).toEqual(["./game", "build/game"]);
  expect(copied("sh", "build/game", "build/game").command).toEqual(["sh", "./game", "build/game"]);
  expect(() => copied("node", `${home}/build/build`)).toThrow("has an absolute path inside");
  expect(resolveInCopy(copied("game", "map"), `${home}/build`)).toEqual(["./game", "map"]);
  const env = [
    { name: "MAP", value: "build/game" },
    { name: "MAPS", value: `${home}/build` },
  ];
  expect(copiedCommand("build", ["./game"], { ...UDP, env }).warnings).toEqual([
    expect.stringMatching(/^build\/game is not in /),
    expect.stringMatching(/^the variable MAPS leads to /),
  ]);
});

test("a release that is refused or cannot be stored changes neither the fleet nor the snapshots", async () => {
  const { release, run, client, fleet, maps } = await setUp();
  mkdirSync("world");
  symlinkSync("../world", "build/world");
  await release();
  const state = async () => [(await fleet()).spec, await loadImages(client), maps()];
  const before = await state();
  writeFileSync("build/map", "two");
  expect((await run("run --timeout=0 --name=Not_A_Name --copy=build -- ./game")).code).not.toBe(ACCEPTED);
  renameSync("build/world", "link");
  expect((await release()).err).toContain("is no longer a link");
  renameSync("link", "build/world");
  limitRoom(() => 0);
  expect(await release()).toMatchObject({ code: 1, err: expect.stringContaining("the disk is too full") });
  expect(await state()).toEqual(before);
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

test.for([
  ["is one folder deeper", "releases/2", () => renameSync("build", "releases/2")],
  [
    "has changed while the saves are away",
    "build",
    () => [renameSync("world", "away"), writeFileSync("build/map", "")],
  ],
  ["is unchanged while the saves are away", "build", () => renameSync("world", "away")],
  ["finds a file in their place", "build", () => [renameSync("world", "away"), writeFileSync("world", "")]],
] as const)("a build that %s is refused, until it is released as the message says", async ([, folder, change]) => {
  const { release, run, mapping, home } = await setUp();
  for (const each of ["world", "releases"]) mkdirSync(each);
  symlinkSync("../world", "build/world");
  await release();
  const before = await mapping();
  change();
  // The new argument starts a rollout, even if the files are the same.
  const next = (...flags: string[]) => run(["run", "--timeout=0", "--name=arena", ...flags, "--", "./game", "-v"]);
  const { code, err } = await next(`--copy=${folder}`);
  expect([code, await mapping()]).toEqual([1, before]);
  expect(err).toContain(`${folder}/world leads to ${join(home, folder, "../world")}, where`);

  process.chdir(/release once without --copy, from the folder (.*)\. Later/.exec(err)?.[1] ?? "");
  rmSync("world");
  expect((await next()).code).toBe(ACCEPTED);
  process.chdir(home);
  expect((await next(`--copy=${folder}`)).code).toBe(ACCEPTED);
  expect((await mapping())?.snapshot?.links).toEqual([]);
});

test("a run that replaces no server only warns while the saves are away, and the link stays guarded", async () => {
  const { release, fleet } = await setUp();
  mkdirSync("world");
  symlinkSync("../world", "build/world");
  await release();
  const { template } = (await fleet()).spec;
  renameSync("world", "away");
  expect(await release()).toMatchObject({ code: ACCEPTED, err: expect.stringMatching(/^Warning: .*no saves/) });
  expect(await release(["./game", "--new-flag"])).toMatchObject({ code: 1, err: expect.stringContaining("no saves") });
  rmSync("build/world");
  expect(await release()).toMatchObject({ code: 1, err: expect.stringContaining("no longer a link") });
  expect((await fleet()).spec.template).toEqual(template);
});

test("apply and undo refuse a link that leads nowhere, and apply's advice works", async () => {
  const { run, client, fleet, mapping } = await setUp();
  await run("init arena --image arena:1 --replicas 1 --copy build -- ./game");
  const apply = () => run("apply -f fleet.yaml");
  mkdirSync("world");
  symlinkSync("../world", "build/world");
  await apply();
  await recordRevision(client, await fleet(), 1);
  edit("arena:1", "arena:2");
  await apply();
  await recordRevision(client, await fleet(), 2);
  renameSync("world", "away");
  expect(await run("rollout undo arena")).toMatchObject({ code: 1, err: expect.stringMatching(/no saves.*--force/) });
  edit("replicas: 1", "replicas: 0");
  expect(await apply()).toMatchObject({ code: 0, err: expect.stringMatching(/^Warning: .*no saves/) });
  expect((await fleet()).spec.replicas).toBe(0);
  edit("arena:2", "arena:3");
  expect(await apply()).toMatchObject({
    code: 1,
    err: expect.stringContaining('release once with stadion.dev/local-copy: "false" and a new image tag'),
  });

  edit('"true"', '"false"');
  expect((await apply()).code).toBe(0);
  edit('"false"', '"true"');
  edit("arena:3", "arena:4");
  expect((await apply()).code).toBe(0);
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

/** Releases a build with the link `build/save`, and then one without it. */
async function dropLink(before: () => void, meanwhile: () => void = () => {}, target = "../save") {
  const { release } = await setUp();
  before();
  symlinkSync(target, "build/save");
  await release();
  meanwhile();
  rmSync("build/save");
  return release();
}

const REFUSED = { code: 1, err: expect.stringContaining("build/save is no longer a link") };
/** No server becomes Ready here, so a release that is accepted times out. */
const ACCEPTED = 5;
const WARNED = { code: ACCEPTED, err: expect.stringContaining("no longer has a link out of its folder at save.") };
const nothing = () => {};
/** The API server has a fake clock, so file times are set relative to it. */
const writeAt = (offsetMs: number) => () => {
  const time = new Date(new FakeClock().now() + offsetMs);
  writeFileSync("save", "");
  utimesSync("save", time, time);
};
const [create, write] = [writeAt(-1000), writeAt(500)];
const hold = (flags: string) => () => {
  const file = openSync("save", flags);
  onTestFinished(() => closeSync(file));
};

test.for([
  ["a file that has been written", create, write, REFUSED],
  ["a file that the game has created", nothing, write, REFUSED],
  ["a folder that the game has created", nothing, () => mkdirSync("save"), REFUSED],
  ["a folder that is away", () => mkdirSync("save"), () => renameSync("save", "away"), REFUSED],
  ["a file that is open for writing", create, hold("r+"), process.platform === "linux" ? REFUSED : WARNED],
  ["a file that is only read", create, hold("r"), WARNED],
  ["nothing", nothing, nothing, WARNED],
] as const)("dropping a link to %s", async ([, before, meanwhile, result]) => {
  expect(await dropLink(before, meanwhile)).toMatchObject(result);
});

test.for(["/dev/null", "/dev/stdout"])("dropping a link to %s loses no save", async (target) => {
  expect(await dropLink(nothing, nothing, target)).toMatchObject(WARNED);
});

test("every link is guarded, and a release may add links or reach them in another way", async () => {
  const { release } = await setUp();
  for (const folder of ["world", "mods", "build/mods"]) mkdirSync(folder);
  const addMod = (name: string) => {
    mkdirSync(`mods/${name}`);
    symlinkSync(`../../mods/${name}`, `build/mods/${name}`);
  };
  for (let number = 0; number < 60; number++) addMod(`mod-${number}`);
  symlinkSync("../world", "build/world");
  await release();
  const accepted = { code: ACCEPTED, err: expect.not.stringContaining("Warning") };
  addMod("a-new-mod");
  expect(await release()).toMatchObject(accepted);
  renameSync("build/world", "build/zone");
  expect(await release()).toMatchObject({ code: 1, err: expect.stringContaining("build/world is no longer a link") });
  symlinkSync("zone", "build/world");
  rmSync("build/mods", { recursive: true });
  symlinkSync("../mods", "build/mods");
  expect(await release()).toMatchObject(accepted);
  rmSync("build/zone");
  symlinkSync("../mods", "build/zone");
  expect(await release()).toMatchObject({
    code: ACCEPTED,
    err: expect.stringMatching(/world leads to .+?mods instead of/),
  });
});

test("an undo and an apply guard a linked file too", async () => {
  const { run, client, fleet } = await setUp();
  await run("init arena --image arena:1 --replicas 1 --copy build -- ./game");
  const apply = async (number: number) => {
    edit(`arena:${number - 1}`, `arena:${number}`);
    const result = await run("apply -f fleet.yaml");
    if (result.code === 0) await recordRevision(client, await fleet(), number);
    return result;
  };
  await apply(1);
  symlinkSync("../save", "build/save");
  await apply(2);
  write();
  rmSync("build/save");
  expect(await apply(3)).toMatchObject(REFUSED);
  expect(await run("rollout undo arena")).toMatchObject({
    code: 1,
    err: expect.stringContaining("save is not a link"),
  });
});

test("run and undo warn of a script that starts code in the original folder", async () => {
  const { release, run, client, fleet, home } = await setUp();
  const warning = expect.stringContaining(`game may load code from ${home}/build itself`);
  writeFileSync("build/game", `#!/bin/sh\ncd "${home}/build"\n`);
  expect(await release()).toMatchObject({ code: ACCEPTED, err: warning });
  await recordRevision(client, await fleet(), 1);
  writeFileSync("build/game", "#!/bin/sh\n");
  expect((await release()).err).not.toContain("Warning");
  await recordRevision(client, await fleet(), 2);
  expect(await run("rollout undo arena")).toMatchObject({ code: 0, err: warning });
});

test("an older agent is given no copied build, and could not start in one", async () => {
  const { release, run, agent, mapping } = await setUp();
  await release();
  const { cwd = "." } = (await mapping()) ?? {};
  expect(existsSync(cwd)).toBe(false);
  agent.running = { pid: 1, version: "0.6.0", ready: true };
  expect(await release()).toMatchObject({ code: 1, err: expect.stringContaining("but is 0.6.0") });
  await run("init lobby --image lobby:1 --copy build -- ./game");
  expect(await run("apply -f fleet.yaml")).toMatchObject({
    code: 1,
    err: expect.stringContaining("but is 0.6.0"),
  });
  agent.running = undefined;
  expect((await release()).code).toBe(ACCEPTED);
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

test("a match keeps its snapshot through a release that leaves no revision of it", async () => {
  const { release, client, fleet, maps, collect } = await setUp();
  await release();
  await client.create(GAMESERVERS, { ...gameServer("match"), spec: (await fleet()).spec.template.spec });
  writeFileSync("build/map", "two");
  await release();
  await collect();
  expect(maps()).toEqual(["one", "two"]);
});

test("the collector deletes what a killed command left, and nothing through a link", async () => {
  const { store, home, collect, release, run } = await setUp();
  const [killed = "", running = ""] = [spawnSync("true").pid, process.pid].map(
    (pid) => `partial-${pid}-${crypto.randomUUID()}`,
  );
  for (const name of [killed, running, "notes"]) mkdirSync(join(store, name), { recursive: true });
  await release();
  const [id = ""] = readdirSync(store).filter((name) => name.length === 32);
  await run("delete fleet arena");
  rmSync(join(store, id), { recursive: true });
  for (const link of [`${killed}/saves`, id]) symlinkSync(join(home, "build"), join(store, link));
  await collect();
  expect(readdirSync(store)).toEqual(["notes", running]);
  expect(readdirSync("build")).toEqual(["game", "map"]);
});

test("the collector leaves snapshots that are put back before their backup is restored", async () => {
  const [old, fresh] = [await setUp(), await setUp()];
  await old.release();
  renameSync(old.store, fresh.store);
  await fresh.collect();
  expect(fresh.maps()).toEqual(["one"]);
  writeFileSync("build/map", "trial");
  await fresh.release();
  await fresh.run("delete fleet arena");
  await fresh.collect();
  expect(fresh.maps()).toEqual(["one"]);
});

test("the collector takes over the snapshots that have no claim, as after a restore", async () => {
  const { release, run, dataDir, maps, collect } = await setUp();
  await release();
  rmSync(join(dataDir, "snapshot-claims"), { recursive: true });
  await collect();
  await run("delete fleet arena");
  await collect();
  expect(maps()).toEqual([]);
});

test.for(["a third place", "the first"])(
  "of two clusters with their snapshots in %s, the last user deletes one",
  async (place) => {
    const [first, second] = [await setUp(), await setUp()];
    const shared = place === "the first" ? first.store : join(first.home, "disk");
    mkdirSync(shared);
    for (const { store } of [first, second]) if (store !== shared) symlinkSync(shared, store);
    const builds = () => readdirSync(shared).filter((name) => !name.startsWith(".")).length;
    for (const order of [
      [first, second],
      [second, first],
    ]) {
      for (const { release } of order) await release();
      for (const { run } of order) {
        expect(builds()).toBe(1);
        await run("delete fleet arena");
        for (const { collect } of order) expect(await collect()).toEqual([]);
      }
      expect(builds()).toBe(0);
    }
  },
);

test("a link keeps its target if that has .. after another link", async () => {
  const { home, dataDir } = await setUp();
  for (const folder of ["disk/game", "disk/saves", "old-saves"]) mkdirSync(folder, { recursive: true });
  symlinkSync("disk/game", "game");
  for (const name of ["old-saves", "saves"]) symlinkSync(`${home}/game/../${name}`, `build/${name}`);
  const { entries } = await scanBuild(join(home, "build"), { dataDir });
  // The first one works only in a copy.
  expect(entries.flatMap(({ target }) => target ?? [])).toEqual([`${home}/old-saves`, `${home}/disk/saves`]);
});

test.runIf(process.platform === "linux")("a file name that is not UTF-8 is refused with that reason", async () => {
  const { release } = await setUp();
  writeFileSync(Buffer.from("build/caf\xe9.map", "latin1"), "");
  expect(await release()).toMatchObject({ code: 1, err: expect.stringMatching(/must be UTF-8, but "caf.\.map"/) });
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
  expect((await apply()).err).toContain("next server does not get");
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
