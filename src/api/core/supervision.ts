/** How a runner, or the local node agent in its place, lets the SDK server decide when the game's process stops and starts again. */
import type { KubeObject } from "../meta/object.ts";

/** On a Pod without a runner: the container for which the node agent plays the runner's part. */
export const SUPERVISED_ANNOTATION = "stadion.dev/supervised-container";

export const isSupervised = ({ metadata }: Pick<KubeObject, "metadata">, container: string): boolean =>
  metadata.annotations?.[SUPERVISED_ANNOTATION] === container;

/** On such a Pod: even the container's first process waits for an order. */
export const AWAITS_LAUNCH_ANNOTATION = "stadion.dev/awaits-launch";

export const awaitsLaunch = (pod: Pick<KubeObject, "metadata">, container: string): boolean =>
  isSupervised(pod, container) && pod.metadata.annotations?.[AWAITS_LAUNCH_ANNOTATION] !== undefined;

export interface RunReport {
  /** The number of the last process that the runner has started. Absent before the first `Launch`, and after `hold`. */
  readonly run?: number;
  /** What listens in the Pod, such as `UDP/7000`. Reported beside the other reports, until the order is `hold`. */
  readonly listening?: readonly string[];
  /** The ports of `listening` that listen only on loopback. */
  readonly loopback?: readonly string[];
  /** Set once the last of them and all of its children have exited. 128 + N stands for the signal N. */
  readonly exitCode?: number;
  /** The container was told to stop. The runner passes that signal on when it has the response. */
  readonly isTerminating?: boolean;
  /** A stop has signalled both a script's trap and its game. The order means nothing. */
  readonly bothSignalled?: boolean;
  /** A stop has ended a script before its steps after the game. The order means nothing. */
  readonly stepsSkipped?: boolean;
  /** The game's port is open only in this family, which the Pod lacks. The order means nothing. */
  readonly ipv4Only?: boolean;
  readonly ipv6Only?: boolean;
  /** Asks whether the match has ended. The order is `stop` if it has, and otherwise `hold`. */
  readonly hasEnded?: boolean;
  /** The same, after a script has exited normally without its game's code being seen. `hold` means that this is stored. */
  readonly codeUnseen?: boolean;
  /** The game has exited below a launcher that works on. The order is `hold` during a match, and otherwise `stop`. */
  readonly gameExited?: boolean;
  /** A signal or an exit, for the SDK server's log. The order means nothing. */
  readonly stopStep?: string;
  /** Asks whether another run can follow this one. The order is `exit` if none can. */
  readonly mayRestart?: boolean;
}

/** The reports that only cause a warning. */
export type StopWarning = "bothSignalled" | "stepsSkipped";

/** The signals that can stop a game, with their numbers on Linux. */
export const STOP_SIGNALS = { SIGHUP: 1, SIGINT: 2, SIGQUIT: 3, SIGUSR1: 10, SIGUSR2: 12, SIGTERM: 15 } as const;
export type StopSignal = keyof typeof STOP_SIGNALS;

/** Who gets the request to stop: the container's command, or the process that holds the game's port. */
export const STOP_TARGETS = ["Command", "Game"] as const;
export type StopTarget = (typeof STOP_TARGETS)[number];

/** A game with a TCPUDP port must listen on both. */
export const protocolsOf = (protocol: string): string[] => ["TCP", "UDP"].filter((each) => protocol.includes(each));

/** The order to start a process of a server with `spec.launch`. */
export interface Launch {
  /** The number under which to report the process. */
  readonly run: number;
  /** Text to replace in the command line and the environment, in one pass. */
  readonly replacements: Readonly<Record<string, string>>;
  /** Asks for reports on what listens on this port. */
  readonly port?: number | undefined;
  /** Without a stop target, the runner guesses. */
  readonly stopTarget?: StopTarget | undefined;
  /** The signal in place of SIGTERM, also when the container is told to stop. */
  readonly stopSignal?: StopSignal | undefined;
  /** Lines for the standard input, in place of a signal. */
  readonly stopCommand?: readonly string[] | undefined;
  /** The exit codes that are reported as 0, and end the container with 0. */
  readonly normalExitCodes?: readonly number[] | undefined;
  /** The grace period of the order `stop`, in place of the Pod's. */
  readonly graceSeconds?: number | undefined;
}

/**
 * - `wait` asks for the report again. After an exit, the runner gives up if it gets no other order within a minute.
 * - `hold` asks for a report at once. After an exit, the runner then reports that no process runs, without a time limit.
 * - `stop` asks the game to stop, and sends SIGKILL after the grace period.
 * - `start` starts the next process as the last one was started.
 * - `exit` ends the container with the game's exit code.
 */
