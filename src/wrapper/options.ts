/** The wrapper's command line, shared by `wrap.mjs`, `stadion wrap` and `stadion run`. */
import { constants } from "node:os";
import { type Command, InvalidArgumentError, Option } from "commander";
import { STOP_TARGETS, type StopTarget } from "#api/core/supervision.ts";
import { acceptAnyCase } from "#runtime/any-case.ts";

export interface WrapperOptions {
  readonly readyOnLog?: RegExp;
  /** `true` means the port in the PORT variable. */
  readonly readyOnPort?: number | true;
  readonly protocol: "UDP" | "TCP" | "TCPUDP";
  readonly stopTarget?: StopTarget;
  readonly stopSignal?: NodeJS.Signals;
  /** Lines for the game's standard input. */
  readonly stopCommand?: readonly string[];
  readonly drainSignal?: NodeJS.Signals;
  /** Exit codes that mean the same as 0. */
  readonly normalExitCodes?: readonly number[];
  /** A shell command that prints the number of players. */
  readonly playersCommand?: string;
  readonly maxEmptySeconds?: number;
  readonly maxSilentSeconds?: number;
}

/** The counter that gets the answers of `--players-command`, if the server has it. */
export const PLAYERS_COUNTER = "players";

export const isPort = (text: string): boolean => /^[1-9]\d*$/.test(text) && Number(text) <= 65_535;

function parsePort(text: string): number {
  if (!isPort(text)) throw new InvalidArgumentError("It must be a port from 1 to 65535. Put -- before the command.");
  return Number(text);
}

