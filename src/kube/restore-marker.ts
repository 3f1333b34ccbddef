/**
 * Shows any process, even one that has just started, that etcd was restored. A restore raises the store's revision by a billion and
 * leaves every object at its old one. The marker is a ConfigMap in which the controller notes the time, so a process can tell
 * that the revision has risen faster than writes can raise it.
 */
import { CONFIG_MAPS, type ConfigMap } from "#api/core/resources.ts";
import { isForbidden } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import type { Logger } from "#runtime/logger.ts";
import { retryApiCall } from "./api-failure.ts";
import type { Reader } from "./client.ts";

export const RESTORE_MARKER = "stadion-restore-marker";
/** What Kubernetes' restore procedure adds to the revision. */
const MIN_JUMP = 1e9;
/** More than a cluster averages over the two days that it would need for `MIN_JUMP`. */
const MAX_WRITES_PER_SECOND = 5000;
/** Some hosted stores use times as versions, and those jump all the time. Their users cannot restore etcd. */
const MAX_REVISION = 1e12;
export const MARKER_READ_MS = 10_000;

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

export const renewed = ({ configMap }: Marker, now: number): ConfigMap => ({
  ...configMap,
  data: { renewed: timeText(now) },
});

function isRestored({ metadata, data }: ConfigMap, revision: number, now: number): boolean {
  if (!data?.renewed || revision >= MAX_REVISION) return false;
  const seconds = (now - Date.parse(data.renewed)) / 1000;
  return revision - Number(metadata.resourceVersion) >= Math.max(MIN_JUMP, seconds * MAX_WRITES_PER_SECOND);
}

/** Undefined if the marker does not exist or may not be read. Retries for `MARKER_READ_MS`, and then rejects. */
export async function readMarker(options: MarkerOptions, parent: AbortSignal): Promise<Marker | undefined> {
  const { client, namespace, clock, log } = options;
  // A list has the store's revision as well as the marker's.
  const read = (signal: AbortSignal) =>
    client.list(CONFIG_MAPS, { namespace, fieldSelector: `metadata.name=${RESTORE_MARKER}`, signal }).catch((error) => {
      if (!isForbidden(error)) throw error;
    });
  const list = await Deadline.after(clock, MARKER_READ_MS).run(parent, (signal) =>
    retryApiCall(() => read(signal), { clock, log, signal }),
  );
  const configMap = list?.items[0];
  if (!list || !configMap) {
    const cause = list ? "does not exist" : "may not be listed";
    log.info({ namespace }, `ConfigMap ${RESTORE_MARKER} ${cause}, so an etcd restore would not be detected`);
    return undefined;
  }
  const hasJumped = isRestored(configMap, Number(list.metadata.resourceVersion), clock.now());
  return { configMap, restore: hasJumped ? configMap.metadata.resourceVersion : undefined };
}

/** Also undefined if the read fails, for callers whose work must not depend on the marker. */
export function tryReadMarker(options: MarkerOptions, signal: AbortSignal): Promise<Marker | undefined> {
  return readMarker(options, signal).catch((error: unknown) => {
    signal.throwIfAborted();
    options.log.warn({ error }, `Cannot read ConfigMap ${RESTORE_MARKER} to check for an etcd restore`);
    return undefined;
  });
}
