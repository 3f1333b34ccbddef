/** Logs the signals and exits of a stop. `runner/stop_log.go` writes the same lines. */
import type { StopWarning } from "#api/core/supervision.ts";
import { attempt } from "#api/meta/attempt.ts";
import type { Clock } from "#runtime/clock.ts";
import { readStat } from "#runtime/proc-files.ts";
import { sendSignal } from "#runtime/processes.ts";
import type { Member } from "./decide-roles.ts";
import { isGone, type ProcessTree } from "./process-tree.ts";

/** The lines that a stop may log. More would push the game's own output out of a record. */
const MAX_LINES = 12;
const POLL_MS = 100;

interface StopLogOptions {
  readonly tree: ProcessTree;
  readonly clock: Clock;
  readonly onStep?: ((line: string) => void) | undefined;
  readonly onWarning?: ((warning: StopWarning) => void) | undefined;
}

/** The name is quoted, because a process can set it to any text. */
const labelOf = ({ name, pid }: Member): string => `${JSON.stringify(name.slice(0, 32))} (pid ${pid})`;

/** The log of a stop, which is silent until the stop has begun. */
export class StopLog {
  readonly #options: StopLogOptions;
  readonly #isQuiet: boolean;
  /** The processes whose exit is yet to be logged. */
  readonly #followed = new Map<number, Member>();
  #first: number | undefined;
  #beganAt: number | undefined;
  #lines = 0;
  #hasSkippedSteps = false;
  #cancelPoll: (() => void) | undefined;

  constructor(options: StopLogOptions, isQuiet = false) {
    this.#options = options;
    this.#isQuiet = isQuiet;
  }

  begin(all: readonly Member[]): void {
    const { tree, clock } = this.#options;
    if (this.#isQuiet || this.#beganAt !== undefined) return;
    this.#beganAt = clock.monotonic();
    this.#first = tree.first();
    this.follow(all.filter(({ pid }) => pid === this.#first));
    const poll = (): void => {
      this.logExits();
      this.#cancelPoll = clock.after(POLL_MS, poll);
    };
    poll();
  }

  /** Adds processes whose exit is to be logged. */
  follow(members: readonly Member[]): void {
    for (const each of members) if (this.#beganAt !== undefined && !isGone(each)) this.#followed.set(each.pid, each);
  }

  /** Returns false if the process has exited, or belongs to another user. */
  send(member: Member, signal: NodeJS.Signals): boolean {
    this.logExits();
    if (isGone(member)) return false;
    this.follow([member]);
    this.note(`sending ${signal} to ${labelOf(member)}`);
    return sendSignal(member.pid, signal);
  }

  /** Returns true if no exit is left to log. */
  logExits(): boolean {
    // Children come first, as they usually exit first.
    for (const each of [...this.#followed.values()].reverse().filter(isGone)) {
      const isFirst = each.pid === this.#first;
      const code = attempt(() => (isFirst ? this.#options.tree.exitCode() : readStat(each.pid)?.exitCode));
      if (isFirst && code === undefined) continue;
      this.#followed.delete(each.pid);
      this.note(`${labelOf(each)} exited${code === undefined ? "" : ` with code ${code}`}`);
    }
    return this.#followed.size === 0;
  }

  note(text: string): void {
    if (this.#beganAt === undefined || this.#lines++ > MAX_LINES) return;
    this.#print(this.#lines > MAX_LINES ? "further steps are not logged" : text);
  }

  #print(text: string): void {
    const seconds = (this.#options.clock.monotonic() - (this.#beganAt ?? 0)) / 1000;
    this.#options.onStep?.(`stop +${seconds.toFixed(1)}s: ${text}`);
  }

  warnOfBothSignalled(): void {
    this.note("both a trap and its game were signalled");
    if (!this.#isQuiet) this.#options.onWarning?.("bothSignalled");
  }

  /** Acts once, also beyond the limit of lines. */
  warnOfSkippedSteps(script: Member, steps = "its steps after the game"): void {
    if (this.#beganAt === undefined || this.#hasSkippedSteps) return;
    this.#hasSkippedSteps = true;
    this.#print(`ending ${labelOf(script)}, which skips ${steps}`);
    this.#options.onWarning?.("stepsSkipped");
  }

  end(): void {
    this.#cancelPoll?.();
  }
}
