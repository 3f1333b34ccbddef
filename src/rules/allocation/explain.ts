/** The conditions that a server must meet for a request, and the servers that each removes. */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type {
  GameServerAllocationSpec,
  GameServerSelector,
  SelectorExplanation,
} from "#api/allocation/gameserverallocation.ts";
import { MAX_EXPLAIN_TESTS } from "#api/allocation/limits.ts";
import { ELIGIBILITY, type Eligibility, LEAVING, REACHABLE } from "../gameserver/eligibility.ts";
import { readMatch } from "../match/read.ts";
import { canOpen } from "./decide-world.ts";
import { seatClauses } from "./hold-seats.ts";
import { nameTests, type Peers, replacementTest, worldOpeningTest } from "./named-match.ts";
import { givenValuesClause, privateValuesClause } from "./parameters.ts";
import { avoidsWorlds, type Clause, isKeptForCheck, selectorMatcher } from "./selectors.ts";

/** The conditions of one way to get a server, in the order in which they are reported. */
export interface Clauses {
  /** Those that the caller wrote. */
  readonly own: readonly Clause[];
  /** Reported only if they remove a server. */
  readonly implied: readonly Clause[];
}

export interface ClauseContext {
  readonly gates: FeatureGates;
  readonly maxListItems?: number | undefined;
  readonly peers: Peers;
  readonly eligibilityOf: (server: GameServer) => Eligibility;
  /** From `acceptedBy`. */
  readonly accepted: readonly Eligibility[];
  /** That of the server that the request gets, if it is known. */
  readonly chosen: Eligibility | undefined;
  /** Applied last. */
  readonly extra?: readonly Clause[];
}

/** The conditions of each selector, for a request that joins no running world. */
export function clausesFor(spec: GameServerAllocationSpec, context: ClauseContext): IteratorObject<Clauses> {
  const { gates, maxListItems, peers, eligibilityOf, accepted, chosen, extra = [] } = context;
  const excluded = new Set(spec.excludeServers);
  const ofRequest: Clause[] = [
    ...seatClauses(spec, maxListItems),
    ...when(excluded.size > 0, "is not in excludeServers", ({ metadata }) => !excluded.has(metadata.name ?? "")),
  ];
  return (spec.selectors ?? []).values().map((selector) => {
    const reachable = nameTests(selector, spec).namesTerminatingMatch(peers) ? REACHABLE : accepted;
    return {
      own: splitSelector(selector, gates).map(([clause, part]) => ({ clause, matches: selectorMatcher(part, gates) })),
      implied: [
        { clause: "is not a server of stadion check", matches: (server) => !isKeptForCheck(server, selector) },
        ...when(avoidsWorlds(selector), "hosts no named world", (server) => !readMatch(server).world),
        ...clauseOf("has not been replaced", replacementTest(selector)),
        ...givenValuesClause(spec, selector),
        ...ofRequest,
        ...eligibilityClauses(eligibilityOf, reachable, chosen),
        ...when(!!spec.exclusiveKey, "has room, and hosts no other world", (server) => canOpen(spec, server)),
        ...clauseOf("has no match, or one that the request names", worldOpeningTest(selector, spec)),
        // Late, so that the missing values would get the servers that it removes.
        ...privateValuesClause(spec, selector),
        ...extra,
      ],
    };
  });
}

/** A request for a running world can only join it, whatever its selectors say. */
export const joinClauses = (key: string, host: GameServer, isTaken: boolean): Clauses => ({
  own: [
    { clause: `hosts the world ${key}`, matches: ({ metadata }) => metadata.uid === host.metadata.uid },
    { clause: "takes the request's players", matches: () => isTaken },
  ],
  implied: [],
});

const when = (applies: boolean, clause: string, matches: Clause["matches"]): Clause[] =>
  applies ? [{ clause, matches }] : [];

const clauseOf = (clause: string, matches: Clause["matches"] | undefined): Clause[] =>
  matches ? [{ clause, matches }] : [];

/** The condition that each eligibility fails, from worst to best. */
const CONDITIONS: readonly (readonly [readonly Eligibility[], string])[] = [
  [[ELIGIBILITY.deleting], "not being deleted"],
  [[ELIGIBILITY.nodeUnavailable, ELIGIBILITY.nodeTerminating, ELIGIBILITY.openUntilTermination], "node is in service"],
  [[ELIGIBILITY.evicting], "is not about to be evicted"],
  [[ELIGIBILITY.disconnected, ELIGIBILITY.keptDisconnected], "SDK streams are open"],
  [[ELIGIBILITY.expiring], "lifetime is not ending"],
  [[ELIGIBILITY.rejected], "version is not rejected"],
  [[ELIGIBILITY.nodeNotReady], "node is Ready"],
  [LEAVING, "node is not leaving"],
];