export type RunOrder = "wait" | "hold" | "stop" | "start" | "exit" | Launch;

/** The value of a parameter's variable in the Pod. The kubelet expands `$(NAME)` to it, so only a declared reference is replaced. */
export const placeholderOf = (name: string): string => `<stadion-parameter:${name}>`;

/** A variable with this prefix and NAME gives the game the variable NAME, unless its container or image has its own. */
export const DEFAULT_PREFIX = "STADION_DEFAULT_";

/** For a process that is running, resolves only when it must stop, or when `signal` aborts. */
export type ReportRun = (report: RunReport, signal: AbortSignal) => Promise<RunOrder>;

/** The runner prints this line before each run but the first. */
export const runLine = (run: number): string => `stadion-runner: run ${run}`;
const RUN_MARKER = /stadion-runner: run (\d+)(?:\n|$)/g;

/**
 * Leaves out what earlier runs in the same container have printed. `run` is the server's run, if known.
 * A marker after other text may be a player's chat, but the oldest runners also print it after an unfinished line.
 * It counts unless its number rules it out, because hiding output is better than showing another match's.
 */
export function lastRunOutput(output: string, run?: number): string {
  let [start, current] = [0, 1];
  for (const { 0: marker, 1: digits, index } of output.matchAll(RUN_MARKER)) {
    const number = Number(digits);
    const isWholeLine = index === 0 || output[index - 1] === "\n";
    // The caller's copy of the server can be one run behind.
    if (isWholeLine || current !== run || number === run || number === run + 1) start = index + marker.length;
    if (isWholeLine) current = number;
  }
  return output.slice(start);
}

/** The reasons of a GameServer's Warning events about a stop that may have lost a save, although it left no record. */
export const BOTH_SIGNALLED = "TrapAndGameSignalled";
export const STEPS_SKIPPED = "StepsSkipped";
export const TEST_RUN_KILLED = "TestRunKilled";

const WHERE_TO_SET =
  'If "stadion run" made the fleet, or its command is the wrapper, use only the flag --stop-target. Otherwise, set launch.stopTarget.';

/** This advice holds with any target or none, because a record does not say which one its server had. */
export const STOP_TARGET_ADVICE = `If the game never began to stop, check the stop target: Game signals it directly, while Command needs a script that runs it in the background (& and wait) and passes the signal on. ${WHERE_TO_SET}`;

export const STOP_WARNINGS = {
  [BOTH_SIGNALLED]: `Both a script's trap and its game got the stop signal. That is harmless unless the trap also signals the game. To signal the game once and run the trap afterwards, choose the stop target Game. Command needs the game in the background (& and wait). ${WHERE_TO_SET}`,
  [STEPS_SKIPPED]: `A stop ended the start script, so a step after the game, such as an upload or a crash recovery, did not run or finish. The game's log names the script. To keep its steps, run the game in the background, pass the signal on in a trap, and choose the stop target Command. ${WHERE_TO_SET}`,
  [TEST_RUN_KILLED]: `The test run did not stop in time, and needed SIGKILL. A slow save can cause this, because a test run may get less time than a match. ${STOP_TARGET_ADVICE}`,
} as const;

/** The reasons of a GameServer's Warning events about a game that can spoil its match. */
export const LATE_INITIAL_VALUE = "LateInitialValue";
export const GAME_EXITED = "GameExited";
export const PORT_TAKEN = "PortTaken";
export const PORT_NOT_REACHABLE = "PortNotReachable";

/** On a GameServer: `IPv4` or `IPv6`, if its game listens only in that family, and its Pod only has the other. */
export const WRONG_FAMILY_ANNOTATION = "stadion.dev/listens-only-on";

/** The message of a `PortNotReachable` event in a Pod, by the only family in which the game listens. */
export const wrongFamilyWarning = (family: string): string =>
  family === "IPv4"
    ? "The game listens only on IPv4, but its Pod has only an IPv6 address, so players cannot reach it. Make it listen on [::]."
    : "The game listens only on IPv6, but its Pod has only an IPv4 address, so players cannot reach it. Make it listen on 0.0.0.0.";

/** The message of a `PortTaken` event. `port` is like `UDP/7000`. */
export const takenPortWarning = (port: string): string =>
  `Another program had ${port.replace("/", " port ")} when the game started, so players may reach that program. Unless it forwards them to the game, stop it or give the game other ports, and then replace this server.`;

/** The last line in the log of a local game that has failed after that. */
export const READER_KILLED = "stadion: the reader of this output was killed, so the game could not write to it";

/** The message of an `SDKChangeDropped` event. The CLI finds the event by this text, which earlier SDK servers use too. */
export const REPEATED_READY = "Ready() does not end a launched game's match. To end it, call Shutdown() or exit.";
