import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { needMatcher, seatsNeeded } from "#rules/allocation/hold-seats.ts";
import { nameTests, replacementTest, seatedPlayersIn, worldOpeningTest } from "#rules/allocation/named-match.ts";
import { givenValuesClause, hasParameters, privateValuesClause } from "#rules/allocation/parameters.ts";
import { avoidsWorlds, isKeptForCheck, selectorMatcher } from "#rules/allocation/selectors.ts";
import { ELIGIBILITY, type Eligibility } from "#rules/gameserver/eligibility.ts";
import { readMatch } from "#rules/match/read.ts";
import { keyOf } from "../admit/job.ts";
import type { Bucket, Query } from "./bucket.ts";
import { type CandidateIndex, type CompiledSelector, labelTerms, scopeName } from "./candidate-index.ts";
import { type Candidate, type Matcher, Ranking } from "./ranking.ts";

/** Random picks to try before listing all matches. */
const RANDOM_TRIES = 16;

const both = (first: Matcher, second: Matcher | undefined): Matcher =>
  second ? (server) => first(server) && second(server) : first;

export function compileSelectors(
  namespace: string,
  spec: GameServerAllocationSpec,
  gates: FeatureGates,
  maxListItems?: number,
  serversWith?: (value: string) => IteratorObject<GameServer>,
): CompiledSelector[] {
  const packed = spec.scheduling !== "Distributed";
  const priorities = gates.CountsAndLists ? (spec.priorities ?? []) : [];
  const preference = { packed, byPlayers: packed && gates.PlayerAllocationFilter, priorities };
  const preferenceKey = keyOf(preference);
  const selectors = (spec.selectors ?? []).map((selector) => {
    const state: CompiledSelector["state"] = selector.gameServerState === "Allocated" ? "Allocated" : "Ready";
    const isMatch = selectorMatcher({ ...selector, gameServerState: state }, gates);
    const skipsWorlds = avoidsWorlds(selector);
    const isOpen: Matcher = (server) =>
      isMatch(server) && !isKeptForCheck(server, selector) && !(skipsWorlds && readMatch(server).world);
    return { selector, state, matches: both(isOpen, replacementTest(selector)) };
  });
  // A named world is joined whatever the selectors say.
  const select: Matcher = (server) =>
    server.metadata.namespace === namespace &&
    (Boolean(spec.exclusiveKey) || selectors.some(({ matches }) => matches(server)));
  // One server can list every player of a party.
  const selected = new Map<GameServer, boolean>();
  const isSelected: Matcher = (server) => selected.getOrInsertComputed(server, select);
  // Parties of one size get equal keys, and so share their place in the queue, unless a candidate already has one of their values.
  const need = seatsNeeded(spec, maxListItems, serversWith && ((value) => serversWith(value).some(isSelected)));
  const hasSeats = need && needMatcher(need);
  const excluded = new Set(spec.excludeServers);
  const isAllowed: Matcher | undefined =
    excluded.size > 0 ? ({ metadata }) => !excluded.has(metadata.name ?? "") : undefined;
  const requestKey = [need, isAllowed && [...excluded], hasParameters(spec) && spec.parameters]
    .map((each) => (each ? keyOf(each) : ""))
    .join("");
  return selectors.map(({ selector, state, matches }) => {
    const scope = scopeName(namespace, state);
    const mayOpenWorld = worldOpeningTest(selector, spec);
    const [ofGiven] = givenValuesClause(spec, selector);
    const [ofPrivate] = privateValuesClause(spec, selector);
    const matchesIfPublic = [hasSeats, isAllowed, mayOpenWorld, ofGiven?.matches].reduce<Matcher>(both, matches);
    return {
      scope,
      state,
      labels: labelTerms(scope, selector.matchLabels),
      source: selector,
      ...nameTests(selector, spec),
      fleet: selector.matchLabels?.[FLEET_LABEL],
      matches: both(matchesIfPublic, ofPrivate?.matches),
      matchesIfPublic,
      selectorKey: keyOf(selector) + requestKey + keyOf([!mayOpenWorld, seatedPlayersIn(selector, spec)]),
      preference,
      preferenceKey,
    };
  });
}

/** True if the selector has no order, as with Distributed scheduling without priorities. */
const isRandom = ({ preference }: CompiledSelector): boolean =>
  !preference.packed && preference.priorities.length === 0;

/** The best server of one eligibility that matches the selector and is `usable`. Distributed scheduling without priorities picks one at random. */
export function select(
  selector: CompiledSelector,
  index: CandidateIndex,
  usable: Matcher,
  random: () => number,
  eligibility: Eligibility = ELIGIBILITY.normal,
): GameServer | undefined {
  if (isRandom(selector) || index.few(selector))
    return selectInOrder(selector, index, usable, random, eligibility).next().value;
  let best: Candidate | undefined;
  for (const bucket of index.buckets(selector, eligibility))
    best = bucket.search(selector, (ranking, matches) =>
      ranking.best((server) => matches(server) && usable(server), best),
    );
  return best?.server;
}

/** The server that `select` returns, and then the next best ones. The index must not change meanwhile. */
export function selectInOrder(
  selector: CompiledSelector,
  index: CandidateIndex,
  usable: Matcher,
  random: () => number,
  eligibility: Eligibility,
): IteratorObject<GameServer, undefined> {
  const few = index.few(selector);
  if (few) {
    const matching = [...few].filter(
      (server) => index.eligibilityOf(server) === eligibility && selector.matches(server) && usable(server),
    );
    if (matching.length < 2) return matching.values();
    if (isRandom(selector)) return shuffled(matching, random);
    const ranking = new Ranking(selector.preference, index.context);
    for (const server of matching) ranking.add(server);
    return Ranking.inOrder([ranking]);
  }
  const buckets = index.buckets(selector, eligibility);
  if (isRandom(selector)) return atRandom(selector, buckets, usable, random);
  const rankings = buckets.map((bucket) => bucket.search(selector, (ranking) => ranking));
  return Ranking.inOrder(rankings).filter(both(selector.matches, usable));
}

/** Yields every match, each equally likely to come first. One may come more than once. */
function* atRandom(
  query: Query,
  buckets: readonly Bucket[],
  usable: Matcher,
  random: () => number,
): Generator<GameServer, undefined> {
  const total = buckets.reduce((sum, { all }) => sum + all.length, 0);
  if (total === 0) return;
  for (let tries = 0; tries < RANDOM_TRIES; tries++) {
    let position = Math.floor(random() * total);
    for (const { all } of buckets) {
      const server = all[position];
      if (server && query.matches(server) && usable(server)) yield server;
      if (server) break;
      position -= all.length;
    }
  }
  const matching = buckets
    .flatMap((bucket) => bucket.search(query, (ranking, matches) => [...ranking.servers].filter(matches)))
    .filter(usable);
  yield* shuffled(matching, random);
}

/** Takes the servers out of the array in random order. */
function* shuffled(servers: GameServer[], random: () => number): Generator<GameServer, undefined> {
  while (servers.length > 0) yield* servers.splice(Math.floor(random() * servers.length), 1);
}
