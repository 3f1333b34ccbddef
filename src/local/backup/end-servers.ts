/** Ends the servers whose games were running when a backup was made, before any controller can take them for failures. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isInSet, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isControlledBy, type KubeObject, objectKey, type ResourceType } from "#api/meta/object.ts";
import { SqliteDatabase } from "#local-kube/store/sqlite-database.ts";
import type { StoreWrite } from "#local-kube/store/store.ts";
import { decoded, stamped } from "#local-kube/store/stored-object.ts";

const ROWS_AT_ONCE = 1000;

/**
 * Their Pods are removed, so that no exit is invented for them. A server without a set stays, as Unhealthy, because nothing
 * replaces it and its spec is needed to create it again. The store must not be in use. Throws `StoreError`.
 */
export function endRestoredServers(storeFolder: string): void {
  const database = new SqliteDatabase(storeFolder);
  try {
    const pods = objectsOf<Pod>(database, PODS);
    const writes: StoreWrite[] = [];
    let revision = database.firstRevision;
    for (const [key, server] of objectsOf<GameServer>(database, GAMESERVERS)) {
      const pod = pods.get(key);
      if (isTerminal(server) || !pod || !isControlledBy(pod, server) || !wasRunning(pod)) continue;
      const ended = endedBy(server, isInSet(server) ? "Shutdown" : "Unhealthy", "Restored");
      const value = stamped(ended as unknown as JsonObject, ++revision).encoded();
      writes.push({ key: prefixOf(GAMESERVERS) + key, revision, value });
      writes.push({ key: prefixOf(PODS) + key, revision: ++revision, value: null });
    }
    database.commit(writes);
  } finally {
    database.close();
  }
}

const wasRunning = ({ status: { initContainerStatuses = [], containerStatuses = [] } = {} }: Pod): boolean =>
  [...initContainerStatuses, ...containerStatuses].some(({ state }) => state?.running);

const prefixOf = ({ group, plural }: ResourceType<KubeObject>): string => `${group}/${plural}/`;

/** By `namespace/name`. */
export function objectsOf<T extends KubeObject>(database: SqliteDatabase, type: ResourceType<T>): Map<string, T> {
  const objects = new Map<string, T>();
  for (let page = database.slice(0, ROWS_AT_ONCE); page.rows.length > 0; page = database.slice(page.last, ROWS_AT_ONCE))
    for (const { key, revision, value } of page.rows) {
      if (!key.startsWith(prefixOf(type))) continue;
      const object = decoded(value, revision).object as unknown as T;
      objects.set(objectKey(object), object);
    }
  return objects;
}
