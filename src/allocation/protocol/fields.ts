/** Helpers for turning protobuf messages into API objects. */
import type { Message } from "@bufbuild/protobuf";

/** A message without the library's own properties. */
export function fieldsOf<T extends Message>(message: T): Omit<T, "$typeName" | "$unknown"> {
  const { $typeName: _type, $unknown: _unknown, ...fields } = message;
  return fields;
}

/** Drops zero values and empty collections, which proto3 does not distinguish from absent fields. */
export function withoutEmpty<const T extends object>(fields: T): Partial<T> {
  const kept: Partial<T> = {};
  for (const name in fields) {
    const value = fields[name];
    if (value && (typeof value !== "object" || Object.keys(value).length > 0)) kept[name] = value;
  }
  return kept;
}
