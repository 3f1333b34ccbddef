/** The stored pages of all namespaces, without their entries. It decides which page is beyond the limits. */
import type { MatchHistory } from "#api/endings/history.ts";
import { MAX_HISTORY_AGE_MS } from "#api/endings/history-limits.ts";

/** A page is rewritten only until it has this many ends, which limits the bytes that are written twice. */
export const FULL_PAGE = 32;

interface PageRef {
  /** A page counts as at least a full one, so that the limit also bounds the number of pages. */
  readonly weight: number;
  /** Milliseconds since the epoch. */
  readonly until: number;
}

export class HistoryPages {
  /** By namespace, and then by name, oldest first. */
  readonly #namespaces = new Map<string, { readonly pages: Map<string, PageRef>; weight: number }>();
  #weight = 0;

  /** Adds a namespace's newest page, or updates one. */
  set({ metadata: { namespace = "", name = "" }, spec }: MatchHistory): void {
    const own = this.#namespaces.getOrInsertComputed(namespace, () => ({ pages: new Map(), weight: 0 }));
    const weight = Math.max(FULL_PAGE, spec.ends.length);
    const added = weight - (own.pages.get(name)?.weight ?? 0);
    own.pages.set(name, { weight, until: Date.parse(spec.until) });
    own.weight += added;
    this.#weight += added;
  }

  delete(namespace: string, name: string): void {
    const own = this.#namespaces.get(namespace);
    const weight = own?.pages.get(name)?.weight ?? 0;
    if (!own?.pages.delete(name)) return;
    own.weight -= weight;
    this.#weight -= weight;
    if (own.pages.size === 0) this.#namespaces.delete(namespace);
  }

  /**
   * The page to delete in each namespace that has one, by namespace. Above `limit`, the namespace with the most ends loses its
   * oldest page. Only a limit of 0 takes the last page of all, however large that is.
   */
  surplus(limit: number, now: number): Map<string, string> {
    const largest = this.#namespaces.values().reduce((most, { weight }) => Math.max(most, weight), 0);
    const surplus = new Map<string, string>();
    let excess = this.#weight - limit;
    for (const [namespace, { pages, weight }] of this.#namespaces) {
      const [[name, oldest]] = pages as unknown as [[string, PageRef]];
      const isTooMuch = limit === 0 || (excess > 0 && weight === largest && oldest.weight < this.#weight);
      if (!isTooMuch && now - oldest.until <= MAX_HISTORY_AGE_MS) continue;
      surplus.set(namespace, name);
      excess -= oldest.weight;
    }
    return surplus;
  }
}
