/**
 * The exit code of the wrapper and the runner if a start script ends with `kill 0`.
 *
 * @module-tag slow
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { EXIT_CODE_LOST } from "#api/core/container-exit.ts";
import { ROOT } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { canRun, root, useRunner } from "./runner-pod.ts";

/** It exits at SIGUSR2. */
const GAME = `"${process.execPath}" -e 'process.on("SIGUSR2", () => process.exit(3)); net.createServer().listen(process.env.GAME_PORT, "127.0.0.1", () => console.log("up", process.pid, process.ppid))'`;
const KILLS_GROUP = `sleep 600 & ${GAME}; kill 0`;

type Action = (pids: { game: number; script: number; supervisor: number }) => void;
const exitGame: Action = ({ game }) => process.kill(game, "SIGUSR2");
const terminate =
  (who: "game" | "script" | "supervisor"): Action =>
  (pids) =>
    process.kill(pids[who]);

/** Plays the SDK server of a match. Returns the supervisor's exit code, and whether it called Shutdown. */
async function play(command: (port: number) => readonly string[], order: string, action: Action) {
  const [port, calls] = [await freePort(), [] as string[]];
  await using sdk = createServer(({ url = "" }, response) => {
    calls.push(url);
    if (url.endsWith("/runner?")) response.end(`start?port=${port}&${order}`);
    else if (url.includes("exitCode=")) response.end("exit");
    else if (url.startsWith("/stadion")) response.end(/tcp=|codeUnseen/.test(url) ? "hold" : "wait");
    else response.end('{"status":{"state":"Allocated"}}');
  }).listen(0, "127.0.0.1");
  await once(sdk, "listening");
  const [file = "", ...args] = command(port);
  const AGONES_SDK_HTTP_PORT = `${(sdk.address() as AddressInfo).port}`;
  const env = { PATH: process.env.PATH, GAME_PORT: `${port}`, AGONES_SDK_GRPC_HOST: "127.0.0.1", AGONES_SDK_HTTP_PORT };
  const child = spawn(file, args, { env, detached: true, stdio: ["ignore", "pipe", "ignore"] });
  const exited = once(child, "exit");
  onTestFinished(() => void child.kill());
  const [, game = 0, script = 0] = String(await once(child.stdout, "data"))
    .split(" ")
    .map(Number);
  await eventually(() => expect(calls.join()).toMatch(/\/ready|tcp=/));
  onTestFinished(() => {
    try {
      process.kill(game, "SIGKILL");
    } catch {
      // It has exited.
    }
  });
  action({ game, script, supervisor: child.pid as number });
  const [code] = await exited;
  return [code, calls.includes("/shutdown")];
}

describe.runIf(process.platform === "linux")("the wrapper", () => {
  const ON_LOG = "--ready-on-log=up";
  const ON_PORT = "--protocol=TCP --ready-on-port=PORT";
  test.each<[string, string, string, Action, number]>([
    ["kill 0 without a known port", ON_LOG, KILLS_GROUP, exitGame, EXIT_CODE_LOST],
    ["kill 0 in a trap", `${ON_PORT} --stop-target=Command`, `trap 'kill 0' EXIT; ${GAME}`, exitGame, EXIT_CODE_LOST],
    ["kill 0 in its own group", `${ON_PORT} --stop-signal=SIGINT`, KILLS_GROUP, exitGame, EXIT_CODE_LOST],
    ["a script that is killed above its game", ON_PORT, KILLS_GROUP, terminate("script"), 143],
    ["a stop from outside", ON_LOG, `${GAME}; exit $?`, terminate("supervisor"), 143],
    ["a script that passes its game's code on", ON_PORT, `${GAME}; exit $?`, terminate("game"), 143],
    ["a game without a script", ON_LOG, `exec ${GAME}`, terminate("game"), 143],
  ])("calls no Shutdown after %s", async (_, flags, script, action, code) => {
    const wrapper = [process.execPath, join(ROOT, "dist/wrap.mjs")];
    const command = (port: number) => [
      ...wrapper,
      ...flags.replace("PORT", `${port}`).split(" "),
      "--",
      "bash",
      "-c",
      script,
    ];
    expect(await play(command, "", action)).toEqual([code, false]);
  });
});

describe.runIf(canRun)("the runner", () => {
  useRunner();
  test.each<[string, string, string, Action, number]>([
    ["kill 0", "", KILLS_GROUP, exitGame, EXIT_CODE_LOST],
    ["kill 0 in a trap", "stopTarget=Command", `trap 'kill 0' EXIT; ${GAME}`, exitGame, EXIT_CODE_LOST],
    ["kill 0 with 143 as a normal code", "normalExitCode=143", KILLS_GROUP, exitGame, 0],
    ["a script that is killed above its game", "", KILLS_GROUP, terminate("script"), 143],
    ["a script that passes its game's code on", "", `${GAME}; exit $?`, terminate("game"), 143],
    ["a game without a script", "", `exec ${GAME}`, terminate("game"), 143],
  ])("reports %s", async (_, order, script, action, code) => {
    const command = () => [join(root, "runner"), "launch", "30", "bash", "-c", script];
    expect(await play(command, order, action)).toEqual([code, false]);
  });
});