/** Removes the servers that the selector cannot reach, and those that are worse than the server that was `chosen`. */
function eligibilityClauses(
  eligibilityOf: (server: GameServer) => Eligibility,
  reachable: readonly Eligibility[],
  chosen: Eligibility | undefined,
): Clause[] {
  const accepted = chosen ? reachable.slice(0, REACHABLE.indexOf(chosen) + 1) : reachable;
  return CONDITIONS.flatMap(([failing, clause]) => {
    const removed = failing.filter((each) => !accepted.includes(each));
    return when(removed.length > 0, clause, (server) => !removed.includes(eligibilityOf(server)));
  });
}

export interface SelectorTrace {
  readonly clauses: readonly { readonly clause: string; readonly removed: readonly GameServer[] }[];
  readonly matched: readonly GameServer[];
}

/**
 * Lists a server under the first clause that it fails. Selectors that would exceed `MAX_EXPLAIN_TESTS` are left out, so that
 * a diagnosis cannot stall other allocations.
 */
export function traceSelectors(selectors: Iterable<Clauses>, servers: readonly GameServer[]): SelectorTrace[] {
  const traces: SelectorTrace[] = [];
  let tests = 0;
  for (const { own, implied } of selectors) {
    const clauses = [];
    let remaining = servers;
    for (const [position, { clause, matches, detail }] of [...own, ...implied].entries()) {
      tests += remaining.length;
      if (tests > MAX_EXPLAIN_TESTS) return traces;
      const [kept, removed]: [GameServer[], GameServer[]] = [[], []];
      for (const server of remaining) (matches(server) ? kept : removed).push(server);
      remaining = kept;
      if (position < own.length || removed.length > 0)
        clauses.push({ clause: detail ? `${clause} (${detail(removed)})` : clause, removed });
    }
    traces.push({ clauses, matched: remaining });
  }
  return traces;
}

/** The same as counts. */
export const explainSelectors = (selectors: Iterable<Clauses>, servers: readonly GameServer[]): SelectorExplanation[] =>
  traceSelectors(selectors, servers).map(({ clauses, matched }) => ({
    candidates: servers.length,
    clauses: clauses.map(({ clause, removed }) => ({ clause, removed: removed.length })),
    matched: matched.length,
  }));

/** One line for each selector. */
export function explanationLines(explanation: readonly SelectorExplanation[]): string[] {
  return explanation.map(({ candidates, clauses, matched }, position) => {
    const steps = clauses.map(({ clause, removed }) => `${clause} removed ${removed}`);
    return `selectors[${position}] matched ${matched} of ${candidates} (${steps.join(", ")})`;
  });
}

type Part = readonly [description: string, selector: GameServerSelector];

/** Splits a selector into selectors of one condition each. */
function splitSelector(selector: GameServerSelector, gates: FeatureGates): Part[] {
  const { matchLabels, matchExpressions, gameServerState = "Ready", players, counters, lists } = selector;
  const parts: Part[] = [];
  for (const [key, value] of Object.entries(matchLabels ?? {}))
    parts.push([`label ${key}=${value}`, { matchLabels: { [key]: value } }]);
  for (const expression of matchExpressions ?? []) {
    const values = expression.values?.length ? ` (${expression.values.join(",")})` : "";
    parts.push([`label ${expression.key} ${expression.operator}${values}`, { matchExpressions: [expression] }]);
  }
  parts.push([`state ${gameServerState}`, { gameServerState }]);
  if (gates.PlayerAllocationFilter && players?.maxAvailable) parts.push([`players ${bounds(players)}`, { players }]);
  for (const [name, counter] of Object.entries(counters ?? {}))
    parts.push([`counter ${name} ${bounds(counter)}`, { counters: { [name]: counter } }]);
  for (const [name, list] of Object.entries(lists ?? {}))
    parts.push([`list ${name} ${bounds(list)}`, { lists: { [name]: list } }]);
  return parts;
}

const bounds = (condition: object): string =>
  Object.entries(condition)
    .flatMap(([name, value]) => (value ? `${name}=${value}` : []))
    .join(" ") || "exists";
