/** @module-tag linux */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { onPath } from "#tests/process-harness/on-path.ts";
import { readStat } from "./proc-files.ts";
import { isRunning } from "./processes.ts";
import { membersOf } from "./socket-owner.ts";

async function start(command: string, args: readonly string[], env: Record<string, string>): Promise<number> {
  const child = spawn(command, args, { env: { PATH: process.env.PATH, ...env } });
  onTestFinished(() => void child.kill("SIGKILL"));
  await once(child.stdout, "data");
  return child.pid as number;
}

test("a process belongs to a game by its own variable, and not by the text of another", async () => {
  const entry = `GAME_${process.pid}=one`;
  const shell = (env: Record<string, string>) => start("/bin/sh", ["-c", "echo; read line"], env);
  const own = await shell({ [`GAME_${process.pid}`]: "one" });
  const longer = await shell({ [`GAME_${process.pid}`]: "one-more" });
  await shell({ COPY: entry, [`OTHER_GAME_${process.pid}`]: "one" });
  expect(await membersOf({ variable: entry })).toEqual(new Set([own, longer]));
  expect(await membersOf({ variable: `${entry}\0` })).toEqual(new Set([own]));
});

test.runIf(onPath("cc"))(
  "a process whose main thread has exited still runs, and belongs to its game",
  { tags: "extra" },
  async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), "stadion-threads-"));
    const program = join(folder.path, "game");
    const input = `#include <pthread.h>
    #include <unistd.h>
    void *play(void *none) { write(1, "\\n", 1); pause(); return none; }
    int main(void) { pthread_t thread; pthread_create(&thread, 0, play, 0); pthread_exit(0); }`;
    execFileSync("cc", ["-pthread", "-o", program, "-x", "c", "-"], { input });
    const pid = await start(program, [], {});
    await expect.poll(() => readStat(pid)?.state).toBe("Z");
    expect(isRunning(pid)).toBe(true);
    expect(await membersOf({ pid: process.pid, variable: "NONE=" })).toContain(pid);
  },
);
