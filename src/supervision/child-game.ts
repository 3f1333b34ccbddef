/** A game that is a child of this process, as in the wrapper, `stadion dev` and the portable keeper. */
import type { ChildProcess } from "node:child_process";
import type { StopWarning } from "#api/core/supervision.ts";
import { processesWith, readStat } from "#runtime/proc-files.ts";
import { exitCodeOf, sendSignal } from "#runtime/processes.ts";
import type { SeenGame } from "./decide-guessed-stop.ts";
import { entryOf } from "./decide-roles.ts";
import { followGame } from "./follow-game.ts";
import { OwnExitWatch } from "./own-exit.ts";
import { membersOf, type ProcessTree } from "./process-tree.ts";
import { stopGame } from "./stop-game.ts";
import type { StopOptions, StopRequest, StopVerdict } from "./stop-request.ts";

interface ChildGameOptions
  extends Pick<StopOptions, "clock" | "log" | "write" | "onStep" | "onWarning" | "hasMatchEnded">,
    Pick<StopRequest, "port" | "declaredPorts" | "target"> {
  /** A variable that only this game's processes have, and its value. */
  readonly marker: readonly [string, string];
  /** Whether to learn how a game below a script exits by itself. That pauses the script. */
  readonly watchesOwnExit?: boolean;
}

export class ChildGame implements ProcessTree {
  verdict: StopVerdict = {};
  /** Undefined with a stop target, or without a port. */
  readonly ownExit: OwnExitWatch | undefined;
  readonly #child: ChildProcess;
  readonly #options: ChildGameOptions;
  /** Signals that need not mean a stop, and whether the whole process group has had each. */
  readonly #passed = new Map<NodeJS.Signals, boolean>();
  readonly #stops = new Map<NodeJS.Signals | "command", Promise<void>>();
  readonly #playing = new AbortController();
  readonly #steps: string[] = [];
  #showsSteps = false;
  #seen: SeenGame | undefined;

  constructor(child: ChildProcess, options: ChildGameOptions) {
    this.#child = child;
    this.#options = options;
    const { port, target, clock } = options;
    if (!port || target) return;
    const following = { tree: this, port, clock, signal: this.#playing.signal };
    if (options.watchesOwnExit) this.ownExit = new OwnExitWatch(following);
    void followGame({ ...following, onSeen: this.#onSeen });
  }

  readonly #onSeen = (seen: SeenGame): void => {
    this.#seen = seen;
    this.ownExit?.follow(seen.games);
  };

  /** For the end of the game's log: the steps of a stop that has a target, or has skipped a script's steps. */
  get steps(): readonly string[] {
    return this.#showsSteps ? this.#steps : [];
  }

  /** The last known holder of the port, if there is no stop target. */
  get seen(): SeenGame | undefined {
    return this.#seen;
  }

  first(): number | undefined {
    return this.exitCode() === undefined ? this.#child.pid : undefined;
  }

  exitCode(): number | undefined {
    const { exitCode, signalCode } = this.#child;
    return exitCode === null && signalCode === null ? undefined : exitCodeOf(exitCode, signalCode);
  }

  async others(): Promise<readonly number[]> {
    const [name, value] = this.#options.marker;
    const marked = await processesWith(name).catch(() => []);
    return marked.flatMap((each) => (each.value === value ? each.pid : []));
  }

  /** Returns false, and does nothing, if the game has already had this request. */
  stop({ signal = "SIGTERM", ...request }: StopRequest, asked?: StopOptions["asked"]): boolean {
    // Another signal is a new request, because a debugger carries on after SIGINT, and a JVM after SIGQUIT.
    const kind = request.command?.length ? "command" : signal;
    if (this.#stops.has(kind)) return false;
    this.#playing.abort();
    const { port, declaredPorts, target } = this.#options;
    const complete = { port, declaredPorts, target, signal, ...request };
    if (complete.target) this.#showsSteps = true;
    const onWarning = (warning: StopWarning): void => {
      if (warning === "stepsSkipped") this.#showsSteps = true;
      this.#options.onWarning?.(warning);
    };
    const onStep = (line: string): void => {
      this.#steps.push(line);
      this.#options.onStep?.(line);
    };
    const onVerdict = (part: StopVerdict): void => {
      this.verdict = { ...this.verdict, ...part };
    };
    const own = { tree: this, asked, seen: this.#seen, onSeen: this.#onSeen, onStep, onVerdict, onWarning };
    const begin = (): Promise<void> => stopGame(complete, { ...this.#options, ...own });
    this.#stops.set(kind, this.ownExit?.pause?.then(begin) ?? begin());
    return true;
  }

  /** Sends a signal to the first process. If that dies of it, the signal counts as a request to stop. */
  pass(signal: NodeJS.Signals): boolean {
    this.#passed.set(signal, false);
    return this.#child.kill(signal);
  }

  /** Like `pass`, for a signal that a terminal has already sent to the process group. */
  notice(signal: NodeJS.Signals): void {
    this.#passed.set(signal, true);
  }

  async kill(): Promise<void> {
    for (const { pid } of await membersOf(this)) sendSignal(pid, "SIGKILL");
  }

  /** Call after the first process has exited. If that was part of a stop, resolves once the others have exited too. */
  async finish(): Promise<void> {
    this.#playing.abort();
    for (const [signal, hadGroup] of this.#passed) {
      if (this.#stops.size > 0 || (!hadGroup && this.exitCode() !== exitCodeOf(null, signal))) continue;
      const group = readStat(process.pid)?.group;
      const members = hadGroup ? await membersOf(this) : [];
      const reached = members.filter((each) => readStat(each.pid)?.group === group && !each.ignores(signal));
      // A terminal's signal has gone past the target.
      this.stop(hadGroup ? { target: undefined } : { signal }, new Set(reached.map(entryOf)));
    }
    await Promise.all(this.#stops.values());
  }
}
