/** The idempotency keys of a match's successive servers. Released clients derive the same ones, so they must never change. */
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { order } from "#api/meta/object-order.ts";
import { matchIdIn, matchKeyOf } from "../match/names.ts";
import { fleetsNamedBy } from "./selectors.ts";

/** A server of the match, and the idempotency key that took it. */
export interface Link {
  readonly gameServerName: string;
  /** Empty for the first key. */
  readonly key: string;
}

export const isDerivedKey = (key: string): boolean => /^[0-9a-f]{32}$/.test(key);

/**
 * Derives a match ID's keys. Each key after the first comes from the name of the server before it, so concurrent
 * requests agree on one replacement.
 */
export class KeyChain {
  readonly first: string;
  readonly #derive: (suffix: string) => string;

  constructor(namespace: string, fleet: string, matchId: string) {
    this.#derive = (suffix) => matchKeyOf(namespace, fleet, matchId + suffix);
    this.first = this.#derive("");
  }

  /** The key for replacing a server, a list of servers or a cluster. `times` gives further keys for the same name. */
  avoiding(name: string, times = 0): string {
    return this.#derive(`\n${name}\n${times}`);
  }

  keyOf({ key }: Link): string {
    return key || this.first;
  }

  /** The key from which to follow the chain: the lowest among the servers that no longer count, so that every replica picks the same. */
  start(over: readonly Link[]): string | undefined {
    const [oldest] = over.toSorted((a, b) => order(a.key, b.key));
    return oldest && this.keyOf(oldest);
  }

  /** The first key from `start` on that none of these servers has used up. A reused server can be in the chain several times. */
  unused(start: string, over: readonly Link[]): string {
    const sorted = over.toSorted((a, b) => order(a.gameServerName, b.gameServerName));
    const passed = new Set<string>();
    for (let key = start; ;) {
      const link = sorted.find((each) => this.keyOf(each) === key);
      if (!link) return key;
      passed.add(key);
      for (let times = 0; passed.has(key); times++) key = this.avoiding(link.gameServerName, times);
    }
  }
}

/** The chains that a request's key may belong to. A client leaves out a fleet that only its selectors name, and a forwarded confirmation has none. */
export function chainsOf(
  { metadata, spec = {} }: GameServerAllocation,
  known: readonly { readonly fleet: string }[] = [],
): KeyChain[] {
  const matchId = matchIdIn(spec.metadata);
  if (!matchId || spec.exclusiveKey || !isDerivedKey(spec.idempotencyKey ?? "")) return [];
  const fleets = fleetsNamedBy(spec.selectors ?? []);
  return [...(fleets?.length === 1 ? fleets : spec.confirm ? known.map(({ fleet }) => fleet) : []), ""].map(
    (fleet) => new KeyChain(metadata.namespace ?? "", fleet, matchId),
  );
}
