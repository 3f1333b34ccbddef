/** The metadata that ties a server to its current match and world. It is removed when the server leaves the match. */
import { hash } from "node:crypto";
import { EXCLUSIVE_KEY_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { isLabelValue } from "#api/meta/names.ts";

/** The whole key, which may not fit in the label of the same name. */
const EXCLUSIVE_KEY_ANNOTATION = EXCLUSIVE_KEY_LABEL;
/** `UID/RESOURCE_VERSION` at the first request of a match that has a key. The UID keeps a copy of the server from sharing it. */
const MATCH_ID_ANNOTATION = "stadion.dev/match-id";

const labelValueOf = (key: string): string =>
  isLabelValue(key).length === 0 ? key : `sha256-${hash("sha256", key).slice(0, 40)}`;

/** Not every SDK server removes the marks, so they mean nothing in these states. */
export const isBetweenMatches = ({ status }: GameServer): boolean =>
  status?.state === "Ready" || status?.state === "RequestReady" || status?.state === "Reserved";

function matchIdOf(server: GameServer): string | undefined {
  const id = server.metadata.annotations?.[MATCH_ID_ANNOTATION];
  return id?.startsWith(`${server.metadata.uid}/`) && !isBetweenMatches(server) ? id : undefined;
}

/** The exclusive key that a server holds. An ending server keeps it, because its game may still be saving the world. */
export function exclusiveKeyOf(server: GameServer): string | undefined {
  const { labels, annotations } = server.metadata;
  const key = annotations?.[EXCLUSIVE_KEY_ANNOTATION];
  return key && labels?.[EXCLUSIVE_KEY_LABEL] === labelValueOf(key) && matchIdOf(server) ? key : undefined;
}

/** True if the selector would put strangers into a named world. To reach one, a selector must mention the key's label. */
export const avoidsWorlds = ({ gameServerState, matchLabels, matchExpressions }: GameServerSelector): boolean =>
  gameServerState === "Allocated" &&
  matchLabels?.[EXCLUSIVE_KEY_LABEL] === undefined &&
  !matchExpressions?.some(({ key }) => key === EXCLUSIVE_KEY_LABEL);

/** Allocated, and not being deleted. */
export const isInMatch = ({ metadata, status }: GameServer): boolean =>
  status?.state === "Allocated" && !metadata.deletionTimestamp;

/** Whether the match of `allocated` goes on in `current`, a later read of its name. Results stored by 0.2.0 have no match ID. */
export function isSameMatch(allocated: GameServer, current: GameServer | undefined): current is GameServer {
  if (!current || current.metadata.uid !== allocated.metadata.uid || !isInMatch(current)) return false;
  const id = matchIdOf(allocated);
  return id === undefined || id === matchIdOf(current);
}

export const hasMatchMarks = ({ metadata: { labels, annotations } }: GameServer): boolean =>
  (labels?.[EXCLUSIVE_KEY_LABEL] ?? annotations?.[EXCLUSIVE_KEY_ANNOTATION] ?? annotations?.[MATCH_ID_ANNOTATION]) !==
  undefined;

/** Returns the same object if it has none. */
export function withoutMatchMarks(server: GameServer): GameServer {
  if (!hasMatchMarks(server)) return server;
  const { [EXCLUSIVE_KEY_LABEL]: _label, ...labels } = server.metadata.labels ?? {};
  const {
    [EXCLUSIVE_KEY_ANNOTATION]: _key,
    [MATCH_ID_ANNOTATION]: _id,
    ...annotations
  } = server.metadata.annotations ?? {};
  return { ...server, metadata: { ...server.metadata, ...(server.metadata.labels && { labels }), annotations } };
}

/** Gives `allocated` the marks of `base` and of the request's keys. The request's own metadata cannot replace them. */
export function withMatchMarks(base: GameServer, allocated: GameServer, spec: GameServerAllocationSpec): GameServer {
  const { uid, resourceVersion } = base.metadata;
  const key = exclusiveKeyOf(base) ?? spec.exclusiveKey;
  const id = matchIdOf(base) ?? (key || spec.idempotencyKey ? `${uid}/${resourceVersion}` : undefined);
  const cleared = withoutMatchMarks(allocated);
  if (!id) return cleared;
  const { labels, annotations } = cleared.metadata;
  return {
    ...cleared,
    metadata: {
      ...cleared.metadata,
      ...(key && { labels: { ...labels, [EXCLUSIVE_KEY_LABEL]: labelValueOf(key) } }),
      annotations: { ...annotations, [MATCH_ID_ANNOTATION]: id, ...(key && { [EXCLUSIVE_KEY_ANNOTATION]: key }) },
    },
  };
}
