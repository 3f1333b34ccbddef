import { chmodSync, chownSync, existsSync, lstatSync, readdirSync, rmSync, statSync, utimesSync } from "node:fs";
import { stat } from "node:fs/promises";
import { basename, join, relative } from "node:path";
import { describe, expect, test } from "vitest";
import { pruneSnapshots } from "./prune.ts";
import { hasSnapshot, readSnapshot, type ScanOptions, scanBuild, snapshotFolder, snapshotsFolder } from "./store.ts";
import { addFiles, type Files, folderWith, intercept, limitRoom } from "./testing/folders.ts";

function setUp(files: Files = { "build/game": "game", "build/maps/one": "one" }) {
  const home = folderWith({ "data/": "", ...files });
  const [build, dataDir] = [join(home, "build"), join(home, "data")];
  const scan = (options?: Partial<ScanOptions>) => scanBuild(build, { dataDir, ...options });
  /** As in a cluster whose image map does not know the snapshots. */
  const collect = (afterMs: number) => pruneSnapshots(dataDir, async () => new Map(), Date.now() + afterMs);
  return { home, build, dataDir, scan, collect, stored: () => readdirSync(snapshotsFolder(dataDir)) };
}

const age = (path: string) => utimesSync(path, 1000, 1000);

/** Calls `flushed` for each path once it is on disk. */
function onFlush(flushed: (path: string) => unknown): void {
  intercept("open", async (path, proceed) => {
    const file = await proceed();
    return Object.assign(file, { sync: () => new Promise(setImmediate).then(() => flushed(path)) });
  });
}

describe("a build's ID", () => {
  const BUILD = { "build/game": "game", "build/saves": "-> /srv/saves", "build/empty": "" };
  async function idOf(files: Files, change?: (game: string) => void) {
    const { scan, build } = setUp(files);
    chmodSync(join(build, "game"), 0o644);
    change?.(join(build, "game"));
    return (await scan()).snapshot.id;
  }

  test("is the same in any place, at any time, with any umask and in every release", async () => {
    const files = { "build/game": "game", "build/empty/": "" };
    const ids = [await idOf(files), await idOf(files, age), await idOf(files, (game) => chmodSync(game, 0o600))];
    expect(ids).toEqual(Array(3).fill("771aa6229328b249bf100e5c88170446"));
  });

  test("changes with a file's last byte, name, kind or right to run, and with a link's target", async () => {
    const { "build/empty": _, ...rest } = BUILD;
    const ids = [
      await idOf(BUILD),
      await idOf({ ...BUILD, "build/game": "gamE" }),
      await idOf({ ...rest, "build/empty2": "" }),
      await idOf({ ...rest, "build/empty/": "" }),
      await idOf(BUILD, (game) => chmodSync(game, 0o744)),
      await idOf({ ...BUILD, "build/saves": "-> /srv/other" }),
    ];
    expect(new Set(ids).size).toBe(ids.length);
  });
});

