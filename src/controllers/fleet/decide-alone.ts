/**
 * Keeps the revisions of a fleet with one save from running at the same time. A second game would load an older save, and
 * write it back when it stops. Even a Ready or loading game can have changes to save.
 */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDeletable } from "#api/agones/gameserver/predicates.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import { hasPlayers, waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { savesPersist } from "../decide-old-servers.ts";

/** What the games of a fleet with one save are doing, during a rollout. */
export interface Games {
  /** The sets with a server that is Allocated or Reserved, or has counted players. */
  readonly inUse: ReadonlySet<GameServerSet | undefined>;
}

/**
 * True for a fleet of at most one server whose saves persist, if it has a rolling update. A canary, or an autoscaler that may
 * grow the fleet, declares that two games can run at once. `maxReplicas` is the autoscaler's maximum.
 */
export function hasOneSave(fleet: Fleet, keepsFiles: boolean | undefined, maxReplicas = () => 1): boolean {
  const { replicas = 0, strategy } = fleet.spec;
  if (replicas > 1 || strategy?.type === "Recreate" || strategy?.canary) return false;
  return savesPersist(fleet, keepsFiles) && maxReplicas() <= 1;
}

export function decideGames(
  fleet: Fleet,
  sets: readonly GameServerSet[],
  serversOf: (set: GameServerSet) => readonly GameServer[],
): Games {
  const { awaitsPlayers } = safeguardsOf(fleet);
  const isInUse = (server: GameServer): boolean =>
    !isDeletable(server) || waitsForPlayers(server) || (awaitsPlayers && hasPlayers(server));
  return { inUse: new Set(sets.filter((set) => serversOf(set).some(isInUse))) };
}
