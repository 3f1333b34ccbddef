import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { deleteFrom } from "#api/meta/set-map.ts";
import type { NameTests } from "#rules/allocation/named-match.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import { ALLOCATABLE, ELIGIBILITY, type Eligibility, REACHABLE } from "#rules/gameserver/eligibility.ts";
import { Bucket, type Query } from "./bucket.ts";
import type { RankingContext } from "./ranking.ts";
import { MAX_FEW, SelectorWatches } from "./selector-watches.ts";

const STATES = ["Ready", "Allocated"] as const;

export interface CompiledSelector extends Query, NameTests {
  /** From `scopeName`. */
  readonly scope: string;
  readonly state: (typeof STATES)[number];
  readonly fleet: string | undefined;
  /** From `labelTerms`. */
  readonly labels: readonly string[];
  readonly source: GameServerSelector;
  /** As `matches`, but without the condition on private parameters. */
  readonly matchesIfPublic: Query["matches"];
}

export const scopeName = (namespace: string | undefined, state: CompiledSelector["state"]): string =>
  `${namespace}/${state}`;

const labelTerm = (scope: string, key: string, value: string | undefined): string => `${scope} ${key}=${value}`;

/** The index terms for labels in a scope. The fleet's label needs none, because it chooses the bucket. */
export function labelTerms(scope: string, labels: Readonly<Record<string, string>> | null | undefined): string[] {
  const terms: string[] = [];
  for (const key in labels) if (key !== FLEET_LABEL) terms.push(labelTerm(scope, key, labels[key]));
  return terms;
}

const NO_SERVERS: ReadonlySet<GameServer> = new Set();

/** The Ready and Allocated servers, in one bucket for each namespace, state, eligibility and fleet, and by label. */
export class CandidateIndex {
  readonly context: RankingContext;
  /** By `bucketsKey`, then by fleet name (empty for none). */
  readonly #scopes = new Map<string, Map<string, Bucket>>();
  readonly #byLabel = new Map<string, Set<GameServer>>();
  readonly #lastResorts = new Map<GameServer, Eligibility>();
  readonly #watches = new SelectorWatches();

  constructor(context: RankingContext) {
    this.context = context;
  }

  /** `eligibility` must be one of `REACHABLE`. */
  add(server: GameServer, eligibility: Eligibility = ELIGIBILITY.normal): void {
    const scope = scopeOf(server);
    if (!scope) return;
    if (eligibility !== ELIGIBILITY.normal) this.#lastResorts.set(server, eligibility);
    const fleets = this.#scopes.getOrInsert(bucketsKey(scope, eligibility), new Map());
    fleets.getOrInsertComputed(fleetOf(server), () => new Bucket(this.context)).add(server);
    const terms = labelTerms(scope, server.metadata.labels);
    for (const term of terms) this.#byLabel.getOrInsertComputed(term, () => new Set()).add(server);
    this.#watches.add(server, [scope, ...terms]);
  }

  remove(server: GameServer): void {
    const scope = scopeOf(server);
    if (!scope) return;
    const key = bucketsKey(scope, this.eligibilityOf(server));
    this.#lastResorts.delete(server);
    const fleets = this.#scopes.get(key);
    const bucket = fleets?.get(fleetOf(server));
    bucket?.remove(server);
    if (bucket?.all.length === 0) fleets?.delete(fleetOf(server));
    if (fleets?.size === 0) this.#scopes.delete(key);
    const terms = labelTerms(scope, server.metadata.labels);
    for (const term of terms) deleteFrom(this.#byLabel, term, server);
    this.#watches.remove(server, [scope, ...terms]);
  }

  /** The eligibility with which a server was added. */
  eligibilityOf(server: GameServer): Eligibility {
    return this.#lastResorts.get(server) ?? ELIGIBILITY.normal;
  }

  *withLabel(namespace: string | undefined, key: string, value: string): Generator<GameServer> {
    for (const state of STATES) {
      const scope = scopeName(namespace, state);
      if (key !== FLEET_LABEL) yield* this.#byLabel.get(labelTerm(scope, key, value)) ?? [];
      else for (const each of ALLOCATABLE) yield* this.#scopes.get(bucketsKey(scope, each))?.get(value)?.all ?? [];
    }
  }

  /** Considers only normal servers. */
  oneReadyOfEachFleet(namespace: string | undefined): GameServer[] {
    const fleets = this.#scopes.get(bucketsKey(scopeName(namespace, "Ready"), ELIGIBILITY.normal));
    return [...(fleets?.values() ?? [])].flatMap(({ all }) => all[0] ?? []);
  }

  /** The buckets that can contain a match: one if the selector names a fleet, otherwise all of the namespace. */
  buckets({ scope, fleet }: CompiledSelector, eligibility: Eligibility): readonly Bucket[] {
    const fleets = this.#scopes.get(bucketsKey(scope, eligibility));
    if (fleet === undefined) return [...(fleets?.values() ?? [])];
    const bucket = fleets?.get(fleet);
    return bucket ? [bucket] : [];
  }

  /** A small set that contains every match of the selector, whatever its eligibility, if one is known. */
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
    const key = watchKey(selector);
    this.#watches.watch(key, this.#rarestLabel(selector) ?? selector.scope, selector.matches, listener);
    if (!track || this.#watches.matchesOf(key)) return;
    const buckets = REACHABLE.values().flatMap((eligibility) => this.buckets(selector, eligibility));
    this.#watches.track(key, this.few(selector) ?? buckets.flatMap(({ all }) => all));
  }

  unwatch(selector: CompiledSelector, listener: () => void): void {
    this.#watches.unwatch(watchKey(selector), listener);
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

/** Last resorts have buckets of their own, so that a normal search never visits them. */
const bucketsKey = (scope: string, eligibility: Eligibility): string => scope + REACHABLE.indexOf(eligibility);

function scopeOf({ metadata, status }: GameServer): string | undefined {
  const state = status?.state;
  return state === "Ready" || state === "Allocated" ? scopeName(metadata.namespace, state) : undefined;
}
