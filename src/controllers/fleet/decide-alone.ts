/**
 * Keeps the revisions of a fleet with one save from running at the same time. A second game would load the save from before
 * the match, and write it back when it stops.
 */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDeletable } from "#api/agones/gameserver/predicates.ts";
import { restartsAlone } from "#rules/fleet/restarts.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import { hasPlayers } from "#rules/gameserver/player-wait.ts";
import { decideOldServers, savesPersist } from "../decide-old-servers.ts";
import type { Revisions } from "./decide-revision.ts";

/** What the games of a fleet with one save are doing, during a rollout. */
export interface Games {
  /** The sets with a server that is Allocated or Reserved, or has counted players. */
  readonly inUse: ReadonlySet<GameServerSet | undefined>;
  /** The sets with a game that may still save. */
  readonly running: ReadonlySet<GameServerSet>;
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

/** `now` is in milliseconds since the epoch. */
export function decideGames(
  fleet: Fleet,
  sets: readonly GameServerSet[],
  serversOf: (set: GameServerSet) => readonly GameServer[],
  now: number,
): Games {
  const { awaitsPlayers } = safeguardsOf(fleet);
  const isInUse = (server: GameServer): boolean => !isDeletable(server) || (awaitsPlayers && hasPlayers(server));
  return {
    inUse: new Set(sets.filter((set) => serversOf(set).some(isInUse))),
    running: new Set(sets.filter((set) => decideOldServers(serversOf(set), 0, now).awaited.length > 0)),
  };
}

/** The next value of `status.rollout.alone`. It lasts for the revision, and passes to the next if no server is Ready. */
export function decideAlone(fleet: Fleet, { change, old, rollout }: Revisions, games: Games | undefined): boolean {
  if (!games) return false;
  const isNew = change === "Release" || change === "Undo";
  if (fleet.status?.rollout?.alone && !(isNew && fleet.status.readyReplicas)) return true;
  return fleet.spec.replicas === 1 && (old.some((set) => games.inUse.has(set)) || restartsAlone(fleet, rollout));
}
