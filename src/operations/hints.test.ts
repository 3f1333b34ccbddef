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

test("hints keep the sudo that started the command, but not one that started its shell", () => {
  const script = "/opt/stadion/tools/stadion.mjs";
  const hint = (SUDO_COMMAND: string, SUDO_USER = "ana") =>
    stadionAt(".stadion", { SUDO_COMMAND, SUDO_USER, USER: "games" }, script);
  for (const command of [`${script} status`, "/usr/bin/node tools/stadion.mjs status"])
    expect(hint(command)).toBe("sudo -u games npx stadion");
  for (const each of [hint("/bin/bash"), hint(""), hint(script, "games")]) expect(each).toBe("npx stadion");
});
