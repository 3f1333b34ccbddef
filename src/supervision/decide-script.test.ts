/** The scripts in `runner/testdata/scripts.json`. `runner/script_test.go` expects the same facts. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Member } from "./decide-roles.ts";
import { hasStepsAfter, loopsAfterGame, recoversFrom } from "./decide-script.ts";

/** `game` is the command line of the running game. A script that begins with a flag has the arguments of `sh -c`. */
const CASES: { script: string; game?: string; facts: string }[] = JSON.parse(
  readFileSync(new URL("../../runner/testdata/scripts.json", import.meta.url), "utf8"),
);

test.for(CASES)("$script", ({ script, game = "game", facts }) => {
  const [name = "", ...args] = game.split(" ");
  const inline: readonly string[] = script.startsWith("-") ? script.split("\n") : [];
  const [shell, programs] = [{ name: "sh", args: inline, script } as Member, [{ name, args }]];
  const found = [
    `loops ${loopsAfterGame(shell, programs)}`,
    hasStepsAfter("Game", shell, programs) && "steps",
    hasStepsAfter("Pause", shell, programs) && "steps after a pause",
    recoversFrom(143, shell, programs) && "recovery",
  ];
  expect(found.filter(Boolean).join(", ")).toBe(facts);
});
