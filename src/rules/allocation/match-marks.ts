/** The metadata that ties a server to its current match and world. It is removed when the server leaves the match. */
import { hash } from "node:crypto";
import { WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { isLabelValue } from "#api/meta/names.ts";

/** The whole name, which may not fit in the label of the same name. */
const WORLD_ANNOTATION = WORLD_LABEL;
/**
 * Identifies one stay in Allocated, and is not the caller's match ID: `UID/RESOURCE_VERSION` at the first request that needs it.
 * The UID keeps a copy of the server from sharing it.
 */
export const STAY_ANNOTATION = "stadion.dev/match-id";

export const worldLabelOf = (key: string): string =>
  isLabelValue(key).length === 0 ? key : `sha256-${hash("sha256", key).slice(0, 40)}`;

/** Not every SDK server removes the marks, so they mean nothing in these states. */
export const isBetweenMatches = ({ status }: GameServer): boolean =>
  status?.state === "Ready" || status?.state === "RequestReady" || status?.state === "Reserved";

export function stayOf(server: GameServer): string | undefined {
  const id = server.metadata.annotations?.[STAY_ANNOTATION];
  return id?.startsWith(`${server.metadata.uid}/`) && !isBetweenMatches(server) ? id : undefined;
}

/** The name of the world that a server hosts. An ending server keeps it, because its game may still be saving. */
export function worldOf(server: GameServer): string | undefined {
  const { labels, annotations } = server.metadata;
  const key = annotations?.[WORLD_ANNOTATION];
  return key && labels?.[WORLD_LABEL] === worldLabelOf(key) && stayOf(server) ? key : undefined;
}

/** True if the selector would put strangers into a named world. To reach one, a selector must mention the world's label. */
export const avoidsWorlds = ({ gameServerState, matchLabels, matchExpressions }: GameServerSelector): boolean =>
  gameServerState === "Allocated" &&
  matchLabels?.[WORLD_LABEL] === undefined &&
  !matchExpressions?.some(({ key }) => key === WORLD_LABEL);

/** Allocated, and not being deleted. */
export const isInMatch = ({ metadata, status }: GameServer): boolean =>
  status?.state === "Allocated" && !metadata.deletionTimestamp;

/** Whether the match of `allocated` goes on in `current`, a later read of its name. Results stored by 0.2.0 identify no stay. */
export function isSameMatch(allocated: GameServer, current: GameServer | undefined): current is GameServer {
  if (!current || current.metadata.uid !== allocated.metadata.uid || !isInMatch(current)) return false;
  const id = stayOf(allocated);
  return id === undefined || id === stayOf(current);
}

export const hasMatchMarks = ({ metadata: { labels, annotations } }: GameServer): boolean =>
  (labels?.[WORLD_LABEL] ?? annotations?.[WORLD_ANNOTATION] ?? annotations?.[STAY_ANNOTATION]) !== undefined;

/** Returns the same object if it has none. */
export function withoutMatchMarks(server: GameServer): GameServer {
  if (!hasMatchMarks(server)) return server;
  const { [WORLD_LABEL]: _label, ...labels } = server.metadata.labels ?? {};
  const { [WORLD_ANNOTATION]: _key, [STAY_ANNOTATION]: _id, ...annotations } = server.metadata.annotations ?? {};
  return { ...server, metadata: { ...server.metadata, ...(server.metadata.labels && { labels }), annotations } };
}

/** Gives `allocated` the marks of `base` and of the request. The request's own metadata cannot replace them. */
export function withMatchMarks(
  base: GameServer,
  allocated: GameServer,
  spec: GameServerAllocationSpec,
  hasMatchId = false,
): GameServer {
  const { uid, resourceVersion } = base.metadata;
  const key = worldOf(base) ?? spec.exclusiveKey;
  const needsStay = key || spec.idempotencyKey || spec.loadSeconds || hasMatchId;
  const id = stayOf(base) ?? (needsStay ? `${uid}/${resourceVersion}` : undefined);
  const cleared = withoutMatchMarks(allocated);
  if (!id) return cleared;
  const { labels, annotations } = cleared.metadata;
  return {
    ...cleared,
    metadata: {
      ...cleared.metadata,
      ...(key && { labels: { ...labels, [WORLD_LABEL]: worldLabelOf(key) } }),
      annotations: { ...annotations, [STAY_ANNOTATION]: id, ...(key && { [WORLD_ANNOTATION]: key }) },
    },
  };
}
