/** Decides why a game server ended. The log line, the metric, records, canaries and the dashboard all use this. */

import { SAFE_TO_EVICT_LABEL, SDK_CHECK_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeforeReady, isDeletable, isDevelopment, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { EXIT_CODE_LOST } from "#api/core/container-exit.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod, PodCondition } from "#api/core/pod.ts";
import { END_REASONS, type EndReason, type Outcome, storedEndReason } from "#api/endings/end-reason.ts";
import { isControlledBy } from "#api/meta/object.ts";
import { isLaunching, untestedParameters } from "../gameserver/launch.ts";
import { hasFailedToStop } from "../gameserver/reuse.ts";
import { isDisconnected } from "../gameserver/sdk-streams.ts";
import { storedEnd } from "../match/end-time.ts";
import { END_CAUSE_ANNOTATION } from "../match/keys.ts";
import { isInMatch, readMatch } from "../match/read.ts";
import { gameExit, isStop, previousExit } from "./game-exit.ts";
import { outcomeOf } from "./match-outcome.ts";

/** A server's Pod and node when it changed. Undefined if they no longer exist. */
export interface Surroundings {
  readonly pod: Pod | undefined;
  /** `unknown` if nodes cannot be read. */
  readonly node: Node | undefined | "unknown";
}

/** True once a server is Shutdown, Unhealthy, in Error or being deleted. */
export const hasEnded = (server: GameServer): boolean => isTerminal(server) || !!server.metadata.deletionTimestamp;

/**
 * Why a server ended. `after` is the first version seen for which `hasEnded` is true, or the last one before it
 * disappeared. `before` is the version before that, or undefined if the server had ended when it was first seen.
 */
export function classifyEnding(before: GameServer | undefined, after: GameServer, around: Surroundings): EndReason {
  if (!isTerminal(after)) return "Deleted";
  const stored = storedEndReason(after);
  if (stored && stored !== "HealthTimeout") return stored;
  if (after.status?.state === "Error") return "CreateFailed";
  const pod = around.pod && isControlledBy(around.pod, after) ? around.pod : undefined;
  const own = { pod, node: around.node };
  if (stored || after.status?.state === "Unhealthy") return disruption(after, own) ?? failure(before, after, pod);
  // A game may call Shutdown when its Pod is told to stop.
  if (pod?.metadata.deletionTimestamp && !after.metadata.deletionTimestamp)
    return disruption(after, own) ?? "PodDeleted";
  if (hasFailedToStop(after)) return "Completed";
  if (before && isBeforeReadyCall(before)) return "NeverReady";
  if (before) return shutdownReason(before, after);
  // A set moves its Unhealthy servers to Shutdown, and that step was not seen.
  const exit = gameExit(after, pod);
  // Any other lost exit code has made its server Unhealthy, which stores a cause.
  const followsEnd =
    exit?.exitCode === EXIT_CODE_LOST && storedEnd(after) && !after.metadata.annotations?.[END_CAUSE_ANNOTATION];
  return pod?.status?.reason || (exit && !isStop(exit) && !followsEnd)
    ? (disruption(after, own) ?? failure(before, after, pod))
    : "Completed";
}

/** Why a server that had been Ready is Shutdown, if no reason is stored and its Pod gives none. */
const shutdownReason = (before: GameServer, after: GameServer): EndReason =>
  unusedMatch(before) ?? (before.status?.state === "Allocated" && isLaunching(after) ? "LaunchFailed" : "Completed");

/** Corrects a reason with the Pod's final status. A game may shut down or fall silent before the kubelet reports why. */
export function reviseReason(reason: EndReason, server: GameServer, pod: Pod | undefined): EndReason {
  if (reason !== "Completed" && reason !== "HealthTimeout" && reason !== "NeverReady" && reason !== "LaunchFailed")
    return reason;
  if (pod?.status?.reason === "Evicted") return "Evicted";
  const isOutOfMemory = reason !== "Completed" && gameExit(server, pod)?.reason === "OOMKilled";
  return statedDisruption(server, pod) ?? (isOutOfMemory ? "OutOfMemory" : reason);
}

/** True if a working game is asked to stop. Other games have already failed, or have nothing to save. */
export const isOrderlyStop = (reason: EndReason, lastSeen: GameServer, ended: GameServer = lastSeen): boolean =>
  (END_REASONS[reason].group !== "Failed" ||
    reason === "MaxAllocatedSeconds" ||
    storedEndReason(ended) === "OutOfMemory") &&
  reason !== "TestPassed" &&
  reason !== "ExitCodeLost" &&
  reason !== "SdkStreamLost" &&
  !isBeforeReadyCall(lastSeen);

/** True until the game calls Ready for the first time. */
export const isBeforeReadyCall = (server: GameServer): boolean =>
  isBeforeReady(server) && server.status?.state !== "RequestReady";

/** Set if the server is Allocated, but no players came. */
export function unusedMatch(server: GameServer): EndReason | undefined {
  if (server.metadata.annotations?.[SDK_CHECK_ANNOTATION] && readMatch(server).pendingClaim) return "ClaimTimeout";
  return readMatch(server).isAbandoned ? "Abandoned" : undefined;
}

/** The condition that records why Kubernetes is removing a Pod. */
export const disruptionTarget = (pod: Pod | undefined): PodCondition | undefined =>
  pod?.status?.conditions?.find(({ type, status }) => type === "DisruptionTarget" && status === "True");

/** By the Pod's status reason, or by the reason of its DisruptionTarget condition. */
const DISRUPTIONS: ReadonlyMap<string | undefined, EndReason> = new Map([
  ["Terminated", "NodeLost"],
  ["Shutdown", "NodeLost"],
  ["NodeShutdown", "NodeLost"],
  ["NodeLost", "NodeLost"],
  ["DeletionByTaintManager", "NodeLost"],
  ["DeletionByPodGC", "NodeLost"],
  // By the local node agent.
  ["ClusterStopped", "ClusterStopped"],
  ["EvictionByEvictionAPI", "Drained"],
  ["PreemptionByScheduler", "Preempted"],
  // By the kubelet, to admit a critical Pod.
  ["Preempting", "Preempted"],
]);

function statedDisruption(server: GameServer, pod: Pod | undefined): EndReason | undefined {
  const stated = DISRUPTIONS.get(pod?.status?.reason) ?? DISRUPTIONS.get(disruptionTarget(pod)?.reason);
  // The disruption budget lets an eviction through only once the Pod is ending anyway, and `kubectl drain` keeps trying until then.
  return stated === "Drained" && isProtected(server) ? undefined : stated;
}

const isProtected = ({ spec }: GameServer): boolean =>
  spec.eviction?.safe === "Never" && spec.template.metadata?.labels?.[SAFE_TO_EVICT_LABEL] !== "true";

/** The cause outside the game, if there is one. */
function disruption(server: GameServer, { pod, node }: Surroundings): EndReason | undefined {
  if (isDevelopment(server)) return undefined;
  const stated = statedDisruption(server, pod);
  if (stated) return stated;
  // After a reboot the node is Ready again, and the kubelet cannot tell how its containers ended.
  const exitReason = gameExit(server, pod)?.reason;
  const isUnexplained = !pod?.status?.reason && !pod?.metadata.deletionTimestamp;
  if (isUnexplained && (exitReason === "Unknown" || exitReason === "ContainerStatusUnknown")) return "NodeLost";
  const address = server.status?.address;
  if (address && node !== "unknown" && isLost(node, address)) return "NodeLost";
  if (pod && !pod.metadata.deletionTimestamp) return undefined;
  // Stadion itself deletes the Pod of a server that is being deleted.
  const isExplained = server.metadata.deletionTimestamp && (pod || storedEndReason(server));
  return isExplained ? undefined : "PodDeleted";
}

function isLost(node: Node | undefined, serverAddress: string): boolean {
  if (!node || node.metadata.deletionTimestamp) return true;
  const { conditions, addresses } = node.status ?? {};
  if (conditions?.some(({ type, status }) => type === "Ready" && status !== "True")) return true;
  // The node was replaced, or its address changed.
  return !addresses?.some(({ address }) => address === serverAddress);
}

function failure(before: GameServer | undefined, after: GameServer, pod: Pod | undefined): EndReason {
  if (pod?.status?.reason) return pod.status.reason === "Evicted" ? "Evicted" : "PodFailed";
  const missedPings = storedEndReason(after) === "HealthTimeout";
  const exit = gameExit(after, pod) ?? (missedPings ? undefined : previousExit(after, pod));
  if (exit?.reason === "OOMKilled") return "OutOfMemory";
  // Many games exit when a health ping fails.
  if (before && isDeletable(before) && isDisconnected(before)) return "SdkStreamLost";
  if (exit?.exitCode === EXIT_CODE_LOST) {
    if (missedPings) return "HealthTimeout";
    // Only a game that has loaded its match may have finished.
    if ((!before || isInMatch(before)) && !isLaunching(after)) return "ExitCodeLost";
  }
  // The liveness probe stops a game that has missed its pings.
  if (exit && exit.exitCode !== 0 && !(missedPings && isStop(exit))) return "Crashed";
  if (before && isBeforeReadyCall(before)) return "NeverReady";
  // Without sidecar containers, a game that exits without calling Shutdown becomes Unhealthy even with code 0.
  if (exit && !missedPings) return "Crashed";
  return pod?.status?.phase === "Failed" && !missedPings ? "Crashed" : "HealthTimeout";
}

/** Why a match ended whose server goes on, by a return to Ready or with another run. */
export const returnReason = (before: GameServer): EndReason => unusedMatch(before) ?? "Completed";

/** What the ending tracker concluded from two versions of a server in one run. */
export interface MatchEnd {
  readonly before: GameServer;
  readonly after: GameServer;
  readonly reason: EndReason;
  readonly exitCode?: number | undefined;
}

/** What the end of a match says of its build; undefined if no match ended. */
export function matchOutcome({ before, after, reason }: MatchEnd): Outcome | undefined {
  if (!isInMatch(before) || isInMatch(after)) return undefined;
  // A caller may have given up on a game that hangs, or may only have changed its mind.
  return reason === "MatchEnded" && isLaunching(after) ? "Cancelled" : outcomeOf(reason);
}

/** The caller's values that may explain why a server failed. Once its game has loaded, none does. */
export const suspectedParameters = (server: GameServer): [string, string][] =>
  isLaunching(server) ? untestedParameters(server) : [];
