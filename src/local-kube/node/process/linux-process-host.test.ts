/** @module-tag extra */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import {
  appendFileSync,
  closeSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { isAlive, processesWith, readStat } from "#runtime/proc-files.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { LAUNCHERS } from "#tests/process-harness/launchers.ts";
import { killAll } from "#tests/process-harness/processes.ts";
import { createLinuxProcessHost } from "./linux-process-host.ts";
import { exitFileOf, type HostProcess, logFileOf, type ProcessHost, stdinFileOf } from "./process-host.ts";

const sh = "/bin/sh";
const WAIT = "while :; do sleep 0.05; done";
let folder: string;
let host: ProcessHost;
let runs = 0;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "stadion-host-"));
  host = createLinuxProcessHost({ clock: systemClock, straySweepMs: 50 });
});
afterEach(async () => {
  killAll(await testProcesses());
  rmSync(folder, { recursive: true, force: true });
});

const start = (script: string, environment: Record<string, string> = {}, args: string[] = []): Promise<HostProcess> =>
  host.spawn({
    runFile: join(folder, String(runs++)),
    command: [sh, "-c", script, "game", ...args],
    environment: { PATH: process.env.PATH ?? "", ...environment },
    workingDirectory: folder,
  });
const testProcesses = async () => (await processesWith("STADION_RUN")).filter(({ value }) => value.startsWith(folder));
const logOf = ({ runFile }: HostProcess) => readFileSync(logFileOf(runFile), "utf8");
const eventually = <T>(check: () => T | Promise<T>) => vi.waitFor(check, { timeout: 15_000, interval: 20 });
const waitForLog = (script: HostProcess, line: string) => eventually(() => expect(logOf(script)).toContain(line));
const waitForNoProcesses = () => eventually(async () => expect(await testProcesses()).toEqual([]));

