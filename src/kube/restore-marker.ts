/**
 * Shows any process, even one that has just started, that etcd was restored. A restore raises the store's revision by a billion and
 * leaves every object at its old one. The marker is a ConfigMap that the controller renews, so only a restore leaves it far behind.
 */
import { CONFIG_MAPS, type ConfigMap } from "#api/core/resources.ts";
import { isForbidden } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { retryApiCall } from "./api-failure.ts";
import type { Reader } from "./client.ts";

export const RESTORE_MARKER = "stadion-restore-marker";
/** Far more revisions than etcd can store between two renewals. */
const MIN_JUMP = 1e8;
/** Some hosted stores use times as versions, and those jump all the time. Their users cannot restore etcd. */
const MAX_REVISION = 1e12;

export interface MarkerOptions {
  readonly client: Pick<Reader, "list">;
  /** Where Stadion is installed. */
  readonly namespace: string;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface Marker {
  readonly configMap: ConfigMap;
  /** Identifies the restore, if there has been one since the marker was renewed. */
  readonly restore: string | undefined;
}

/** Undefined if the marker does not exist or may not be read. Retries while the API server is unavailable. */
export async function readMarker(options: MarkerOptions, signal: AbortSignal): Promise<Marker | undefined> {
  const { client, namespace, clock, log } = options;
  // A list has the store's revision as well as the marker's.
  const read = () =>
    client.list(CONFIG_MAPS, { namespace, fieldSelector: `metadata.name=${RESTORE_MARKER}`, signal }).catch((error) => {
      if (!isForbidden(error)) throw error;
    });
  const list = await retryApiCall(read, { clock, log, signal });
  const configMap = list?.items[0];
  if (!list || !configMap) {
    const cause = list ? "does not exist" : "may not be listed";
    log.info({ namespace }, `ConfigMap ${RESTORE_MARKER} ${cause}, so an etcd restore would not be detected`);
    return undefined;
  }
  const version = configMap.metadata.resourceVersion;
  const revision = Number(list.metadata.resourceVersion);
  const isRestored = revision < MAX_REVISION && revision - Number(version) >= MIN_JUMP;
  return { configMap, restore: isRestored ? version : undefined };
}
