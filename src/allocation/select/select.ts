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

/** The best server of one eligibility that matches the selector and is `usable`. Distributed scheduling without priorities picks one at random. */
export function select(
  selector: CompiledSelector,
  index: CandidateIndex,
  usable: Matcher,
  random: () => number,
  eligibility: Eligibility = ELIGIBILITY.normal,
): GameServer | undefined {
  const { preference } = selector;
  const isRandom = !preference.packed && preference.priorities.length === 0;
  const few = index.few(selector);
  if (few) {
    const matching = [...few].filter(
      (server) => index.eligibilityOf(server) === eligibility && selector.matches(server) && usable(server),
    );
    if (matching.length < 2) return matching[0];
    if (isRandom) return matching[Math.floor(random() * matching.length)];
    const ranking = new Ranking(preference, index.context);
    for (const server of matching) ranking.add(server);
    return ranking.best(() => true, undefined)?.server;
  }
  const buckets = index.buckets(selector, eligibility);
  if (isRandom) return atRandom(selector, buckets, usable, random);
  let best: Candidate | undefined;
  for (const bucket of buckets)
    best = bucket.search(selector, (ranking, matches) =>
      ranking.best((server) => matches(server) && usable(server), best),
    );
  return best?.server;
}

/** Every match is equally likely. */
function atRandom(
  query: Query,
  buckets: readonly Bucket[],
  usable: Matcher,
  random: () => number,
): GameServer | undefined {
  const total = buckets.reduce((sum, { all }) => sum + all.length, 0);
  if (total === 0) return undefined;
  for (let tries = 0; tries < RANDOM_TRIES; tries++) {
    let position = Math.floor(random() * total);
    for (const { all } of buckets) {
      const server = all[position];
      if (server && query.matches(server) && usable(server)) return server;
      if (server) break;
      position -= all.length;
    }
  }
  const matching = buckets
    .flatMap((bucket) => bucket.search(query, (ranking, matches) => [...ranking.servers].filter(matches)))
    .filter(usable);
  return matching[Math.floor(random() * matching.length)];
}
