/** Decides how a set replaces the idle servers that carry the replace annotation, without reducing its Ready servers. */

import { REPLACE_ANNOTATION, REPLACES_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted, isDeletable, isStarting, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { eligibilityOf } from "#rules/gameserver/eligibility.ts";
import type { NodeAvailability } from "#rules/gameserver/leaving-node.ts";
import { hasPlayers, waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { maxSurge } from "../fleet/decide-shrink.ts";

/** A marked server, and the server that was created to replace it. Together they count as one replica. */
export interface Pair {
  readonly marked: GameServer;
  readonly replacement: GameServer;
}

export interface Replacements {
  readonly pairs: readonly Pair[];
  /** Marked servers that have no replacement yet. */
  readonly waiting: readonly GameServer[];
  /** Marked servers that can be shut down. */
  readonly replaced: readonly GameServer[];
}

const markOf = ({ metadata }: GameServer): string | undefined => metadata.annotations?.[REPLACE_ANNOTATION];

export const isMarkedIdle = (server: GameServer): boolean => markOf(server) !== undefined && isDeletable(server);

/** False once the set has given the server up, whether its game is stopping or waits for its players. */
export const isReplica = (server: GameServer): boolean => !isBeingDeleted(server) && !waitsForPlayers(server);

/** Why a set shuts this server down; undefined if the server has failed. */
export const endReasonOf = (server: GameServer): string | undefined =>
  isTerminal(server) ? undefined : markOf(server) || "ScaledDown";

/**
 * Pairs marked servers with their replacements. The pairing is stored in the replacement, so it is not confused with a server that
 * starts because a match ended. `servers` are those that count towards the set's replicas.
 */
export function decideReplacements(servers: readonly GameServer[]): Replacements {
  const waiting = new Map<string | undefined, GameServer>();
  for (const server of servers) if (isMarkedIdle(server)) waiting.set(server.metadata.name, server);
  if (waiting.size === 0) return { pairs: [], waiting: [], replaced: [] };

  const pairs: Pair[] = [];
  let unschedulable = 0;
  for (const server of servers) {
    if (isMarkedIdle(server)) continue;
    const marked = waiting.get(server.metadata.annotations?.[REPLACES_ANNOTATION]);
    if (marked) {
      waiting.delete(marked.metadata.name);
      pairs.push({ marked, replacement: server });
    } else if (server.status?.state === "Starting") unschedulable++;
  }
  // In a full cluster, a replacement can only take the room of another server of the set. The marked server is then still needed.
  const started = pairs.filter(({ replacement }) => isActive(replacement)).slice(unschedulable);
  return { pairs, waiting: [...waiting.values()], replaced: started.map(({ marked }) => marked) };
}

/**
 * Unlinks the started replacements whose server has lost its mark or is in use, and returns the updates. They are ordinary replicas
 * now. If that server were marked again, the link would have it removed without a new replacement.
 */
export function decideUnlinks(servers: readonly GameServer[]): readonly GameServer[] {
  const replacements = servers.filter((server) => isReplacement(server) && isActive(server));
  if (replacements.length === 0) return [];
  const staying = servers.filter((server) => !isBeingDeleted(server) && !isMarkedIdle(server));
  const names = new Set(staying.map(({ metadata }) => metadata.name));
  return replacements.flatMap((server) => {
    const { [REPLACES_ANNOTATION]: replaced, ...annotations } = server.metadata.annotations ?? {};
    return names.has(replaced) ? [{ ...server, metadata: { ...server.metadata, annotations } }] : [];
  });
}

export interface Surroundings {
  readonly availabilityOf: (node: string) => NodeAvailability;
  /** True if the replacement fits on no node, and the fleet's strategy is Recreate. */
  readonly needsRoom: (replacement: GameServer) => boolean;
}

/** True if the server is empty or stopping on a node that a new server could use. */
export const freesRoom = (server: GameServer, availabilityOf: Surroundings["availabilityOf"]): boolean =>
  isDeletable(server) &&
  !hasPlayers(server) &&
  !!server.status?.nodeName &&
  availabilityOf(server.status.nodeName) === "Available";

/** The marked servers that do not wait for a replacement. The set removes them, and then fills the gap like any other. */
export function removedFirst(
  servers: readonly GameServer[],
  { availabilityOf, needsRoom }: Surroundings,
): ReadonlySet<GameServer> {
  const marked = servers.filter(isMarkedIdle);
  if (marked.length === 0) return new Set();
  const nodeOf = ({ status }: GameServer): NodeAvailability => availabilityOf(status?.nodeName ?? "");
  const unusable = marked.filter((server) => eligibilityOf(server, nodeOf(server), undefined).rank === "Never");
  // Such a server may hold the port or the resources that its replacement needs. On a leaving node it frees nothing.
  const { pairs } = decideReplacements(servers);
  const inTheWay = pairs.filter(({ marked, replacement }) => nodeOf(marked) === "Available" && needsRoom(replacement));
  const isFillingGap = servers.filter(isStarting).length > pairs.length;
  return new Set([...unusable, ...(isFillingGap ? [] : inTheWay.map(({ marked }) => marked))]);
}

/** True if the server was started as a replacement, whether or not its marked server still exists. */
export const isReplacement = ({ metadata }: GameServer): boolean =>
  metadata.annotations?.[REPLACES_ANNOTATION] !== undefined;

/**
 * The servers that a set's status counts: one of each pair. Rollouts and autoscalers read the status, and would otherwise take the
 * surge for a larger fleet.
 */
export function withoutSurge(servers: readonly GameServer[]): readonly GameServer[] {
  const { pairs } = decideReplacements(servers.filter(isReplica));
  if (pairs.length === 0) return servers;
  const surge = new Set(pairs.map(({ marked, replacement }) => (isActive(replacement) ? marked : replacement)));
  return servers.filter((server) => !surge.has(server));
}

/**
 * How many replacements a set may run above its replicas: its share of the surge that the fleet's rollout leaves unused. At least one,
 * so that a blocked rollout does not block a drain. `sets` are all sets of the fleet.
 */
export function replacementSurge(set: GameServerSet, fleet: Fleet | undefined, sets: readonly GameServerSet[]): number {
  if (!fleet) return Math.max(1, Math.ceil(set.spec.replicas / 4));
  const total = sets.reduce((sum, { spec }) => sum + spec.replicas, 0);
  const size = sets.reduce((sum, { spec, status }) => sum + Math.max(spec.replicas, status?.allocatedReplicas ?? 0), 0);
  const unused = maxSurge(fleet) - Math.max(0, size - (fleet.spec.replicas ?? 0));
  return Math.max(1, Math.floor((unused * set.spec.replicas) / Math.max(1, total)));
}
