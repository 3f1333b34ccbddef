/** How the local node agent measures games, and how it ends one that is above an enforced memory limit. */
import { freemem, totalmem } from "node:os";
import { CONTAINER_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isInSet } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { ENFORCE_MEMORY_ANNOTATION, mebibytes } from "#api/core/usage.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { isControlledBy } from "#api/meta/object.ts";
import { isConflict, unlessNotFound } from "#api/meta/status.ts";
import { SdkCheck } from "#controllers/sdk-check.ts";
import type { Client } from "#kube/client.ts";
import { preferToKill } from "#local-kube/node/usage/oom-score.ts";
import { ProcessMeter } from "#local-kube/node/usage/process-meter.ts";
import type { Overrun, UsageOptions } from "#local-kube/node/usage/usage-monitor.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { isStopping } from "#rules/gameserver/stopping.ts";
import { withEndTime } from "#rules/match/end-cause.ts";
import { isInMatch } from "#rules/match/read.ts";
import { readyFlagsOf } from "#rules/pod/wrapper.ts";
import type { Clock } from "#runtime/clock.ts";
import { TEST_RUN } from "#sdkserver/runs/decide-launch.ts";

type Api = Pick<Client, "get" | "update" | "delete">;

const POLL_MS = 100;

/** Undefined on a system whose processes cannot be measured. */
export function gameUsage(client: Api, clock: Clock): UsageOptions | undefined {
  if (process.platform !== "linux") return undefined;
  return {
    meter: new ProcessMeter((command) => readyFlagsOf({ command }).length > 0),
    readHost: () => ({ totalBytes: totalmem(), availableBytes: freemem() }),
    isEnforced: ({ metadata: { annotations } }, container) =>
      annotations?.[ENFORCE_MEMORY_ANNOTATION] === "true" && annotations[CONTAINER_ANNOTATION] === container,
    stopFor: (overrun) => stopForMemory(overrun, client, clock),
    preferToKill,
  };
}

/**
 * Ends the game's server as `OutOfMemory`. The stop then takes the path of any other, so the cause is stored before the signal,
 * and a game gets only one. The SDK server first writes what the game has already said, which may have ended its match.
 */
export async function stopForMemory(overrun: Overrun, client: Api, clock: Clock): Promise<void> {
  const { pod, run, lasts, memoryBytes, limitBytes } = overrun;
  const message = `It used ${mebibytes(memoryBytes)}, and its limit was ${mebibytes(limitBytes)}`;
  const { namespace = "", name = "" } = pod.metadata;
  const check = new SdkCheck(clock, 1);
  const update = (server: GameServer) => client.update(GAMESERVERS, server);
  for (;;) {
    const server = await unlessNotFound(client.get(GAMESERVERS, namespace, name));
    if (!lasts() || !server || !isControlledBy(pod, server)) return;
    // The server was reset, so this process is already stopping.
    if (run !== TEST_RUN && run < runOf(server)) return;
    if (hasEnded(server)) return isStopping(server) ? undefined : deletePod(pod, client);
    try {
      if (typeof (await check.poll(server, update)) === "string") {
        // A set counts an Unhealthy server as a failed start, and deletes it.
        const state = isInSet(server) && !isInMatch(server) ? "Unhealthy" : "Shutdown";
        const ended = endedBy(server, state, "OutOfMemory", message);
        return void (await update(withEndTime(server, ended, clock.now())));
      }
    } catch (error) {
      if (!isConflict(error)) throw error;
    }
    await clock.sleep(POLL_MS);
  }
}

/** Nothing else stops the game of an Unhealthy server without a set. */
async function deletePod({ metadata: { namespace = "", name = "", uid } }: Pod, client: Api): Promise<void> {
  await unlessNotFound(client.delete(PODS, namespace, name, { preconditions: { uid } }));
}
