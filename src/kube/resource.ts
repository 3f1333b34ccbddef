import type { KubeObject, ResourceType } from "#api/meta/object.ts";

/** The path of a collection (all namespaces when `namespace` is absent), of an object in it, or of its subresource. */
export function pathOf(
  type: ResourceType<KubeObject>,
  namespace?: string,
  name?: string,
  subresource?: string,
): string {
  const base = type.group ? `/apis/${type.group}/${type.version}` : `/api/${type.version}`;
  const scope = type.namespaced && namespace ? `/namespaces/${encodeURIComponent(namespace)}` : "";
  const tail = name === undefined ? "" : `/${encodeURIComponent(name)}${subresource ? `/${subresource}` : ""}`;
  return `${base}${scope}/${type.plural}${tail}`;
}
