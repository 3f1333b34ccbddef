/** With Recreate, and in a fleet of one, an old server keeps its place until its game has exited, because it may still be saving. */

import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isTerminal } from "#api/agones/gameserver/predicates.ts";
import type { Node } from "#api/core/node.ts";
import { isJsonObject } from "#api/meta/json.ts";
import { alwaysAwaitsExits } from "#rules/fleet/awaiting-exits.ts";
import { isUnreachable } from "#rules/gameserver/leaving-node.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { overdueAt } from "#rules/gameserver/stopping.ts";

/** The longest pause between two checks. A change to an autoscaler's maximum causes no pass of its fleet. */
const MAX_RECHECK_MS = 5000;
/** The kinds of volume through which a game can leave nothing for its successor. */
const EPHEMERAL_VOLUMES = ["emptyDir", "configMap", "secret", "projected", "downwardAPI", "ephemeral", "image"];

export interface OldServers {
  /** The old servers that keep their place. */
  readonly awaited: readonly GameServer[];
  /** When one of them will no longer count, even if it does not change. */
  readonly recheckAfterMs: number | undefined;
}

/**
 * Finds the servers of a fleet's old sets that their successors must wait for. `now` is in milliseconds since the epoch.
 *
 * @param spare how many more games the user has allowed to run at once, as through an autoscaler's maximum
 */
export function decideOldServers(servers: readonly GameServer[], spare: number, now: number): OldServers {
  const running = servers.filter((server) => overdueAt(server) > now);
  const first = running.reduce((least, server) => Math.min(least, overdueAt(server) - now), Infinity);
  const mayOverlap = running.filter(
    (server) => (isBeingDeleted(server) || waitsForPlayers(server)) && !hasPersistentVolume(server),
  );
  return {
    awaited: [...new Set(running).difference(new Set(mayOverlap.slice(0, spare)))],
    recheckAfterMs: first < Infinity ? Math.min(first, MAX_RECHECK_MS) : undefined,
  };
}

interface SetSnapshot {
  readonly fleet: Fleet | undefined;
  /** The servers of every set with the fleet's name, including those of an earlier fleet. */
  readonly servers: () => readonly GameServer[];
  /** True if the server's set or fleet was deleted, so that the server will be. */
  readonly hasLostOwner: (server: GameServer) => boolean;
  /** A game's files outlast its Pod even without a volume. */
  readonly keepsFiles?: boolean | undefined;
  /** The size to which an autoscaler may grow a fleet, if it has one. */
  readonly maxReplicasOf?: ((fleet: Fleet) => number | undefined) | undefined;
  readonly nodeOf: (server: GameServer) => Node | undefined;
  readonly now: number;
}

/**
 * Finds the ending servers that a set's next server must wait for, so that it loads what they save. Only a fleet
 * of one waits, because the games of a larger one run side by side anyway.
 */
export function decidePredecessors(snapshot: SetSnapshot): OldServers {
  const { fleet, servers, hasLostOwner, keepsFiles, maxReplicasOf, nodeOf, now } = snapshot;
  if (fleet?.spec.replicas !== 1 || (maxReplicasOf?.(fleet) ?? 1) > 1) return decideOldServers([], 0, now);
  // Only Recreate waits here for a server that stays for its players. A rolling update gives the set no replica meanwhile.
  const isRecreate = fleet.spec.strategy?.type === "Recreate";
  const isEnding = (server: GameServer): boolean =>
    isBeingDeleted(server) || isTerminal(server) || hasLostOwner(server) || (isRecreate && waitsForPlayers(server));
  // A lost node reports no exit, so the fleet would stay empty for the whole grace period.
  const isOnLostNode = (server: GameServer): boolean => {
    const node = nodeOf(server);
    return node ? isUnreachable(node) : !!server.status?.nodeName;
  };
  const ending = servers().filter((server) => isEnding(server) && !isOnLostNode(server));
  const saving = keepsFiles || alwaysAwaitsExits(fleet) ? ending : ending.filter(hasPersistentVolume);
  const { awaited, recheckAfterMs } = decideOldServers(saving, 0, now);
  // A change to another set's server causes no pass either.
  return { awaited, recheckAfterMs: recheckAfterMs ?? (awaited.length > 0 ? MAX_RECHECK_MS : undefined) };
}

/** True if what the fleet's games save outlasts them. `keepsFiles`: that needs no volume. */
export const savesPersist = (fleet: Fleet, keepsFiles: boolean | undefined): boolean =>
  !!keepsFiles || alwaysAwaitsExits(fleet) || hasPersistentVolume(fleet.spec.template);

/** True if the game can save to a volume that outlasts its Pod. A volume that names no source is an `emptyDir`. */
function hasPersistentVolume({ spec }: Pick<GameServer, "spec">): boolean {
  const { volumes = [], containers = [], initContainers = [] } = spec.template.spec ?? {};
  const mounts = [...containers, ...initContainers].flatMap(({ volumeMounts }) => volumeMounts ?? []);
  return volumes.some(({ name, ...sources }) => {
    const uses = mounts.filter((mount) => mount.name === name);
    if (uses.length > 0 && uses.every(({ readOnly }) => readOnly)) return false;
    return Object.entries(sources).some(
      ([kind, source]) => !EPHEMERAL_VOLUMES.includes(kind) && isJsonObject(source) && !source.readOnly,
    );
  });
}
