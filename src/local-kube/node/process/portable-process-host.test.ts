/** @module-tag extra */
import { fork } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { systemClock } from "#runtime/clock.ts";
import { isRunning } from "#runtime/processes.ts";
import { LAUNCHERS } from "#tests/process-harness/launchers.ts";
import { createPortableProcessHost } from "./portable-process-host.ts";
import { type HostProcess, keeperFileOf, logFileOf, SpawnError, type SpawnRequest } from "./process-host.ts";
import type { KeeperRecord } from "./run-files.ts";

const host = createPortableProcessHost({ clock: systemClock });
const started: HostProcess[] = [];
let root: string;
let folder: string;
let runFile: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "stadion-portable-"));
  folder = join(root, "node");
  runFile = join(folder, "pods", "uid@game.0");
  mkdirSync(join(folder, "pods"), { recursive: true });
});
afterEach(async () => {
  for (const run of started.splice(0)) {
    run.kill();
    await run.ended;
  }
  rmSync(root, { recursive: true, force: true });
});

const request = (script: string, ...args: string[]): SpawnRequest => ({
  runFile,
  command: ["/bin/sh", "-c", script, "game", ...args],
  environment: { PATH: process.env.PATH ?? "" },
  workingDirectory: root,
});
async function start(spawn: SpawnRequest): Promise<HostProcess> {
  const run = await host.spawn(spawn);
  started.push(run);
  return run;
}
const log = (): string => readFileSync(logFileOf(runFile), "utf8");
const eventually = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 15_000, interval: 20 });
const exits = (pid: number): Promise<void> => eventually(() => expect(isRunning(pid)).toBe(false));
async function loggedPid(): Promise<number> {
  await eventually(() => expect(log()).toMatch(/^\d+\n/));
  return Number.parseInt(log(), 10);
}

test("passes arguments unchanged, logs both outputs and records the exit code", { tags: "main" }, async () => {
  expect(await host.wasSpawned(runFile)).toBe(false);
  const run = await start(request('cat; printf "<%s>" "$@"; echo err >&2; exit 3', "", "a b", "'\"$(x)"));
  expect(await run.ended).toMatchObject({ exitCode: 3 });
  expect(log()).toBe("<><a b><'\"$(x)>err\n");
  expect(await host.endOf(runFile)).toMatchObject({ exitCode: 3 });
  expect(await host.wasSpawned(runFile)).toBe(true);
  expect(run.mainProcess()).toBeUndefined();
});

test("passes the environment to the command but not to its keeper, and adds only STADION_RUN", async () => {
  const environment = { NODE_OPTIONS: "--no-such-flag", "my.var": "a b" };
  await (await start({ ...request(""), command: ["/usr/bin/env"], environment })).ended;
  expect(log()).toBe(`NODE_OPTIONS=--no-such-flag\nmy.var=a b\nSTADION_RUN=${runFile}\n`);
});

test.each([
  ["SIGTERM", 143],
  ["SIGKILL", 137],
] as const)("%s ends the command and its children with code %i", async (signal, exitCode) => {
  const run = await start({ ...request("sleep 100 & echo $!; read line"), stdin: true });
  const child = await loggedPid();
  if (signal === "SIGKILL") run.kill();
  else run.stop({ signal });
  expect(await run.ended).toMatchObject({ exitCode });
  await exits(child);
});

test.each(LAUNCHERS)("stops a game and lets it save below $name", async ({ script, log: expected, exitCode }) => {
  const run = await start(request(script));
  await eventually(() => expect(log()).toBe("up\n"));
  run.stop({});
  expect([(await run.ended)?.exitCode, log()]).toEqual([exitCode, expected]);
});

test("kills the children of a command that exits", async () => {
  const run = await start(request("sleep 100 & echo $!"));
  expect(await run.ended).toMatchObject({ exitCode: 0 });
  await exits(await loggedPid());
});

test("kills the command if its keeper is killed, and reports no exit code", async () => {
  const run = await start(request("echo $$; exec sleep 100"));
  const pid = await loggedPid();
  process.kill(run.identity.pid, "SIGKILL");
  expect(await run.ended).toBeUndefined();
  await exits(pid);
  expect(existsSync(keeperFileOf(runFile))).toBe(false);
});

