/** Decides when a terminating sidecar can exit while its game may still be running. */
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { isBeforeRequestReady, isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { lastSdkWrite } from "#rules/match/write-ids.ts";

export interface EndSnapshot {
  /** The last seen version. `undefined` before it is loaded and after it is deleted. */
  readonly gameServer: GameServer | undefined;
  readonly gone: boolean;
  /** The last state that the game requested from this process. */
  readonly asked: GameServerState | undefined;
}

/**
 * The sidecar can exit immediately if the game never requested a state, even before a restart. Otherwise it waits until
 * Shutdown is stored. A server that is being deleted never stores Shutdown, so the request alone is enough.
 */
export function mayEnd({ gameServer, gone, asked }: EndSnapshot): boolean {
  if (gone || gameServer?.status?.state === "Shutdown") return true;
  if (asked !== undefined) return asked === "Shutdown" && gameServer !== undefined && isBeingDeleted(gameServer);
  return !gameServer || isBeforeRequestReady(gameServer);
}

/** Whether a server was deleted before its current run requested a state. A scale-down hides that state with Shutdown. */
export const isAbandoned = (gameServer: GameServer): boolean =>
  isBeingDeleted(gameServer) &&
  (isBeforeRequestReady(gameServer) || (gameServer.status?.state === "Shutdown" && !lastSdkWrite(gameServer)));
