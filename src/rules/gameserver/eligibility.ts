/** Decides whether a server takes new players. Its state, and whether it has room, are left to the caller. */
import { ALLOCATION_WEIGHT_LABEL, CLOSED_LABEL } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { OPEN_UNTIL_TERMINATION_ANNOTATION } from "../match/keys.ts";
import { readMatch } from "../match/read.ts";
import { hasCordonGraceEnded } from "./cordon-grace.ts";
import { drainWarning, isRetired } from "./drain.ts";
import { hasStaleProcess } from "./launch.ts";
import type { NodeAvailability } from "./leaving-node.ts";
import { hasPlayers, waitsForPlayers } from "./player-wait.ts";
import { isDisconnected, streamStateOf } from "./sdk-streams.ts";

export type Rank = "Normal" | "LastResort" | "Never";

export interface Eligibility {
  readonly rank: Rank;
  /** The reason for people. It is empty for a normal server. */
  readonly reason: string;
}

/** The eligibilities, from best to worst. Compare the values by identity. */
export const ELIGIBILITY = {
  normal: { rank: "Normal", reason: "" },
  /** Unlike the other last resorts, it is not skipped for a later selector. */
  nodeCordoned: { rank: "LastResort", reason: "node is leaving" },
  nodeLeaving: { rank: "LastResort", reason: "node is leaving" },
  waitsForPlayers: { rank: "LastResort", reason: "stops when its players have left" },
  nodeNotReady: { rank: "LastResort", reason: "node is NotReady" },
  rejected: { rank: "LastResort", reason: "version is rejected" },
  expiring: { rank: "LastResort", reason: "lifetime is ending" },
  keptDisconnected: { rank: "LastResort", reason: "SDK stream is lost" },
  /** Ready, on a node that the Cluster Autoscaler is removing. A request that could get a server later or elsewhere does not get it. */
  evicting: { rank: "LastResort", reason: "about to be evicted" },
  /**
   * A server on a terminating node, in a fleet without safeguards. A request that could get a server later or elsewhere
   * treats it like `nodeTerminating`.
   */
  openUntilTermination: { rank: "LastResort", reason: "node is terminating" },
  /** A running match, which a request can still reach by naming it. */
  nodeTerminating: { rank: "Never", reason: "node is out of service" },
  nodeUnavailable: { rank: "Never", reason: "node is out of service" },
  disconnected: { rank: "Never", reason: "SDK stream is lost" },
  /** A Ready server in a set that starts no more matches. */
  closed: { rank: "Never", reason: "about to be deleted" },
  deleting: { rank: "Never", reason: "being deleted" },
} as const satisfies Record<string, Eligibility>;

/** The eligibilities that can be allocated, in the order in which allocation tries them. */
export const ALLOCATABLE: readonly Eligibility[] = Object.values(ELIGIBILITY).filter(({ rank }) => rank !== "Never");

/** The same for a request that names its match. */
export const REACHABLE: readonly Eligibility[] = [...ALLOCATABLE, ELIGIBILITY.nodeTerminating];

export const LEAVING: readonly Eligibility[] = [ELIGIBILITY.nodeCordoned, ELIGIBILITY.nodeLeaving];

/**
 * The worst entry of `ELIGIBILITY` that applies.
 *
 * @param node the availability of the server's node, as from `NodeCounts.availabilityOf`
 * @param set the server's GameServerSet, if it has one
 */
export function eligibilityOf(server: GameServer, node: NodeAvailability, set: GameServerSet | undefined): Eligibility {
  return isRetired(server) ? ELIGIBILITY.deleting : eligibilityDespiteRetirement(server, node, set);
}

/** The same, as if no `delete --drain` had retired the server. */
export function eligibilityDespiteRetirement(
  server: GameServer,
  node: NodeAvailability,
  set: GameServerSet | undefined,
): Eligibility {
  if (server.metadata.deletionTimestamp || hasStaleProcess(server)) return ELIGIBILITY.deleting;
  if (isClosedSet(set) && server.status?.state === "Ready" && !hasPlayers(server)) return ELIGIBILITY.closed;
  if (node === "Unavailable") return ELIGIBILITY.nodeUnavailable;
  if (node === "Terminating") return onTerminatingNode(server);
  if (server.status?.state !== "Allocated") {
    if (isDisconnected(server)) return ELIGIBILITY.disconnected;
    if (isAboutToBeEvicted(server, node)) return ELIGIBILITY.evicting;
    if (streamStateOf(server) === "Kept") return ELIGIBILITY.keptDisconnected;
  }
  if (drainWarning(server, "lifetime")) return ELIGIBILITY.expiring;
  if (allocationWeight(set) === 0) return ELIGIBILITY.rejected;
  if (node === "NotReady" || node === "ScalingDownNotReady") return ELIGIBILITY.nodeNotReady;
  if (waitsForPlayers(server)) return ELIGIBILITY.waitsForPlayers;
  if (node === "Available") return ELIGIBILITY.normal;
  return node === "Cordoned" && !hasCordonGraceEnded(server) ? ELIGIBILITY.nodeCordoned : ELIGIBILITY.nodeLeaving;
}

const isAboutToBeEvicted = ({ status }: GameServer, node: NodeAvailability): boolean =>
  (node === "ScalingDown" || node === "ScalingDownNotReady") &&
  status?.state === "Ready" &&
  status.eviction?.safe === "Always";

function onTerminatingNode(server: GameServer): Eligibility {
  const isAllocated = server.status?.state === "Allocated";
  if (isAllocated ? readMatch(server).world : isDisconnected(server)) return ELIGIBILITY.nodeUnavailable;
  if (isOpenUntilTermination(server)) return ELIGIBILITY.openUntilTermination;
  return isAllocated ? ELIGIBILITY.nodeTerminating : ELIGIBILITY.nodeUnavailable;
}

export const isOpenUntilTermination = ({ metadata }: GameServer): boolean =>
  metadata.annotations?.[OPEN_UNTIL_TERMINATION_ANNOTATION] === "true";

/** True for a match on a terminating node that any request can reach by naming it. */
export const isTerminatingMatch = ({ status }: GameServer, eligibility: Eligibility): boolean =>
  status?.state === "Allocated" &&
  (eligibility === ELIGIBILITY.nodeTerminating || eligibility === ELIGIBILITY.openUntilTermination);

export const isClosedSet = (set: GameServerSet | undefined): boolean => set?.metadata.labels?.[CLOSED_LABEL] === "true";

/** The set's percentage of its fleet's allocations, if it has one. */
export function allocationWeight(set: GameServerSet | undefined): number | undefined {
  const weight = Number.parseInt(set?.metadata.labels?.[ALLOCATION_WEIGHT_LABEL] ?? "", 10);
  return weight >= 0 ? weight : undefined;
}
