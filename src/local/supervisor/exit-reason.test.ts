import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { exitReason } from "./exit-reason.ts";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "stadion-words-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const reasonFor = (text: string) => {
  writeFileSync(join(folder, "log"), text);
  return exitReason(join(folder, "log"));
};

test("an error record gives its message and its error's message", () => {
  expect(
    reasonFor('{"message":"first"}\n{"severity":"error","message":"it broke","error":{"message":"no room"}}\n'),
  ).toEqual(["it broke: no room"]);
});

test("an info, warn or debug record is not an exit reason", () => {
  for (const severity of ["info", "warn", "debug"])
    expect(
      reasonFor(`{"severity":"error","message":"long ago"}\n{"severity":"${severity}","message":"listening"}\n`),
    ).toEqual([]);
});

test("omits a record's stack but keeps every line of its message", () => {
  expect(
    reasonFor(
      `${JSON.stringify({ severity: "fatal", message: "ConfigError: --a is wrong\n--b is wrong\n    at main (x.ts:1)" })}\n`,
    ),
  ).toEqual(["ConfigError: --a is wrong", "--b is wrong"]);
});

test("extracts the error line from Node's own error output", () => {
  const printed = `{"message":"earlier"}
file:///x.ts:47
  if (left.size > 0) throw new Error();
                     ^

Error [ERR_MODULE_NOT_FOUND]: Cannot find module '/x.ts'
    at finalizeResolution (node:internal/modules/esm/resolve:1:1) {
  code: 'ERR_MODULE_NOT_FOUND',
}

Node.js v26.10.0
`;
  expect(reasonFor(printed)).toEqual(["Error [ERR_MODULE_NOT_FOUND]: Cannot find module '/x.ts'"]);
});

test("only the end of a long log is read", () => {
  expect(reasonFor(`${"x".repeat(1_000_000)}\nthe end\n`)).toEqual(["the end"]);
});

test("an empty or missing log gives no reason", () => {
  expect(reasonFor("")).toEqual([]);
  expect(exitReason(join(folder, "none"))).toEqual([]);
});
