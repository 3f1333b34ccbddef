/** Finds out what a trap does with its signal. The game is suspended meanwhile, because only then does a signal to it show. `runner/probe.go` does the same. */
import { constants } from "node:os";
import { isSuspended, readStat } from "#runtime/proc-files.ts";
import type { Member } from "./decide-roles.ts";
import { childrenOf, isGone, procFile } from "./process-tree.ts";
import { REACTION_MS } from "./stop-request.ts";
import type { Stopper } from "./stopper.ts";

/** For how long the scripts must have slept before their reaction counts as complete. */
const QUIET_MS = 250;

/** `Blocked`: the scripts have done nothing, and only another process can wake them. */
export type Reaction = "AskedGame" | "Blocked" | "Unknown";

/** The mask of the first 32 signals. Undefined where the kernel does not show it. */
function pendingSignalsOf({ pid }: Member): number | undefined {
  const digits = /^ShdPnd:\s*\w*(\w{8})$/m.exec(procFile(pid, "status"))?.[1];
  return digits === undefined ? undefined : Number.parseInt(digits, 16);
}

/** True if the process waits for a child or a pipe, without a timeout. */
const isWaiting = ({ pid }: Member): boolean => /^do_wait|sigsuspend|pipe_(?:read|wait)/.test(procFile(pid, "wchan"));

const writesOf = ({ pid }: Member): string | undefined => /^syscw: \d+/m.exec(procFile(pid, "io"))?.[0];

/** Changes with each command that the script starts, and with each write. */
const traceOf = (script: Member): string =>
  [childrenOf(script.pid), readStat(script.pid)?.childFaults, writesOf(script)].join();

/** Changes when the process is woken, as by a signal. */
const wakeUpsOf = ({ pid }: Member): string | undefined =>
  /^voluntary_ctxt_switches:.*/m.exec(procFile(pid, "status"))?.[0];

/** `scripts` lead from the one that `send` signals down to the game. `all` has the run's processes. */
export async function probe(
  game: Member,
  scripts: readonly Member[],
  all: readonly Member[],
  send: () => void,
  stop: Stopper,
): Promise<Reaction> {
  if (scripts.length === 0 || pendingSignalsOf(game) === undefined) {
    send();
    return "Unknown";
  }
  const { clock } = stop.options;
  // Another signal may only mean "save" or "reload".
  const requests = ["SIGTERM", "SIGINT", stop.request.signal ?? "SIGTERM"] as const;
  const isAsked = (): boolean =>
    requests.some((each) => (pendingSignalsOf(game) ?? 0) & (1 << (constants.signals[each] - 1)));
  const isBusy = ({ pid }: Member): boolean => /[RD]/.test(readStat(pid)?.state ?? "");
  // The trap may ask a helper to stop the game.
  const helpers = all.filter((each) => each !== game && !scripts.includes(each));
  const trace = (): string => [scripts.map(traceOf), helpers.map(wakeUpsOf), pendingSignalsOf(game)].join();
  await stop.pause(game, { isLogged: false });
  try {
    // A logger may still be copying the game's last lines.
    await stop.until(() => isGone(game) || (isSuspended(game) && !all.some(isBusy)), REACTION_MS);
    const before = trace();
    send();
    let busyAt = clock.monotonic();
    await stop.until(() => {
      if (scripts.some(isBusy)) busyAt = clock.monotonic();
      return isAsked() || scripts.some(isGone) || clock.monotonic() - busyAt >= QUIET_MS;
    }, REACTION_MS);
    if (isAsked()) return "AskedGame";
    const isStill =
      scripts.every((each) => isWaiting(each) && writesOf(each)) && trace() === before && !helpers.some(isBusy);
    return isStill && isSuspended(game) ? "Blocked" : "Unknown";
  } finally {
    stop.resume(game);
  }
}
