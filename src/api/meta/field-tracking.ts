/**
 * Kubernetes records who wrote each field in `metadata.managedFields`, which is almost half of the cost of an update. Once an update
 * has cleared the records, the API server keeps none for that object until its next server-side apply.
 */
import { isJsonObject, type JsonValue } from "./json.ts";

/** The value that clears the records. An absent or empty list keeps them. */
export const CLEAR_MANAGED_FIELDS: readonly [Record<string, never>] = [{}];

export function clearsManagedFields(value: JsonValue | undefined): boolean {
  const [only, ...others] = Array.isArray(value) ? value : [];
  return others.length === 0 && isJsonObject(only) && Object.keys(only).length === 0;
}

/** True if there are records and none is from a server-side apply, which needs its own to remove fields later. */
export const hasOnlyUpdateRecords = (value: unknown): boolean =>
  Array.isArray(value) && value.length > 0 && value.every((entry) => entry?.operation === "Update");
