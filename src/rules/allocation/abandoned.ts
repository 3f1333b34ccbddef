/** Servers that were allocated to a caller who never received the response. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { CLAIMED_ANNOTATION } from "./claim.ts";

/** With the value `true`: the server was taken from Ready, but its caller had left. The next allocation removes it. */
export const ABANDONED_LABEL = "stadion.dev/abandoned";

/** False once the match is confirmed, because the game may have found its players by other means. */
export const isAbandoned = ({ metadata, status }: GameServer): boolean =>
  metadata.labels?.[ABANDONED_LABEL] !== undefined &&
  status?.state === "Allocated" &&
  !metadata.deletionTimestamp &&
  metadata.annotations?.[CLAIMED_ANNOTATION] === undefined;

/** Sets or removes the label. Returns the same object if nothing changes. */
export function withAbandoned(server: GameServer, abandoned: boolean): GameServer {
  if ((server.metadata.labels?.[ABANDONED_LABEL] !== undefined) === abandoned) return server;
  const { [ABANDONED_LABEL]: _, ...others } = server.metadata.labels ?? {};
  const labels = abandoned ? { ...others, [ABANDONED_LABEL]: "true" } : others;
  return { ...server, metadata: { ...server.metadata, labels } };
}