describe.skipIf(process.platform !== "linux")("processes on Linux", () => {
  test("write stdout and stderr to their log and report their exit code", { tags: "main" }, async () => {
    const game = await start("echo out; echo err >&2; exit 3");
    expect((await game.ended)?.exitCode).toBe(3);
    expect(logOf(game)).toBe("out\nerr\n");
  });

  test("get exactly their environment and arguments, including unusual names, and none of the agent's variables", {
    tags: "main",
  }, async () => {
    const odd = { "my.var": "a b", "with-dash": "$x", IFS: "-", PLAIN: "l1\nl2" };
    const game = await start('tr "\\0" "\\n" </proc/$$/environ; printf "<%s>" "$@"', odd, ["", "two words", "'\"$(x)"]);
    await game.ended;
    const log = logOf(game);
    for (const line of ["my.var=a b", "with-dash=$x", "IFS=-", "PLAIN=l1\nl2"]) expect(log).toContain(`${line}\n`);
    expect(log).toContain("<><two words><'\"$(x)>");
    expect(log).not.toContain("VITEST");
  });

  test("can trap a signal and choose their exit code", { tags: "main" }, async () => {
    const game = await start('trap "echo bye; exit 5" TERM; echo up; while :; do sleep 0.05; done');
    await waitForLog(game, "up");
    game.stop({});
    expect((await game.ended)?.exitCode).toBe(5);
    expect(logOf(game)).toContain("bye");
  });

  test("that ignore SIGTERM below a launcher keep the run alive until it is killed", { tags: "main" }, async () => {
    const game = await start(`sh -c 'trap "echo ignored" TERM; echo up; ${WAIT}'; :`);
    await waitForLog(game, "up");
    game.stop({});
    await waitForLog(game, "ignored");
    game.kill();
    expect((await game.ended)?.exitCode).toBe(137);
    await waitForNoProcesses();
  });

  test.for([
    [undefined, /^up, saved$/],
    ["Command", /^up, saved\n(stadion: stop \+.*\n)+$/],
  ] as const)("keep an unfinished line whole in a stop with the target %s", async ([target, wanted]) => {
    const info = vi.fn();
    host = createLinuxProcessHost({ clock: systemClock, log: { ...silentLogger, info } });
    const game = await start("sleep 600 & trap 'kill $!; printf saved; exit' TERM; printf 'up, '; wait");
    await waitForLog(game, "up");
    game.stop({ target });
    await game.ended;
    expect(logOf(game)).toMatch(wanted);
    expect(info.mock.calls[0]?.[0].step).toContain("sending SIGTERM");
  });

  test.each(LAUNCHERS)("are stopped and can save below $name", async ({ script, log, exitCode }) => {
    const game = await start(script);
    await waitForLog(game, "up");
    game.stop({});
    expect([(await game.ended)?.exitCode, logOf(game)]).toEqual([exitCode, log]);
    await waitForNoProcesses();
  });

  test("are stopped through a wrapper that forwards SIGTERM", { tags: "main" }, async () => {
    // Here the wrapper's signal is SIGHUP, so that the exit code tells which one came first.
    const inner = `sh -c 'trap "exit 7" TERM; trap "exit 8" HUP; echo up; ${WAIT}'`;
    const game = await start(`trap 'sleep 0.1; kill -HUP $!; wait $!; exit $?' TERM; ${inner} & wait $!`);
    await waitForLog(game, "up");
    game.stop({});
    expect((await game.ended)?.exitCode).toBe(8);
  });

  test("that are signalled during startup end as soon as they start", async () => {
    const slow = join(folder, "slow-shell");
    const busy = "i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done";
    writeFileSync(slow, `#!${sh}\ntrap : TERM\necho up\n${busy}\nexec ${sh} "$@"\n`, { mode: 0o700 });
    host = createLinuxProcessHost({ clock: systemClock, shell: slow });
    const game = await start("exec sleep 100");
    await waitForLog(game, "up");
    game.stop({});
    expect((await game.ended)?.exitCode).toBe(143);
  });

  test.each([
    ["SIGTERM", 143],
    ["SIGKILL", 137],
  ] as const)("that are ended by %s report exit code %i", async (signal, code) => {
    const game = await start("echo up; exec sleep 100");
    await waitForLog(game, "up");
    if (signal === "SIGKILL") game.kill();
    else game.stop({ signal });
    expect((await game.ended)?.exitCode).toBe(code);
    await waitForNoProcesses();
  });

  test("have their children killed when the main process exits", async () => {
    const game = await start("sleep 100 & setsid sleep 100 & echo up; exit 0");
    expect((await game.ended)?.exitCode).toBe(0);
    await waitForNoProcesses();
  });

  test("are killed when their keeper is killed", async () => {
    const game = await start("echo up; exec sleep 100");
    await waitForLog(game, "up");
    process.kill(game.identity.pid, "SIGKILL");
    expect((await game.ended)?.exitCode).toBe(137);
    await waitForNoProcesses();
  });

  test("report the game's PID as the main process", async () => {
    const game = await start("echo $$; exec sleep 100");
    await eventually(() => expect(logOf(game)).toMatch(/^\d+\n/));
    expect(game.mainProcess()).toBe(Number(logOf(game)));
    killAll([{ pid: game.mainProcess() }]);
    expect((await game.ended)?.exitCode).toBe(137);
    expect(game.mainProcess()).toBeUndefined();
  });

  test("do not inherit a descriptor that the agent inherited", async () => {
    const lock = openSync(join(folder, "lock"), "w");
    const agent = await agentProcess(["exec sleep 100"], [...Array(37).fill("ignore"), lock]);
    closeSync(lock);
    const inAgent = readlinkSync(`/proc/${agent.pid}/fd/40`);
    await kill(agent);
    expect(inAgent).toMatch(/lock$/);
    await eventually(async () =>
      expect((await testProcesses()).map(({ pid }) => readlinkSync(`/proc/${pid}/fd/40`))).toEqual([
        "/dev/null",
        "/dev/null",
      ]),
    );
  });

  test("keep standard input open after the agent is killed", async () => {
    await kill(await agentProcess(['read -r code; exit "$code"']));
    const [game] = (await host.recover(folder)).values();
    writeFileSync(stdinFileOf(join(folder, "run-0")), "7\n", { flag: "r+" });
    expect((await game?.ended)?.exitCode).toBe(7);
  });

  test("that left their group are killed with their own run, although another run's sweep has just seen them", async () => {
    const script = "setsid sh -c 'echo up; exec sleep 100' & exec sleep 100";
    const [first, second] = [await start(script), await start(script)];
    for (const game of [first, second]) await waitForLog(game, "up");
    const ofSecond = (await testProcesses()).filter(({ value }) => value === second.runFile);
    const sweeper = createLinuxProcessHost({ clock: new FakeClock() });
    await sweeper.killStrays?.(first.runFile);
    await eventually(async () => expect(await testProcesses()).toEqual(ofSecond));
    await sweeper.killStrays?.(second.runFile);
    await waitForNoProcesses();
  });

  test("exec reports code and output, can be aborted, and leaves nothing after the run", async () => {
    const game = await start("exec sleep 100");
    const abort = new AbortController();
    const exec = (script: string) =>
      host.exec(
        { runFile: game.runFile, command: [sh, "-c", script], environment: { A: "b" }, workingDirectory: folder },
        abort.signal,
      );
    const hanging = exec("sleep 100");
    expect(await exec("sleep 100 & echo $A >&2; exit 3")).toEqual({ exitCode: 3, output: "b\n" });
    abort.abort();
    expect((await hanging).exitCode).toBe(137);
    game.stop({});
    await waitForNoProcesses();
  });

  test("that cannot be started reject with the reason", async () => {
    const broken = createLinuxProcessHost({ clock: systemClock, shell: join(folder, "no-shell") });
    const request = { runFile: join(folder, "x"), command: [sh], environment: {}, workingDirectory: folder };
    await expect(broken.spawn(request)).rejects.toMatchObject({ code: "SpawnFailed" });
    const huge = { ...request, environment: { HUGE: "x".repeat(4_000_000) } };
    await expect(host.spawn(huge)).rejects.toMatchObject({ code: "SpawnFailed" });
    await expect(host.spawn({ ...request, runFile: join(folder, "no/folder") })).rejects.toThrow("log file");
  });
});

