import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { copyTree, listTree, NoRoomError } from "#runtime/file-tree.ts";
import { removeTree } from "#runtime/remove-tree.ts";
import { BuildCopies } from "./build-copies.ts";

function setUp() {
  const home = mkdtempSync(join(tmpdir(), "stadion-copies-"));
  onTestFinished(() => removeTree(home));
  const [snapshot, scratch] = [join(home, "snapshot"), join(home, "scratch")];
  for (const folder of [snapshot, scratch]) mkdirSync(folder);
  writeFileSync(join(snapshot, "game"), "game", { mode: 0o750 });
  utimesSync(join(snapshot, "game"), 1000, 1000);
  return { snapshot, scratch, copies: new BuildCopies() };
}

test("a copy replaces what a killed agent left, keeps modes and times, and is made only once", async () => {
  const { snapshot, scratch, copies } = setUp();
  mkdirSync(join(scratch, "build.partial"));
  writeFileSync(join(scratch, "build.partial/game"), "ga");
  const copy = await copies.provide(snapshot, scratch, {});
  expect(statSync(join(copy, "game"))).toMatchObject({ size: 4, mode: 0o100750, mtimeMs: 1_000_000, nlink: 1 });
  writeFileSync(join(copy, "settings"), "");
  expect(readdirSync(await copies.provide(snapshot, scratch, {}))).toEqual(["game", "settings"]);
  expect(readdirSync(snapshot)).toEqual(["game"]);
});

test("an aborted copy leaves nothing, and does not hold up the next", async () => {
  const { snapshot, scratch, copies } = setUp();
  const stop = new AbortController();
  const copying = copies.provide(snapshot, scratch, { signal: stop.signal });
  while (readdirSync(scratch).length === 0) await new Promise(setImmediate);
  stop.abort();
  await expect(copying).rejects.toThrow("aborted");
  expect(readdirSync(scratch)).toEqual([]);
  expect(readdirSync(await copies.provide(snapshot, scratch, {}))).toEqual(["game"]);
});

test("a copy is deleted with whatever its game made, but not through a link", async () => {
  const { snapshot, scratch, copies } = setUp();
  const copy = await copies.provide(snapshot, scratch, {});
  symlinkSync(snapshot, join(copy, "saves"));
  if (process.platform === "linux") writeFileSync(Buffer.from(`${copy}/caf\xe9`, "latin1"), "");
  chmodSync(copy, 0o500);
  await removeTree(scratch);
  expect([existsSync(scratch), readdirSync(snapshot)]).toEqual([false, ["game"]]);
});

test("a copy that would fill the disk is refused before it starts", async () => {
  const { snapshot, scratch } = setUp();
  // No file has this name, so no file system can make a reflink of it.
  const entries = (await listTree(snapshot)).map((entry) => ({ ...entry, path: "huge", size: 2 ** 52 }));
  await expect(copyTree(snapshot, entries, join(scratch, "build"))).rejects.toThrow(NoRoomError);
  expect(readdirSync(scratch)).toEqual([]);
});
