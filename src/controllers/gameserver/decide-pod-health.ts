import { addressOf, applyAddressAndPorts } from "#api/agones/gameserver/address.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import {
  isBeforeReady,
  isBeingDeleted,
  isDeletable,
  isDevelopment,
  isGameServerPod,
  isTerminal,
} from "#api/agones/gameserver/predicates.ts";
import type { Node, NodeAddress } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { isControlledBy, type KubeObject } from "#api/meta/object.ts";
import { allowsMoves } from "#rules/fleet/moving-servers.ts";
import {
  ADDRESS_GAP_MS,
  addressState,
  hasGainedExternalAddress,
  hasLostAddress,
  listsAddress,
} from "./decide-address.ts";
import { type Note, type PodRules, withState } from "./decide-step.ts";

/** The GameServer update that its Pod's state requires, or `undefined` for none. */
export type PodVerdict = ServerUpdate | undefined;

interface ServerUpdate {
  readonly gameServer: GameServer;
  readonly note: Note;
  /** Decide again at this time instead of writing earlier. Milliseconds since the epoch. */
  readonly notBefore?: number;
  /** The cause may be a glitch. Write only once it has lasted this long without a break, and the API confirms it. */
  readonly toleranceMs?: number;
}

export interface PodSnapshot {
  readonly gameServer: GameServer;
  /** The Pod with the server's name, regardless of its owner. */
  readonly pod: Pod | undefined;
  readonly node: Node | undefined;
  /** The server's Fleet, or its set if that has none. Only for decisions that need it. */
  readonly owner?: KubeObject | undefined;
  /** The node's addresses before their last change, if the server's address was among them. */
  readonly formerAddresses?: readonly NodeAddress[] | undefined;
}

export const unhealthy = (gameServer: GameServer, message: string): ServerUpdate => ({
  gameServer: withState(gameServer, "Unhealthy"),
  note: { type: "Warning", reason: "Unhealthy", message },
});

/** True if Pod changes can no longer affect the server. */
export const isSettled = (gameServer: GameServer): boolean =>
  isBeingDeleted(gameServer) || isTerminal(gameServer) || isDevelopment(gameServer);

/** The Pod, if this server owns it. A Pod left by an earlier server with the same name is ignored. */
export const ownPod = ({ gameServer, pod }: PodSnapshot): Pod | undefined =>
  pod && isGameServerPod(pod) && isControlledBy(pod, gameServer) ? pod : undefined;

/**
 * Marks a server Unhealthy if its Pod was created but is now missing or has another owner. The caller confirms with the
 * API first.
 */
export function decideMissingPod(snapshot: PodSnapshot): PodVerdict {
  const { gameServer } = snapshot;
  const { state } = gameServer.status ?? {};
  if (isSettled(gameServer) || !state || state === "PortAllocation" || state === "Creating") return undefined;
  return ownPod(snapshot) ? undefined : unhealthy(gameServer, "Pod is missing");
}

/** How long a node may omit a server's address. Cloud providers drop one for a moment while traffic still reaches it. */
const IDLE_GAP_MS = 60_000;

/**
 * Handles a Pod that moved to another node, or a node whose addresses changed. Before Ready the address is updated;
 * afterwards the server becomes Unhealthy. An idle server follows its node's first external address in place.
 */
export function decideMigration(
  snapshot: PodSnapshot,
  { addressIsSetting }: Pick<PodRules, "addressIsSetting"> = {},
): PodVerdict {
  const { gameServer, node, formerAddresses } = snapshot;
  const pod = ownPod(snapshot);
  const known = gameServer.status?.nodeName;
  if (isSettled(gameServer) || !known || !pod?.spec.nodeName || pod.metadata.deletionTimestamp) return undefined;
  // A node without a usable address is checked again once it has one.
  if (!node || node.metadata.deletionTimestamp || addressOf(node).primary === undefined) return undefined;
  if (addressIsSetting) return decideNewSetting(snapshot, pod, node);
  const state = pod.spec.nodeName === known ? addressState(gameServer, node, formerAddresses) : "Replaced";
  const isIdle = isDeletable(gameServer);
  if (state !== "Replaced" && isIdle && hasGainedExternalAddress(gameServer, node))
    return readdressed(gameServer, pod, node);
  if (state === "Listed") return undefined;
  const cause = state === "Missing" ? `: Node ${known} no longer lists ${gameServer.status?.address}` : "";
  const update = isBeforeReady(gameServer)
    ? readdressed(gameServer, pod, node)
    : unhealthy(endedBy(gameServer, "Unhealthy", "NodeLost"), MIGRATED + cause);
  // After a restart, an address that the node gained earlier looks like a replacement. A match gets the benefit of the doubt.
  const isUnsure = !isIdle && !formerAddresses && pod.spec.nodeName === known;
  if (state === "Replaced" && !isUnsure) return update;
  const awaitsAddress = isBeforeReady(gameServer) && hasLostAddress(gameServer, node);
  return { ...update, toleranceMs: isIdle && !awaitsAddress ? IDLE_GAP_MS : ADDRESS_GAP_MS };
}

const MIGRATED = "Node migration occurred";

/** On the local cluster, a new address ends only an idle server that may be moved. */
function decideNewSetting({ gameServer, owner }: PodSnapshot, pod: Pod, node: Node): PodVerdict {
  const { primary, all } = addressOf(node);
  const { nodeName, address } = gameServer.status ?? {};
  // A local node still lists loopback once it has a public address, which is the one that players need.
  if (pod.spec.nodeName === nodeName && primary === address) return undefined;
  const isReplaced = !listsAddress(all, address) && isDeletable(gameServer) && owner && allowsMoves(owner);
  return isReplaced && !isBeforeReady(gameServer)
    ? unhealthy(gameServer, MIGRATED)
    : readdressed(gameServer, pod, node);
}

const readdressed = (gameServer: GameServer, pod: Pod, node: Node): ServerUpdate => ({
  // Host ports assigned by a cloud product are already in the spec.
  gameServer: applyAddressAndPorts(gameServer, pod, node),
  note: { type: "Warning", reason: gameServer.status?.state ?? "", message: "Address updated due to Node migration" },
});
