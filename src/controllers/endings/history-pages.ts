/** The stored pages of all namespaces, without their entries. It decides which page is beyond the limits. */
import type { MatchHistory } from "#api/endings/history.ts";
import { MAX_HISTORY_AGE_MS } from "#api/endings/history-limits.ts";

/** A page is rewritten only until it has this many ends, which limits the bytes that are written twice. */
export const FULL_PAGE = 32;

interface PageRef {
  readonly ends: number;
  /** Milliseconds since the epoch. */
  readonly until: number;
}

interface NamespacePages {
  /** The pages by name, oldest first. */
  readonly pages: Map<string, PageRef>;
  /** The names of the pages without ends, oldest first. Each new leader writes one, to show its gap. */
  readonly empty: Set<string>;
  newest: string;
  ends: number;
}

export class HistoryPages {
  readonly #namespaces = new Map<string, NamespacePages>();
  #ends = 0;

  /** Adds a namespace's newest page, or updates it. */
  set({ metadata: { namespace = "", name = "" }, spec }: MatchHistory): void {
    const own = this.#namespaces.getOrInsertComputed(namespace, () => ({
      pages: new Map(),
      empty: new Set(),
      newest: name,
      ends: 0,
    }));
    const ends = spec.ends.length;
    const added = ends - (own.pages.get(name)?.ends ?? 0);
    own.pages.set(name, { ends, until: Date.parse(spec.until) });
    own.newest = name;
    if (ends === 0) own.empty.add(name);
    else own.empty.delete(name);
    own.ends += added;
    this.#ends += added;
  }

  delete(namespace: string, name: string): void {
    const own = this.#namespaces.get(namespace);
    const ends = own?.pages.get(name)?.ends ?? 0;
    if (!own?.pages.delete(name)) return;
    own.empty.delete(name);
    own.ends -= ends;
    this.#ends -= ends;
    if (own.pages.size === 0) this.#namespaces.delete(namespace);
  }

  /**
   * The page to delete in each namespace that has one, by namespace. Above `limit`, the namespace with the most ends loses its
   * oldest page. Only a limit of 0 takes the last ends of all, however large their page is.
   * An empty page is deleted once it has a successor, which joins the gaps around it. So the limit also bounds the number of pages.
   */
  surplus(limit: number, now: number): Map<string, string> {
    const largest = this.#namespaces.values().reduce((most, { ends }) => Math.max(most, ends), 0);
    const surplus = new Map<string, string>();
    let excess = this.#ends - limit;
    for (const [namespace, { pages, empty, newest, ends }] of this.#namespaces) {
      const [[name, oldest]] = pages as unknown as [[string, PageRef]];
      const [oldestEmpty = newest] = empty;
      const isTooMuch = limit === 0 || (excess > 0 && ends === largest && oldest.ends < this.#ends);
      if (isTooMuch || now - oldest.until > MAX_HISTORY_AGE_MS) {
        surplus.set(namespace, name);
        excess -= oldest.ends;
      } else if (oldestEmpty !== newest) surplus.set(namespace, oldestEmpty);
    }
    return surplus;
  }
}
