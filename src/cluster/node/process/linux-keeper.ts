/** The keeper of a run on Linux: its shell script, and how the agent stops the command below it. */
import { constants, writeFile } from "node:fs/promises";
import type { Clock } from "#runtime/clock.ts";
import { isRunning, sendSignal } from "#runtime/processes.ts";
import { childrenOf, pollUntil, WRAPPER_NAME } from "#runtime/stop-processes.ts";
import { commandLineOf, firstChild, isAlive, isSuspended, nameOf } from "./proc-files.ts";
import { type HostProcess, type ProcessEnd, type ProcessIdentity, type Signal, stdinFileOf } from "./process-host.ts";

export const RUN_VARIABLE = "STADION_RUN";
export const KEEPER_NAME = "stadion-keeper";

/** SIGALRM tells the keeper that its command is being stopped and may leave children that need time. */
const HOLD_TRAP = "trap stadion_hold=yes ALRM";

/**
 * The keeper traps signals instead of ignoring them, so that the child gets the default handlers. The subshell keeps the
 * keeper's own messages, such as "Terminated", out of the log. If a held command dies of SIGTERM, the keeper suspends itself
 * until the agent has stopped the orphans. If the exit file cannot be written, the keeper exits with the child's code.
 */
export const KEEPER = `trap : HUP INT QUIT TERM USR1 USR2
stadion_hold=
${HOLD_TRAP}
exec 3>&2 2>/dev/null
(exec "$@" 2>&3 3>&-)
s=$?
[ "$stadion_hold$s" = yes143 ] && kill -STOP $$
echo $s >"$${RUN_VARIABLE}.exit" && kill -KILL 0
exit $s`;

const START_POLL_MS = 10;

export interface RunProcessOptions {
  readonly runFile: string;
  /** The keeper's. */
  readonly identity: ProcessIdentity;
  readonly ended: Promise<ProcessEnd | undefined>;
  /** Stops the orphans of a process group, and resolves once they have exited. Never rejects. */
  readonly stopOrphansOf: (group: number) => Promise<void>;
  readonly clock: Clock;
}

export class RunProcess implements HostProcess {
  readonly runFile: string;
  readonly identity: ProcessIdentity;
  readonly ended: Promise<ProcessEnd | undefined>;

  readonly #options: RunProcessOptions;
  /** Checks remaining before the command is assumed to have started. */
  #checksLeft = 500;
  #wasKilled = false;
  #isReleasing = false;
  /** The command's children when this agent asked it to stop. */
  #children: readonly number[] | undefined;

  constructor(options: RunProcessOptions) {
    this.#options = options;
    this.runFile = options.runFile;
    this.identity = options.identity;
    // A keeper that was killed has written no exit file.
    this.ended = options.ended.then(
      (end) => end ?? (this.#wasKilled ? { exitCode: 137, finishedAt: options.clock.now() } : undefined),
    );
  }

  /** Any signal but SIGKILL is delayed until the command has started. */
  signal(name: Signal): void {
    if (!isAlive(this.identity)) return;
    if (name === "SIGKILL") this.#wasKilled = sendSignal(-this.identity.pid, name);
    else if (!this.#hasBegun()) this.#options.clock.after(START_POLL_MS, () => this.signal(name));
    else if (name === "SIGTERM") this.#terminate();
    else for (const main of childrenOf(this.identity.pid)) sendSignal(main, name);
  }

  write(text: string): void {
    // Without a reader, a named pipe would block the call.
    writeFile(stdinFileOf(this.runFile), text, { flag: constants.O_WRONLY | constants.O_NONBLOCK }).catch(() => {});
  }

  #terminate(): void {
    const { identity } = this;
    const [main] = childrenOf(identity.pid);
    // The wrapper of an earlier release does not forward SIGTERM, and its keeper cannot be held.
    if (main === undefined || !canBeHeld(identity.pid)) {
      if (!isSuspended(identity)) sendSignal(-identity.pid, "SIGTERM");
      return;
    }
    this.#children = childrenOf(main);
    const mayLeaveOrphans = this.#children.length > 0;
    if (mayLeaveOrphans) sendSignal(identity.pid, "SIGALRM");
    sendSignal(mayLeaveOrphans && hasOldWrapper(main) ? -identity.pid : main, "SIGTERM");
    if (mayLeaveOrphans) void pollUntil(() => this.releaseIfHeld() || !isAlive(identity), this.#options.clock);
  }

  /** If the keeper has suspended itself, stops the orphans and then lets it finish. Returns whether it had. */
  releaseIfHeld(): boolean {
    const { identity } = this;
    // A user may have suspended the whole group, in which case the command still exists.
    if (this.#isReleasing || !isSuspended(identity) || childrenOf(identity.pid).length > 0) return this.#isReleasing;
    this.#isReleasing = true;
    // Finding the orphans scans all processes, which a wrapper or a script that waits for its game makes unnecessary.
    const hasOrphans = this.#children?.some(isRunning) ?? true;
    const stopped = hasOrphans ? this.#options.stopOrphansOf(identity.pid) : Promise.resolve();
    void stopped.then(() => isAlive(identity) && sendSignal(identity.pid, "SIGCONT"));
    return true;
  }

  #hasBegun(): boolean {
    if (this.#checksLeft === 0) return true;
    const begun = hasCommand(this.identity.pid);
    this.#checksLeft = begun ? 0 : this.#checksLeft - 1;
    return begun;
  }

  mainProcess(): number | undefined {
    return isAlive(this.identity) ? firstChild(this.identity.pid) : undefined;
  }
}

/** Whether the game runs below a user's copy of the wrapper of an earlier release. False if that cannot be read. */
function hasOldWrapper(main: number): boolean {
  const treeOf = (pid: number): number[] => [pid, ...childrenOf(pid).flatMap(treeOf)];
  const isWrapper = (pid: number): boolean =>
    commandLineOf(pid).some((word) => /^--ready-on-(log|port)(=|$)/.test(word));
  try {
    const wrappers = treeOf(main).filter(isWrapper);
    // A launcher can have the wrapper's arguments too.
    return wrappers.length > 0 && !wrappers.some((pid) => nameOf(pid) === WRAPPER_NAME);
  } catch {
    return false;
  }
}

/** False if the command line cannot be read. */
function canBeHeld(keeper: number): boolean {
  try {
    return commandLineOf(keeper)[2]?.includes(HOLD_TRAP) === true;
  } catch {
    return false;
  }
}

/** Whether a keeper has started its command. False if that cannot be read. */
function hasCommand(keeper: number): boolean {
  try {
    const child = firstChild(keeper);
    // Until it calls exec, the child has the keeper's command line.
    return child !== undefined && commandLineOf(child)[3] !== KEEPER_NAME;
  } catch {
    return false;
  }
}
