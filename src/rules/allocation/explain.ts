/** Reports how many game servers each clause of a selector removes. */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerSelector, SelectorExplanation } from "#api/allocation/gameserverallocation.ts";
import { MAX_EXPLAIN_TESTS } from "#api/allocation/limits.ts";
import { ALLOCATABLE, ELIGIBILITY, type Eligibility } from "../gameserver/eligibility.ts";
import { selectorMatcher } from "./match.ts";
import { avoidsWorlds, worldOf } from "./match-marks.ts";

export interface Clause {
  readonly clause: string;
  readonly matches: (server: GameServer) => boolean;
}

/** The selector's conditions, in the order in which they are reported. */
export const selectorClauses = (selector: GameServerSelector, gates: FeatureGates): Clause[] =>
  splitSelector(selector, gates).map(([clause, part]) => ({ clause, matches: selectorMatcher(part, gates) }));

/** The condition that keeps the selector out of named worlds, if it has one. */
export const worldClauses = (selector: GameServerSelector): Clause[] =>
  avoidsWorlds(selector) ? [{ clause: "hosts no named world", matches: (server) => !worldOf(server) }] : [];

/** The condition that each eligibility fails, from worst to best. */
const CONDITIONS: readonly (readonly [Eligibility, string])[] = [
  [ELIGIBILITY.deleting, "not being deleted"],
  [ELIGIBILITY.nodeUnavailable, "node is in service"],
  [ELIGIBILITY.expiring, "lifetime is not ending"],
  [ELIGIBILITY.rejected, "version is not rejected"],
  [ELIGIBILITY.nodeNotReady, "node is Ready"],
  [ELIGIBILITY.nodeLeaving, "node is not leaving"],
];

/** Removes the servers that are never allocated, and the last resorts that are worse than the server that was `chosen`. */
export function eligibilityClauses(
  eligibilityOf: (server: GameServer) => Eligibility,
  chosen: Eligibility | undefined,
): Clause[] {
  const accepted = chosen ? ALLOCATABLE.slice(0, ALLOCATABLE.indexOf(chosen) + 1) : ALLOCATABLE;
  return CONDITIONS.filter(([eligibility]) => !accepted.includes(eligibility)).map(([eligibility, clause]) => ({
    clause,
    matches: (server) => eligibilityOf(server) !== eligibility,
  }));
}

/**
 * Applies each selector's clauses in order, then `extra`. A server is counted under the first clause that it fails. Selectors
 * that would exceed `MAX_EXPLAIN_TESTS` are left out, so that a diagnosis cannot stall other allocations.
 */
export function explainSelectors(
  selectors: readonly GameServerSelector[],
  servers: readonly GameServer[],
  gates: FeatureGates,
  extra: readonly Clause[] = [],
): SelectorExplanation[] {
  const explanation: SelectorExplanation[] = [];
  let tests = 0;
  for (const selector of selectors) {
    const clauses = [];
    let remaining = servers;
    const own = selectorClauses(selector, gates);
    for (const [position, { clause, matches }] of [...own, ...worldClauses(selector), ...extra].entries()) {
      const before = remaining.length;
      tests += before;
      if (tests > MAX_EXPLAIN_TESTS) return explanation;
      remaining = remaining.filter(matches);
      const removed = before - remaining.length;
      if (position < own.length || removed > 0) clauses.push({ clause, removed });
    }
    explanation.push({ candidates: servers.length, clauses, matched: remaining.length });
  }
  return explanation;
}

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
