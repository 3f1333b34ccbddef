/**
 * Checks a lookup by ID against the API server, because a cache can miss that a match has moved to another server.
 * The checks are limited. Beyond the limit, a lookup gets what it has found without them.
 */

import type { Reader } from "#kube/client.ts";
import { KeyChain, type Link } from "#rules/allocation/key-chain.ts";
import { type Found, goesOn, isExact, markIn, type Query, type RunningMatch } from "#rules/match/decide-match.ts";
import { markOf } from "#rules/match/marks.ts";
import type { Clock } from "#runtime/clock.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";
import type { MatchCall } from "../service.ts";
import { FreshReads } from "./fresh-reads.ts";

const PER_SECOND = 50;
/** A player may be waiting, and an outage of the API server must not hide a running match. */
const WAIT_MS = 250;

export class CacheChecks {
  readonly #reads: FreshReads;
  readonly #budget: TokenBucket;

  constructor(client: Reader, clock: Clock) {
    this.#reads = new FreshReads(client, { slots: 4, perSecond: PER_SECOND }, clock);
    this.#budget = new TokenBucket({ burst: PER_SECOND, refillMs: 1000 / PER_SECOND }, clock);
  }

  /** True if the match has ended or was replaced on the server that the cache shows. */
  async hasLeft(query: Query, match: RunningMatch, call: MatchCall): Promise<boolean> {
    const { gameServerName } = match.names;
    const servers = await this.#check(query, call, (signal) =>
      this.#reads.servers({ ...query, gameServerName }, signal),
    );
    if (!servers) return false;
    const [server] = servers;
    return !server || !goesOn(match, server) || markOf(server, query.matchId).replaced;
  }

  /**
   * The name of the server that follows those found, which no longer count. A list by label misses it once a later request has
   * set another ID there, so this reads the key that an allocation would use next.
   */
  async nextServer(query: Query, { running, ended }: Found, call: MatchCall): Promise<string | undefined> {
    const chain = new KeyChain(query.namespace, query.fleet, query.matchId);
    const over = [...running, ...ended].map(
      ({ names }): Link => ({ gameServerName: names.gameServerName, key: markIn(names, query.matchId).key }),
    );
    const key = chain.unused(chain.start(over) ?? chain.first, over);
    return this.#check(query, call, (signal) => this.#reads.serverOfKey(query, signal, key));
  }

  /** Resolves with undefined if the read is not needed, is over the limit, fails or is slow. */
  async #check<T>(query: Query, call: MatchCall, read: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
    if (!query.matchId || query.world || isExact(query) || !this.#budget.take()) return undefined;
    const limit = call.deadline.atMost(Math.min(WAIT_MS, call.deadline.remainingMs / 4));
    return limit.run(call.signal, read).catch(() => undefined);
  }
}