describe.skipIf(process.platform !== "linux")("a restarted agent", () => {
  test("adopts a running process and observes its exit", async () => {
    const game = await start("echo up; exec sleep 100");
    await waitForLog(game, "up");
    const later = createLinuxProcessHost({ clock: systemClock });
    const found = await later.recover(folder);
    expect([...found.keys()]).toEqual([game.runFile]);
    const adopted = found.get(game.runFile);
    expect(adopted?.identity).toEqual(game.identity);
    adopted?.stop({});
    expect((await adopted?.ended)?.exitCode).toBe(143);
  });

  test("finishes the stop of a game whose launcher has died", async () => {
    const agent = await agentProcess([LAUNCHERS[1]?.script ?? ""]);
    await kill(agent);
    const [first] = (await createLinuxProcessHost({ clock: new FakeClock() }).recover(folder)).values();
    await waitForLog(first as HostProcess, "up");
    first?.stop({});
    await eventually(() => expect(first?.mainProcess()).toBeUndefined());
    const [game] = (await host.recover(folder)).values();
    expect((await game?.ended)?.exitCode).toBe(143);
    expect(logOf(game as HostProcess)).toBe("up\nsaved\n");
  });

  test.for(["stop", "kill"] as const)("ends a claimed process that has left its run, with a %s", async (how) => {
    const game = await start(`(setsid env -i /bin/sh -c 'echo $$; exec sleep 60' &); ${WAIT}`);
    await waitForLog(game, "\n");
    const pid = Number(logOf(game));
    const child = { pid, startTime: readStat(pid)?.startTime ?? "" };
    game.claim?.([pid]);
    const adopted = (await createLinuxProcessHost({ clock: systemClock }).recover(folder)).get(game.runFile);
    adopted?.[how]({});
    await adopted?.ended;
    await eventually(() => expect(isAlive(child)).toBe(false));
  });

  test("does not repeat a request to stop", async () => {
    const script = `trap 'echo asked' TERM; echo up; until [ -e done ]; do sleep 0.05; done`;
    await kill(await agentProcess([script]));
    const [first] = (await createLinuxProcessHost({ clock: new FakeClock() }).recover(folder)).values();
    await waitForLog(first as HostProcess, "up");
    first?.stop({});
    await waitForLog(first as HostProcess, "asked");
    const [game] = (await host.recover(folder)).values();
    game?.stop({});
    await systemClock.sleep(500);
    writeFileSync(join(folder, "done"), "");
    expect([(await game?.ended)?.exitCode, logOf(game as HostProcess)]).toEqual([0, "up\nasked\n"]);
  });

  test("reports the exit code of an adopted process that it kills", async () => {
    await kill(await agentProcess(["exec sleep 100"]));
    const [game] = (await host.recover(folder)).values();
    game?.kill();
    expect((await game?.ended)?.exitCode).toBe(137);
  });

  test("reads the exit code that an earlier agent's process left, and finds none for a killed process group", async () => {
    const agent = await agentProcess(["exit 42", "exec sleep 100"]);
    await eventually(() => expect(readFileSync(exitFileOf(join(folder, "run-0")), "utf8")).toBe("42\n"));
    await kill(agent);
    const [sleeper] = await testProcesses();
    expect(sleeper?.value).toBe(join(folder, "run-1"));
    const group = (readStat(sleeper?.pid ?? 0)?.group ?? 0) * -1;
    process.kill(group, "SIGKILL");
    await waitForNoProcesses();
    expect(await host.recover(folder)).toEqual(new Map());
    expect(await host.endOf(join(folder, "run-0"))).toMatchObject({ exitCode: 42 });
    expect(await host.endOf(join(folder, "run-1"))).toBeUndefined();
    expect(await host.wasSpawned(join(folder, "run-1"))).toBe(true);
    expect(await host.wasSpawned(join(folder, "run-2"))).toBe(false);
  });

  test("keeps processes whose agent was killed, and ends those that lost their keeper", async () => {
    const agent = await agentProcess(["exec sleep 100", "exec sleep 101"]);
    await eventually(async () => expect(await testProcesses()).toHaveLength(4));
    await kill(agent);
    const keepers = (await testProcesses()).filter(({ pid }) => readStat(pid)?.group === pid);
    const orphaned = keepers.find(({ value }) => value.endsWith("run-0"));
    killAll([{ pid: orphaned?.pid }]);
    // Signal delivery can be slow on a busy machine.
    await eventually(() => expect(readStat(orphaned?.pid ?? 0)?.state ?? "X").toMatch(/[XZ]/));
    const found = await host.recover(folder);
    expect([...found.keys()]).toEqual([join(folder, "run-1")]);
    await eventually(async () =>
      expect((await testProcesses()).map(({ value }) => value)).toEqual(Array(2).fill(join(folder, "run-1"))),
    );
  });

  test("does not mistake a reused PID for the original process", async () => {
    const game = await start("exec sleep 100");
    expect(isAlive(game.identity)).toBe(true);
    expect(isAlive({ ...game.identity, startTime: String(Number(game.identity.startTime) - 1) })).toBe(false);
    expect(isAlive({ pid: 2 ** 22 + 1, startTime: "1" })).toBe(false);
  });

  test("adopts processes in a moved folder but not in a copy, and cleans them up", async () => {
    const [first, moved, copy] = [join(folder, "first"), join(folder, "moved"), join(folder, "copy")];
    mkdirSync(first);
    const command = [sh, "-c", "echo up; exec sleep 100"];
    const game = await host.spawn({ runFile: join(first, "0"), command, environment: {}, workingDirectory: first });
    await waitForLog(game, "up");
    cpSync(first, copy, { recursive: true });
    renameSync(first, moved);
    const recover = (place: string) => createLinuxProcessHost({ clock: systemClock }).recover(place);
    expect((await recover(copy)).size).toBe(0);
    const found = (await recover(moved)).get(join(moved, "0"));
    expect(found?.identity).toEqual(game.identity);
    found?.stop({});
    await found?.ended;
    await waitForNoProcesses();
  });

  test("ignores processes of another folder", async () => {
    const game = await start("exec sleep 100");
    expect(await host.recover(join(folder, "elsewhere"))).toEqual(new Map());
    expect(isAlive(game.identity)).toBe(true);
  });

  test("ignores a corrupt exit file", async () => {
    const runFile = join(folder, "damaged");
    for (const text of ["", "x", "12345"]) {
      appendFileSync(exitFileOf(runFile), text);
      expect(await host.endOf(runFile)).toBeUndefined();
    }
  });
});

