/** @module-tag slow */
import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readStat } from "#runtime/proc-files.ts";
import { sendSignal } from "#runtime/processes.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { RUN_VARIABLE } from "../process/linux-keeper.ts";
import { ProcessMeter } from "./process-meter.ts";

const MIB = 2 ** 20;
const linux = test.runIf(process.platform === "linux");

/** Runs a script below a stand-in for its keeper, and resolves when it prints. */
async function startRun(shell: string, script: string) {
  const env = { PATH: process.env.PATH, SCRIPT: script, [RUN_VARIABLE]: randomUUID() };
  const child = spawn("/bin/sh", ["-c", `${shell}; :`], { env, detached: true, stdio: ["pipe", "pipe", "inherit"] });
  const pid = child.pid as number;
  // The scripts also exit at the end of their input.
  onTestFinished(() => void (child.stdin.end() && sendSignal(-pid, "SIGKILL")));
  await once(child.stdout, "data");
  return { pid, startTime: readStat(pid)?.startTime ?? "" };
}

/** Takes 32 MiB without a copy. */
const HOLD = 'read(Z, $kept, 32 << 20) if open(Z, "</dev/zero"); $| = 1;';
const WAIT = 'print "ready\\n"; <STDIN>';

async function mebibytesOf(shell: string, script: string, isExact = true): Promise<number> {
  const meter = new ProcessMeter((words) => words.includes("wrapper"));
  const keeper = await startRun(shell, script);
  const [reading] = await meter.sample([{ keeper, needsExact: () => isExact }]);
  return Math.floor((reading?.memoryBytes ?? 0) / (16 * MIB)) * 16;
}

const PERL = 'perl -e "$SCRIPT"';

linux.for([true, false])("pages that a fork shares count once (exact: %s)", async (isExact) => {
  const script = `${HOLD} for (1..3) { fork or do { <STDIN>; exit } } ${WAIT}`;
  expect(await mebibytesOf(PERL, script, isExact)).toBe(32);
});

linux("each process's own pages count, even in a child without the run's variable or session", async () => {
  const child = `${HOLD} ${WAIT}`;
  const script = `use POSIX; ${HOLD} fork or do { setsid; %ENV = (); exec $^X, "-e", q{${child}} }; wait`;
  expect(await mebibytesOf(PERL, script)).toBe(64);
});

linux("a process that has lost its parent and left its session counts", async () => {
  expect(
    await mebibytesOf(PERL, `use POSIX; fork or do { fork and exit; setsid; ${HOLD} ${WAIT}; exit }; <STDIN>`),
  ).toBe(32);
});

test.runIf(process.platform === "linux" && onPath("cc"))(
  "a detached process without a main thread counts",
  async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), "stadion-threads-"));
    const program = join(folder.path, "game");
    const input = `#include <pthread.h>
    #include <stdlib.h>
    #include <string.h>
    #include <unistd.h>
    pthread_t first;
    void *play(void *heap) { pthread_join(first, 0); memset(heap, 1, 32 << 20); write(1, "\\n", 1); exit(read(0, heap, 1)); }
    int main(void) {
      pthread_t thread;
      if (fork()) return 0;
      setsid();
      first = pthread_self();
      pthread_create(&thread, 0, play, malloc(32 << 20));
      pthread_exit(0);
    }`;
    execFileSync("cc", ["-pthread", "-o", program, "-x", "c", "-"], { input });
    const keeper = await startRun(`${program}; cat`, "");
    const meter = new ProcessMeter(() => false);
    for (const isExact of [true, false]) {
      const [reading] = await meter.sample([{ keeper, needsExact: () => isExact }]);
      expect(reading).toMatchObject({ lacksMainThread: true, memoryBytes: expect.closeTo(32 * MIB, -7) });
    }
  },
);

linux("a wrapper does not count, but its game does", async () => {
  const script = `${HOLD} system $^X, "-e", q{${HOLD} ${WAIT}}`;
  expect(await mebibytesOf(`${PERL} wrapper`, script)).toBe(32);
});

linux("mapped files and reserved memory do not count", async () => {
  const script = "globalThis.kept = new ArrayBuffer(2 ** 30); console.log(); process.stdin.resume()";
  expect(await mebibytesOf(`"${process.execPath}" -e "$SCRIPT"`, script)).toBeLessThan(32);
});

linux("CPU time includes children that have exited", async () => {
  const keeper = await startRun(
    PERL,
    `$| = 1; fork or do { 1 while (times)[0] + (times)[1] < 0.2; exit }; wait; ${WAIT}`,
  );
  const [reading] = await new ProcessMeter(() => false).sample([{ keeper, needsExact: () => false }]);
  expect(reading?.cpuMs).toBeGreaterThanOrEqual(190);
});
