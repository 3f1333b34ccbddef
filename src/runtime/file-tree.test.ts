/** Trees that are large enough for a worker. The tests of snapshots and copies cover small ones. */
import { spawnSync } from "node:child_process";
import fs, { chmodSync, existsSync, readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { expect, onTestFinished, test, vi } from "vitest";
import { addFiles, folderWith } from "#operations/snapshots/testing/folders.ts";
import { FEW_CALLS } from "./file-jobs.ts";
import { copyTree, listTree, type TreeEntry } from "./file-tree.ts";
import { MountPointError, removeTree } from "./remove-tree.ts";

function setUp() {
  const maps = Array.from({ length: FEW_CALLS + 1 }, (_, at) => [`build/maps/${at}`, `${at}`]);
  const home = folderWith({
    ...Object.fromEntries(maps),
    "build/game": "game",
    "build/saves": "-> @/saves",
    "saves/world": "",
  });
  return { home, build: join(home, "build"), copy: join(home, "copy") };
}

test("a copy has the same entries, modes and times, and shares no file", async () => {
  const { build, copy } = setUp();
  chmodSync(join(build, "game"), 0o750);
  utimesSync(join(build, "game"), 1000, 1000);
  const entries = await listTree(build);
  const owner = process.getuid?.() === 0 ? { uid: 1234, gid: 5678 } : undefined;
  await copyTree(build, entries, copy, { owner });
  const shapes = (all: TreeEntry[]) => all.map(({ ctimeMs: _, mtimeMs: __, ...shape }) => shape);
  expect(entries).toHaveLength(FEW_CALLS + 4);
  expect(shapes(await listTree(copy))).toEqual(shapes(entries));
  expect(statSync(join(copy, "game"))).toMatchObject({ mtimeMs: 1_000_000, nlink: 1, ...owner });
  writeFileSync(join(copy, "game"), "changed");
  expect(readFileSync(join(build, "game"), "utf8")).toBe("game");
});

test("listing, copying and deleting make no synchronous call in this thread", async () => {
  const { build, copy } = setUp();
  const spies = (["lstatSync", "readdirSync", "copyFileSync", "unlinkSync"] as const).map((name) => vi.spyOn(fs, name));
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
  await copyTree(build, await listTree(build), copy);
  await removeTree(copy);
  for (const spy of spies) expect(spy).not.toHaveBeenCalled();
  expect(existsSync(copy)).toBe(false);
});

test("a copy that fails or is aborted leaves nothing", async () => {
  const { build, copy } = setUp();
  const [entries, stop] = [await listTree(build), new AbortController()];
  const copying = copyTree(build, entries, copy, { signal: stop.signal });
  // Aborts once the worker has the job, and before its reply can arrive.
  vi.spyOn(Worker.prototype, "postMessage").mockImplementationOnce(function (this: Worker, message) {
    this.postMessage(message);
    queueMicrotask(() => stop.abort());
  });
  await expect(copying).rejects.toThrow("aborted");
  expect(existsSync(copy)).toBe(false);
  await removeTree(join(build, "maps/99"));
  await expect(copyTree(build, entries, copy)).rejects.toMatchObject({ code: "ENOENT" });
  expect(existsSync(copy)).toBe(false);
});

test("a deletion follows no link, and takes read-only folders and any name", async () => {
  const { home, build } = setUp();
  addFiles(build, { "zone/saves": `-> ${home}/saves` });
  if (process.platform === "linux") writeFileSync(Buffer.from(`${build}/zone/caf\xe9`, "latin1"), "");
  chmodSync(join(build, "zone"), 0o500);
  await removeTree(build);
  expect([readdirSync(home), readdirSync(join(home, "saves"))]).toEqual([["saves"], ["world"]]);
});

test("a deletion enters no mount point", async ({ skip }) => {
  const { home, build } = setUp();
  const point = join(build, "zone");
  addFiles(build, { "zone/": "" });
  if (spawnSync("mount", ["--bind", join(home, "saves"), point]).status !== 0) skip("cannot mount");
  onTestFinished(() => void spawnSync("umount", [point]));
  await expect(removeTree(build)).rejects.toEqual(new MountPointError([point]));
  expect([readdirSync(build), readdirSync(point)]).toEqual([["zone"], ["world"]]);
});
