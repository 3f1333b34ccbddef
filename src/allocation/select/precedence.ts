/** Applies the order of selectors and eligibility to the index, and then a canary's weight. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type Find, findByPrecedence, findByTier } from "#rules/allocation/precedence.ts";
import { ELIGIBILITY, type Eligibility, isTerminatingMatch, LEAVING } from "#rules/gameserver/eligibility.ts";
import type { AllocationCache } from "./allocation-cache.ts";
import type { CompiledSelector } from "./candidate-index.ts";
import type { Ticket } from "./ticket.ts";
import { narrowed, type Turn, type VersionWeights } from "./version-weights.ts";

export interface Selected {
  readonly server: GameServer;
  /** It must finish a write first. */
  readonly busy: boolean;
  /** Set if a canary's weight moved the request to this server. */
  readonly turn?: Turn;
}

/** Whether the server's eligibility lets the request have it. */
export function mayReach(
  { namespace, selectors, accepted, eligibilityOf }: Ticket,
  server: GameServer,
  cache: AllocationCache,
): boolean {
  const eligibility = eligibilityOf(server);
  if (accepted.includes(eligibility)) return true;
  if (!isTerminatingMatch(server, eligibility)) return false;
  return selectors.some((each) => each.matches(server) && each.namesTerminatingMatch(cache.peersIn(namespace)));
}

export function selectServer(
  ticket: Ticket,
  cache: AllocationCache,
  weights: VersionWeights,
  find: Find<CompiledSelector, Selected>,
): Selected | undefined {
  const { namespace, selectors, accepted, suspects } = ticket;
  const peers = cache.peersIn(namespace);
  return findByPrecedence(selectors, peers, accepted, find, ({ server }, selector, eligibility) => {
    const turn = weights.otherTurn(ticket, server);
    const other = turn && findForTurn(turn, selectors.slice(selectors.indexOf(selector)), eligibility, find);
    // The weight moves no request to a node that may be dead.
    return other && suspects?.host(other.server) && !suspects.host(server) ? undefined : other;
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
  const mayDelayDrain = LEAVING.includes(eligibility) || (eligibility === ELIGIBILITY.normal && !turn.isCanary);
  const allowed = mayDelayDrain ? [ELIGIBILITY.normal, ...LEAVING] : [eligibility];
  // A lobby in its grace period fills whatever its version.
  const isAllowed = ({ state }: CompiledSelector, each: Eligibility): boolean =>
    allowed.includes(each) || (state === "Allocated" && each === ELIGIBILITY.nodeCordoned);
  const selected = findByTier(
    ofFleet.slice(0, end).map((selector) => narrowed(selector, turn)),
    (selector, each) => (isAllowed(selector, each) ? find(selector, each) : undefined),
  );
  return selected && { ...selected, turn };
}
