/** Classifies a failed GameServer write. */
import { isObjectNotFound, StatusError } from "#api/meta/status.ts";
import { hasVariableSize } from "./decide-size-limit.ts";
import type { Change } from "./decide-types.ts";

export type WriteFailure =
  /** The object does not exist any more. */
  | { readonly type: "gone" }
  /** Another client wrote first; nothing was changed. */
  | { readonly type: "conflict" }
  /** The API will never accept these changes. */
  | { readonly type: "rejected"; readonly dropped: readonly Change[] }
  /** The write may or may not have taken effect. */
  | { readonly type: "unknown" }
  /** The write had no effect and can be retried. */
  | { readonly type: "failed" };

export function classifyFailure(error: unknown, changes: readonly Change[]): WriteFailure {
  if (!(error instanceof StatusError)) return { type: "unknown" };
  switch (error.code) {
    case "NotFound":
      return { type: isObjectNotFound(error) ? "gone" : "failed" };
    case "Conflict":
      return { type: "conflict" };
    // A failed `test` of the patch is Invalid too, without a cause that names a field.
    case "Invalid":
      return fieldsOf(error).length ? { type: "rejected", dropped: namedBy(error, changes) } : { type: "conflict" };
    case "BadRequest":
      return { type: "rejected", dropped: changes };
    case "RequestEntityTooLarge":
      return { type: "rejected", dropped: orAll(changes.filter(hasVariableSize), changes) };
    case "Unauthorized":
    case "Forbidden":
    case "TooManyRequests":
      return { type: "failed" };
    default:
      return { type: "unknown" };
  }
}

const fieldsOf = (error: StatusError): readonly string[] =>
  (error.status.details?.causes ?? []).flatMap(({ field }) => (field ? [field] : []));

/** The changes whose fields the error names, or all of them if it names none. */
function namedBy(error: StatusError, changes: readonly Change[]): readonly Change[] {
  const fields = fieldsOf(error);
  const named = changes.filter((change) =>
    writtenAt(change).some((path) => fields.some((field) => isWithin(field, path))),
  );
  return orAll(named, changes);
}

const orAll = (some: readonly Change[], all: readonly Change[]): readonly Change[] => (some.length > 0 ? some : all);

function writtenAt(change: Change): readonly string[] {
  switch (change.type) {
    case "state":
      return ["status.state", "status.reservedUntil"];
    case "label":
      return ["metadata.labels"];
    case "annotation":
      return ["metadata.annotations"];
    case "counter":
      return [`status.counters.${change.key}`, `status.counters[${change.key}]`];
    case "list":
      return [`status.lists.${change.key}`, `status.lists[${change.key}]`];
    case "players":
      return ["status.players"];
  }
}

const isWithin = (field: string, path: string): boolean =>
  field === path || field.startsWith(`${path}[`) || field.startsWith(`${path}.`);
