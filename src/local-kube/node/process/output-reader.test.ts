/** @module-tag extra */
import { spawn, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { READER_KILLED } from "#api/core/supervision.ts";
import { systemClock } from "#runtime/clock.ts";
import { firstChild, isAlive, type ProcessIdentity, processesWith } from "#runtime/proc-files.ts";
import { killAll } from "#tests/process-harness/processes.ts";
import { rotateLog } from "../logs/container-log.ts";
import { createLinuxProcessHost } from "./linux-process-host.ts";
import { blockUntilOutputIsLogged, OUTPUT_DROPPED } from "./output-reader.ts";
import { type HostProcess, logFileOf, type SpawnRequest } from "./process-host.ts";
import { readNotes } from "./run-files.ts";
import { canSwitchUsers } from "./switch-user.ts";

const host = createLinuxProcessHost({ clock: systemClock });
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "stadion-output-"));
});
afterEach(async () => {
  killAll((await processesWith("STADION_RUN")).filter(({ value }) => value.startsWith(folder)));
  rmSync(folder, { recursive: true, force: true });
});

/** In the script, `after NAME` waits until the test calls `allow(NAME)`. */
const start = (script: string, more: Partial<SpawnRequest> = {}): Promise<HostProcess> =>
  host.spawn({
    runFile: join(folder, "0"),
    command: ["/bin/sh", "-c", `after() { until [ -e $1 ]; do sleep 0.01; done; }; ${script}`],
    environment: { PATH: process.env.PATH ?? "" },
    workingDirectory: folder,
    ...more,
  });
const allow = (name: string): void => writeFileSync(join(folder, name), "");
const logOf = ({ runFile }: HostProcess): string => readFileSync(logFileOf(runFile), "utf8");
const readerOf = ({ runFile }: HostProcess) => readNotes(runFile)[0]?.reader as ProcessIdentity;
const eventually = (check: () => void) => vi.waitFor(check, { timeout: 15_000, interval: 10 });
const waitForFile = (name: string) => eventually(() => expect(existsSync(join(folder, name))).toBe(true));
const numbers = (count: number): string => Array.from({ length: count }, (_, at) => `${at + 1}\n`).join("");

