/** The list of running and ended matches, and the page of one match. */
import type { Event } from "#api/core/event.ts";
import { logLinkOf, logUrlIn } from "#api/endings/log-link.ts";
import { matchTimeline } from "#api/endings/match-timeline.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import { parseTime } from "#api/meta/time.ts";
import { totalsOf } from "#diagnosis/ends/match-history.ts";
import { hasUnlistedEnd } from "#diagnosis/ends/unlisted-ends.ts";
import { describeUnchecked } from "#diagnosis/problems/problem.ts";
import { serverUidOf } from "#rules/match/describe.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import { explain } from "./errors.ts";
import { type HistoryGap, HOUR_MS, type Hour, type MatchesView, type MatchRow } from "./match-protocol.ts";
import { endedEntries, endedMatchRow, type MatchEntry, runningEntries, runningMatchRow } from "./match-rows.ts";
import { MAX_CHOICES, type Ref, type View } from "./protocol.ts";
import { findRefusals } from "./refusal-rows.ts";
import { isShortened, paginate, refOf } from "./summaries.ts";
import type { ViewContext, ViewQuery } from "./view-query.ts";

const CHARTED_HOURS = 24;
const MAX_GAPS = 3;

type Period = Pick<HistoryGap, "from" | "to">;

export function matchesView(context: ViewContext): MatchesView {
  const { cache, query, now } = context;
  const { namespace, fleet, page } = query;
  const all = endedEntries(cache, namespace);
  const rows = findMatches(context, all);
  const ended = rows.filter(({ endedAt }) => endedAt !== undefined);
  const { gaps, ...history } = coverageOf(cache, namespace);
  const selected = gaps.filter((gap) => overlaps(gap, periodOf(query, now)));
  const fleets = new Set(cache.fleets.in(namespace).map((each) => refOf(each).name));
  for (const { row } of all) fleets.add(row.fleet);
  const { unchecked } = cache.ends.matches;
  const listed = new Set(all.map(({ row }) => row.uid));
  const wanted = { since: periodOf(query, now).from ?? 0, fleet };
  const isBehind =
    !!cache.checks.storeFailure || hasUnlistedEnd(cache.servers.in(namespace), (uid) => listed.has(uid), wanted);
  return {
    type: "matches",
    matches: paginate(sorted(rows, query.sort), page),
    running: rows.length - ended.length,
    refused: findRefusals(context),
    totals: totalsOf(ended, isBehind || selected.length > 0 || !!history.missing),
    hours: hoursOf(all, fleet, history.missing ? [{ to: Infinity }] : gaps, now),
    history: { ...history, gaps: paginate(selected, 1, MAX_GAPS) },
    fleets: [...fleets].filter(Boolean).sort().slice(0, MAX_CHOICES),
    unchecked: describeUnchecked(unchecked ? [unchecked] : []),
  };
}

/** The matches that the search names exactly come first, and then running ones. Each part starts with the newest. */
export function findMatches({ cache, query, now }: ViewContext, ended: readonly MatchEntry[]): MatchRow[] {
  const { namespace, fleet, phase, outcome, stop, hour, search } = query;
  const { from = 0, to } = periodOf(query, now);
  const listsRunning = (!phase || phase === "Running") && !outcome && !stop && hour === undefined;
  const isWanted = ({ row }: MatchEntry): boolean =>
    (row.endedAt ?? 0) >= from &&
    (row.endedAt ?? 0) < to &&
    (!outcome || (row.outcome ?? "Unknown") === outcome) &&
    (!stop || row.stopResult === stop) &&
    (phase !== "Failed" || row.phase === "Failed");
  const entries = (listsRunning ? runningEntries(cache, namespace) : [])
    .concat(phase === "Running" ? [] : ended.filter(isWanted))
    .filter(({ row }) => !fleet || row.fleet === fleet);
  return search.filter(entries, ({ index }) => index).map(({ row }) => row);
}

/** The longest time comes first, and matches without one come last. */
function sorted(rows: readonly MatchRow[], sort: string): readonly MatchRow[] {
  const field = sort === "wait" ? "waitMs" : sort === "load" ? "loadMs" : undefined;
  return field ? rows.toSorted((a, b) => (b.times?.[field] ?? -1) - (a.times?.[field] ?? -1)) : rows;
}

