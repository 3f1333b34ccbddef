/** The wrapped game's process: its standard streams, the signals that it gets, and whether its exit was expected. */
import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, fstatSync } from "node:fs";
import { Socket } from "node:net";
import { constants } from "node:os";
import type { Readable, Writable } from "node:stream";
import { isatty } from "node:tty";
import { EXIT_CODE_LOST } from "#api/core/container-exit.ts";
import { systemClock } from "#runtime/clock.ts";
import { nameOf, type ProcessIdentity } from "#runtime/proc-files.ts";
import type { ProcessFamily } from "#runtime/socket-owner.ts";
import { ChildGame } from "#supervision/child-game.ts";
import { childrenOf, isGone } from "#supervision/process-tree.ts";
import {
  ASSUMED_GRACE_MS,
  declaredPortsIn,
  exitCodeAfter,
  isGameCodeUnseen,
  pollUntil,
  REACTION_MS,
} from "#supervision/stop-request.ts";
import {
  GAME_LOST,
  GAME_LOST_CODE,
  GAME_LOST_GRACE_MS,
  type Sighting,
  sightGame,
  untilGameIsLost,
  untilOnlyScriptsRun,
} from "#supervision/watch-game.ts";
import type { WrapperOptions } from "./options.ts";
import { addToInput, copyInput, openPipes } from "./pipes.ts";
import { hasEndedItself, isLauncher } from "./script-exit.ts";
import { isInMatch, type SdkReporter } from "./sdk-reporter.ts";

const SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"] as const;
/** How long to wait for output after the exit. A background process may keep the pipes open indefinitely. */
const OUTPUT_TIMEOUT_MS = 1_000;
/**
 * How much output is read after the exit, which is more than a pipe and its stream hold. Beyond this, output after the
 * exit comes from a background process.
 */
const MAX_REMAINING_BYTES = 2 * 1024 * 1024;

/** How long a crash below a script waits to hear whether a match is running. An SDK server can restart in that time. */
const MATCH_QUESTION_MS = 6_000;
const RETRY_MS = 250;

export interface GameExit {
  /** 128 + n for signal n, as in a shell and in a container's status. */
  readonly code: number;
  readonly signal: NodeJS.Signals | null;
  /** `Completed` is code 0 or a normal exit code. `Stopped` follows a request to stop, and `Drained` means that the drain signal ended the game. */
  readonly cause: "Completed" | "Stopped" | "Drained" | "Crashed";
  /** The game below a script had exited before the request to stop, which a script's `kill 0` sends too. */
  readonly hadExited?: boolean;
  /** The code is what the stop has concluded, and not the command's. */
  readonly isCorrected?: true;
}

type Streams = Pick<ChildProcess, "stdin" | "stdout" | "stderr">;
type Log = (message: string) => void;

export class GameProcess {
  readonly exited: Promise<GameExit>;
  /** The game's standard output and error, if they are needed for `readyOnLog`. */
  readonly output: readonly Readable[];
  readonly family: ProcessFamily;
  readonly #game: ChildGame;
  readonly #options: WrapperOptions;
  readonly #sdk: SdkReporter;
  readonly #log: Log;
  readonly #write: (text: string) => void;
  readonly #closed: Promise<unknown>;
  /** The signals that have asked the game to stop. Empty after a stop command, and `undefined` before any request. */
  #stopSignals: NodeJS.Signals[] | undefined;
  readonly #stopping = new AbortController();
  /** The processes that listen on the game's port, if a script has started them. */
  #seen: readonly ProcessIdentity[] | undefined;
  #sighting: Sighting | undefined;
  #hadExited = false;
  #isLauncher = false;
  /** Decided at the first request to stop. */
  #hasEndedItself: boolean | undefined;
  #isLost = false;
  #wasWarned = false;

