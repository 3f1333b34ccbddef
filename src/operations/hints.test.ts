import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { programName, shellWord, stadionAt } from "./hints.ts";

test("hints leave out npx only if the user's own PATH has stadion", () => {
  using home = mkdtempDisposableSync(join(tmpdir(), "stadion-hints-"));
  const [own, ofProject] = [join(home.path, "bin"), join(home.path, "node_modules", ".bin")];
  for (const folder of [own, ofProject]) {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "stadion"), "");
  }
  expect(programName({ PATH: own })).toBe("stadion");
  for (const env of [{}, { PATH: home.path }, { PATH: ofProject }, { PATH: own, npm_execpath: "npm-cli.js" }])
    expect(programName(env)).toBe("npx stadion");
});

test("hints name the data folder only if a command would otherwise use another", () => {
  const env = { STADION_DATA_DIR: "data" };
  expect([stadionAt(".stadion", {}), stadionAt(resolve("data"), env)]).toEqual(["npx stadion", "npx stadion"]);
  expect(stadionAt("data", {})).toBe(`npx stadion --data-dir ${shellWord(resolve("data"))}`);
  expect(stadionAt(".stadion", env)).toBe(`npx stadion --data-dir ${shellWord(resolve(".stadion"))}`);
});