function parsePattern(text: string): RegExp {
  if (text === "") throw new InvalidArgumentError("It must not be empty.");
  try {
    return new RegExp(text);
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}.`);
  }
}

function parseCommand(text: string): string {
  if (text.trim() === "") throw new InvalidArgumentError("It must not be empty.");
  return text;
}

const MAX_SECONDS = 2 ** 31 - 1;

function parseSeconds(text: string): number {
  if (!/^[1-9]\d*$/.test(text) || Number(text) > MAX_SECONDS)
    throw new InvalidArgumentError(`It must be a whole number from 1 to ${MAX_SECONDS}.`);
  return Number(text);
}

/** Accepts `SIGINT`, `INT` and `int`. */
export const signalName = (text: string): string => `SIG${text.toUpperCase().replace(/^SIG/, "")}`;

function parseSignal(text: string): NodeJS.Signals {
  if (process.platform === "win32") throw new InvalidArgumentError("Windows has no signals.");
  const name = signalName(text);
  if (!Object.hasOwn(constants.signals, name) || name === "SIGKILL" || name === "SIGSTOP")
    throw new InvalidArgumentError("It must name a signal that a game can handle, such as SIGINT or SIGUSR1.");
  return name as NodeJS.Signals;
}

function addLine(text: string, lines: readonly string[] = []): string[] {
  if (text === "" || /[\r\n]/.test(text))
    throw new InvalidArgumentError("It must be one line of text. Repeat the flag for more lines.");
  return [...lines, text];
}

/** The highest exit code. Codes have 32 bits on Windows. */
const MAX_EXIT_CODE = process.platform === "win32" ? 2 ** 32 - 1 : 255;

/** Sorted, so that another order does not replace a fleet's servers. */
function addExitCodes(text: string, codes: readonly number[] = []): number[] {
  const added = text.split(",");
  if (!added.every((code) => /^\d+$/.test(code.trim()) && Number(code) <= MAX_EXIT_CODE))
    throw new InvalidArgumentError(`It must list exit codes from 0 to ${MAX_EXIT_CODE}, such as 1 or 1,255.`);
  return [...new Set([...codes, ...added.map(Number)])].sort((a, b) => a - b);
}

export const stopTargetOption = (): Option =>
  new Option(
    "--stop-target <target>",
    "who gets the stop signal: the command, or the game that holds the port; guessed by default",
  ).choices(STOP_TARGETS);

export function addWrapperOptions(command: Command): Command {
  return command
    .addOption(
      new Option("--protocol <protocol>", "protocol of the game's port")
        .choices(["UDP", "TCP", "TCPUDP"])
        .default("UDP"),
    )
    .addOption(stopTargetOption())
    .optionsGroup("A game without an SDK:")
    .option(
      "--ready-on-log <pattern>",
      "mark the server Ready when a line of its output matches this regular expression",
      parsePattern,
    )
    .option("--ready-on-port [port]", "mark the server Ready when it listens on this port; PORT by default", parsePort)
    .option("--stop-signal <signal>", "stop the game with this signal instead of SIGTERM", parseSignal)
    .addOption(
      new Option("--stop-command <line>", "stop the game by writing this line to its standard input; repeatable")
        .argParser(addLine)
        .conflicts("stopSignal"),
    )
    .option("--drain-signal <signal>", "send this signal when the server is asked to finish its match", parseSignal)
    .option("--normal-exit-codes <codes>", "exit codes besides 0 that are not crashes, such as 1,255", addExitCodes)
    .optionsGroup("Counting its players:")
    .option(
      "--players-command <command>",
      "preview: a shell command that prints the number of players; runs every 5 seconds",
      parseCommand,
    )
    .option("--max-empty-seconds <seconds>", "preview: end a match that has had no players for this long", parseSeconds)
    .option("--max-silent-seconds <seconds>", "preview: fail a game that has not answered for this long", parseSeconds)
    .hook("preAction", () => {
      const options = command.opts<WrapperOptions>();
      const { readyOnLog, readyOnPort, protocol } = options;
      if ((options.maxEmptySeconds ?? options.maxSilentSeconds) && !options.playersCommand)
        command.error(`error: --max-${options.maxEmptySeconds ? "empty" : "silent"}-seconds needs --players-command`);
      const [flag] = wrapperFlags(options);
      if (flag && !readyOnLog && !readyOnPort)
        command.error(
          `error: ${flag.split("=")[0]} is for games without an SDK: also give --ready-on-log or --ready-on-port`,
        );
      if (readyOnPort && protocol !== "TCP" && process.platform !== "linux")
        command.error(`error: --ready-on-port with --protocol ${protocol} works only on Linux: use --ready-on-log`);
    });
}

/** The flags that pass `options` to the wrapper. Empty if the game needs no wrapper. */
export function wrapperFlags(options: WrapperOptions): string[] {
  const { readyOnLog, readyOnPort, protocol, stopSignal, stopCommand = [], drainSignal, normalExitCodes } = options;
  const flags = readyOnLog ? [`--ready-on-log=${readyOnLog.source}`] : [];
  if (readyOnPort)
    flags.push(readyOnPort === true ? "--ready-on-port" : `--ready-on-port=${readyOnPort}`, `--protocol=${protocol}`);
  // A game with an SDK needs no wrapper for this one, and gets `launch.stopTarget`.
  if (options.stopTarget && flags.length > 0) flags.push(`--stop-target=${options.stopTarget}`);
  if (stopSignal) flags.push(`--stop-signal=${stopSignal}`);
  flags.push(...stopCommand.map((line) => `--stop-command=${line}`));
  if (drainSignal) flags.push(`--drain-signal=${drainSignal}`);
  if (normalExitCodes) flags.push(`--normal-exit-codes=${normalExitCodes.join(",")}`);
  if (options.playersCommand) flags.push(`--players-command=${options.playersCommand}`);
  if (options.maxEmptySeconds) flags.push(`--max-empty-seconds=${options.maxEmptySeconds}`);
  if (options.maxSilentSeconds) flags.push(`--max-silent-seconds=${options.maxSilentSeconds}`);
  return flags;
}

/** Adds everything but the action. */
export function defineWrapCommand(command: Command): Command {
  return acceptAnyCase(addWrapperOptions(command))
    .description("run a game that has no SDK, and call Ready, Health and Shutdown for it")
    .argument("<command...>", "program and arguments, after --")
    .hook("preAction", () => {
      const { readyOnLog, readyOnPort } = command.opts<WrapperOptions>();
      if (!readyOnLog && !readyOnPort) command.error("error: give --ready-on-log, --ready-on-port or both");
      const { PORT = "", AGONES_SDK_HTTP_PORT: sdkPort } = process.env;
      if (readyOnPort === true && !isPort(PORT))
        command.error(`error: --ready-on-port needs a port, or PORT set to one; PORT is "${PORT}"`);
      if (sdkPort && !isPort(sdkPort))
        command.error(`error: AGONES_SDK_HTTP_PORT must be a port from 1 to 65535, got "${sdkPort}"`);
    });
}
