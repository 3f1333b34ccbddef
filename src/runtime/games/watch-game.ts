/** Notices that a game has exited below a script that lives on. `runner/watch.go` has the same rules. */
import type { Clock } from "../clock.ts";
import type { ProcessIdentity } from "../proc-files.ts";
import { isGone, isShell, listenersAmong, membersOf, type ProcessTree } from "./process-tree.ts";
import { isIdle, mainAmong } from "./roles.ts";

export const GAME_LOST = "the game has exited, but the command that started it is still running";
/** The game's own code is known only to its parent. */
export const GAME_LOST_CODE = 1;

const POLL_MS = 1000;
/** For how many checks in a row a script must have done nothing. It may be about to exit, or to start the game again. */
const IDLE_CHECKS = 5;

/** The processes at a time when the game was listening. */
export interface Sighting {
  readonly games: readonly ProcessIdentity[];
  readonly pids: readonly number[];
}

export interface WatchOptions {
  readonly tree: ProcessTree;
  readonly port: number;
  /** How long a script may work after its game, for example to upload a replay. */
  readonly graceMs: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Undefined if there is nothing to watch: the game is the first process, or none is seen to listen. */
export async function sightGame({ tree, port }: Pick<WatchOptions, "tree" | "port">): Promise<Sighting | undefined> {
  const pid = tree.first();
  if (!pid || (await listenersAmong([{ pid }], port)).length > 0) return undefined;
  const all = await membersOf(tree);
  const games = mainAmong(await listenersAmong(all, port), all).map(({ pid, startTime }) => ({ pid, startTime }));
  return games.length > 0 ? { games, pids: all.map((each) => each.pid) } : undefined;
}

/** Follows the process and not its socket, which a game may close when it is full. Rejects when the signal aborts. */
export async function untilGameIsLost({ games, pids }: Sighting, options: WatchOptions): Promise<void> {
  const { tree, port, graceMs, clock, signal } = options;
  let [missing, idle] = [0, 0];
  while (idle < IDLE_CHECKS && (missing - IDLE_CHECKS) * POLL_MS < graceMs) {
    await clock.sleep(POLL_MS, signal);
    if (!games.every(isGone)) continue;
    const all = await membersOf(tree);
    games = mainAmong(await listenersAmong(all, port), all);
    const isWorking = all.some((each) => !pids.includes(each.pid) && !isIdle(each) && !isShell(each));
    missing = games.length > 0 ? 0 : missing + 1;
    idle = games.length > 0 || isWorking ? 0 : idle + 1;
  }
  signal.throwIfAborted();
}
