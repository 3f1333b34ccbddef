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

/** How many servers have been allocated for a match. */
const serversOf = (ofMatch: History): number => select(ofMatch, "became", { state: "Allocated" }).length;
const isCall = (entry: Entry, ...calls: string[]): boolean => entry.type === "called" && calls.includes(entry.call);
const hasReplaced = (ofMatch: History): boolean => ofMatch.some((each) => isCall(each, "replace"));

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

  // Match IDs
  {
    name: "a backfill that leaves a parameter out enters a match with another value",
    rules: ["players get the settings that they asked for"],
    features: ["launch", "backfill"],
    shows: ({ entry, facts }) => {
      const { kind, settings } = facts.request(entry.match) ?? {};
      return kind === "backfill" && entry.type === "joined" && [entry.settings?.MAP, "harbor"].includes(settings?.MAP);
    },
  },
  {
    name: "returning players are sent to the server that was replaced",
    rules: ["all players of a match meet on one server"],
    features: ["replaces"],
    shows: ({ entry, ofMatch }) =>
      hasReplaced(ofMatch) && ofMatch.some(({ type, server }) => /cut|stranded/.test(type) && server === entry.server),
  },
  {
    name: "a repeat after a replacement takes another server",
    rules: ["all players of a match meet on one server"],
    features: ["repeats", "replaces"],
    shows: ({ entry, ofMatch }) => isCall(entry, "repeat") && hasReplaced(ofMatch),
  },
  {
    name: "a repeat with another region takes a second server",
    rules: ["all players of a match meet on one server"],
    features: ["repeats", "regions"],
    shows: ({ entry, facts }) =>
      select(facts.ofMatch(entry.match), "called").some(
        ({ region, server, since }) => region && (server ?? entry.server) === entry.server && since <= entry.at,
      ),
  },
  {
    name: "returning players are sent to an unused server with the same match ID",
    rules: ["all players of a match meet on one server"],
    features: ["rejoins"],
    shows: ({ entry, ofMatch }) =>
      isCall(entry, "get", "rejoin") && select(ofMatch, "became", { server: entry.server }).length > 0,
  },
  {
    name: "a confirmation by ID keeps an unused server",
    rules: ["no server leaks"],
    features: ["keys", "claims"],
    shows: ({ ofMatch }) => serversOf(ofMatch) > 1 && ofMatch.some((each) => isCall(each, "confirm")),
  },
  {
    name: "a confirmation or an end by ID succeeds on another server than the players'",
    rules: ["no match is cut short", "a running match is not reported as over"],
    features: ["keys"],
    shows: ({ entry, ofMatch, facts }) =>
      new Set(select(ofMatch, "became").map(({ region }) => region)).size > 1 &&
      facts.isDisturbed(ofMatch[0]?.at ?? 0, entry.at) &&
      (entry.type === "cut" ? ofMatch.some((each) => isCall(each, "confirm")) : isCall(entry, "end")),
  },
  {
    name: "a match that goes on in a cluster without permissions is reported as ended",
    rules: ["a running match is not reported as over"],
    features: ["default-permissions"],
    shows: ({ entry, ofMatch }) =>
      isCall(entry, "get", "end") && new Set(select(ofMatch, "became").map(({ region }) => region)).size > 1,
  },
  {
    name: "with loadSeconds, a match cannot leave the region of its failed server",
    rules: ["no request is refused while a server is Ready"],
    features: ["load-seconds", "regions"],
    shows: ({ ofMatch }) => serversOf(ofMatch) > 0,
  },
  {
    name: "a replacement is refused because a repeat has used its key",
    rules: ["a valid request is not called invalid"],
    features: ["keys", "replaces"],
    shows: ({ entry, ofMatch }) => entry.type === "called" && entry.reason === "KEY_REUSED" && hasReplaced(ofMatch),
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
