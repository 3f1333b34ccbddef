import { FLEET_LABEL } from "#api/agones/constants.ts";
import { fleetOf } from "#api/agones/fleet/children.ts";
import { isWithdrawn } from "#api/agones/gameserver/drain.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { NodeAvailability } from "#api/agones/leaving-node.ts";
import { Bucket, type Query } from "./bucket.ts";
import type { RankingContext } from "./ranking.ts";
import { deleteFrom, MAX_FEW, SelectorWatches } from "./selector-watches.ts";

export interface CompiledSelector extends Query {
  /** From `scopeName`. */
  readonly scope: string;
  readonly state: "Ready" | "Allocated";
  readonly fleet: string | undefined;
  /** From `labelTerms`. */
  readonly labels: readonly string[];
}

export const scopeName = (namespace: string | undefined, state: CompiledSelector["state"]): string =>
  `${namespace}/${state}`;

/** The index terms for labels in a scope. The fleet's label needs none, because it chooses the bucket. */
export function labelTerms(scope: string, labels: Readonly<Record<string, string>> | null | undefined): string[] {
  const terms: string[] = [];
  for (const key in labels) if (key !== FLEET_LABEL) terms.push(`${scope} ${key}=${labels[key]}`);
  return terms;
}

/** Servers on leaving and NotReady nodes have scopes of their own, so that a normal search never visits them. */
const LAST_RESORT = "last resort ";

/** The same selector, for the servers on leaving and NotReady nodes. */
export const asLastResort = (selector: CompiledSelector): CompiledSelector => ({
  ...selector,
  scope: LAST_RESORT + selector.scope,
  labels: selector.labels.map((term) => LAST_RESORT + term),
});

const NO_SERVERS: ReadonlySet<GameServer> = new Set();

/** The Ready and Allocated servers, in one bucket for each namespace, state and fleet, and by label. */
export class CandidateIndex {
  readonly context: RankingContext;
  /** By scope, then by fleet name (empty for none). */
  readonly #scopes = new Map<string, Map<string, Bucket>>();
  readonly #byLabel = new Map<string, Set<GameServer>>();
  readonly #watches = new SelectorWatches();

  constructor(context: RankingContext) {
    this.context = context;
  }

  add(server: GameServer, node: NodeAvailability = "Available"): void {
    const scope = scopeOf(server, node);
    if (!scope) return;
    const fleets = this.#scopes.getOrInsert(scope, new Map());
    fleets.getOrInsertComputed(fleetOf(server), () => new Bucket(this.context)).add(server);
    const terms = labelTerms(scope, server.metadata.labels);
    for (const term of terms) this.#byLabel.getOrInsertComputed(term, () => new Set()).add(server);
    this.#watches.add(server, [scope, ...terms]);
  }

  /** The arguments must be those of `add`. */
  remove(server: GameServer, node: NodeAvailability = "Available"): void {
    const scope = scopeOf(server, node);
    if (!scope) return;
    const fleets = this.#scopes.get(scope);
    const bucket = fleets?.get(fleetOf(server));
    bucket?.remove(server);
    if (bucket?.all.length === 0) fleets?.delete(fleetOf(server));
    if (fleets?.size === 0) this.#scopes.delete(scope);
    const terms = labelTerms(scope, server.metadata.labels);
    for (const term of terms) deleteFrom(this.#byLabel, term, server);
    this.#watches.remove(server, [scope, ...terms]);
  }

  /** The buckets that can contain a match: one if the selector names a fleet, otherwise all of the namespace. */
  buckets({ scope, fleet }: CompiledSelector): readonly Bucket[] {
    const fleets = this.#scopes.get(scope);
    if (fleet === undefined) return [...(fleets?.values() ?? [])];
    const bucket = fleets?.get(fleet);
    return bucket ? [bucket] : [];
  }

  /** A small set that contains every match of the selector, if one is known. */
  few(selector: CompiledSelector): ReadonlySet<GameServer> | undefined {
    const tracked = this.#watches.matchesOf(watchKey(selector));
    if (tracked) return tracked;
    const term = this.#rarestLabel(selector);
    const labelled = term === undefined ? undefined : (this.#byLabel.get(term) ?? NO_SERVERS);
    return labelled && labelled.size <= MAX_FEW ? labelled : undefined;
  }

  /**
   * Calls `listener` whenever a matching server is added, even as a last resort, until `unwatch`. The listener must not use the index.
   * `track` costs one search now, and makes later ones cheap while the selector has few matches.
   */
  watch(selector: CompiledSelector, listener: () => void, track: boolean): void {
    this.#watch(selector, listener, track);
    this.#watch(asLastResort(selector), listener, track);
  }

  #watch(selector: CompiledSelector, listener: () => void, track: boolean): void {
    const key = watchKey(selector);
    this.#watches.watch(key, this.#rarestLabel(selector) ?? selector.scope, selector.matches, listener);
    if (track && !this.#watches.matchesOf(key))
      this.#watches.track(key, this.few(selector) ?? Iterator.from(this.buckets(selector)).flatMap(({ all }) => all));
  }

  unwatch(selector: CompiledSelector, listener: () => void): void {
    this.#watches.unwatch(watchKey(selector), listener);
    this.#watches.unwatch(LAST_RESORT + watchKey(selector), listener);
  }

  /** Call when the counts of a node have changed. */
  nodeChanged(node: string): void {
    for (const fleets of this.#scopes.values()) for (const bucket of fleets.values()) bucket.nodeChanged(node);
  }

  /** Call when `tieRank` has changed. */
  tieRankChanged(): void {
    for (const fleets of this.#scopes.values()) for (const bucket of fleets.values()) bucket.dropRankings();
  }

  #rarestLabel({ labels }: CompiledSelector): string | undefined {
    const count = (term: string): number => this.#byLabel.get(term)?.size ?? 0;
    return labels.length === 0 ? undefined : labels.reduce((a, b) => (count(b) < count(a) ? b : a));
  }
}

const watchKey = ({ scope, selectorKey }: CompiledSelector): string => scope + selectorKey;

function scopeOf(server: GameServer, node: NodeAvailability): string | undefined {
  const state = server.status?.state;
  if (node === "Unavailable" || isWithdrawn(server) || (state !== "Ready" && state !== "Allocated")) return undefined;
  return (node === "LastResort" ? LAST_RESORT : "") + scopeName(server.metadata.namespace, state);
}
