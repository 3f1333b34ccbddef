/** Chooses the server and the idempotency key for a request with a match ID. */
import type { KeyChain, Link } from "#rules/allocation/key-chain.ts";

export interface Server extends Link {
  /** `Running`, `Replaced` or `Ended`. */
  readonly state: string;
  readonly generation: number;
  readonly place: { readonly cluster: string };
}

/** What one request knows about its match ID. */
export interface Snapshot<S extends Server = Server> {
  readonly chain: KeyChain;
  /** The key that the caller sent. */
  readonly givenKey: string;
  /** The names of the servers that the caller has lost, sorted. */
  readonly lost: readonly string[];
  /** The ID's servers, the best first. */
  readonly servers: readonly S[];
  /** The servers that keys have led to, and that no longer count. */
  readonly skipped: readonly Link[];
  /** The cluster on which the client has given up. */
  readonly avoidedCluster: string | undefined;
  /**
   * Whether the request may start an ended match again. Only a client may, because no other caller says whether it
   * retries. A request with `loadSeconds` always tries another server.
   */
  readonly mayRestart: boolean;
}

/** The generation of the server that a request gets after losing these. See `Mark`. */
export const generationAfter = (lost: readonly string[]): number => 2 * lost.length;

/** The best running server that the request may still get. */
export const decideCurrent = <S extends Server>({ servers, skipped, avoidedCluster }: Snapshot<S>): S | undefined =>
  servers.find(
    ({ state, key, place }) =>
      state === "Running" && place.cluster !== avoidedCluster && !skipped.some((each) => each.key === key),
  );

/**
 * The server that a confirmation means: the one that the caller names, or that its key took. If that is no longer in
 * use, it is the current one, because the allocation may have used another key.
 */
export function decideConfirmed<S extends Server>(
  snapshot: Snapshot<S>,
  name: string | undefined,
  isUnused: (server: S) => boolean,
): S | undefined {
  const { chain, givenKey, servers } = snapshot;
  const own = servers.filter((each) => (name ? each.gameServerName === name : chain.keyOf(each) === givenKey));
  // Its cluster has not responded to the lookup, but the key may still lead there.
  if (name && own.length === 0) return undefined;
  return own.find((each) => each.state === "Running" && !isUnused(each)) ?? decideCurrent(snapshot);
}

export const decideKeyWithoutServer = (snapshot: Snapshot): string =>
  decideRepeatedKey(snapshot) ?? decideUnusedKey(snapshot);

/** The key of the result that the request may already have had. */
export function decideRepeatedKey({ chain, givenKey, lost, servers, mayRestart }: Snapshot): string | undefined {
  if (mayRestart) return undefined;
  if (lost.length === 0) return givenKey;
  return servers
    .filter(({ state, generation }) => state === "Ended" && generation >= generationAfter(lost))
    .filter(({ gameServerName }) => !lost.includes(gameServerName))
    .map((replacement) => chain.keyOf(replacement))
    .find((key) => [chain.first, key].includes(givenKey));
}

/** The key for a new server: the first in the chain that no ended or replaced server has used. */
export function decideUnusedKey({ chain, givenKey, lost, servers, skipped, avoidedCluster }: Snapshot): string {
  const known = servers.filter(({ state }) => state !== "Running");
  const over = [...known, ...skipped];
  if (avoidedCluster) return chain.unused(givenKey, over);
  const unseen = lost.filter((name) => !known.some(({ gameServerName }) => gameServerName === name));
  if (unseen.length === 0) return chain.unused(chain.start(known) ?? givenKey, over);
  // The first key may be pinned to a cluster that has gone dark with an unseen server, so the chain is entered later.
  // It leads to the same key as on a replica that has seen every server, unless several are unseen and one of them is the last.
  const last = known.find(
    ({ gameServerName, generation }) => lost.includes(gameServerName) && generation >= generationAfter(lost.slice(1)),
  );
  return chain.unused(last && unseen.length > 1 ? chain.keyOf(last) : chain.avoiding(unseen.join()), over);
}