describe("a scan", () => {
  test("leaves out .git, .stadion, the manifest and snapshots that are kept in the build, and writes nothing", async () => {
    const { build, dataDir, scan } = setUp({
      ...{ "build/.git/HEAD": "", "build/mod/.stadion/log": "", "build/.gitignore": "", "build/disk/old": "" },
      ...{ "build/fleet.yaml": "", "build/mod/fleet.yaml": "", "data/build-snapshots": "-> ../build/disk" },
    });
    const { entries } = await scan({ manifest: join(build, "fleet.yaml") });
    expect(entries.map(({ path }) => path)).toEqual([".gitignore", "mod", "mod/fleet.yaml"]);
    expect(readdirSync(dataDir)).toEqual(["build-snapshots"]);
  });

  test("recognizes the data folder behind a link", async () => {
    const { home } = setUp({ "build/own/state": "", current: "-> build", own: "-> build/own" });
    const [current, dataDir] = [join(home, "current"), join(home, "own")];
    expect(await scanBuild(current, { dataDir })).toMatchObject({ entries: [], snapshot: { source: current } });
    await expect(scanBuild(join(current, "own"), { dataDir })).rejects.toThrow("it is the data folder");
  });

  test("keeps each link within the copy or out of it, however it is written", async () => {
    const { home, scan } = setUp({
      ...{ "build/maps/one": "", current: "-> build", "disk/game/": "", "disk/both/": "", "both/": "" },
      ...{ game: "-> disk/game", saves: "-> disk/game" },
      "build/maps/a": "-> @/build/maps/one",
      "build/maps/b": "-> ../../current/maps/one",
      "build/maps/c": "-> @/build/maps",
      "build/maps/d": "-> ../../saves",
      "build/maps/e": "-> ../../saves/../both",
      "build/maps/f": "-> ../../saves/../neither",
      "build/maps/g": "-> ../../build-saves",
      "build/maps/h": "-> d",
      "build/maps/i": "-> ../../saves/new/../world",
    });
    const targets = (await scan()).entries.flatMap(({ target }) => target?.replace(home, "@") ?? []);
    expect(targets).toEqual([
      "one",
      "one",
      ".",
      "@/saves",
      "@/disk/both",
      "@/disk/neither",
      "@/build-saves",
      "d",
      "@/saves/world",
    ]);
  });

  test("records the first fifty links to outside folders", async () => {
    const worlds = Array.from({ length: 51 }, (_, at) => `world-${100 + at}`);
    const { scan } = setUp({
      ...{
        "saves/file": "",
        "build/file": "-> ../saves/file",
        "build/inner": "-> .",
        "build/missing": "-> ../missing",
      },
      ...Object.fromEntries(worlds.map((name) => [`build/${name}`, "-> ../saves"])),
    });
    expect((await scan()).snapshot.links).toEqual(worlds.slice(0, 50));
  });
});

