/** The order in which a request's selectors and the servers' eligibility decide. */
import { ALLOCATABLE, ELIGIBILITY, type Eligibility } from "../gameserver/eligibility.ts";
import type { NameTest, Peers } from "./named-match.ts";

/** Finds the best match among the servers of one eligibility. */
export type Find<Selector, Found> = (selector: Selector, eligibility: Eligibility) => Found | undefined;

/**
 * Tries every selector on normal servers before any on a last resort, except that a named match is taken wherever it runs.
 * `reconsider` may replace any other result.
 */
export function findByPrecedence<Selector extends { readonly namesMatch: NameTest }, Found>(
  selectors: readonly Selector[],
  peers: Peers,
  find: Find<Selector, Found>,
  reconsider?: (found: Found, selector: Selector, eligibility: Eligibility) => Found | undefined,
): Found | undefined {
  for (const eligibility of ALLOCATABLE)
    for (const selector of selectors) {
      if (selector.namesMatch(peers)) {
        const match = eligibility === ELIGIBILITY.normal && findFirst([selector], ALLOCATABLE, find);
        if (match) return match;
        continue;
      }
      const found = find(selector, eligibility);
      if (found) return reconsider?.(found, selector, eligibility) ?? found;
    }
  return undefined;
}

export function findFirst<Selector, Found>(
  selectors: readonly Selector[],
  eligibilities: readonly Eligibility[],
  find: Find<Selector, Found>,
): Found | undefined {
  for (const eligibility of eligibilities)
    for (const selector of selectors) {
      const found = find(selector, eligibility);
      if (found) return found;
    }
  return undefined;
}
