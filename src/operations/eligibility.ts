/** The eligibility of servers, as seen from outside the controller. */
import { GAMESERVERSET_LABEL, REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import type { Node } from "#api/core/node.ts";
import { objectKey } from "#api/meta/object.ts";
import { drainWarning } from "#rules/gameserver/drain.ts";
import { type Eligibility, eligibilityOf, type Rank } from "#rules/gameserver/eligibility.ts";
import { type NodeAvailability, nodeAvailability } from "#rules/gameserver/leaving-node.ts";

export type EligibilityOf = (server: GameServer) => Eligibility;

/**
 * A client knows only the default taints, and may not be allowed to list nodes. The controller's marks on the server
 * fill that gap.
 */
export function observedEligibility(nodes: readonly Node[], sets: readonly GameServerSet[]): EligibilityOf {
  const byNode = new Map(nodes.map((node) => [node.metadata.name, nodeAvailability(node)]));
  const byKey = new Map(sets.map((set) => [objectKey(set), set]));
  const nodeOf = (server: GameServer): NodeAvailability => {
    const warning = drainWarning(server, "node");
    const node = byNode.get(server.status?.nodeName) ?? "Available";
    if (warning?.reason === "NodeTerminating" && node !== "Unavailable") return "Terminating";
    const isMarked = warning || server.metadata.annotations?.[REPLACE_ANNOTATION] === "NodeLeaving";
    return node === "Available" && isMarked ? "Leaving" : node;
  };
  return (server) => {
    const { namespace, labels } = server.metadata;
    return eligibilityOf(server, nodeOf(server), byKey.get(`${namespace}/${labels?.[GAMESERVERSET_LABEL]}`));
  };
}

export interface Restriction extends Eligibility {
  readonly rank: Exclude<Rank, "Normal">;
}

/** The eligibility of a running server that allocation avoids. Undefined for any other server. */
export function restrictionOf(server: GameServer, eligibilityOf: EligibilityOf): Restriction | undefined {
  const state = server.status?.state;
  if ((state !== "Ready" && state !== "Allocated") || isBeingDeleted(server)) return undefined;
  const { rank, reason } = eligibilityOf(server);
  return rank === "Normal" ? undefined : { rank, reason };
}
