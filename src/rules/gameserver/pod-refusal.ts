/** The record of why the API refuses a server's Pod while the controller keeps trying, as when a webhook is down. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { POD_REFUSAL_ANNOTATION } from "../match/keys.ts";

const MAX_LENGTH = 512;

/** Undefined once the server has left Creating. The record itself stays until the write that gives it a node. */
export function describeRefusal({ metadata, status }: GameServer): string | undefined {
  const cause = status?.state === "Creating" && metadata.annotations?.[POD_REFUSAL_ANNOTATION];
  return cause ? `failed to create a Pod: ${cause}` : undefined;
}

/** Returns the same server if it already has this cause. */
export function withRefusal(server: GameServer, cause: string): GameServer {
  const stored = cause.slice(0, MAX_LENGTH);
  if (server.metadata.annotations?.[POD_REFUSAL_ANNOTATION] === stored) return server;
  const annotations = { ...server.metadata.annotations, [POD_REFUSAL_ANNOTATION]: stored };
  return { ...server, metadata: { ...server.metadata, annotations } };
}

export function withoutRefusal(server: GameServer): GameServer {
  if (server.metadata.annotations?.[POD_REFUSAL_ANNOTATION] === undefined) return server;
  const { [POD_REFUSAL_ANNOTATION]: _, ...annotations } = server.metadata.annotations;
  return { ...server, metadata: { ...server.metadata, annotations } };
}
