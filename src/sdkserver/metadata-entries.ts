/** Labels and annotations a game sets: their keys get a prefix, and must be valid with it. */
import { SDK_PREFIX } from "#api/agones/constants.ts";
import { isLabelValue, isQualifiedName } from "#api/meta/names.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import type { EntryChange } from "./writes/decide-types.ts";

/** Returns the prefixed label. Throws `InvalidArgument`. */
export function labelChange(key: string, value: string): EntryChange {
  const prefixed = prefixedKey("label", key);
  const errors = isLabelValue(value);
  if (errors.length)
    throw new RpcError("InvalidArgument", `invalid label value "${value}" for key "${key}": ${errors.join(", ")}`);
  return { type: "label", key: prefixed, value };
}

/** Returns the prefixed annotation, which can have any value. Throws `InvalidArgument`. */
export function annotationChange(key: string, value: string): EntryChange {
  return { type: "annotation", key: prefixedKey("annotation", key), value };
}

function prefixedKey(kind: "label" | "annotation", key: string): string {
  const prefixed = `${SDK_PREFIX}${key}`;
  const bare = isQualifiedName(key);
  const errors = bare.length ? bare : isQualifiedName(prefixed);
  if (errors.length) throw new RpcError("InvalidArgument", `invalid ${kind} key "${key}": ${errors.join(", ")}`);
  return prefixed;
}
