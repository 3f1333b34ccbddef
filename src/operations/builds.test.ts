import { mkdirSync, mkdtempSync, rmSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { buildFiles, MAX_HASHED_BYTES, readBuild } from "./builds.ts";

const cwd = mkdtempSync(join(tmpdir(), "stadion-builds-"));
afterAll(() => rmSync(cwd, { recursive: true }));

function write(name: string, text: string, mode = 0o644): string {
  writeFileSync(join(cwd, name), text, { mode });
  return join(cwd, name);
}

const game = write("game", "binary", 0o755);
write("helper", "binary", 0o755);
write("launch", "#!/bin/sh\n");
for (const name of ["server.js", "my game.py", "game.log", "world.db"]) write(name, "text");
mkdirSync(join(cwd, "folder.js"));

test.for<[string[], string[]]>([
  [["server.js", "--port", "$(PORT)"], ["server.js"]],
  [["my game.py"], ["my game.py"]],
  [["--script=server.js"], ["server.js"]],
  [["-c", "sleep 1; exec ./helper --port $PORT"], ["helper"]],
  [["launch"], ["launch"]],
  [["--log", "game.log", "--save=world.db"], []],
  [["folder.js", "absent.js", "", "x".repeat(5000), "nul\0.js", "/dev/zero"], []],
])("the build of a program with arguments %j includes %j", async ([args, expected]) => {
  expect((await buildFiles([game, ...args], cwd)).map((path) => basename(path))).toEqual(["game", ...expected]);
});

test("Stadion's own Node.js is not part of a build", async () => {
  expect(await buildFiles([process.execPath, "server.js"], cwd)).toEqual([join(cwd, "server.js")]);
});

test("a build changes with a file's contents, not with its modification time", async () => {
  const path = write("edited.js", "one");
  const build = await readBuild([game, path]);
  utimesSync(path, 1, 1);
  expect(await readBuild(Object.keys(build))).toEqual(build);
  write("edited.js", "two");
  expect(await readBuild(Object.keys(build))).not.toEqual(build);
  rmSync(path);
  expect(await readBuild(Object.keys(build))).not.toEqual(build);
});

test("a file larger than MAX_HASHED_BYTES changes the build when its modification time changes", async () => {
  const path = write("huge", "", 0o755);
  truncateSync(path, MAX_HASHED_BYTES + 1);
  const build = await readBuild([path]);
  expect(await readBuild(Object.keys(build))).toEqual(build);
  utimesSync(path, 1, 1);
  expect(await readBuild(Object.keys(build))).not.toEqual(build);
});
