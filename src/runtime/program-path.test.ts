import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { missingInterpreter } from "./program-path.ts";

test.each([
  ["#!/bin/sh\r\necho\r\n", "has Windows line endings (CRLF): save it with LF"],
  ["#!/usr/bin/env node\r\n", "has Windows line endings (CRLF): save it with LF"],
  ["#! /nowhere/bash -e\n", "begins with #!/nowhere/bash, which does not exist"],
  [
    "\x7fELF\0\0/nowhere/ld-linux.so.2\0",
    "needs the loader /nowhere/ld-linux.so.2, which does not exist: it was built for a 32-bit system or a different C library",
  ],
  ["#!/bin/sh\nno-such-command\r\n", undefined],
  ["text\0/nowhere/ld-linux.so.2\0", undefined],
  ["", undefined],
])("missingInterpreter for a file containing %j reports: %s", async (content, why) => {
  const folder = mkdtempSync(join(tmpdir(), "stadion-program-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const program = join(folder, "game");
  writeFileSync(program, content);
  expect(await missingInterpreter(program)).toBe(why && `${program} ${why}`);
});

test("returns undefined for a working program and for an unreadable path", async () => {
  for (const path of [process.execPath, "/nowhere/game", tmpdir()])
    expect(await missingInterpreter(path)).toBeUndefined();
});
