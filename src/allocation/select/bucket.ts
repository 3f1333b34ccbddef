import { LRUCache } from "lru-cache";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type Matcher, type Preference, Ranking, type RankingContext } from "./ranking.ts";

/** One selector of a request, with the request's preference. Equal keys mean equal selectors or preferences. */
export interface Query {
  readonly matches: Matcher;
  readonly selectorKey: string;
  readonly preference: Preference;
  readonly preferenceKey: string;
}

/** Every ranking is updated when a server changes, so only the most recently used are kept. */
const MAX_RANKINGS = 16;
/** A search that skips more servers than this is slow. */
const MAX_SKIPPED = 64;
/** A selector gets a ranking of its own after this many slow searches. */
const SLOW_SEARCHES = 8;
const MAX_SLOW_SELECTORS = 64;

/** The servers of one namespace, state and fleet, with the rankings that requests have needed. */
export class Bucket {
  readonly #context: RankingContext;
  readonly #all: GameServer[] = [];
  readonly #positions = new Map<GameServer, number>();
  readonly #rankings = new LRUCache<string, Ranking>({ max: MAX_RANKINGS });
  readonly #slowSearches = new LRUCache<string, number>({ max: MAX_SLOW_SELECTORS });

  constructor(context: RankingContext) {
    this.#context = context;
  }

  /** In no particular order. */
  get all(): readonly GameServer[] {
    return this.#all;
  }

  add(server: GameServer): void {
    this.#positions.set(server, this.#all.length);
    this.#all.push(server);
    for (const ranking of this.#rankings.values()) ranking.add(server);
  }

  remove(server: GameServer): void {
    const position = this.#positions.get(server);
    if (position === undefined) return;
    this.#positions.delete(server);
    const last = this.#all.pop();
    if (last && last !== server) {
      this.#all[position] = last;
      this.#positions.set(last, position);
    }
    for (const ranking of this.#rankings.values()) ranking.remove(server);
  }

  nodeChanged(node: string): void {
    for (const ranking of this.#rankings.values()) ranking.nodeChanged(node);
  }

  dropRankings(): void {
    this.#rankings.clear();
  }

  /**
   * Calls `run` with a ranking that contains every match of the query. A selector that keeps skipping many servers, such as
   * the full ones of a high-density fleet, gets a ranking that contains only its matches.
   */
  search<T>(query: Query, run: (ranking: Ranking, matches: Matcher) => T): T {
    const { matches, preference, preferenceKey } = query;
    const key = preferenceKey + query.selectorKey;
    const slow = this.#slowSearches.peek(key) ?? 0;
    if (slow >= SLOW_SEARCHES || this.#rankings.has(key)) {
      this.#slowSearches.delete(key);
      return run(this.#ranking(key, preference, matches), () => true);
    }
    let skipped = 0;
    const result = run(this.#ranking(preferenceKey, preference), (server) => {
      if (matches(server)) return true;
      skipped++;
      return false;
    });
    if (skipped > MAX_SKIPPED) this.#slowSearches.set(key, slow + 1);
    return result;
  }

  #ranking(key: string, preference: Preference, filter?: Matcher): Ranking {
    let ranking = this.#rankings.get(key);
    if (!ranking) {
      ranking = new Ranking(preference, this.#context, filter);
      for (const server of this.#all) ranking.add(server);
      this.#rankings.set(key, ranking);
    }
    return ranking;
  }
}
