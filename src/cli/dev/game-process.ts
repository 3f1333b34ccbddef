/** Runs a game, or its debugger, in the foreground of the terminal. */
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync } from "node:fs";
import { Socket } from "node:net";
import { StadionError } from "#operations/errors.ts";
import { type Clock, systemClock } from "#runtime/clock.ts";
import { exitCodeOf } from "#runtime/processes.ts";
import { missingInterpreter } from "#runtime/program-path.ts";
import { ChildGame } from "#supervision/child-game.ts";
import { ASSUMED_GRACE_MS, declaredPortsIn, type StopRequest } from "#supervision/stop-request.ts";
import { copyInput, openPipes } from "#wrapper/pipes.ts";

export interface GameProcessOptions {
  /** An absolute path, and arguments. */
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** Default SIGTERM. */
  readonly stop?: StopRequest;
  /** A terminal sends Ctrl-C to the game itself. */
  readonly isTerminal: boolean;
  readonly divertSignals: (handler: (signal: NodeJS.Signals) => void) => () => void;
  /** Resolves when the GameServer is being deleted. The game is then stopped. */
  readonly over: Promise<void>;
  /** Prints a message for the user. */
  readonly report: (text: string) => void;
  /** Times the presses of Ctrl-C. */
  readonly clock: Clock;
}

/** This many presses of Ctrl-C within `PRESSED_MS` kill the game. */
const PRESSES = 3;
const PRESSED_MS = 3_000;
/** A second SIGINT within this time is the same key press, forwarded by npm. */
const SAME_PRESS_MS = 100;

/** Resolves with the exit code, or 128 + n for signal n. Rejects with `StadionError` if the game cannot start. */
export async function runGame(options: GameProcessOptions): Promise<number> {
  const { command, env, stop = {}, isTerminal, divertSignals, over, report, clock } = options;
  const [file = "", ...args] = command;
  const id = randomUUID();
  // Only a stop command takes the terminal's input away from the game.
  const hasConsole = Boolean(stop.command?.length);
  const [pipe] = openPipes(Number(hasConsole));
  const child = spawn(file, args, {
    stdio: [pipe?.read ?? (hasConsole ? "pipe" : "inherit"), "inherit", "inherit"],
    env: { ...env, STADION_DEV_ID: id },
  });
  if (pipe) closeSync(pipe.read);
  const input = pipe ? new Socket({ fd: pipe.write, readable: false }) : child.stdin;
  input?.on("error", () => {});
  const game = new ChildGame(child, {
    marker: ["STADION_DEV_ID", id],
    target: stop.target,
    port: Number(env.PORT),
    declaredPorts: declaredPortsIn(env),
    clock: systemClock,
    log: report,
    ...(input && { write: copyInput(input, child) }),
  });
  let cancelSignal: (() => void) | undefined;
  const askToStop = (): void => {
    // A build tool or a debugger may not pass its input on.
    if (game.stop(stop) && hasConsole) cancelSignal = clock.after(ASSUMED_GRACE_MS, () => game.stop({}));
  };
  let wasStopped = false;
  void over.then(() => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    report("its GameServer is gone: stopping the game");
    wasStopped = true;
    askToStop();
  });
  const presses: number[] = [];
  const restoreSignals = divertSignals((signal) => {
    if (signal !== "SIGINT") {
      askToStop();
      return;
    }
    const now = clock.monotonic();
    const isSame = now - (presses.at(-1) ?? Number.NEGATIVE_INFINITY) <= SAME_PRESS_MS;
    if (!isSame) presses.push(now);
    const [first = now] = presses.slice(-PRESSES);
    if (presses.length >= PRESSES && now - first <= PRESSED_MS) void game.kill();
    else if (isTerminal) game.notice(signal);
    else if (!isSame && !game.stop({ signal })) game.pass(signal);
  });
  try {
    const [code, signal] = (await once(child, "exit")) as [number | null, NodeJS.Signals | null];
    await game.finish();
    // The game's last line may be unfinished.
    if (game.steps.length > 0) process.stderr.write("\n");
    for (const line of game.steps) report(line);
    // Windows has no signals, and gives a terminated process the exit code 1.
    const wasKilled = code === null || (process.platform === "win32" && code === 1);
    return wasStopped && wasKilled ? 0 : exitCodeOf(code, signal);
  } catch (cause) {
    const why = (await missingInterpreter(file)) ?? `${file} cannot be started: ${(cause as Error).message}`;
    throw new StadionError("Usage", why, { cause });
  } finally {
    cancelSignal?.();
    input?.destroy();
    restoreSignals();
  }
}