test("rejects if the command cannot be started", { tags: "main" }, async () => {
  const starting = start({ ...request(""), command: [join(root, "missing")] });
  await expect(starting).rejects.toThrow(SpawnError);
  await expect(starting).rejects.toThrow(/missing ENOENT/);
});

test("exec returns the exit code and output", async () => {
  const result = await host.exec(request("echo no; exit 2"), new AbortController().signal);
  expect(result).toEqual({ exitCode: 2, output: "no\n" });
});

/** Acts as an agent that dies just before or after it confirms the start. */
async function startAndDisconnect(script: string, isConfirmed: boolean): Promise<KeeperRecord> {
  const keeper = fork(join(import.meta.dirname, "portable-keeper.ts"), { detached: true, execArgv: [] });
  keeper.send({ ...request(script), socket: join(root, "keeper.sock") });
  const [record] = await once(keeper, "message");
  if (isConfirmed) await new Promise((resolve) => keeper.send("confirmed", resolve));
  keeper.disconnect();
  return record;
}

test("adopts a run whose agent died, and stops it gracefully", async () => {
  const { mainPid } = await startAndDisconnect('trap "exit 5" TERM; sleep 100 & : >up; wait', true);
  await eventually(() => expect(existsSync(join(root, "up"))).toBe(true));
  const run = (await host.recover(folder)).get(runFile);
  expect(run?.mainProcess()).toBe(mainPid);
  run?.stop({});
  expect(await run?.ended).toMatchObject({ exitCode: 5 });
});

test("leaves no process if the agent dies during the start", async () => {
  await exits((await startAndDisconnect("exec sleep 100", false)).mainPid);
});

test("adopts runs in a moved folder, but not in a copy", async () => {
  await start(request("exec sleep 100"));
  cpSync(folder, join(root, "copy"), { recursive: true });
  expect((await host.recover(join(root, "copy"))).size).toBe(0);
  renameSync(folder, join(root, "moved"));
  expect([...(await host.recover(join(root, "moved"))).keys()]).toEqual([join(root, "moved/pods/uid@game.0")]);
});

test("ignores corrupt records, and stale ones whose pid has been reused", { tags: "main" }, async () => {
  const stale = { runFile, socket: join(root, "gone.sock"), keeperPid: process.pid, mainPid: process.pid };
  for (const text of ["", "{", "null", "{}", JSON.stringify(stale)]) {
    writeFileSync(keeperFileOf(runFile), text);
    expect((await host.recover(folder)).size).toBe(0);
  }
});

test("the next agent can write to a run's input, and send it another signal than SIGTERM", async () => {
  await start({ ...request('trap "exit 7" INT; read line; echo "$line"; while :; do sleep 0.05; done'), stdin: true });
  const adopted = (await host.recover(folder)).get(runFile);
  adopted?.stop({ command: ["save"] });
  await eventually(() => expect(log()).toBe("save\n"));
  adopted?.stop({ signal: "SIGINT" });
  expect(await adopted?.ended).toMatchObject({ exitCode: 7 });
});

test("writes lines to an adopted run, and holds no more for one that does not read", async () => {
  const run = await start({ ...request('read line; echo "got $line"; exec sleep 100'), stdin: true });
  const clock = { ...systemClock, monotonic: () => 100 * systemClock.monotonic() };
  const adopted = (await createPortableProcessHost({ clock }).recover(folder)).get(runFile) as HostProcess;
  await adopted.write(Buffer.from("hello\n"));
  await eventually(() => expect(log()).toBe("got hello\n"));
  const flood = async (): Promise<void> => {
    for (let count = 0; count < 1000; count++) await adopted.write(Buffer.alloc(4096, "\n"));
  };
  await expect(flood()).rejects.toThrow("input has been full");
  run.kill();
  await run.ended;
  await expect(adopted.write(Buffer.from("late\n"))).rejects.toThrow("has exited");
});
