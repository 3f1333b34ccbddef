/** The order in which a request's selectors, the servers' eligibility and a canary's weight decide. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type Peers, surelyNamesMatch } from "#rules/allocation/named-match.ts";
import { ALLOCATABLE, ELIGIBILITY, type Eligibility } from "#rules/gameserver/eligibility.ts";
import type { Ticket } from "../write/ticket.ts";
import type { CandidateIndex, CompiledSelector } from "./candidate-index.ts";
import { narrowed, type Turn, type VersionWeights } from "./version-weights.ts";

export interface Selected {
  readonly server: GameServer;
  /** It must finish a write first. */
  readonly busy: boolean;
  /** Set if a canary's weight moved the request to this server. */
  readonly turn?: Turn;
}

/** Finds the best match among the servers of one eligibility. */
type Find = (selector: CompiledSelector, eligibility: Eligibility) => Selected | undefined;

const peersIn = (index: CandidateIndex, namespace: string): Peers => ({
  isShared: (key, value) => !index.withLabel(namespace, key, value).drop(1).next().done,
  idle: () => index.oneReadyOfEachFleet(namespace),
});

/** A world opens on a running match only if the request names the match, or the server in a label. */
export function usableSelectors(
  { namespace, selectors, world, spec }: Ticket,
  index: CandidateIndex,
): readonly CompiledSelector[] {
  if (!world) return selectors;
  const namesServer = ([key, value]: [string, string]): boolean =>
    index
      .withLabel(namespace, key, value)
      .take(1)
      .some(({ metadata }) => metadata.name === value);
  return selectors.filter(
    ({ state, source }) =>
      state === "Ready" || surelyNamesMatch(source, spec) || Object.entries(source.matchLabels ?? {}).some(namesServer),
  );
}

/** Tries every selector on normal servers before any on a last resort, except that a named match is taken wherever it runs. */
export function selectServer(
  ticket: Ticket,
  index: CandidateIndex,
  weights: VersionWeights,
  find: Find,
): Selected | undefined {
  const peers = peersIn(index, ticket.namespace);
  const selectors = usableSelectors(ticket, index);
  for (const eligibility of ALLOCATABLE)
    for (const selector of selectors) {
      if (selector.namesMatch(peers)) {
        const match = eligibility === ELIGIBILITY.normal && findFirst([selector], ALLOCATABLE, find);
        if (match) return match;
        continue;
      }
      const selected = find(selector, eligibility);
      if (!selected) continue;
      const turn = weights.otherTurn(ticket, selected.server);
      return (turn && findForTurn(turn, selectors.slice(selectors.indexOf(selector)), eligibility, find)) || selected;
    }
  return undefined;
}

/**
 * A server of the version whose turn it is. The search goes as far as the first selector for Ready servers, so a version
 * without a free room starts a new match. Later selectors are a preference of the caller, which wins over the weight.
 */
function findForTurn(
  turn: Turn,
  selectors: readonly CompiledSelector[],
  eligibility: Eligibility,
  find: Find,
): Selected | undefined {
  const ofFleet = selectors.filter(({ fleet = turn.fleet }) => fleet === turn.fleet);
  const end = ofFleet.findIndex(({ state }) => state === "Ready") + 1 || ofFleet.length;
  // The weight limits how many players try an unproven version. That is worth delaying a drain for, but reaching it is not.
  const mayDelayDrain = eligibility === ELIGIBILITY.normal && !turn.isCanary;
  const selected = findFirst(
    ofFleet.slice(0, end).map((selector) => narrowed(selector, turn)),
    mayDelayDrain ? [eligibility, ELIGIBILITY.nodeLeaving] : [eligibility],
    find,
  );
  return selected && { ...selected, turn };
}

function findFirst(
  selectors: readonly CompiledSelector[],
  eligibilities: readonly Eligibility[],
  find: Find,
): Selected | undefined {
  for (const eligibility of eligibilities)
    for (const selector of selectors) {
      const selected = find(selector, eligibility);
      if (selected) return selected;
    }
  return undefined;
}
