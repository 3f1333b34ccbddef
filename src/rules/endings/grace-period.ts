/** Tells the SIGKILL that ends a grace period from one that the kernel or a person has sent. Both give the exit code 137. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { parseTime } from "#api/meta/time.ts";
import { endedBetweenRuns, runStart } from "../gameserver/reuse.ts";
import { gracePeriodMs } from "../gameserver/stopping.ts";
import type { GameExit } from "./game-exit.ts";

/** How far the times of a grace period may be off. A Pod's times have only whole seconds, and come from the clocks of two machines. */
const TOLERANCE_MS = 2000;

/** When a Pod's deletion began. Undefined for one without a grace period, such as the kubelet's last, which moves the timestamp. */
export function deletionStart({ metadata }: Pod): number | undefined {
  const [deadline, seconds] = [parseTime(metadata.deletionTimestamp), Number(metadata.deletionGracePeriodSeconds)];
  return deadline && seconds > 0 ? deadline - seconds * 1000 : undefined;
}

/** `deletedAt` is the Pod's `deletionStart`. Undefined if the times are not known, as when the node has stopped the Pod. */
export function outlastedGracePeriod(
  server: GameServer,
  deletedAt: number | undefined,
  exit: GameExit | undefined,
): boolean | undefined {
  // A reused server's game is asked to stop at the reset.
  const askedAt = endedBetweenRuns(server) ? runStart(server) : deletedAt;
  const exitedAt = parseTime(exit?.finishedAt);
  if (askedAt === undefined || exitedAt === undefined) return undefined;
  return exitedAt - askedAt >= gracePeriodMs(server) - TOLERANCE_MS;
}
