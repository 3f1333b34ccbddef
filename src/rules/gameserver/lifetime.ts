/** The annotations behind `spec.lifetime`. */
import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { readMatch } from "../match/read.ts";
import { transition } from "../match/transition.ts";
import { withDrainWarning } from "./drain.ts";

/** True if the server is to be replaced because of `maxReadySeconds`. */
export const isMarkedForAge = ({ metadata }: GameServer): boolean =>
  metadata.annotations?.[REPLACE_ANNOTATION] === "MaxReadySeconds";

/** Returns the same object if the server has no such mark. */
export function withoutAgeMark(server: GameServer): GameServer {
  if (!isMarkedForAge(server)) return server;
  const { [REPLACE_ANNOTATION]: _, ...annotations } = server.metadata.annotations ?? {};
  return { ...server, metadata: { ...server.metadata, annotations } };
}

/**
 * Completes the write that makes a server Ready: stores the time if it is needed, and removes what the limits left from
 * before the last match. Other servers are returned unchanged.
 */
export function withReadyStamp(server: GameServer, now: number): GameServer {
  if (server.status?.state !== "Ready" || readMatch(server).readySince !== undefined) return server;
  if (!server.spec.lifetime?.maxReadySeconds && readMatch(server).startedAt === undefined) return server;
  return transition(withoutAgeMark(withDrainWarning(server, "lifetime", undefined)), { type: "MarkReady", now });
}
