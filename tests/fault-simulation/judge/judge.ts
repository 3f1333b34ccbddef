/** Decides whether Stadion kept its promises in a history. A rule is silent if the history has none of the entries that it reads. */
import { describeEntry } from "#check/judge.ts";
import { CALL_RULES } from "./call-rules.ts";
import { END_RULES } from "./end-rules.ts";
import { Facts } from "./facts.ts";
import { FLEET_RULES } from "./fleet-rules.ts";
import type { Entry, History } from "./history.ts";
import { JOIN_RULES } from "./join-rules.ts";
import { MATCH_RULES } from "./match-rules.ts";
import type { Case } from "./rule.ts";
import { SERVER_RULES } from "./server-rules.ts";

const RULES = { ...MATCH_RULES, ...CALL_RULES, ...JOIN_RULES, ...END_RULES, ...SERVER_RULES, ...FLEET_RULES };

export type Rule = keyof typeof RULES;

export interface Violation {
  /** What should have held. */
  readonly rule: Rule;
  readonly entry: Entry;
}

/** For each rule, every occasion on which it could have been broken. */
export function casesOf(history: History): [Rule, Case[]][] {
  const facts = new Facts(history);
  return (Object.keys(RULES) as Rule[]).map((rule) => [rule, RULES[rule](facts)]);
}

/** The violations that have no excuse, in the order of time. */
export function judge(history: History): Violation[] {
  return casesOf(history)
    .flatMap(([rule, cases]) =>
      cases.flatMap(({ entry, isWrong, isExcused }) => (isWrong && !isExcused ? { rule, entry } : [])),
    )
    .sort((a, b) => a.entry.at - b.entry.at);
}

const STORY_LINES = 24;
const CONTEXT_LINES = 5;

/** What led up to a violation: the last entries of its match and its servers, and the last faults and changes. */
export function storyOf({ entry }: Violation, history: History): string[] {
  const past = history.filter((other) => other.at <= entry.at && other !== entry && other.type !== "settled");
  const ofMatch = past.filter(({ match }) => match && match === entry.match);
  const unready = entry.type === "settled" ? entry.servers.filter(({ state }) => state !== "Ready").slice(0, 1) : [];
  const servers = new Set([entry, ...ofMatch, ...unready].map(({ server }) => server));
  const ofServers = past.filter(
    ({ server, at }) => server && servers.has(server) && (server === entry.server || at >= (ofMatch[0]?.at ?? 0)),
  );
  const context = past.filter(({ server, match, at }) => !server && !match && at <= (ofServers.at(-1)?.at ?? at));
  const shown = new Set([
    ...ofMatch.slice(-STORY_LINES),
    ...ofServers.slice(-STORY_LINES),
    ...context.slice(-CONTEXT_LINES),
  ]);
  return [...past.filter((other) => shown.has(other)), entry].map(describeEntry);
}
