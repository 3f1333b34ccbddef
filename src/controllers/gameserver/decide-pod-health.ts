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
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { isControlledBy, type KubeObject } from "#api/meta/object.ts";
import { allowsMoves } from "#rules/fleet/moving-servers.ts";
import { type Note, type PodRules, withState } from "./decide-step.ts";

/** The GameServer update that its Pod's state requires, or `undefined` for none. */
export type PodVerdict = ServerUpdate | undefined;

interface ServerUpdate {
  readonly gameServer: GameServer;
  readonly note: Note;
  /** Decide again at this time instead of writing earlier. Milliseconds since the epoch. */
  readonly notBefore?: number;
}

export interface PodSnapshot {
  readonly gameServer: GameServer;
  /** The Pod with the server's name, regardless of its owner. */
  readonly pod: Pod | undefined;
  readonly node: Node | undefined;
  /** The server's Fleet, or its set if that has none. Only for decisions that need it. */
  readonly owner?: KubeObject | undefined;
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

/**
 * Handles a Pod that moved to another node, or a node whose addresses changed. Before Ready the address is updated;
 * afterwards the server becomes Unhealthy. With `addressIsSetting`, that happens only to an idle server that may be moved.
 */
export function decideMigration(
  snapshot: PodSnapshot,
  { addressIsSetting }: Pick<PodRules, "addressIsSetting"> = {},
): PodVerdict {
  const { gameServer, node, owner } = snapshot;
  const pod = ownPod(snapshot);
  const known = gameServer.status?.nodeName;
  if (isSettled(gameServer) || !known || !pod?.spec.nodeName || pod.metadata.deletionTimestamp) return undefined;
  // A node without a usable address is checked again once it has one.
  if (!node || node.metadata.deletionTimestamp || addressOf(node).primary === undefined) return undefined;
  const isNodeAddress = node.status?.addresses?.some(({ address }) => address === gameServer.status?.address);
  // A local node still lists loopback once it has a public address, which is the one that players need.
  const isCurrent = addressIsSetting ? addressOf(node).primary === gameServer.status?.address : isNodeAddress;
  if (pod.spec.nodeName === known && isCurrent) return undefined;
  const isKept = addressIsSetting && (isNodeAddress || !(isDeletable(gameServer) && owner && allowsMoves(owner)));
  if (!isBeforeReady(gameServer) && !isKept) return unhealthy(gameServer, "Node migration occurred");
  return {
    // Host ports assigned by a cloud product are already in the spec.
    gameServer: applyAddressAndPorts(gameServer, pod, node),
    note: {
      type: "Warning",
      reason: gameServer.status?.state ?? "",
      message: "Address updated due to Node migration",
    },
  };
}
