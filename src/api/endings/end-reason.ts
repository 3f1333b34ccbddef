/** The fixed list of reasons why a game server ends. */
import { memberOf } from "#api/meta/json.ts";
import { END_REASON_ANNOTATION, ERROR_MESSAGE_ANNOTATION } from "../agones/constants.ts";
import type { GameServer } from "../agones/gameserver/gameserver.ts";
import type { StopFailure } from "../core/container-exit.ts";

/** With the reason MatchEnded: who asked. */
export const ENDED_BY_ANNOTATION = "stadion.dev/ended-by";

export type Outcome =
  /** The game or its backend ended it. */
  | "Completed"
  /** The game or its template is at fault. Only this outcome can count against a build. */
  | "Failed"
  /** Something outside the game took its node or its Pod away. */
  | "Disrupted"
  /** Stadion or a user removed the server. */
  | "Cancelled"
  /** The game may have finished or crashed. */
  | "Unknown";

export const OUTCOMES: readonly Outcome[] = ["Completed", "Failed", "Disrupted", "Cancelled", "Unknown"];

/** `group` says who is responsible for the server's end. A match's outcome can differ, and comes from `outcomeOf`. */
const reason = (group: Outcome, summary: string) => ({ group, summary });

export const END_REASONS = {
  Completed: reason("Completed", "The game shut down"),
  // A backend may end every match this way. As a cancellation, it would leave only failures to judge a build by.
  MatchEnded: reason("Completed", "A backend shut the server down"),
  Crashed: reason("Failed", "The game crashed"),
  OutOfMemory: reason("Failed", "The game ran out of memory"),
  HealthTimeout: reason("Failed", "The game stopped sending health pings"),
  NeverReady: reason("Failed", "The server ended before it became Ready"),
  CreateFailed: reason("Failed", "The server's ports or Pod could not be created"),
  Evicted: reason("Failed", "The kubelet evicted the Pod to reclaim resources"),
  PodFailed: reason("Failed", "The Pod failed"),
  MaxStartingSeconds: reason("Failed", "The server was not Ready within lifetime.maxStartingSeconds"),
  MaxAllocatedSeconds: reason("Failed", "The match ran longer than lifetime.maxAllocatedSeconds"),
  MaxLoadSeconds: reason("Failed", "The game did not load within launch.maxLoadSeconds"),
  LoadTimeout: reason("Failed", "The game did not load in time"),
  LaunchFailed: reason("Failed", "The game that the allocation started ended before it had loaded"),
  NodeLost: reason("Disrupted", "The node shut down, stopped responding or was replaced"),
  ClusterStopped: reason("Disrupted", "The local cluster was stopped"),
  Drained: reason("Disrupted", "A drain ended the server, or evicted its Pod"),
  Preempted: reason("Disrupted", "The Pod was preempted by one with a higher priority"),
  PodDeleted: reason("Disrupted", "The Pod was deleted"),
  ScaledDown: reason("Cancelled", "The server was idle when its set was scaled down"),
  NodeLeaving: reason("Cancelled", "The server was idle and was replaced because its node is leaving"),
  Consolidation: reason("Cancelled", "The server was idle and was replaced to free its node"),
  SdkStreamLost: reason("Cancelled", "The server was idle and lost a gRPC stream when its SDK server restarted"),
  ContainerFailed: reason("Cancelled", "Another container failed between two matches"),
  MaxReadySeconds: reason("Cancelled", "The server was idle for lifetime.maxReadySeconds"),
  SlowRestart: reason("Cancelled", "The server was not reused, because its game is slow to restart or fails to"),
  TestPassed: reason("Cancelled", "The server was removed after its test run had passed"),
  ClaimTimeout: reason("Cancelled", "The match was not confirmed within its claim timeout"),
  Abandoned: reason("Cancelled", "The game shut down after an allocation whose caller had left"),
  Restored: reason("Cancelled", "The cluster was restored from a backup, which does not hold running games"),
  Deleted: reason("Cancelled", "The GameServer or its owner was deleted"),
  ExitCodeLost: reason("Unknown", "The game finished or crashed, and its start script lost the exit code"),
} as const;
export type EndReason = keyof typeof END_REASONS;

/** What the game did after its server had ended. It changes neither the reason nor the outcome, so it never counts against a build. */
export const STOP_FAILURES: Readonly<Record<StopFailure, string>> = {
  Crashed: "crashed while stopping",
  Killed: "was killed while stopping",
};

/** The descriptions of a killed game, where the times show whether its grace period was over. */
export const KILLS = {
  late: "was killed when its grace period ended",
  early: "was killed before its grace period ended",
} as const;

/** Describes a failed stop. A newer controller may know more failures. */
export function failedStopText(failure: StopFailure, gracePeriodEnded?: boolean): string {
  if (failure === "Killed" && gracePeriodEnded !== undefined) return gracePeriodEnded ? KILLS.late : KILLS.early;
  return memberOf(STOP_FAILURES, failure) ?? "failed to stop";
}

/** A clause to append to a reason's summary. Empty unless the stop failed. */
export const describeFailedStop = (failure: StopFailure | undefined, gracePeriodEnded?: boolean): string =>
  failure ? `, and the game ${failedStopText(failure, gracePeriodEnded)}` : "";

interface Ended {
  /** `Unhealthy` stands for a failure whose cause is not known. */
  readonly reason: string;
  readonly inMatch: boolean;
  readonly exitCode?: number | undefined;
  readonly matchEndCause?: string | undefined;
}

/**
 * True if the players did not get their match. Every count of failed matches uses this. A lifetime limit, and stopping the local
 * cluster, are the user's choice.
 */
export function isFailedMatch({ reason, inMatch, exitCode, matchEndCause }: Ended): boolean {
  if (!inMatch || reason === "MaxAllocatedSeconds" || reason === "ClusterStopped") return false;
  if (reason === "ExitCodeLost") return false;
  // Without sidecar containers, even an exit with 0 makes a server Unhealthy.
  if (reason === "Crashed") return exitCode !== 0 || matchEndCause === "LaunchFailed";
  if (reason === "ClaimTimeout" || reason === "Unhealthy") return true;
  return Object.hasOwn(END_REASONS, reason) && isFailure(reason as EndReason);
}

/** True for the reasons that leave a GameServerRecord. A failed stop and a failed match leave one too. */
export const isFailure = (endReason: EndReason): boolean =>
  END_REASONS[endReason].group !== "Completed" && END_REASONS[endReason].group !== "Cancelled";

/** The reason that was stored by the write that ended the server. Unknown values are ignored. */
export function storedEndReason({ metadata }: GameServer): EndReason | undefined {
  const value = metadata.annotations?.[END_REASON_ANNOTATION] ?? "";
  return Object.hasOwn(END_REASONS, value) ? (value as EndReason) : undefined;
}

/** The caller that ended the server's match, if one did. */
export const matchEndedBy = (server: GameServer): string | undefined =>
  storedEndReason(server) === "MatchEnded" ? server.metadata.annotations?.[ENDED_BY_ANNOTATION] : undefined;

/** The update with which Stadion ends a server. `message` has details that only the caller knows. */
export function endedBy(
  server: GameServer,
  state: "Shutdown" | "Unhealthy",
  endReason: EndReason,
  message?: string,
): GameServer {
  const annotations = {
    ...server.metadata.annotations,
    [END_REASON_ANNOTATION]: endReason,
    ...(message && { [ERROR_MESSAGE_ANNOTATION]: message }),
  };
  return { ...server, metadata: { ...server.metadata, annotations }, status: { ...server.status, state } };
}
