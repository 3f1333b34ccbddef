/** Applies the order of selectors and eligibility to the index, and then a canary's weight. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { mayOpenWorld, type Peers } from "#rules/allocation/named-match.ts";
import { type Find, findByPrecedence, findFirst } from "#rules/allocation/precedence.ts";
import { ELIGIBILITY, type Eligibility } from "#rules/gameserver/eligibility.ts";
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

export const peersIn = (index: CandidateIndex, namespace: string): Peers => ({
  withLabel: (key, value) => index.withLabel(namespace, key, value),
  idle: () => index.oneReadyOfEachFleet(namespace),
});

export function selectServer(
  ticket: Ticket,
  index: CandidateIndex,
  weights: VersionWeights,
  find: Find<CompiledSelector, Selected>,
): Selected | undefined {
  const { namespace, selectors: all, world, spec } = ticket;
  const peers = peersIn(index, namespace);
  const selectors = world ? all.filter(({ source }) => mayOpenWorld(source, spec, peers)) : all;
  return findByPrecedence(selectors, peers, find, ({ server }, selector, eligibility) => {
    const turn = weights.otherTurn(ticket, server);
    return turn && findForTurn(turn, selectors.slice(selectors.indexOf(selector)), eligibility, find);
  });
}

/**
 * A server of the version whose turn it is. The search goes as far as the first selector for Ready servers, so a version
 * without a free room starts a new match. Later selectors are a preference of the caller, which wins over the weight.
 */
function findForTurn(
  turn: Turn,
  selectors: readonly CompiledSelector[],
  eligibility: Eligibility,
  find: Find<CompiledSelector, Selected>,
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
