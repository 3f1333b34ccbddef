import { expect, test } from "vitest";
import { placeholderOf } from "#api/core/supervision.ts";
import { checkParameters, launched } from "./launch.ts";
import type { SpawnRequest } from "./process-host.ts";

const [MAP, MOTD] = [placeholderOf("MAP"), placeholderOf("MOTD")];
const spawn = (command: string[], environment: Record<string, string> = { MAP }): SpawnRequest => ({
  runFile: "run",
  command,
  environment,
  workingDirectory: ".",
});

test("a value is replaced once, stays within its word, and leaves the program alone", () => {
  const value = `a b $& $(MAP) ${MOTD}`;
  const replacements = { [MAP]: value, [MOTD]: "" };
  expect(launched(spawn([`/${MAP}`, `-m=${MAP},${MAP}`, MOTD], { PATH: MAP }), { run: 1, replacements })).toMatchObject(
    {
      command: [`/${MAP}`, `-m=${value},${value}`, ""],
      environment: { PATH: value },
    },
  );
  expect(launched(spawn(["/game", "-x"]), { run: 1, replacements: {} }).command).toEqual(["/game", "-x"]);
});

test("a default variable gives way to the container's own, and does not rule out a batch file", () => {
  const MATCH = placeholderOf("STADION_MATCH");
  const order = { run: 1, replacements: { [MATCH]: "match-17", [MAP]: "$(STADION_MATCH)" } };
  const environment = { STADION_DEFAULT_STADION_MATCH: MATCH, LOG: "$(STADION_MATCH).log" };
  expect(launched(spawn(["/game", "$(STADION_MATCH)", MAP], environment), order)).toMatchObject({
    command: ["/game", "match-17", "$(STADION_MATCH)"],
    environment: { STADION_MATCH: "match-17", LOG: "match-17.log" },
  });
  expect(launched(spawn(["/game"], { ...environment, STADION_MATCH: "" }), order).environment.STADION_MATCH).toBe("");
  expect(() => checkParameters(spawn(["game.bat"], environment), "win32")).not.toThrow();
});

test.each([
  ["C:\\Windows\\System32\\CMD.EXE", "/c", "start"],
  ["C:\\node.exe", "wrap.mjs", "--", "cmd", "/c", "game"],
  ["C:\\powershell.exe", "start.bat"],
])("on Windows, %s %s is refused for a game with parameters", (...command) => {
  expect(() => checkParameters(spawn(command), "win32")).toThrow(/launch parameter MAP as a command/);
  expect(() => checkParameters(spawn(command, {}), "win32")).not.toThrow();
  expect(() => checkParameters(spawn(command), "linux")).not.toThrow();
  expect(() => checkParameters(spawn(["C:\\game.exe", "-nocmd", MAP]), "win32")).not.toThrow();
});