const periodOf = ({ hour, sinceMs }: ViewQuery, now: number): Period =>
  hour === undefined ? { from: sinceMs && now - sinceMs, to: Infinity } : { from: hour, to: hour + HOUR_MS };

const overlaps = (a: Period, b: Period): boolean => (a.from ?? 0) < b.to && a.to >= (b.from ?? 0);

function coverageOf(cache: ClusterCache, namespace: string): { gaps: HistoryGap[]; until?: number; missing?: string } {
  const { gaps, until } = cache.ends.history.coverage(namespace);
  return {
    gaps: gaps
      .map(({ namespace, from, to }) => ({ namespace, from: parseTime(from), to: Date.parse(to) }))
      .sort((a, b) => b.to - a.to),
    until: parseTime(until),
    missing: whyNoHistory(cache) ?? (until ? undefined : "The match history is empty, or turned off"),
  };
}

function whyNoHistory({ histories: { informer, error } }: ClusterCache): string | undefined {
  if (isForbidden(error)) return "You may not list or watch matchhistories";
  if (isNotFound(error)) return "This cluster keeps no match history";
  if (informer.synced) return undefined;
  return error ? `The match history cannot be read (${explain(error)})` : "The match history is still loading";
}

/** `ended` starts with the newest. */
function hoursOf(ended: readonly MatchEntry[], fleet: string, gaps: readonly Period[], now: number): Hour[] {
  const first = (Math.floor(now / HOUR_MS) + 1 - CHARTED_HOURS) * HOUR_MS;
  const hours = Array.from({ length: CHARTED_HOURS }, (): MatchRow[] => []);
  for (const { row } of ended) {
    const index = Math.floor(((row.endedAt ?? 0) - first) / HOUR_MS);
    if (index < 0) break;
    // The cluster's clock may be ahead.
    if (!fleet || row.fleet === fleet) hours[Math.min(index, CHARTED_HOURS - 1)]?.push(row);
  }
  if (hours.every(({ length }) => length === 0)) return [];
  return hours.map((rows, index) => {
    const start = first + index * HOUR_MS;
    const hasGap = gaps.some((gap) => overlaps(gap, { from: start, to: start + HOUR_MS }));
    return { start, outcomes: totalsOf(rows, hasGap).outcomes, hasGap };
  });
}

function logLinkTo(match: MatchRow, { cache, now }: ViewContext): string | undefined {
  const { namespace, name: server } = match.server;
  // A link that changed with every frame would have to be sent again.
  const present = match.endedAt ? [] : [Math.ceil(now / HOUR_MS) * HOUR_MS];
  const times = [...matchTimeline(match).map(({ time }) => time), ...present];
  const matchId = isShortened(match.matchId) ? undefined : match.matchId;
  return logLinkOf(logUrlIn(cache.histories.in(namespace)), { namespace, server, matchId, times });
}

export function matchView(context: ViewContext): View {
  const { cache, query, eventsOf } = context;
  const match = findMatchRow(cache, query, eventsOf);
  if (match) return { type: "match", match, logLink: logLinkTo(match, context) };
  return isHistoryLoading(cache)
    ? { type: "loading", message: "" }
    : { type: "missing", message: `This match of game server ${query.name} is no longer known.` };
}

export const isHistoryLoading = ({ histories: { informer, error } }: ClusterCache): boolean =>
  !informer.synced && !error;

/** `name` is the server's, and `uid` the match's. */
export function findMatchRow(
  cache: ClusterCache,
  { namespace, name, uid }: Ref,
  eventsOf?: (uid: string) => readonly Event[],
): MatchRow | undefined {
  const server = cache.servers.lister.get(`${namespace}/${name}`);
  const running = server && runningMatchRow(server);
  if (running?.uid === uid) return running;
  const find = (events?: readonly Event[]) =>
    cache.ends
      .matchesOf(serverUidOf(uid), events)
      .find(({ match }) => match.matchUid === uid && match.namespace === namespace && match.gameServerName === name);
  // The UID comes from the page, so only a known one may start a watch.
  const ended = find() && find(eventsOf?.(serverUidOf(uid)));
  return ended && endedMatchRow(ended);
}