/** Starts a separate agent process that runs these scripts as `run-0`, `run-1`, … and then waits. */
async function agentProcess(
  scripts: readonly string[],
  inherited: readonly ("ignore" | number)[] = [],
): Promise<ChildProcess> {
  const module = (file: string) => JSON.stringify(new URL(file, import.meta.url).href);
  const program = `
    const { createLinuxProcessHost } = await import(${module("./linux-process-host.ts")});
    const { systemClock } = await import(${module("../../../runtime/clock.ts")});
    const host = createLinuxProcessHost({ clock: systemClock });
    for (const [index, script] of ${JSON.stringify(scripts)}.entries())
      await host.spawn({ runFile: ${JSON.stringify(`${folder}/run-`)} + index, command: ["/bin/sh", "-c", script],
        stdin: true, environment: { PATH: process.env.PATH }, workingDirectory: ${JSON.stringify(folder)} });
    process.stdout.write("started");
    setInterval(() => {}, 1000);`;
  const agent = spawn(process.execPath, ["--input-type=module", "-e", program], {
    stdio: ["ignore", "pipe", "inherit", ...inherited],
  });
  await once(agent.stdout ?? agent, "data");
  return agent;
}

async function kill(agent: ChildProcess): Promise<void> {
  const exited = once(agent, "exit");
  agent.kill("SIGKILL");
  await exited;
}
