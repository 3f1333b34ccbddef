/**
 * The table of games, against every supervisor that runs without Kubernetes.
 * @module-tag slow
 */
import { once } from "node:events";
import { chmodSync, copyFileSync, mkdirSync, rmSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { failedStop } from "#api/core/container-exit.ts";
import type { RunOrder, RunReport } from "#api/core/supervision.ts";
import { createPortableProcessHost } from "#local-kube/node/process/portable-process-host.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { runnerRoute } from "#sdkserver/runs/runner-route.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { ROOT, STADION, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { IMAGE } from "#tests/process-harness/manifests.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { childrenOf, killAll, processesOf } from "#tests/process-harness/processes.ts";
import { Program } from "#tests/process-harness/program.ts";
import { compileRunner, goVersion } from "../../tools/images/runner.ts";
import { inCluster } from "./in-cluster.ts";
import { type Game, runTable, writeFiles } from "./run-table.ts";

const cluster = useCluster("--no-quick-start");
const programs = join(tmpdir(), `stadion-table-${basename(cluster.home)}`);
/** Another user may be unable to read the checkout. */
const NODE = join(programs, "node");
beforeAll(() => {
  mkdirSync(programs);
  chmodSync(programs, 0o755);
  copyFileSync(process.execPath, NODE);
});
afterAll(() => rmSync(programs, { recursive: true }));

const WRAPPER = [process.execPath, join(ROOT, "dist/wrap.mjs")];
const endOf = (exitCode: number) => failedStop({ exitCode }) ?? ("Clean" as const);
const local = (port: number) => ({ address: "127.0.0.1", port });

async function serveSdk(cleanup: AsyncDisposableStack, listener: RequestListener) {
  const server = cleanup.use(createServer(listener).listen(0, "127.0.0.1"));
  await once(server, "listening");
  return { AGONES_SDK_GRPC_HOST: "127.0.0.1", AGONES_SDK_HTTP_PORT: `${(server.address() as AddressInfo).port}` };
}

function startProgram(game: Game, cleanup: AsyncDisposableStack, supervisor: string[], env: Record<string, string>) {
  const words = [...supervisor, ...game.command];
  const [file = "", ...args] = game.hasTerminal ? ["script", "-qec", `exec ${words.join(" ")}`, "/dev/null"] : words;
  const program = new Program(file, args, { cwd: game.folder, env: { ...env, NODE } });
  cleanup.defer(() => killAll(processesOf(game.folder)));
  const pid = () => (game.hasTerminal ? Number(childrenOf(program.pid)[0]?.pid) : program.pid);
  const end = async () => {
    let code: number | undefined;
    // The output stays open for as long as any process is left.
    void program.ended.then((result) => ({ code } = result));
    await eventually(() => expect(code, program.out + program.err).toBeDefined());
    return endOf(code as number);
  };
  return { program, stop: () => process.kill(pid(), game.containerSignal ?? "SIGTERM"), end };
}

const secondPort = async ({ hasSecondPort }: Game) => hasSecondPort && { STADION_PORT_CAVES: `${await freePort()}` };

describe.runIf(goVersion())("the runner", () => {
  beforeAll(() => compileRunner(join(programs, "runner")), 300_000);
  runTable("runner", async (game, cleanup) => {
    const port = await freePort();
    const [listens, stops] = [Promise.withResolvers<void>(), Promise.withResolvers<RunOrder>()];
    const report = async ({
      run,
      exitCode,
      listening,
      isTerminating,
      gameExited,
      stopStep,
      mayRestart,
      stepsSkipped,
      hasEnded,
      codeUnseen,
    }: RunReport): Promise<RunOrder> => {
      if (run === undefined) return { run: 1, replacements: {}, port, ...game.launch };
      if (listening) listens.resolve();
      if (listening || isTerminating || gameExited || stopStep || mayRestart || stepsSkipped) return "hold";
      if (hasEnded || codeUnseen) return "hold";
      return exitCode === undefined ? stops.promise : "exit";
    };
    const env = { ...(await serveSdk(cleanup, runnerRoute({ report }))), ...(await secondPort(game)) };
    const runner = join(game.folder, "runner");
    copyFileSync(join(programs, "runner"), runner);
    const limits = game.changesUser ? ["setpriv", "--bounding-set=-all,+setuid,+setgid", "--inh-caps=-all"] : [];
    const command = [...limits, runner, "launch", `${game.graceSeconds}`];
    const { stop, end } = startProgram(game, cleanup, command, { ...env, PORT: `${port}` });
    if (game.action !== "load") await listens.promise;
    return { address: local(port), stop: game.containerSignal ? stop : () => stops.resolve("stop"), end };
  });
});

describe("the local cluster", () => {
  runTable("local cluster", inCluster({ flags: `--data-dir ${cluster.dataDir}`, imageOf: () => IMAGE, env: { NODE } }));
});

describe("the process host for macOS and Windows", () => {
  runTable("portable host", async ({ folder, command: [file = "", ...args], launch, graceSeconds }, cleanup) => {
    const port = await freePort();
    const run = await createPortableProcessHost({ clock }).spawn({
      runFile: join(folder, "run"),
      command: [onPath(file) ?? file, ...args],
      environment: { PATH: process.env.PATH ?? "", PORT: `${port}`, NODE },
      workingDirectory: folder,
      stdin: true,
    });
    cleanup.defer(() => run.kill());
    const stop = () => {
      run.stop({
        target: launch?.stopTarget,
        signal: launch?.stopSignal,
        command: launch?.stopCommand,
        port,
        graceMs: graceSeconds * 1000,
      });
      cleanup.defer(clock.after(graceSeconds * 1000, () => run.kill()));
    };
    return { address: local(port), stop, end: async () => endOf((await run.ended)?.exitCode ?? 1) };
  });
});

describe("the wrapper", () => {
  test.runIf(process.platform === "linux").concurrent.for([
    ["notices a dead game", "tail -f /dev/null", "Crashed"],
    [
      "keeps a program that outlives the listener",
      `"$NODE" -e 'setInterval(() => fs.existsSync("over") && setTimeout(process.exit, 7000), 100)'`,
      "Clean",
    ],
  ])("with --ready-on-log, %s", async ([, rest, expected], { expect }) => {
    await using cleanup = new AsyncDisposableStack();
    const script = `(./game --announce; : >over) &\n${rest}`;
    const [folder, port] = [writeFiles({ script }, cleanup), await freePort()];
    const env = { ...(await serveSdk(cleanup, (_, response) => response.end("{}"))), PORT: `${port}` };
    const game = { name: "", script, folder, command: [join(folder, "start")], graceSeconds: 30 };
    const { program, end } = startProgram(game, cleanup, [...WRAPPER, "--ready-on-log=listening", "--"], env);
    await program.prints(/is Ready/);
    await askUdp(local(port), "crash");
    expect(await end()).toBe(expected);
  });

  runTable("wrapper", async (game, cleanup) => {
    const port = await freePort();
    const env = await serveSdk(cleanup, (_, response) => response.end("{}"));
    const { stopTarget, stopSignal, stopCommand = [] } = game.launch ?? {};
    const flags = stopSignal ? [`--stop-signal=${stopSignal}`] : stopCommand.map((line) => `--stop-command=${line}`);
    if (stopTarget) flags.push(`--stop-target=${stopTarget}`);
    const command = [...WRAPPER, "--ready-on-port", ...flags, "--"];
    const started = startProgram(game, cleanup, command, { ...env, ...(await secondPort(game)), PORT: `${port}` });
    if (game.action !== "load") await started.program.prints(/is Ready/);
    return { ...started, address: local(port) };
  });
});

describe("stadion dev", () => {
  /** Resolves with the flags that make `dev` use the fleet. */
  async function emptyFleet(name: string, launch: Game["launch"], args: string[] = []): Promise<string[]> {
    const template = { spec: { containers: [{ name: "game", image: IMAGE, command: ["game"], args }] } };
    const ports = [{ name: "game", portPolicy: "Passthrough" }];
    const spec = { replicas: 0, template: { spec: { launch, ports, template } } };
    const input = JSON.stringify({ apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name }, spec });
    await cluster.stadion("apply -f -", { input });
    return ["--fleet", name];
  }

  test.runIf(process.platform === "linux")("passes on typed lines, and then a wrapper's stop command", async () => {
    await using cleanup = new AsyncDisposableStack();
    const cwd = writeFiles({ script: "./game --console" }, cleanup);
    cleanup.defer(() => killAll(processesOf(cwd)));
    const wrapper = [
      "--ready-on-port",
      "--stop-command=say $(WORD)",
      "--stop-command",
      "quit",
      "--",
      "--stop-command=no",
    ];
    const dev = ["dev", "--name=typed", ...(await emptyFleet("typed", undefined, wrapper)), "--", "./start"];
    const options = { cwd, env: { NODE, WORD: "bye" }, input: "say hello\n" };
    await using program = new Program(process.execPath, [STADION, "--data-dir", cluster.dataDir, ...dev], options);
    await program.prints(/say hello/);
    await cluster.stadion("delete gs typed");
    expect(await program.ended).toMatchObject({ code: 0, out: "say hello\nsay bye\nquit\nsaved\n" });
  });

  runTable("dev", async (game, cleanup) => {
    const name = basename(game.folder).toLowerCase();
    const fleet = game.launch ? await emptyFleet(name, game.launch) : [];
    const port = await freePort();
    const dev = ["dev", "--name", name, ...fleet, "--port", `${port}`, "--"];
    const started = startProgram(game, cleanup, [process.execPath, STADION, "--data-dir", cluster.dataDir, ...dev], {});
    await started.program.prints(/waiting for your game/);
    return { ...started, address: local(port) };
  });
});