  /** Rejects with the system error if the program cannot start. */
  static async start(
    [file = "", ...args]: readonly string[],
    options: WrapperOptions,
    sdk: SdkReporter,
    log: Log,
  ): Promise<GameProcess> {
    // A game with a console quits, or spins, at the end of its input.
    const hasInput = Boolean(options.stopCommand) || isNullDevice(0);
    const hasOutput = Boolean(options.readyOnLog);
    const pipes = openPipes(Number(hasInput) + 2 * Number(hasOutput));
    const input = hasInput ? pipes.shift() : undefined;
    const [out, err] = pipes;
    const output = hasOutput ? "pipe" : "inherit";
    const id = randomUUID();
    // Until the real handlers exist, a signal must not end the wrapper and leave the game behind. They still receive it.
    // Any earlier, and a signal to the process group would be ignored while there is no game to receive it.
    for (const name of SIGNALS) process.on(name, () => {});
    const child = spawn(file, args, {
      stdio: [input?.read ?? (hasInput ? "pipe" : "inherit"), out?.write ?? output, err?.write ?? output],
      env: { ...process.env, STADION_WRAP_ID: id },
      detached: hasOwnGroup(options),
    });
    for (const descriptor of [input?.read, out?.write, err?.write]) if (descriptor !== undefined) closeSync(descriptor);
    await once(child, "spawn");
    const streams = {
      stdin: input ? new Socket({ fd: input.write, readable: false }) : child.stdin,
      stdout: out ? new Socket({ fd: out.read, writable: false }) : child.stdout,
      stderr: err ? new Socket({ fd: err.read, writable: false }) : child.stderr,
    };
    return new GameProcess(child, streams, id, options, sdk, log);
  }

