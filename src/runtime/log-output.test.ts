/** @module-tag extra */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";

const EXIT = "await flushLog(); process.exit(0);";

/** Starts a process that logs numbered lines of about 1,000 characters, signals on stderr, then runs `ending`. */
function startLogging(count: number, ending: string, file?: string) {
  const script = `
    import { flushLog, writeLog } from ${JSON.stringify(new URL("log-output.ts", import.meta.url))};
    for (let n = 0; n < ${count}; n++) {
      if (n % 100 === 0) await new Promise(setImmediate);
      writeLog(JSON.stringify({ n, text: "ä".repeat(1000) }) + "\\n");
    }
    console.error("logged");
    ${ending}`;
  const output = file === undefined ? "pipe" : openSync(file, "a");
  const child = spawn(process.execPath, ["--input-type=module", "-e", script], { stdio: ["ignore", output, "pipe"] });
  if (output !== "pipe") closeSync(output);
  onTestFinished(() => void child.kill("SIGKILL"));
  const exitCode = once(child, "exit").then(([code]) => code);
  return { stdout: child.stdout as Readable, logged: once(child.stderr as Readable, "data"), exitCode };
}

const parse = (log: string): { n: number; dropped?: number }[] =>
  log
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
const range = (length: number): number[] => Array.from({ length }, (_, n) => n);

async function logToFile(ending: string): Promise<number[]> {
  const folder = mkdtempSync(join(tmpdir(), "stadion-log-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  await startLogging(500, ending, join(folder, "log")).exitCode;
  return parse(readFileSync(join(folder, "log"), "utf8")).map(({ n }) => n);
}

test("a file gets every line in order", { tags: "main" }, async () => {
  expect(await logToFile(EXIT)).toEqual(range(500));
});

test.each(["throw new Error('crash');", "process.exit(1);"])(
  "a file gets every line after %s",
  { tags: "main" },
  async (ending) => {
    expect((await logToFile(ending)).sort((a, b) => a - b)).toEqual(range(500));
  },
);

test("a pipe that is read late gets the buffered lines and the number of dropped lines", async () => {
  const { stdout, logged } = startLogging(5000, EXIT);
  await logged;
  const entries = parse(await text(stdout));
  const dropped = entries.reduce((total, entry) => total + (entry.dropped ?? 0), 0);
  expect(entries.slice(0, 500).map(({ n }) => n)).toEqual(range(500));
  expect(dropped).toBeGreaterThan(0);
  expect(entries.filter((entry) => !entry.dropped)).toHaveLength(5000 - dropped);
});

test("a reader that never reads does not prevent the exit", { tags: "slow" }, async () => {
  expect(await startLogging(5000, EXIT).exitCode).toBe(0);
});

test("a closed pipe does not crash the process", async () => {
  const { stdout, exitCode } = startLogging(500, EXIT);
  stdout.destroy();
  expect(await exitCode).toBe(0);
});

test.skipIf(!existsSync("/dev/full"))("a full disk neither hangs nor crashes the process", async () => {
  expect(await startLogging(500, EXIT, "/dev/full").exitCode).toBe(0);
});
