/** Decides which of the servers that a set no longer wants stay for their players. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { isRetired } from "#rules/gameserver/drain.ts";
import { hasPlayers, type PlayerWait, withPlayerWait } from "#rules/gameserver/player-wait.ts";

/** A change to a node's deadline or to a fleet's safeguards causes no pass. */
const MAX_RECHECK_MS = 2000;

export interface PlayerWaitSnapshot {
  readonly servers: readonly GameServer[];
  /** The wait that a server would get. Without it, none waits. */
  readonly waitOf?: ((server: GameServer) => PlayerWait) | undefined;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

export interface PlayerWaits {
  readonly remove: readonly GameServer[];
  /** Updates that start or change a wait, or end that of a server which is wanted again. */
  readonly updates: readonly GameServer[];
  readonly recheckAfterMs: number | undefined;
}

export function decidePlayerWaits(
  unwanted: readonly GameServer[],
  { servers, waitOf, now }: PlayerWaitSnapshot,
): PlayerWaits {
  const waits = new Map<GameServer, PlayerWait>();
  for (const server of unwanted) {
    const wait = hasPlayers(server) && !isRetired(server) && waitOf?.(server);
    if (wait && wait.end > now) waits.set(server, wait);
  }
  const remove = new Set(unwanted).difference(waits);
  const updates = servers.flatMap((server) => {
    const next = remove.has(server) || isBeingDeleted(server) ? server : withPlayerWait(server, waits.get(server));
    return next === server ? [] : [next];
  });
  const soonest = waits.values().reduce((least, { end }) => Math.min(least, end - now), MAX_RECHECK_MS);
  return { remove: [...remove], updates, recheckAfterMs: waits.size > 0 ? soonest : undefined };
}
