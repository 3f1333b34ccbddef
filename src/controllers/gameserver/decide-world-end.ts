import { READY_CONTAINER_ID_ANNOTATION } from "#api/agones/constants.ts";
import { isBeingDeleted, isDevelopment, isInSet, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { quoted } from "#api/meta/quote.ts";
import { readMatch } from "#rules/match/read.ts";
import { transition } from "#rules/match/transition.ts";
import { ownPod, type PodSnapshot, type PodVerdict } from "./decide-pod-health.ts";

/**
 * Frees the world of a failed server that no set will delete, once the process that hosted it has stopped.
 * Any other server holds its key until it is gone, which follows the end of its Pod.
 */
export function decideWorldEnd(snapshot: PodSnapshot): PodVerdict {
  const { gameServer } = snapshot;
  if (!isTerminal(gameServer) || isBeingDeleted(gameServer) || isInSet(gameServer)) return undefined;
  const key = readMatch(gameServer).world;
  if (!key || !(isDevelopment(gameServer) || hasStopped(snapshot))) return undefined;
  const message = `The game has stopped, so the world ${quoted(key)} can open on another server`;
  return {
    gameServer: transition(gameServer, { type: "CloseWorld" }),
    note: { type: "Normal", reason: "WorldEnded", message },
  };
}

function hasStopped(snapshot: PodSnapshot): boolean {
  const { metadata, spec } = snapshot.gameServer;
  const pod = ownPod(snapshot);
  if (!pod || pod.status?.phase === "Failed" || pod.status?.phase === "Succeeded") return true;
  const game = pod.status?.containerStatuses?.find(({ name }) => name === spec.container);
  if (game?.state?.terminated) return true;
  // Without sidecar containers, the kubelet starts the game again.
  const ready = metadata.annotations?.[READY_CONTAINER_ID_ANNOTATION];
  const last = game?.lastState?.terminated;
  return last !== undefined && ready !== undefined && (!game?.state?.running || game.containerID !== ready);
}
