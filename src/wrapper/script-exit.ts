/** Tells whether a start script has died of its own `kill 0`, which destroys its game's exit code. */
import { readdirSync, readlinkSync } from "node:fs";
import { attempt } from "#api/meta/attempt.ts";
import { type ProcessIdentity, readStat } from "#runtime/proc-files.ts";
import { childrenOf } from "#supervision/process-tree.ts";

/** Call while the game is ready. A game has a socket then, and a script has only children. False except on Linux. */
export function isLauncher(pid: number): boolean {
  const descriptors = attempt(() => readdirSync(`/proc/${pid}/fd`));
  const isSocket = (descriptor: string): boolean | undefined =>
    Number(descriptor) > 2 && attempt(() => readlinkSync(`/proc/${pid}/fd/${descriptor}`).startsWith("socket:"));
  return descriptors !== undefined && !descriptors.some(isSocket) && childrenOf(pid).length > 0;
}

/**
 * Call at the first request to stop, or else at the script's exit. A script that sleeps, or whose game is left, was stopped by
 * something else. `games` is empty if the game was not found by its port.
 */
export const hasEndedItself = (script: number, games: readonly ProcessIdentity[] = []): boolean =>
  !/[ST]/.test(readStat(script)?.state ?? "") &&
  games.every(({ pid, startTime }) => readStat(pid)?.startTime !== startTime);
