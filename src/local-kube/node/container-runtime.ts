/** The interface for running containers, implemented by OS processes, in-process handlers and a simulation. */

import type { Container, Pod } from "#api/core/pod.ts";
import type { Launch, ReportRun } from "#api/core/supervision.ts";
import type { ProcessIdentity } from "#runtime/proc-files.ts";
import type { PortCondition } from "#runtime/wait-for-port.ts";
import type { RunContact } from "./process/process-host.ts";
import type { ExecResult, Spawned, Stdio } from "./process/spawn.ts";

export interface ContainerEnd {
  readonly exitCode: number;
  /** `Completed`, `Error`, `StartError`, `ContainerStatusUnknown`. */
  readonly reason: string;
  readonly message?: string;
  /** Milliseconds since the epoch. */
  readonly finishedAt: number;
  /** The pod's handler wants another run at once, whatever the restart policy. */
  readonly startsAgain?: true;
  /** The run has completed, but a script has hidden its game's own code. */
  readonly isCodeUnseen?: true;
}

/** Runs a command with a container's environment, folder and user. `expand` replaces `$(NAME)`. Rejects if it cannot be started. */
export type ExecCommand = (
  command: readonly string[],
  options: { readonly expand: boolean; readonly signal: AbortSignal },
) => Promise<ExecResult>;

/** Starts a user's command in the same way. The stop rules do not see it. */
export type StartCommand = (command: readonly string[], stdio: Stdio) => Promise<Spawned>;

/** What is kept of the order that started a process. */
export type LaunchSettings = Omit<Launch, "replacements">;

export interface StopContext {
  /** On which the game listens. */
  readonly port?: number | undefined;
  readonly declaredPorts?: readonly number[];
  readonly graceMs?: number;
  /** Called if a signal to the main process alone would not have reached the game. */
  readonly onBypass?: () => void;
}

export interface RunningProcess {
  readonly keeper: ProcessIdentity;
  /** The number that its launch gave it, if it had one. */
  readonly run: number | undefined;
  /** Whether the agent that started it measured a process whose main thread has exited. That of 0.13.0 did not. */
  readonly countsThreads: () => boolean;
  /** Makes these processes end with the run, even if they have left it since. */
  readonly claim: (pids: readonly number[]) => void;
}

/** A container that is running until `ended` resolves. */
export interface LiveContainer {
  readonly id: string;
  /** Never rejects. */
  readonly ended: Promise<ContainerEnd>;
  /** Requests a graceful stop. */
  stop(context?: StopContext): void;
  /** Stops the container immediately. */
  kill(): void;
  /** After `ended`, kills the processes that the container left behind. */
  killStrays?(): Promise<void> | undefined;
  readonly exec?: ExecCommand;
  readonly startCommand?: StartCommand;
  /** Writes one line to the process's standard input. Rejects if it was not written. */
  write?(line: Uint8Array): Promise<void>;
  /** The PID of the container's main process, if it has one. */
  pid?(): number | undefined;
  /** Identifies its processes, if it has any. */
  process?(): RunningProcess | undefined;
  /** The ports, such as `UDP/7000`, that another program had when the process started. */
  takenPorts?(): readonly string[] | undefined;
  readonly launch?: LaunchSettings | undefined;
  /** Resolves when a process of the pod listens on the port. Rejects if this machine cannot tell. */
  waitForPort?(condition: Omit<PortCondition, "family">): Promise<{ readonly isLoopback: boolean } | undefined>;
  /** From now on, the container fails if the process that listens on the port exits below a script that lives on. */
  watchGame?(port: number, graceMs: number): Promise<void> | undefined;
  /** From now on, notes which process holds the port, so that a stop can tell the game from a later step. */
  followGame?(port: number): void;
  setContact?(contact: RunContact): void;
  /** Variables that a handler container adds to every other container. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Serves an HTTP probe without a socket. Handler containers only. */
  probe?(port: number, path: string): Promise<{ readonly status: number; readonly body: string }>;
  /** Decides for the pod's supervised container. Handler containers only. */
  readonly reportRun?: ReportRun | undefined;
}

/** A container that has all it needs, and whose process waits for an order. It leaves no trace for the next agent. */
export interface IdleContainer extends Pick<LiveContainer, "id" | "exec" | "startCommand"> {
  /** Never rejects. */
  start(launch: Launch): Promise<LiveContainer | ContainerEnd>;
}

export interface StartRequest {
  readonly pod: Pod;
  readonly container: Container;
  /** Starts at 0 and increases with each restart. */
  readonly run: number;
  /** From the pod's handler containers. */
  readonly environment: Readonly<Record<string, string>>;
  /** Aborts if the pod or the agent stops. A slow start then ends as `waiting`. */
  readonly signal?: AbortSignal;
}

export type StartResult =
  /** `startedAt` is in milliseconds since the epoch. By default, it is the time of the request. */
  | {
      readonly kind: "running";
      readonly container: LiveContainer | IdleContainer;
      readonly startedAt?: number | undefined;
    }
  /** A prerequisite is missing, so nothing ran. The start is retried later. */
  | { readonly kind: "waiting"; readonly reason: string; readonly message: string }
  /** The container failed to start, which counts as a failed run. */
  | { readonly kind: "ended"; readonly end: ContainerEnd };

/** The state of a run started by a previous agent. */
export type RecoveredRun =
  | { readonly kind: "running"; readonly container: LiveContainer }
  | { readonly kind: "ended"; readonly end: ContainerEnd; readonly launch?: LaunchSettings | undefined }
  /** It never started, or left no trace. */
  | { readonly kind: "never" }
  /** It stopped with the agent and resumes under the same run number. */
  | { readonly kind: "resumes" };

export interface ContainerRuntime {
  start(request: StartRequest): Promise<StartResult>;
  recover(uid: string, container: string, run: number): Promise<RecoveredRun>;
  /** Kills what the hooks of a container with several runs have left, once it has ended for good. */
  endHooks?(uid: string, container: string): void;
}

/** A termination with an unknown exit status, reported as the kubelet does. */
export function unknownEnd(finishedAt: number): ContainerEnd {
  return {
    exitCode: 137,
    reason: "ContainerStatusUnknown",
    message: "The container's process no longer exists and its exit status is unknown.",
    finishedAt,
  };
}
