/** How a runner, or the local node agent in its place, lets the SDK server decide when the game's process stops and starts again. */
import type { KubeObject } from "../meta/object.ts";

/** On a Pod without a runner: the container for which the node agent plays the runner's part. */
export const SUPERVISED_ANNOTATION = "stadion.dev/supervised-container";

export const isSupervised = ({ metadata }: Pick<KubeObject, "metadata">, container: string): boolean =>
  metadata.annotations?.[SUPERVISED_ANNOTATION] === container;

export interface RunReport {
  /** How many processes the runner has started. */
  readonly run: number;
  /** Set once the last of them and all of its children have exited. 128 + N stands for the signal N. */
  readonly exitCode?: number;
  /** The container was told to stop. The runner passes that signal on when it has the response. */
  readonly isTerminating?: boolean;
}

/**
 * `wait` asks for the report again. `stop` sends SIGTERM, and SIGKILL after the grace period. `exit` ends the container with the
 * game's exit code.
 */
export type RunOrder = "wait" | "stop" | "start" | "exit";

/** For a process that is running, resolves only when it must stop, or when `signal` aborts. */
export type ReportRun = (report: RunReport, signal: AbortSignal) => Promise<RunOrder>;

/** The runner prints this line before each run but the first. */
const RUN_BOUNDARY = /^[\s\S]*stadion-runner: run \d+(?:\n|$)/;

/** Leaves out what earlier runs in the same container have printed. */
export const lastRunOutput = (output: string): string => output.replace(RUN_BOUNDARY, "");
