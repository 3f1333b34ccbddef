import type { KubeList, KubeObject, ResourceType } from "#api/meta/object.ts";
import { isExpired } from "#api/meta/status.ts";
import type { ListOptions, Reader } from "./client.ts";

/**
 * Lists all objects at one resource version, in pages of `limit` (default 500). If that version expires midway (410),
 * falls back to a single unpaginated list. `transform` is applied to each page as it arrives, so that only its results
 * stay in memory.
 */
export async function listAll<T extends KubeObject>(
  reader: Pick<Reader, "list">,
  type: ResourceType<T>,
  options: ListOptions = {},
  transform: (object: T) => T = (object) => object,
): Promise<KubeList<T>> {
  const list = async (pageOptions: ListOptions): Promise<KubeList<T>> => {
    const page = await reader.list(type, pageOptions);
    return { ...page, items: page.items.map((object) => transform(object)) };
  };
  const first = await list({ limit: 500, ...options });
  if (!first.metadata.continue) return first;
  const items = [...first.items];
  let next: string | undefined = first.metadata.continue;
  try {
    while (next) {
      const page: KubeList<T> = await list({
        limit: 500,
        ...options,
        resourceVersion: undefined,
        continue: next,
      });
      items.push(...page.items);
      next = page.metadata.continue;
    }
  } catch (error) {
    if (!isExpired(error)) throw error;
    return list({ ...options, limit: undefined });
  }
  return { ...first, metadata: { resourceVersion: first.metadata.resourceVersion }, items };
}

/** The `accept` of a list whose objects need only their metadata. */
export const METADATA_ONLY = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io,application/json";
