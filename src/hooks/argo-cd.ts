/** Keeps Argo CD from erasing what the certificate Job adds to the chart's objects. ADR 33 explains the design. */

import { isDeepStrictEqual } from "node:util";
import { isJsonObject, type JsonObject, type JsonValue, parseJson, stringifyJson } from "#api/meta/json.ts";
import { type KubeObject, LAST_APPLIED } from "#api/meta/object.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { CompletedObject } from "./ca-bundles.ts";

const TRACKING_ID = "argocd.argoproj.io/tracking-id";
/** A sync creates the Job before it writes the webhooks and the APIService, and gives no sign when it has finished. */
const REST_OF_SYNC_MS = 30_000;
const INTERVAL_MS = 2000;

const managersOf = ({ metadata }: KubeObject): readonly JsonObject[] =>
  (metadata as { readonly managedFields?: readonly JsonObject[] }).managedFields ?? [];

const isArgoCd = ({ manager }: JsonObject): boolean => String(manager).startsWith("argocd");

const isSynced = ({ object }: CompletedObject): boolean =>
  object.metadata.annotations?.[TRACKING_ID] !== undefined || managersOf(object).some(isArgoCd);

/**
 * Calls `complete`, which writes to the chart's objects. If Argo CD syncs them, repeats it for the rest of the sync.
 * `earlier` are objects that a sync writes before it creates the Job.
 */
export async function outlastSync(
  { client, clock, log }: { readonly client: Client; readonly clock: Clock; readonly log: Logger },
  earlier: () => Promise<readonly CompletedObject[]>,
  complete: () => Promise<readonly CompletedObject[]>,
): Promise<void> {
  if (!(await earlier()).some(isSynced) && !(await complete()).some(isSynced)) return;
  log.info({ seconds: REST_OF_SYNC_MS / 1000 }, "Restoring what Argo CD erases until its sync has ended");
  const pass = async (): Promise<void> => {
    for (const each of [...(await complete()), ...(await earlier())])
      await disown(client, each).catch((error: unknown) =>
        log.warn({ name: each.object.metadata.name, error }, "Failed to update Argo CD's record of applied fields"),
      );
  };
  for (const end = clock.monotonic() + REST_OF_SYNC_MS; clock.monotonic() < end; await clock.sleep(INTERVAL_MS))
    await pass().catch((error: unknown) => log.info({ error }, "The sync may not have created every object yet"));
  await pass();
}

/**
 * Takes the Job's fields out of Argo CD's records of what it applied. With `RespectIgnoreDifferences`, Argo CD applies their
 * live values as its own, and deletes them once they are no longer ignored. That sync leaves out the Job, so nothing would repair it.
 */
async function disown(client: Client, completed: CompletedObject): Promise<void> {
  if (!isSynced(completed)) return;
  const { type, object, fields } = completed;
  const { namespace = "", name = "", resourceVersion = "", annotations } = object.metadata;
  const changes: Record<string, JsonValue> = {};

  const keys = fields.map((field) => `f:${field}`);
  const managers = managersOf(object).map((each) => (isArgoCd(each) ? without(each, keys) : each));
  if (!isDeepStrictEqual(managers, managersOf(object))) changes.managedFields = managers;

  const applied = parseJson(annotations?.[LAST_APPLIED] ?? "{}");
  let kept = without(applied, fields);
  // Argo CD reads a recorded `data: {}` as an order to delete the Job's entries, and so never finds the Secret in sync.
  if (isJsonObject(kept) && isDeepStrictEqual(kept.data, {})) kept = without(kept, ["data"]);
  if (!isDeepStrictEqual(kept, applied)) changes.annotations = { [LAST_APPLIED]: stringifyJson(kept) };

  if (Object.keys(changes).length === 0) return;
  await client.patch(type, namespace, name, { type: "merge", patch: { metadata: { resourceVersion, ...changes } } });
}

/** A copy of `value` without these keys, at any depth. */
function without(value: JsonValue, keys: readonly string[]): JsonValue {
  if (Array.isArray(value)) return value.map((item) => without(item, keys));
  if (!isJsonObject(value)) return value;
  const entries = Object.entries(value).filter(([key]) => !keys.includes(key));
  return Object.fromEntries(entries.map(([key, item]) => [key, without(item ?? null, keys)]));
}
