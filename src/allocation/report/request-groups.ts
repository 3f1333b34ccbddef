import type { WaitingRequests } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { stringifyJson } from "#api/meta/json.ts";

/** Further groups are left out beyond this size. */
const MAX_BYTES = 512 * 1024;

interface Group {
  readonly key: string;
  readonly request: Omit<WaitingRequests, "count">;
  count: number;
}

/** Counts requests by the capacity that they need, for an AllocationDemand. */
export class RequestGroups {
  readonly #groups = new Map<string, Group>();
  #bytes = 0;

  /** Counts the request until the returned function is called. */
  add(spec: GameServerAllocationSpec): () => void {
    const group = this.#groupOf(spec);
    if (!group) return () => {};
    group.count++;
    return () => {
      if (--group.count > 0) return;
      this.#groups.delete(group.key);
      this.#bytes -= group.key.length;
    };
  }

  list(): WaitingRequests[] {
    return [...this.#groups.values()].map(({ request, count }) => ({ ...request, count }));
  }

  #groupOf(spec: GameServerAllocationSpec): Group | undefined {
    // Only the number of added values affects capacity. The values are usually player IDs, and differ in every request.
    const lists = Object.entries(spec.lists ?? {}).map(([name, { addValues, capacity, holdSeconds }]) => [
      name,
      { capacity, holdSeconds, addValues: (holdSeconds ? [...new Set(addValues)] : addValues)?.map(() => "") },
    ]);
    const request = {
      selectors: spec.selectors ?? [],
      counters: spec.counters ?? {},
      lists: Object.fromEntries(lists),
      ...(spec.exclusiveKey && { exclusiveKey: spec.exclusiveKey }),
    };
    const key = stringifyJson(request);
    if (!this.#groups.has(key)) {
      if (this.#bytes + key.length > MAX_BYTES) return undefined;
      this.#bytes += key.length;
    }
    return this.#groups.getOrInsert(key, { key, request, count: 0 });
  }
}
