import { isDns1123Subdomain } from "#api/meta/names.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { isForbidden } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";

const FRESH_MS = 1000;
const LIST_TIMEOUT_MS = 5000;

export type CachedList<T> = (namespace: string, name?: string) => Promise<readonly T[]>;

/**
 * Lists objects on demand, so that the process holds only the Secrets that policies name. A result is reused for a second,
 * or longer while the API server fails. Empty results are not kept, which bounds the cache whatever callers ask for.
 */
export function cachedList<T extends KubeObject>(client: Reader, type: ResourceType<T>, clock: Clock): CachedList<T> {
  const cached = new Map<string, { readonly items: readonly T[]; readonly at: number }>();
  const loading = new Map<string, Promise<readonly T[]>>();

  const load = async (key: string, namespace: string, name?: string): Promise<readonly T[]> => {
    const signal = AbortSignal.timeout(LIST_TIMEOUT_MS);
    const { items } = await client
      .list(type, { namespace, signal, ...(name && { fieldSelector: `metadata.name=${name}` }) })
      .catch((error: unknown) => {
        const stale = cached.get(key);
        if (!stale || isForbidden(error)) throw error;
        return stale;
      })
      .finally(() => loading.delete(key));
    if (items.length > 0) cached.set(key, { items, at: clock.monotonic() });
    else cached.delete(key);
    return items;
  };
  return async (namespace, name) => {
    // An empty namespace would list all of them, and an invalid one cannot hold objects.
    if (!/^[a-z0-9-]{1,63}$/.test(namespace)) return [];
    // The API server would read a name such as "a," as a selector, and return the object "a".
    if (name !== undefined && isDns1123Subdomain(name).length > 0) return [];
    const key = `${namespace}/${name ?? ""}`;
    const entry = cached.get(key);
    if (entry && clock.monotonic() - entry.at < FRESH_MS) return entry.items;
    const items = loading.get(key) ?? load(key, namespace, name);
    loading.set(key, items);
    return items;
  };
}
