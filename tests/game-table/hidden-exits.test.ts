/**
 * What the runner and the wrapper report of a game that exits by itself below a script, and that the script does not notice its pause.
 * @module-tag slow
 */
import { once } from "node:events";
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { readStat } from "#runtime/proc-files.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { ROOT } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { killAll, processesOf } from "#tests/process-harness/processes.ts";
import { Program } from "#tests/process-harness/program.ts";
import { compileRunner, goVersion } from "../../tools/images/runner.ts";
import { canRun, writeFiles } from "./run-table.ts";
import type { Row } from "./table.ts";

type Supervisor = "runner" | "wrapper";
type Script = Pick<Row, "name" | "script" | "shell" | "init" | "needs"> & { readonly normalExitCode?: number };

const programs = mkdtempSync(join(tmpdir(), "stadion-hidden-"));
beforeAll(() => (goVersion() ? compileRunner(join(programs, "runner")) : undefined), 300_000);
afterAll(() => rmSync(programs, { recursive: true }));

/** Longer than a supervisor needs to pause a script. */
const SIGHTING_MS = 2500;

/** An SDK server that wants the code 198 for every script that has hidden its game's code. */
async function serveSdk(launch: string, cleanup: AsyncDisposableStack) {
  const sdk = { state: "Allocated", isReady: false, isSilent: false };
  const orders: [RegExp, () => string][] = [
    [/runner\?$/, () => `start?${launch}`],
    [/&gameExited/, () => (sdk.state === "Ready" ? "stop" : "hold")],
    [/&hasEnded/, () => (sdk.state === "Shutdown" ? "stop" : "hold")],
    [/&codeUnseen/, () => "stop"],
    [/&exitCode/, () => "exit"],
    [/runner\?/, () => "hold"],
    [/^/, () => JSON.stringify({ status: { state: sdk.state } })],
  ];
  const server = createServer(({ url = "" }, response) => {
    sdk.isReady ||= /^\/ready|&udp=/.test(url);
    if (sdk.isSilent) response.destroy();
    else if (!url.endsWith("?run=1")) response.end(orders.find(([path]) => path.test(url))?.[1]());
  });
  await once(cleanup.use(server.listen(0, "127.0.0.1")), "listening");
  cleanup.defer(() => server.closeAllConnections());
  return { sdk, sdkPort: `${(server.address() as AddressInfo).port}` };
}

async function start(supervisor: Supervisor, row: Script, cleanup: AsyncDisposableStack) {
  const { init = [], normalExitCode } = row;
  const [folder, port] = [writeFiles(row, cleanup), await freePort()];
  const launch = `run=1&port=${port}${normalExitCode ? `&normalExitCode=${normalExitCode}` : ""}`;
  const { sdk, sdkPort } = await serveSdk(launch, cleanup);
  const flags = normalExitCode ? [`--normal-exit-codes=${normalExitCode}`] : [];
  if (supervisor === "runner") copyFileSync(join(programs, "runner"), join(folder, "runner"));
  const [file = "", ...args] =
    supervisor === "runner"
      ? [join(folder, "runner"), "launch", "60"]
      : [process.execPath, join(ROOT, "dist/wrap.mjs"), "--ready-on-port", ...flags, "--"];
  const env = {
    AGONES_SDK_GRPC_HOST: "127.0.0.1",
    AGONES_SDK_HTTP_PORT: sdkPort,
    PORT: `${port}`,
    NODE: process.execPath,
  };
  const program = new Program(file, [...args, ...init, join(folder, "start")], { cwd: folder, env });
  cleanup.defer(() => killAll(processesOf(folder)));
  await eventually(() => expect(sdk.isReady, program.err).toBe(true));
  const ask = (text: string) => eventually(() => askUdp({ address: "127.0.0.1", port }, text));
  const script = (): number => Number(readFileSync(join(folder, "parent"), "utf8"));
  const isPaused = (): boolean => readStat(script())?.state === "T";
  const events = (): string[] => readFileSync(join(folder, "events"), "utf8").split("\n").slice(0, -1);
  return {
    ...{ sdk, program, ask, isPaused, events },
    signalScript: (signal: NodeJS.Signals) => process.kill(script(), signal),
    notes: (...expected: string[]) => eventually(() => expect(events()).toEqual(expected)),
    /** Resolves once the game's parent is paused. */
    paused: () => eventually(() => ask("parent").then(() => expect(isPaused()).toBe(true))),
    code: async () => (await program.ended).code,
  };
}

const STEP = "./game\n./note step";
const BUSYBOX = { init: ["busybox", "sh"], needs: ["busybox"] };

/** The game is asked to exit in one way, and the run ends with `code`. 198 says that the game's own code does not count. */
const EXITS: readonly (Script & { readonly exit: string; readonly code: number; readonly state?: string })[] = [
  { name: "a segmentation fault", script: STEP, exit: "SIGSEGV", code: 139 },
  { name: "an abort below bash", script: STEP, shell: "bash", exit: "SIGABRT", code: 134 },
  { name: "a fault below BusyBox", script: STEP, ...BUSYBOX, exit: "SIGSEGV", code: 139 },
  { name: "a fault below wait", script: "./game & wait\n./note step", exit: "SIGSEGV", code: 139 },
  { name: "a fault below two scripts", script: "./inner\n./note step", exit: "SIGSEGV", code: 139 },
  { name: "a fault below tini", script: STEP, init: ["tini", "-s", "--"], needs: ["tini"], exit: "SIGSEGV", code: 139 },
  { name: "a fault below a script that fails", script: `${STEP}\nexit 7`, exit: "SIGSEGV", code: 7 },
  { name: "a fault without a match", script: STEP, state: "Ready", exit: "SIGSEGV", code: 198 },
  { name: "a fault after Shutdown()", script: STEP, state: "Shutdown", exit: "SIGSEGV", code: 198 },
  { name: "a fault whose code is normal", script: STEP, normalExitCode: 139, exit: "SIGSEGV", code: 198 },
  { name: "a game that kills itself", script: STEP, exit: "SIGKILL", code: 198 },
  { name: "an error code", script: STEP, exit: "crash", code: 198 },
  { name: "the code 139 without a signal", script: STEP, exit: "139", code: 198 },
  { name: "a normal exit", script: STEP, exit: "finish", code: 0 },
];

