/**
 * The node agent's interface to the operating system: process groups that outlive the agent and are adopted by the next one.
 *
 * A *run* is one start of one container. It is named by its run file: a unique absolute path without extension. The host writes
 * `RUN.log` (standard output and error) and, at the exit, `RUN.exit`.
 */
import type { StopTarget, StopWarning } from "#api/core/supervision.ts";
import type { ProcessIdentity } from "#runtime/proc-files.ts";
import type { StopRequest } from "#supervision/stop-request.ts";
import type { ExecResult, Spawned, Stdio } from "./spawn.ts";

export interface ProcessUser {
  readonly uid: number;
  readonly gid: number;
  /** Supplementary groups. */
  readonly groups: readonly number[];
}

export interface ExecRequest {
  readonly runFile: string;
  /** An absolute path, then arguments. */
  readonly command: readonly string[];
  /** The whole environment: nothing is inherited from the agent. */
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  /** Set only if the host can switch users. */
  readonly user?: ProcessUser;
}

export interface SpawnRequest extends ExecRequest {
  /** Keeps standard input open for as long as the run lasts. By default it is at end of file. */
  readonly stdin?: boolean;
}

export interface ProcessEnd {
  /** 128 + n if signal n ended the process. */
  readonly exitCode: number;
  /** Milliseconds since 1970. */
  readonly finishedAt: number;
}

/** What a run asks and tells its SDK server. */
export interface RunContact {
  /** Resolves with whether the server is Allocated, or undefined if the SDK server cannot tell now. */
  reportGameExit(): Promise<boolean | undefined>;
  onWarning(warning: StopWarning): void;
  /** False if the SDK server cannot tell soon. */
  hasMatchEnded(): Promise<boolean>;
}

/** The process group of one run, started by this agent or by one before it. */
export interface HostProcess {
  readonly runFile: string;
  readonly identity: ProcessIdentity;
  /** Resolves when the main process has exited, with `undefined` if the exit code is unknown. Never rejects. */
  readonly ended: Promise<ProcessEnd | undefined>;
  /**
   * Asks the game to stop, once. The run then lasts until its last process has exited. A command needs a run with `stdin`.
   * `onBypass` is called if a signal to the main process alone would not have reached the game.
   */
  stop(request: StopRequest, onBypass?: () => void): void;
  /** Writes one line to a run with `stdin`. Rejects if it was not written. */
  write(line: Uint8Array): Promise<void>;
  /** Does nothing once `ended`. */
  kill(): void;
  /** From now on, the run fails if the process that listens on the port exits and the main process does not. With the target `Command`, it goes on. */
  watch?(port: number, graceMs: number, target?: StopTarget): Promise<void>;
  /** From now on, notes which process holds the port. */
  followGame?(port: number): void;
  /** Makes these processes members of the run, which a stop reaches and which end with it. */
  claim?(pids: readonly number[]): void;
  setContact?(contact: RunContact): void;
  /** The pid of the container's command, if known. */
  mainProcess(): number | undefined;
}

/** The limits that this host enforces. The others are reported on the Node. */
export interface HostCapabilities {
  readonly cpuLimit: boolean;
  readonly memoryLimit: boolean;
  readonly networkIsolation: boolean;
  readonly filesystemIsolation: boolean;
}

export const NO_ISOLATION: HostCapabilities = {
  cpuLimit: false,
  memoryLimit: false,
  networkIsolation: false,
  filesystemIsolation: false,
};

export interface ProcessHost {
  /**
   * Starts a process group that outlives the agent. Some start failures show only in the exit code. Rejects with `SpawnError` if
   * nothing was started.
   */
  spawn(request: SpawnRequest): Promise<HostProcess>;
  /**
   * Runs a probe or hook command for the run `runFile`, and resolves when it exits. Aborting kills it. On Linux, background
   * processes that it leaves end with the run. Rejects if nothing was started.
   */
  exec(request: ExecRequest, signal: AbortSignal): Promise<ExecResult>;
  /** Like `exec`, but leaves the command's streams and its end to the caller. */
  startCommand(request: ExecRequest, stdio: Stdio): Promise<Spawned>;
  /** Kills the processes that left the group of a run that has ended. Otherwise that happens a few seconds later, or never. */
  killStrays?(runFile: string): Promise<void>;
  /** Kills what the ended runs have left behind, without the usual delay. Call it before the agent exits. */
  finishSweeps?(): Promise<void>;
  canSwitchUsers(): boolean;
  /**
   * Adopts the live runs of the state folder, even if it was moved, and returns them by run file. Call once, before the first
   * `spawn`. On Linux, processes whose run has lost its keeper are killed.
   */
  recover(folder: string): Promise<ReadonlyMap<string, HostProcess>>;
  /** How a run ended, when that is known. */
  endOf(runFile: string): Promise<ProcessEnd | undefined>;
  /** True when `spawn` was called for this run and went as far as opening its log. */
  wasSpawned(runFile: string): Promise<boolean>;
  capabilities(): HostCapabilities;
}

/** The operating system refused to start a process. */
export class SpawnError extends Error {
  override readonly name = "SpawnError";
  readonly code = "SpawnFailed";
}

export const logFileOf = (runFile: string): string => `${runFile}.log`;
export const exitFileOf = (runFile: string): string => `${runFile}.exit`;
export const keeperFileOf = (runFile: string): string => `${runFile}.keeper`;
export const stdinFileOf = (runFile: string): string => `${runFile}.stdin`;
export const launchFileOf = (runFile: string): string => `${runFile}.launch`;
export const gameFileOf = (runFile: string): string => `${runFile}.game`;
export const notesFileOf = (runFile: string): string => `${runFile}.notes`;
/** Takes the place of the run file for the hooks of a container that has several runs, so that what they start outlasts a run. */
export const hooksFileOf = (runFile: string): string => runFile.replace(/\.\d+$/, ".hooks");
export const isHooksFile = (file: string): boolean => file.endsWith(".hooks");
/** Takes the place of the run file for users' commands, which end with the run but are no part of its game. */
export const commandsFileOf = (runFile: string): string => `${runFile}.commands`;
export const contextFileOf = (runFile: string): string => `${runFile}.context`;