describe.skipIf(process.platform !== "linux")("the output of a run on Linux", () => {
  const REOPENS = "echo first; echo second >/dev/stderr; echo third >/dev/stdout";

  test("is not erased by opening /dev/stdout or /dev/stderr, and its reader ends with it", {
    tags: "main",
  }, async () => {
    const game = await start(REOPENS);
    await game.ended;
    expect(logOf(game)).toBe("first\nsecond\nthird\n");
    await eventually(() => expect(isAlive(readerOf(game))).toBe(false));
  });

  test.skipIf(!canSwitchUsers())("can be opened by a game that runs as another user", { tags: "main" }, async () => {
    const game = await start(REOPENS, { user: { uid: 65_534, gid: 65_534, groups: [] }, workingDirectory: "/" });
    await game.ended;
    expect(logOf(game)).toBe("first\nsecond\nthird\n");
  });

  test.each(["exit 3", "kill 0", "kill -KILL 0"])("is complete when the run has ended with %s", async (end) => {
    const game = await start(`seq 100000; ${end}`);
    await game.ended;
    expect(logOf(game) === numbers(100_000)).toBe(true);
  });

  test("is awaited from a slow reader, but not from a daemon that keeps the pipe open", async () => {
    const game = await start("setsid sh -c ': >up; exec sleep 100' & after go; echo last");
    await waitForFile("up");
    await eventually(() => expect(firstChild(readerOf(game).pid)).toBeDefined());
    const copier = firstChild(readerOf(game).pid) as number;
    process.kill(copier, "SIGSTOP");
    allow("go");
    await eventually(() => expect(isAlive(game.identity)).toBe(false));
    systemClock.after(50, () => process.kill(copier, "SIGCONT"));
    await game.ended;
    expect([logOf(game), isAlive(readerOf(game))]).toEqual(["last\n", true]);
  });

  test("can be awaited while the game runs on", async () => {
    const game = await start("echo up; after go; echo last; : >printed; exec sleep 100");
    await eventually(() => expect(logOf(game)).toBe("up\n"));
    const copier = firstChild(readerOf(game).pid) as number;
    process.kill(copier, "SIGSTOP");
    allow("go");
    await waitForFile("printed");
    process.kill(copier, "SIGCONT");
    blockUntilOutputIsLogged(game.runFile);
    expect(logOf(game)).toBe("up\nlast\n");
  });

  test("goes on after a signal to its reader, and after a rotation", async () => {
    const game = await start("echo before; after go; echo after");
    await eventually(() => expect(logOf(game)).toBe("before\n"));
    for (const signal of ["SIGTERM", "SIGHUP", "SIGINT"]) process.kill(-readerOf(game).pid, signal);
    await rotateLog(logFileOf(game.runFile), 0);
    allow("go");
    expect([(await game.ended)?.exitCode, logOf(game)]).toEqual([0, "after\n"]);
  });

  test("loses nothing in rotations", async () => {
    // The game stays less than 64 KiB ahead of the rotations, because they drop any more, with a note.
    const pause = "until [ $((i % 4000)) != 0 ] || [ -e $((i / 4000 - 1)) ] || [ -e enough ]; do :; done";
    const game = await start(`i=0; until [ -e enough ]; do i=$((i + 1)); echo $i; ${pause}; done`);
    const file = logFileOf(game.runFile);
    let text = "";
    for (let rotations = 0; rotations < 10;) {
      if ((await rotateLog(file, 0)) === 0) continue;
      text += readFileSync(`${file}.1`, "utf8");
      rotations++;
      for (let block = 0; block <= (text.split("\n").length - 1) / 4000; block++) allow(`${block}`);
    }
    allow("enough");
    await game.ended;
    text += logOf(game);
    expect(text === numbers(text.split("\n").length - 1)).toBe(true);
  });

  test.for(["SIGKILL", "SIGSTOP"])("goes on if the agent gets %s in a rotation", { tags: ["slow"] }, async (signal) => {
    const game = await start("echo up; after go; seq 100000");
    await eventually(() => expect(logOf(game)).toBe("up\n"));
    const program = `const { holdingOutput } = await import(process.argv[1]);
      await holdingOutput(process.argv[2], () => (fs.writeFileSync("go", ""), process.kill(process.pid, "${signal}")))`;
    const module = new URL("output-reader.ts", import.meta.url).href;
    const agent = spawn(process.execPath, ["-e", program, module, game.runFile], { cwd: folder });
    onTestFinished(() => void agent.kill("SIGKILL"));
    await game.ended;
    await eventually(() => expect(logOf(game) === `up\n${numbers(100_000)}`).toBe(true));
  });

  test.for([
    ["was killed", true],
    ["is alive", false],
  ] as const)("of a failed run says whether its reader %s", async ([, isKilled]) => {
    const game = await start("echo up; after go; echo last; exit 3");
    await eventually(() => expect(logOf(game)).toBe("up\n"));
    if (isKilled) {
      process.kill(-readerOf(game).pid, "SIGKILL");
      await eventually(() => expect(() => process.kill(-readerOf(game).pid, 0)).toThrow());
    }
    allow("go");
    const expected = isKilled ? [141, `up\n\n${READER_KILLED}\n`] : [3, "up\nlast\n"];
    expect([(await game.ended)?.exitCode, logOf(game)]).toEqual(expected);
  });

  describe("on a full disk", { tags: ["slow"] }, () => {
    /** Starts a run whose files are on a small disk, and fills that. */
    async function startAndFill(script: string, skip: (reason: string) => never) {
      const disk = mkdtempSync(join(tmpdir(), "stadion-disk-"));
      onTestFinished(() => {
        spawnSync("umount", ["-l", disk]);
        rmSync(disk, { recursive: true });
      });
      if (spawnSync("mount", ["-t", "tmpfs", "-o", "size=256k", "tmpfs", disk]).status !== 0) skip("cannot mount");
      const game = await start(`after full; ${script}`, { runFile: join(disk, "0") });
      onTestFinished(() => game.kill());
      expect(() => writeFileSync(join(disk, "filler"), Buffer.alloc(1 << 20))).toThrow("ENOSPC");
      allow("full");
      return { game, free: () => rmSync(join(disk, "filler")) };
    }

    test("is dropped without blocking or failing the game, and the log says so", async ({ skip }) => {
      const { game, free } = await startAndFill("seq 500000 && : >printed; after go; echo again", skip);
      await waitForFile("printed");
      free();
      await eventually(() => expect(logOf(game)).toContain(OUTPUT_DROPPED));
      allow("go");
      expect([(await game.ended)?.exitCode, logOf(game)]).toEqual([0, `\n${OUTPUT_DROPPED}\nagain\n`]);
    });

    test("leaves the exit code for the next agent, and is reported as dropped after the exit", async ({ skip }) => {
      const { game, free } = await startAndFill("echo last; exit 42", skip);
      await game.ended;
      expect(await host.endOf(game.runFile)).toMatchObject({ exitCode: 42 });
      free();
      await eventually(() => expect(isAlive(readerOf(game))).toBe(false));
      expect(logOf(game)).toBe(`\n${OUTPUT_DROPPED}\n`);
    });
  });
});