/** These are never paused. Each notes nothing until its game has exited. */
const WOULD_NOTICE: readonly Script[] = [
  { name: "a trap on CONT", script: `trap './note resumed' CONT\n${STEP}` },
  { name: "job control", script: `set -m\n${STEP}`, shell: "bash" },
  { name: "job control above it", script: "set -m\n./inner\n./note step", shell: "bash" },
  { name: "a trap on CHLD above it", script: "trap 'trap - CHLD; ./note step' CHLD\n./inner & wait" },
  { name: "another child", script: `(sleep 600; :) >/dev/null 2>&1 &\n${STEP}` },
  { name: "work of its own", script: "./game &\nwhile kill -0 $! 2>/dev/null; do /bin/true; done\n./note step" },
];

describe.each(["runner", "wrapper"] as const)("the %s", (supervisor) => {
  const play = (row: Script, steps: (game: Awaited<ReturnType<typeof start>>) => Promise<void>): void =>
    test
      .skipIf(!canRun(row) || (supervisor === "runner" && !goVersion()))
      .concurrent(row.name, { tags: row === EXITS[0] ? [] : ["full"] }, async () => {
        await using cleanup = new AsyncDisposableStack();
        await steps(await start(supervisor, row, cleanup));
      });

  for (const row of EXITS)
    play(row, async (game) => {
      await game.paused();
      game.sdk.state = row.state ?? "Allocated";
      await game.ask(row.exit);
      expect([await game.code(), game.events()]).toEqual([row.code, ["step"]]);
    });

  for (const row of WOULD_NOTICE)
    play({ ...row, name: `a script with ${row.name} is left alone` }, async (game) => {
      await game.ask("parent");
      await sleep(SIGHTING_MS);
      await eventually(() => expect(game.isPaused()).toBe(false));
      expect(game.events()).toEqual([]);
      await game.ask("finish");
      await game.notes("step");
    });

  const RETRIES = "for try in 1 2; do ./note try; ./game; done";
  play({ name: "a loop restarts a crashed game, which then finishes", script: RETRIES }, async (game) => {
    await game.paused();
    await game.ask("SIGSEGV");
    await game.notes("try", "try");
    await game.paused();
    await game.ask("finish");
    expect(await game.code()).toBe(0);
  });

  const UNSEEN = `./game\n./note again\n"$NODE" "$PWD/game.mjs" --loads & sleep 3; kill -KILL $!`;
  for (const exit of ["SIGSEGV", "finish"])
    play({ name: `a restart that never listens replaces the exit by ${exit}`, script: UNSEEN }, async (game) => {
      await game.paused();
      await game.ask(exit);
      expect(await game.code()).toBe(198);
    });

  const UPLOAD = "./game\n./note step\n./upload 3";
  play({ name: "a stop during the step after a normal exit is clean", script: UPLOAD }, async (game) => {
    await game.paused();
    await sleep(SIGHTING_MS);
    await game.ask("finish");
    await game.notes("step");
    game.program.signal("SIGTERM");
    expect([await game.code(), game.events()]).toEqual([0, ["step", "uploaded"]]);
  });

  const TRAPS = "trap './note signal' USR1\n./game &\nuntil wait $!; do kill -0 $! || break; done";
  for (const shell of ["sh", "bash"] as const)
    play({ name: `a paused ${shell} runs its trap for each signal`, script: TRAPS, shell }, async (game) => {
      await game.paused();
      game.signalScript("SIGUSR1");
      await game.notes("signal");
      await game.paused();
      game.program.signal("SIGUSR1");
      await game.notes("signal", "signal");
      await game.paused();
      await game.ask("SIGSEGV");
      expect(await game.code()).toBe(139);
    });

  play({ name: "a script that someone else pauses stays paused", script: STEP }, async (game) => {
    await game.paused();
    game.signalScript("SIGSTOP");
    await game.ask("finish");
    await sleep(1000);
    expect([game.isPaused(), game.events()]).toEqual([true, []]);
    game.signalScript("SIGCONT");
    await game.notes("step");
  });

  const HIDES_SAVE = "trap 'kill $!; wait; exit 0' TERM\n./game --code=1 & wait";
  play({ name: "a stop is not clean because the SDK server is silent", script: HIDES_SAVE }, async (game) => {
    await (supervisor === "wrapper" ? game.program.prints(/is Ready/) : game.paused());
    game.sdk.isSilent = true;
    game.program.signal("SIGTERM");
    expect(await game.code()).toBe(198);
  });

  // The runner's death ends its container.
  if (supervisor === "wrapper")
    play({ name: "a script goes on if the wrapper is killed", script: STEP }, async (game) => {
      await game.paused();
      process.kill(game.program.pid, "SIGKILL");
      await eventually(() => expect(game.isPaused()).toBe(false));
      await game.ask("finish");
      await game.notes("step");
    });
});
