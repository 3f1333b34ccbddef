import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { deleteFrom } from "#api/meta/set-map.ts";
import type { Matcher } from "./ranking.ts";

/** Sets of up to this many servers are searched directly, without a ranking. */
export const MAX_FEW = 32;

interface Watch {
  readonly matches: Matcher;
  /** Every match has this term. */
  readonly term: string;
  readonly listeners: Set<() => void>;
  /** All indexed matches. Undefined if there are many, or if they were never listed. */
  servers: Set<GameServer> | undefined;
}

/**
 * Follows the selectors of blocked requests, so that a change tests only the changed server. A term is a string that describes
 * a server, such as one of its labels. A selector is tested only against servers that have its term.
 */
export class SelectorWatches {
  readonly #byKey = new Map<string, Watch>();
  readonly #byTerm = new Map<string, Set<Watch>>();

  /** Calls `listener` whenever a matching server is indexed. */
  watch(key: string, term: string, matches: Matcher, listener: () => void): void {
    const watch = this.#byKey.getOrInsert(key, { matches, term, listeners: new Set(), servers: undefined });
    watch.listeners.add(listener);
    this.#byTerm.getOrInsert(watch.term, new Set()).add(watch);
  }

  unwatch(key: string, listener: () => void): void {
    const watch = this.#byKey.get(key);
    if (!watch?.listeners.delete(listener) || watch.listeners.size > 0) return;
    this.#byKey.delete(key);
    deleteFrom(this.#byTerm, watch.term, watch);
  }

  /** Starts to track the matches of a watched selector. `candidates` must include them all. */
  track(key: string, candidates: Iterable<GameServer>): void {
    const watch = this.#byKey.get(key);
    if (!watch || watch.servers) return;
    const found = Iterator.from(candidates).filter(watch.matches);
    const servers = new Set(found.take(MAX_FEW + 1));
    if (servers.size <= MAX_FEW) watch.servers = servers;
  }

  matchesOf(key: string): ReadonlySet<GameServer> | undefined {
    return this.#byKey.get(key)?.servers;
  }

  add(server: GameServer, terms: readonly string[]): void {
    for (const term of terms)
      for (const watch of this.#byTerm.get(term) ?? []) {
        if (!watch.matches(server)) continue;
        if (watch.servers && watch.servers.add(server).size > MAX_FEW) watch.servers = undefined;
        for (const listener of watch.listeners) listener();
      }
  }

  remove(server: GameServer, terms: readonly string[]): void {
    for (const term of terms) for (const watch of this.#byTerm.get(term) ?? []) watch.servers?.delete(server);
  }
}
