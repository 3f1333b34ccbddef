/**
 * Bugs that the simulation finds and that are not fixed yet. The list must be empty at a release.
 * An entry needs evidence of its cause in the history, so that it cannot hide another bug. Delete it with the fix.
 */
import { Facts } from "#check/judge/facts.ts";
import { between, type Entry, type History } from "#check/judge/history.ts";
import type { Rule, Violation } from "#check/judge/judge.ts";
import type { Feature } from "./features.ts";

interface Evidence {
  /** The entry that breaks the rule. */
  readonly entry: Entry;
  /** The history up to then: all of it, that of the entry's server, and that of its match. */
  readonly past: History;
  readonly ofServer: History;
  readonly ofMatch: History;
  readonly facts: Facts;
}

interface KnownFailure {
  /** The symptom. */
  readonly name: string;
  readonly rules: readonly Rule[];
  /** The run has all of these. */
  readonly features: readonly Feature[];
  shows(evidence: Evidence): unknown;
}

export const KNOWN_FAILURES: readonly KnownFailure[] = [];

export function knownFailureOf(
  { rule, entry }: Violation,
  history: History,
  features: readonly Feature[],
): string | undefined {
  const facts = new Facts(history);
  const evidence = {
    entry,
    facts,
    past: between(history, 0, entry.at),
    ofServer: facts.ofServer(entry.server, entry.at),
    ofMatch: between(facts.ofMatch(entry.match), 0, entry.at),
  };
  return KNOWN_FAILURES.find(
    (known) =>
      known.rules.includes(rule) && known.features.every((each) => features.includes(each)) && known.shows(evidence),
  )?.name;
}
