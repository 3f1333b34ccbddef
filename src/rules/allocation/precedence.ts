/** The order in which a request's selectors and the servers' eligibility decide. */
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { ALLOCATABLE, ELIGIBILITY, type Eligibility, LEAVING, REACHABLE } from "../gameserver/eligibility.ts";
import type { NameTests, Peers } from "./named-match.ts";

/** Finds the best match among the servers of one eligibility. */
export type Find<Selector, Found> = (selector: Selector, eligibility: Eligibility) => Found | undefined;

const NORMAL: readonly Eligibility[] = [ELIGIBILITY.normal];

/** Every selector is tried on one tier before any is tried on the next. */
const TIERS: readonly (readonly Eligibility[])[] = [
  NORMAL,
  LEAVING,
  ...ALLOCATABLE.filter((each) => !NORMAL.includes(each) && !LEAVING.includes(each)).map((each) => [each]),
];

const JOINABLE: readonly Eligibility[] = ALLOCATABLE.filter((each) => each !== ELIGIBILITY.openUntilTermination);
const LASTING: readonly Eligibility[] = JOINABLE.filter((each) => each !== ELIGIBILITY.evicting);

/**
 * The servers that a request may get without naming their match. `hasAlternative`: it can wait, or try another cluster. A world
 * never opens on a terminating node, where nobody could join it.
 */
export const acceptedBy = (spec: GameServerAllocationSpec, hasAlternative: boolean): readonly Eligibility[] =>
  hasAlternative ? LASTING : spec.exclusiveKey ? JOINABLE : ALLOCATABLE;

/**
 * Follows `findByTier`, except that a named match is taken wherever it runs. `accepted` is from `acceptedBy`. `reconsider` may
 * replace any other result.
 */
export function findByPrecedence<Selector extends NameTests, Found>(
  selectors: readonly Selector[],
  peers: Peers,
  accepted: readonly Eligibility[],
  find: Find<Selector, Found>,
  reconsider?: (found: Found, selector: Selector, eligibility: Eligibility) => Found | undefined,
): Found | undefined {
  return findByTier(selectors, (selector, eligibility) => {
    if (eligibility === ELIGIBILITY.normal) {
      if (selector.namesTerminatingMatch(peers)) return findFirst(selector, REACHABLE, find);
      if (selector.namesMatch(peers)) return findFirst(selector, accepted, find);
    }
    const found = accepted.includes(eligibility) ? find(selector, eligibility) : undefined;
    return found && (reconsider?.(found, selector, eligibility) ?? found);
  });
}

/**
 * Tries the selectors on normal servers, and then on each tier of last resorts. A cordon alone does not override the caller's
 * order, so the search for a normal server stops at a selector that matches a server on a cordoned node.
 */
export function findByTier<Selector, Found>(
  selectors: readonly Selector[],
  find: Find<Selector, Found>,
): Found | undefined {
  for (const tier of TIERS)
    for (const selector of selectors) {
      const found = findFirst(selector, tier, find);
      if (found) return found;
      // That server is not taken yet, because an earlier selector may match one of the same tier.
      if (tier === NORMAL && find(selector, ELIGIBILITY.nodeCordoned)) break;
    }
  return undefined;
}

function findFirst<Selector, Found>(
  selector: Selector,
  eligibilities: readonly Eligibility[],
  find: Find<Selector, Found>,
): Found | undefined {
  for (const eligibility of eligibilities) {
    const found = find(selector, eligibility);
    if (found) return found;
  }
  return undefined;
}
