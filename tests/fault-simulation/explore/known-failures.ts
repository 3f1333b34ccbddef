/**
 * Bugs that the simulation finds and that are not fixed yet. The list must be empty at a release.
 * An entry needs evidence of its cause in the history, so that it cannot hide another bug. Delete it with the fix.
 */
import { Facts } from "../judge/facts.ts";
import { between, type Entry, type History, select } from "../judge/history.ts";
import type { Rule, Violation } from "../judge/judge.ts";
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

export const KNOWN_FAILURES: readonly KnownFailure[] = [
  // Reuse and launch
  {
    name: "players are given a launch that hangs because its Pod has run the game before",
    rules: [
      "players reach the game that they were given",
      "no server leaks",
      "each request is served once the faults have stopped",
    ],
    features: ["reuse", "launch", "hangs-on-second-start"],
    shows: ({ entry, ofMatch, facts }) =>
      (entry.server ? [entry] : ofMatch).some(
        ({ server }) => select(facts.ofServer(server, entry.at), "hung").length > 0,
      ),
  },
  {
    name: "launches that hang on their Pod's second start fill the fleet",
    rules: ["each request is served once the faults have stopped"],
    features: ["reuse", "launch", "hangs-on-second-start"],
    shows: ({ past, facts }) =>
      select(past, "settled").every(
        ({ servers, replicas }) =>
          servers.filter(({ server }) => select(facts.ofServer(server), "hung").length > 0).length >= replicas,
      ),
  },
];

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