  private constructor(
    child: ChildProcess,
    streams: Streams,
    id: string,
    options: WrapperOptions,
    sdk: SdkReporter,
    log: Log,
  ) {
    const { stdin, stdout, stderr } = streams;
    if (!stdin) this.#write = addToInput;
    else this.#write = options.stopCommand ? copyInput(stdin, child) : (text) => stdin.write(text);
    this.#game = new ChildGame(child, {
      marker: ["STADION_WRAP_ID", id],
      port: typeof options.readyOnPort === "number" ? options.readyOnPort : Number(process.env.PORT),
      target: options.stopTarget,
      watchesOwnExit: true,
      declaredPorts: declaredPortsIn(process.env),
      onStep: (line) => sdk.reportStopStep(line),
      onWarning: (warning) => sdk.warn(warning),
      hasMatchEnded: () => sdk.hasMatchEnded(),
      clock: systemClock,
      log,
      write: this.#write,
    });
    this.#options = options;
    this.#sdk = sdk;
    this.#log = log;
    this.family = { pid: child.pid as number, variable: `STADION_WRAP_ID=${id}`, adopter: process.pid };
    child.on("error", (error) => log(error.message));
    stdin?.on("error", () => {});
    this.exited = new Promise((resolve) =>
      child.once("exit", async (code, signal) => {
        // After `kill 0`, a busy machine can report the script's exit before the wrapper's own signal.
        if (signal === "SIGTERM" && this.#isLauncher && !this.#seen && !this.isStopping && !hasOwnGroup(options))
          await pollUntil(() => this.isStopping, systemClock, REACTION_MS);
        const exit = this.#exit(code, signal);
        this.#stopping.abort();
        // The game may still be saving after its launcher has exited.
        await this.#game.finish();
        stdin?.destroy();
        if (exit.code === 0) await this.#revealCrash();
        const corrected = exitCodeAfter(exit.code, this.#game.verdict);
        resolve(corrected === exit.code ? exit : { ...this.#exit(corrected, null), isCorrected: true });
      }),
    );
    if (hasOwnGroup(options)) killGroupWithWrapper(child, this.exited);
    this.output = [...copyOutput(stdout, process.stdout), ...copyOutput(stderr, process.stderr)];
    this.#closed = Promise.allSettled(this.output.map((pipe) => once(pipe, "close")));
    for (const name of SIGNALS) process.on(name, () => this.#handle(name));
  }

  /** True once the game has been asked to stop. */
  get isStopping(): boolean {
    return this.#stopSignals !== undefined;
  }

  /** Aborts when the game is asked to stop, or its command exits. */
  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  /** After the exit: the game's own code, if a stop has seen it below a script, or if it has crashed there. */
  get gameCode(): number | undefined {
    return this.#game.verdict.gameCode;
  }

  /** After the exit: whether there is no stop target, and a script has hidden the game's own code. */
  get isCodeUnseen(): boolean {
    if (this.#options.stopTarget || this.#game.ownExit?.hasSucceeded) return false;
    return isGameCodeUnseen(this.#game.verdict, this.#game.seen, this.#sighting);
  }

  /** Call before the server is reported as ready. */
  noteReady(): void {
    this.#isLauncher = isLauncher(this.family.pid);
  }

  /** Sends the drain signal, unless the game is already stopping. Returns whether it was sent. */
  warn(): boolean {
    if (this.#stopSignals || !this.#options.drainSignal) return false;
    this.#wasWarned = true;
    return this.#game.pass(this.#options.drainSignal);
  }

  /** From now on, the game counts as crashed if the process that listens on the port exits below a script that lives on. */
  async watch(port: number, signal: AbortSignal): Promise<void> {
    if (this.#options.stopTarget === "Command") return;
    const options = {
      isInMatch: () => this.#sdk.isAllocated(signal),
      // Without the flag, the port is only a guess, and its listener may not be the game.
      onGameExited: this.#options.readyOnPort ? () => this.#sdk.reportGameExit(signal) : undefined,
      onGameSeen: (games: readonly ProcessIdentity[]) => {
        this.#seen = games;
        this.#game.ownExit?.follow(games);
      },
      tree: this.#game,
      port,
      graceMs: ASSUMED_GRACE_MS,
      clock: systemClock,
      signal: AbortSignal.any([signal, this.stopping]),
      write: this.#write,
    };
    const sighting = await sightGame(options);
    this.#sighting = sighting;
    const fail = (): void => {
      if (this.isStopping) return;
      this.#isLost = true;
      this.#log(GAME_LOST);
      this.#game.stop({ target: undefined, isQuiet: true });
      void this.exited.then(systemClock.after(GAME_LOST_GRACE_MS, () => void this.#game.kill()));
    };
    if (!this.#options.readyOnPort)
      untilOnlyScriptsRun(sighting, options).then(
        (isLost) => isLost && fail(),
        () => {},
      );
    else if (sighting) untilGameIsLost(sighting, options).then(fail, () => {});
  }

  /** After the exit, resolves once the remaining output has been copied. */
  async flush(): Promise<void> {
    for (const pipe of this.output) readRemainder(pipe);
    const cancel = systemClock.after(OUTPUT_TIMEOUT_MS, () => {
      for (const pipe of this.output) pipe.destroy();
    });
    await this.#closed;
    cancel();
    // The game's last line may be unfinished.
    if (this.#game.steps.length > 0) console.error();
    for (const line of this.#game.steps) this.#log(line);
    await this.#sdk.flush();
  }

  /** Overrules a script's code 0 if a fault has killed its game, and the match is still running. */
  async #revealCrash(): Promise<void> {
    const code = this.#game.ownExit?.faultCode;
    if (!code || this.isStopping || this.#options.normalExitCodes?.includes(code)) return;
    const patience = AbortSignal.timeout(MATCH_QUESTION_MS);
    const read = () => this.#sdk.gameServer(patience).catch(() => undefined);
    let server = await read();
    while (!server && !patience.aborted) server = await systemClock.sleep(RETRY_MS).then(read);
    if (server && isInMatch(server)) this.#game.verdict = { gameCode: code, killedWith: code };
  }

  #handle(signal: NodeJS.Signals): void {
    const isStop = signal === "SIGTERM" || signal === "SIGINT";
    // In a terminal, SIGQUIT is the way out of a stop that hangs. A JVM prints its threads. Otherwise it can be an image's STOPSIGNAL.
    const mayBeStop = isStop || (signal === "SIGQUIT" && !isInTerminal() && !runsJava(this.family.pid));
    if (mayBeStop && !this.isStopping) this.#hadExited = this.#seen?.every(isGone) ?? false;
    if (mayBeStop) this.#hasEndedItself ??= hasEndedItself(this.family.pid, this.#seen);
    if (mayBeStop && hasCustomStop(this.#options)) {
      this.#stop();
      return;
    }
    if (isStop) {
      this.#stopSignals = [...(this.#stopSignals ?? []), signal];
      this.#stopping.abort();
    }
    // Ctrl-C reaches the whole process group. Many games treat a second signal as "quit without saving".
    if (signal === "SIGINT" && isInTerminal()) this.#game.notice(signal);
    else if (isStop) this.#game.stop({ signal });
    else if (!mayBeStop || !this.#game.stop({ signal })) this.#game.pass(signal);
  }

  /** Acts only once: npm repeats Ctrl-C. */
  #stop(): void {
    if (this.#stopSignals) return;
    const { stopSignal, stopCommand = [] } = this.#options;
    this.#stopSignals = stopSignal ? [stopSignal] : [];
    this.#stopping.abort();
    // The command is not logged, because it may contain a password.
    this.#log(`stopping the game with ${stopSignal ?? "its stop command"}`);
    this.#game.stop({ signal: stopSignal, command: stopCommand });
  }

  #exit(status: number | null, signal: NodeJS.Signals | null): GameExit {
    if (this.#isLost) return { code: GAME_LOST_CODE, signal: null, cause: "Crashed" };
    const code = status ?? codeOf(signal ?? "SIGKILL");
    const { drainSignal, normalExitCodes } = this.#options;
    if (code === 0 || normalExitCodes?.includes(code)) return { code, signal, cause: "Completed" };
    if (signal === "SIGTERM" && this.#isLauncher && !this.#hadExited) {
      // Without a signal to the wrapper, only the game's exit or a separate group suggests `kill 0`.
      if (this.#seen || hasOwnGroup(this.#options))
        this.#hasEndedItself ??= hasEndedItself(this.family.pid, this.#seen);
      if (this.#hasEndedItself) return { code: EXIT_CODE_LOST, signal, cause: this.isStopping ? "Stopped" : "Crashed" };
    }
    if (this.#stopSignals && (!signal || ["SIGTERM", ...this.#stopSignals].includes(signal)))
      return { code, signal, cause: "Stopped", hadExited: this.#hadExited };
    // A start script or a JVM reports the signal as an exit code.
    const isDrained = this.#wasWarned && drainSignal && code === codeOf(drainSignal);
    return { code, signal, cause: isDrained ? "Drained" : "Crashed" };
  }
}

const codeOf = (signal: NodeJS.Signals): number => 128 + constants.signals[signal];

const hasCustomStop = ({ stopSignal, stopCommand }: WrapperOptions): boolean => Boolean(stopSignal ?? stopCommand);

/** To replace a signal that is sent to the wrapper's whole process group, the game must be outside that group. */
const hasOwnGroup = (options: WrapperOptions): boolean =>
  hasCustomStop(options) && process.pid !== 1 && process.platform !== "win32";

const runsJava = (pid: number): boolean => nameOf(pid) === "java" || childrenOf(pid).some(runsJava);

const isInTerminal = (): boolean => process.pid !== 1 && isatty(0);

/**
 * SIGKILL for the wrapper's group misses a game that has its own. A shell outside both groups kills the game's group when
 * its input closes, which happens when the game exits or the wrapper dies. An image without a shell needs none, because
 * its processes end with the container.
 */
function killGroupWithWrapper(game: ChildProcess, exited: Promise<unknown>): void {
  const watchdog = spawn("/bin/sh", ["-c", 'read -r _; kill -s KILL -- "-$0"', String(game.pid)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  watchdog.on("error", () => {});
  void exited.then(() => watchdog.stdin?.destroy());
}

function isNullDevice(descriptor: number): boolean {
  return !isatty(descriptor) && fstatSync(descriptor).isCharacterDevice();
}

/** If the destination fails, as on a full disk, output is discarded so that the game never blocks on it. */
function copyOutput(from: Readable | null, to: Writable): Readable[] {
  from?.pipe(to, { end: false });
  to.on("error", () => from?.unpipe(to).resume());
  return from ? [from] : [];
}

/** Ignores back pressure, so that a slow reader of the log does not cost the game's last lines. */
function readRemainder(pipe: Readable): void {
  let bytes = 0;
  pipe.resume().on("data", (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes < MAX_REMAINING_BYTES) pipe.resume();
  });
}
