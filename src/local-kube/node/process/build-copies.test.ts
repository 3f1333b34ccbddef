import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { addFiles, intercept, limitRoom } from "#operations/snapshots/testing/folders.ts";
import { copyTree, listTree, NoRoomError } from "#runtime/file-tree.ts";
import { removeTree } from "#runtime/remove-tree.ts";
import { ContainerConfigError } from "../environment/downward-api.ts";
import { BuildCopies } from "./build-copies.ts";

function setUp() {
  const home = mkdtempSync(join(tmpdir(), "stadion-copies-"));
  onTestFinished(() => removeTree(home));
  const [snapshot, scratch] = [join(home, "snapshot"), join(home, "scratch")];
  for (const folder of [snapshot, scratch]) mkdirSync(folder);
  writeFileSync(join(snapshot, "game"), "game", { mode: 0o750 });
  utimesSync(join(snapshot, "game"), 1000, 1000);
  const folder = (name: string) => {
    mkdirSync(join(home, name));
    return join(home, name);
  };
  return { snapshot, scratch, folder, copies: new BuildCopies() };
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

test("a missing snapshot or a full disk is retried without back-off, unlike another error", async () => {
  const { snapshot, scratch, copies } = setUp();
  await expect(copies.provide(`${snapshot}-missing`, scratch, {})).rejects.toThrow(ContainerConfigError);
  let [room, isBroken] = [3, true];
  limitRoom(() => room);
  await expect(copies.provide(snapshot, scratch, {})).rejects.toThrow(ContainerConfigError);
  room = 4;
  intercept("copyFile", (_, proceed) => (isBroken ? Promise.reject(new Error("I/O error")) : proceed()));
  const error = await copies.provide(snapshot, scratch, {}).catch((each: unknown) => each);
  expect(error).toMatchObject({ name: "Error", message: "cannot copy its build: I/O error" });
  expect(error).not.toBeInstanceOf(ContainerConfigError);
  isBroken = false;
  expect(readdirSync(await copies.provide(snapshot, scratch, {}))).toEqual(["game"]);
});

test("a server that has its copy restarts without the snapshot", async () => {
  const { snapshot, scratch, copies } = setUp();
  const copy = await copies.provide(snapshot, scratch, {});
  await removeTree(snapshot);
  expect(await new BuildCopies().provide(snapshot, scratch, {})).toBe(copy);
});

test("a snapshot that was still being put back is complete in later copies", async () => {
  const { snapshot, scratch, folder, copies } = setUp();
  await copies.provide(snapshot, scratch, {});
  addFiles(snapshot, { map: "" });
  expect(readdirSync(await copies.provide(snapshot, folder("later"), {}))).toEqual(["game", "map"]);
});

test("the servers of one snapshot take turns, and wait neither for a stopped one nor for another snapshot", async () => {
  const { snapshot, folder, copies } = setUp();
  const other = folder("other");
  addFiles(other, { game: "" });
  const [started, finish] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  onTestFinished(() => finish.resolve());
  let count = 0;
  intercept("copyFile", async (from, proceed) => {
    if (from.startsWith(snapshot) && ++count === 1) {
      started.resolve();
      await finish.promise;
    }
    return proceed();
  });
  const first = copies.provide(snapshot, folder("first"), {});
  await started.promise;
  const stop = new AbortController();
  const stopped = copies.provide(snapshot, folder("stopped"), { signal: stop.signal });
  stop.abort();
  await expect(stopped).rejects.toThrow("aborted");
  const second = copies.provide(snapshot, folder("second"), {});
  for (const name of ["third", "fourth"]) await copies.provide(other, folder(name), {});
  expect(count).toBe(1);
  finish.resolve();
  for (const copy of await Promise.all([first, second])) expect(readdirSync(copy)).toEqual(["game"]);
});

test("a copy counts only once it is shielded from an outer package.json, which is not written through a link", async () => {
  const { snapshot, scratch, copies } = setUp();
  addFiles(scratch, { "package.json": `-> ${snapshot}/game` });
  let isBroken = true;
  intercept("writeFile", (_, proceed) => (isBroken ? Promise.reject(new Error("I/O error")) : proceed()));
  await expect(copies.provide(snapshot, scratch, {})).rejects.toThrow("I/O error");
  isBroken = false;
  await copies.provide(snapshot, scratch, {});
  const texts = [join(scratch, "package.json"), join(snapshot, "game")].map((file) => readFileSync(file, "utf8"));
  expect(texts).toEqual(["{}\n", "game"]);
});
