import { hasOtherPodAddresses } from "#api/agones/gameserver/address.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDeletable } from "#api/agones/gameserver/predicates.ts";
import { restartsAfter } from "#api/core/container-exit.ts";
import type { ContainerStatus, Pod } from "#api/core/pod.ts";
import { containerFailure } from "#api/core/pod-failure.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { isSettled, ownPod, type PodSnapshot, type PodVerdict, unhealthy } from "./decide-pod-health.ts";
import {
  agreeOnReadyContainer,
  gameOf,
  hasLostGame,
  lastAllocatedAt,
  usesSidecarContainers,
} from "./decide-restart.ts";
import { type PodRules, withState } from "./decide-step.ts";

/** No restore is faster than this. It also allows for a node whose clock is ahead. */
const MIN_RESTORE_MS = 10_000;
/** How long the container runtime may omit the game's container. If it is really gone, the kubelet starts another sooner. */
const UNLISTED_MS = 30_000;

/**
 * Marks a server Unhealthy if its Pod failed, was evicted or lost its game container, or is being deleted while the
 * server is not in use.
 */
export function decideHealth(snapshot: PodSnapshot, rules: PodRules): PodVerdict {
  const { gameServer } = snapshot;
  const pod = ownPod(snapshot);
  if (isSettled(gameServer) || !pod) return undefined;
  if (hasStartedAgain(gameServer, pod))
    return unhealthy(endedBy(gameServer, "Unhealthy", "PodDeleted"), "Pod was started again after its match had ended");
  const error =
    podError(pod) ?? (usesSidecarContainers(pod, rules.gates) ? gameError(pod) : restartError(gameServer, pod, rules));
  // A match continues during the Pod's grace period, but an idle server must not be allocated.
  const leaving = pod.metadata.deletionTimestamp !== undefined && isDeletable(gameServer);
  if (error === undefined && !leaving) return undefined;
  const update = unhealthy(gameServer, `Issue with Gameserver pod${error ? `: ${error}` : ""}`);
  return !isDeletable(gameServer) && isUnlisted(pod) ? { ...update, toleranceMs: UNLISTED_MS } : update;
}

/** True if the Pod goes on, and the kubelet has only inferred an exit because the runtime did not list the game's container. */
function isUnlisted(pod: Pod): boolean {
  const { containerID, state, lastState } = gameOf(pod) ?? {};
  const isInferred = !containerID && !state?.terminated && lastState?.terminated?.reason === "ContainerStatusUnknown";
  return isInferred && podError(pod) === undefined && pod.status?.phase !== "Succeeded";
}

/**
 * Shuts down a server whose game exited successfully, even if other containers still run. Only with sidecar containers.
 */
export function decideSucceeded(snapshot: PodSnapshot, { gates }: PodRules): PodVerdict {
  const { gameServer } = snapshot;
  const pod = ownPod(snapshot);
  if (isSettled(gameServer) || !pod || pod.metadata.deletionTimestamp) return undefined;
  if (!usesSidecarContainers(pod, gates)) return undefined;
  const succeeded = pod.status?.phase === "Succeeded";
  const game = gameOf(pod);
  const over = game && endedForGood(game, pod) && game.state?.terminated?.exitCode === 0;
  if (!succeeded && !(over && pod.status?.phase === "Running")) return undefined;
  const message = succeeded ? "Pod is in Succeeded state" : `Container ${game?.name} has exited`;
  return { gameServer: withState(gameServer, "Shutdown"), note: { type: "Normal", reason: "Shutdown", message } };
}

/**
 * An etcd restore brings back Pods that have ended, and the kubelet starts them without reporting a restart. It takes both a new
 * address and a late start to end a match, because the stored address can be outdated and the two clocks can differ.
 */
function hasStartedAgain(gameServer: GameServer, pod: Pod): boolean {
  if (gameServer.status?.state !== "Allocated" || !hasOtherPodAddresses(gameServer, pod)) return false;
  const allocatedAt = lastAllocatedAt(gameServer);
  if (allocatedAt === undefined) return false;
  const { state, lastState } = gameOf(pod) ?? {};
  return !lastState?.terminated && Date.parse(state?.running?.startedAt ?? "") > allocatedAt + MIN_RESTORE_MS;
}

/** A failure of the Pod as a whole. Empty if the Pod gives no reason. */
function podError({ status }: Pod): string | undefined {
  const failed = status?.reason === "Evicted" || status?.phase === "Failed";
  return failed ? (status.message ?? "") : undefined;
}

/** A game container that failed and will not restart, while other containers keep the Pod running. */
function gameError(pod: Pod): string | undefined {
  const game = gameOf(pod);
  return game && endedForGood(game, pod) ? containerFailure(game) : undefined;
}

const endedForGood = ({ name, state }: ContainerStatus, pod: Pod): boolean =>
  !!state?.terminated && !restartsAfter(pod, name, state.terminated.exitCode);

/**
 * Without sidecar containers, a Pod never fails on its own: it waits for ports indefinitely and its containers restart.
 * A restart is harmless before the server is Ready; afterwards the match is lost.
 */
function restartError(gameServer: GameServer, pod: Pod, { gates, product }: PodRules): string | undefined {
  const unschedulable = pod.status?.conditions?.find(
    ({ type, reason }) => type === "PodScheduled" && reason === "Unschedulable",
  )?.message;
  const game = gameOf(pod);
  // A scheduler with an outdated cache can report this for a Pod that is already running.
  if (unschedulable?.includes("free ports") && !game?.state?.running && !product.waitsForFreePorts)
    return unschedulable;
  if (pod.status?.phase === "Succeeded") return "the game container has exited";
  if (!game || !agreeOnReadyContainer(gameServer, pod)) return undefined;
  if (!endedForGood(game, pod) && !hasLostGame(gameServer, pod, gates)) return undefined;
  const state = game.state?.terminated ? game.state : game.lastState;
  return containerFailure({ ...game, ...(state && { state }) }) ?? `container ${game.name} has exited`;
}