describe("keeping a snapshot", () => {
  test("puts everything on disk before the snapshot appears, and its name afterwards", async () => {
    const { dataDir, scan } = setUp({ "build/game": "game", "build/maps/one": "one", "build/saves": "-> ../missing" });
    const { snapshot, keep } = await scan();
    const flushed: string[] = [];
    onFlush(async (path) => {
      // This flush takes longer than all the later steps.
      if (basename(path) === "one") for (let count = 0; count < 30; count++) await stat(dataDir);
      const name = relative(dataDir, path).replace(/.*partial-[^/]*/, "new");
      flushed.push(hasSnapshot(dataDir, snapshot) ? `then ${name}` : name);
    });
    await keep();
    expect(flushed.slice(0, 3).sort()).toEqual(["new/game", "new/maps", "new/maps/one"]);
    expect(flushed.slice(3)).toEqual(["new", "then build-snapshots"]);
    expect((await readSnapshot(dataDir, snapshot))?.entries).toHaveLength(4);
  });

  test.for([
    ["game", (home: string) => addFiles(home, { "build/game": "GAME" })],
    ["zone", (home: string) => addFiles(home, { "build/zone": "" })],
    ["saves", (home: string) => rmSync(join(home, "build/saves"))],
  ] as const)("is refused if %s changes during the copy", async ([name, change]) => {
    const { home, build, scan, stored } = setUp({ "build/game": "game", "build/saves": "-> ../saves" });
    age(join(build, "game"));
    intercept("copyFile", (_, proceed) => proceed().then(() => change(home)));
    await expect((await scan()).keep()).rejects.toMatchObject({
      code: "Refused",
      message: expect.stringContaining(`: ${name} changed meanwhile`),
    });
    expect(stored()).toEqual([]);
  });

  test.for(["open", "rename"] as const)("leaves nothing if %s fails, and can be repeated", async (call) => {
    const { scan, stored } = setUp();
    const { snapshot, keep } = await scan();
    let isBroken = true;
    intercept(call, (_, proceed) => (isBroken ? Promise.reject(new Error("I/O error")) : proceed()));
    await expect(keep()).rejects.toThrow("I/O error. The fleet is unchanged");
    expect(stored()).toEqual([]);
    isBroken = false;
    await keep();
    expect(stored()).toEqual([snapshot.id]);
  });

  test("needs room for the snapshot and one server, unless the snapshot exists", async () => {
    const { scan, stored } = setUp({ "build/game": "12345" });
    const { snapshot, keep } = await scan();
    let room = 9;
    limitRoom(() => room);
    await expect(keep()).rejects.toThrow("the disk is too full");
    room = 10;
    await keep();
    room = 0;
    await keep();
    expect(stored()).toEqual([snapshot.id]);
  });

  test.for(["scan", "first file", "last file"])("ends at Ctrl-C during the %s, and leaves nothing", async (step) => {
    const { home, scan, stored } = setUp({ "build/a": "a", "build/b": "b", "build/c": "c", "build/d": "d" });
    addFiles(home, { "data/build-snapshots/": "" });
    const [stop, reason] = [new AbortController(), new Error("interrupted")];
    let copies = 0;
    intercept("copyFile", (_, proceed) => {
      if (++copies === (step === "first file" ? 1 : 4)) stop.abort(reason);
      return proceed();
    });
    if (step === "scan") stop.abort(reason);
    const scanned = scan({ signal: stop.signal });
    await expect(step === "scan" ? scanned : (await scanned).keep()).rejects.toBe(reason);
    expect([stored(), copies === 4]).toEqual([[], step === "last file"]);
  });

  test("starts its grace period at the end of a slow copy, which the collector leaves alone", async () => {
    const { dataDir, scan, collect, stored } = setUp({ "build/game": "game" });
    const { snapshot, keep } = await scan();
    onFlush(async (path) => {
      if (basename(path) !== "game") return;
      age(join(path, ".."));
      await collect(3_600_000);
    });
    await keep();
    expect(statSync(snapshotFolder(dataDir, snapshot)).mtimeMs).toBeGreaterThan(1_000_000);
    await collect(3_600_000);
    expect(stored()).toEqual([]);
  });

  test("renews and claims one that exists, as after a restore", async () => {
    const { dataDir, scan, collect, stored } = setUp();
    const { snapshot, keep } = await scan();
    await keep();
    age(snapshotFolder(dataDir, snapshot));
    rmSync(join(dataDir, "snapshot-claims"), { recursive: true });
    await keep();
    await collect(-3_600_000);
    expect(stored()).toEqual([snapshot.id]);
    await collect(3_600_000);
    expect(stored()).toEqual([]);
  });

  test("succeeds if another command stores the same build first, and renews that one", async () => {
    const { dataDir, scan, stored } = setUp();
    const { snapshot, keep } = await scan();
    const folder = snapshotFolder(dataDir, snapshot);
    intercept("rename", (_, proceed) => {
      addFiles(folder, { theirs: "" });
      age(folder);
      return proceed();
    });
    await keep();
    expect([stored(), existsSync(join(folder, "theirs"))]).toEqual([[snapshot.id], true]);
    expect(statSync(folder).mtimeMs).toBeGreaterThan(1_000_000);
  });

  test.runIf(process.getuid?.() === 0)("as root gives it to the cluster's user, who must delete it later", async () => {
    const { dataDir, scan } = setUp();
    chownSync(dataDir, 1234, 5678);
    const { snapshot, keep } = await scan();
    await keep();
    const folder = snapshotFolder(dataDir, snapshot);
    for (const path of [snapshotsFolder(dataDir), join(dataDir, "snapshot-claims"), folder, join(folder, "maps/one")])
      expect(lstatSync(path), path).toMatchObject({ uid: 1234, gid: 5678 });
    // A folder that exists may be shared with another cluster.
    chownSync(snapshotsFolder(dataDir), 0, 0);
    await keep();
    expect(lstatSync(snapshotsFolder(dataDir)).uid).toBe(0);
  });
});
