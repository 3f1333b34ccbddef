/**
 * A GameServer has no status subresource, so `kubectl replace` with its manifest would erase its state, its ports and its finalizer
 * while its game keeps running. Admission keeps them.
 */
import { READY_CONTAINER_ID_ANNOTATION, SDK_PREFIX } from "#api/agones/constants.ts";
import { defaultGameServerSpec } from "#api/agones/defaults.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDeletable } from "#api/agones/gameserver/predicates.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { KEYS, type Kind } from "#rules/match/keys.ts";

const stateOf = (object: JsonObject): string | undefined => (object as Partial<GameServer>).status?.state;

/** Selects the updates that erase a server's state. */
export const ERASES_STATE = {
  expression: "(oldObject.?status.?state.hasValue() && !object.?status.?state.hasValue())",
  holds: (object: JsonObject, old: JsonObject): boolean => stateOf(old) !== undefined && stateOf(object) === undefined,
} as const;

/** The update of a GameServer, with what a manifest cannot know. */
export function withStoredState(object: JsonObject, old: JsonObject): JsonObject {
  const [server, stored] = [object, old] as unknown as [GameServer, GameServer];
  if (!ERASES_STATE.holds(object, old) || !server.spec?.template) return object;
  // An allocation can set any key, such as its match's ID.
  const isKept = (kind: Kind, key: string): boolean =>
    !isDeletable(stored) ||
    key.startsWith(SDK_PREFIX) ||
    key === READY_CONTAINER_ID_ANNOTATION ||
    KEYS[kind].get(key)?.setBy === "transition";
  const merged = (kind: Kind): Record<string, string> => ({
    ...Object.fromEntries(Object.entries(stored.metadata[kind] ?? {}).filter(([key]) => isKept(kind, key))),
    ...server.metadata[kind],
  });
  const finalizers = [...new Set([...(stored.metadata.finalizers ?? []), ...(server.metadata.finalizers ?? [])])];
  const { ports } = stored.status?.state === "PortAllocation" ? server.spec : stored.spec;
  return {
    ...server,
    metadata: { ...server.metadata, labels: merged("labels"), annotations: merged("annotations"), finalizers },
    spec: defaultGameServerSpec({ ...server.spec, ...(ports && { ports }) }),
    status: stored.status,
  } as unknown as JsonObject;
}
