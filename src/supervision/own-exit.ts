/** Learns how a game below a script has exited by itself, which that script's exit code may hide. `runner/own_exit.go` does the same. */
import { constants } from "node:os";
import type { Clock } from "#runtime/clock.ts";
import { listeningSockets } from "#runtime/listening-ports.ts";
import type { ProcessIdentity } from "#runtime/proc-files.ts";
import { entryOf, type Program } from "./decide-roles.ts";
import { type OwnExit, PAUSE_POLL_MS, pauseScript } from "./pause-script.ts";
import { descendantsOf, type ProcessTree, programOf, runsAgain } from "./process-tree.ts";

const { SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS } = constants.signals;
/** The signals that show a crash. SIGKILL is none of them, because some games quit by killing themselves. */
const FAULTS: readonly (number | undefined)[] = [SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS];

interface OwnExitOptions {
  readonly tree: ProcessTree;
  readonly port: number;
  readonly clock: Clock;
  /** Aborts when a stop begins, or the command exits. */
  readonly signal: AbortSignal;
}

export class OwnExitWatch {
  readonly #options: OwnExitOptions;
  /** The exit of the last game, unless another has started since. */
  #last: (OwnExit & { readonly game: string }) | undefined;
  #pause: Promise<void> | undefined;

  constructor(options: OwnExitOptions) {
    this.#options = options;
  }

  get hasSucceeded(): boolean {
    return this.#last?.code === 0;
  }

  /** The exit code of a game that a fault has killed. A script may accept any other code. */
  get faultCode(): number | undefined {
    return FAULTS.includes(this.#last?.signal) ? this.#last?.code : undefined;
  }

  /** While a script is paused: resolves once it runs again, which is soon after the abort. */
  get pause(): Promise<void> | undefined {
    return this.#pause;
  }

  /** Takes the holders of the port. Call it regularly, because each signal to the script ends its pause. */
  follow(games: readonly ProcessIdentity[]): void {
    const { tree, clock, signal } = this.#options;
    const [game] = games;
    if (!game || signal.aborted) return;
    if (this.#last?.game !== entryOf(game)) this.#last = undefined;
    const first = tree.first();
    if (this.#pause || games.length > 1 || !first) return;
    const program = programOf(game.pid);
    const onExit = (exit: OwnExit): void => {
      this.#last = { ...exit, game: entryOf(game) };
      // Without the check, the exit may not be the last.
      this.#forgetAtRestart(program, first).catch(() => {
        this.#last = undefined;
      });
    };
    // Starting the guard and reading /proc can fail for lack of resources. The script's own code then counts.
    this.#pause = pauseScript(game, { first, clock, signal, onExit })
      .catch(() => {})
      .finally(() => {
        this.#pause = undefined;
      });
  }

  /** Forgets the exit if a game runs again. A loop may start the game again, and a daemon's child may have taken its port over. */
  async #forgetAtRestart(program: Program, first: number): Promise<void> {
    const { port, clock, signal } = this.#options;
    for (const exit = this.#last; this.#last === exit && !signal.aborted;) {
      const hasRestarted =
        [first, ...descendantsOf(first)].some((pid) => runsAgain(pid, program)) ||
        (await listeningSockets())?.some((each) => each.port.endsWith(`/${port}`));
      if (hasRestarted && this.#last === exit) this.#last = undefined;
      await clock.sleep(PAUSE_POLL_MS, signal).catch(() => {});
    }
  }
}
