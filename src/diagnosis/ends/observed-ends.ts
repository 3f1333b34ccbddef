/** The ended servers and matches of a cluster that is being watched. A record wins over what the watch has shown. */
import { WORLD_LABEL } from "#api/agones/constants.ts";
import type { Event } from "#api/core/event.ts";
import type { MatchHistory } from "#api/endings/history.ts";
import type { Ending, GameServerRecord } from "#api/endings/record.ts";
import { parseTime } from "#api/meta/time.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { serverUidOf } from "#rules/match/describe.ts";
import { MATCH_LABEL, matchLabelOf } from "#rules/match/names.ts";
import type { Clock } from "#runtime/clock.ts";
import { explainHiddenEnd } from "../explain/hidden-end.ts";
import { decideMatchEnd, hasMatchFailed, type MatchEnd, timeText } from "./decide-match-end.ts";
import { type Cause, causeOfMatch, describeCause, describeMatchEnd, knownReason, memoryAtEnd } from "./describe-end.ts";
import { type HistoryEntry, ObservedHistory } from "./observed-history.ts";
import { type KnownMatch, matchKey, type ObservedMatch, ObservedMatches } from "./observed-matches.ts";
import { hasServerFailed, type Informers, type ObservedServer, ObservedServers, rankOf } from "./observed-servers.ts";

export interface ServerEnd {
  readonly namespace: string;
  readonly ending: Ending;
  /** As `why` words it. */
  readonly summary: string;
  /** The end of the match in which it ended. */
  readonly match: MatchEnd | undefined;
  /** Of that match. A record has only a label, which may be a digest of it. */
  readonly matchId: string | undefined;
  readonly isFailedMatch: boolean;
  readonly observed: ObservedServer | undefined;
  readonly record: GameServerRecord | undefined;
}

export interface EndedMatch {
  readonly match: KnownMatch;
  readonly end: MatchEnd;
  /** As `why` words it. */
  readonly summary: string;
  readonly hasFailed: boolean;
}

type Sources = Informers & {
  readonly records: Informer<GameServerRecord>;
  readonly histories: Informer<MatchHistory>;
};
type Trace = Pick<ObservedMatch, "match" | "answer">;

const startOf = ({ matchStartedAt }: Ending): number | undefined => parseTime(matchStartedAt);
const keyOf = (ending: Ending): string => matchKey(ending.gameServerUID, startOf(ending));

/** A server's ending is only about its last match. A reused server's failed stop is recorded after that match. */
export const isEndingOf = ({ matchUid, startedAt }: KnownMatch, ending: Ending): boolean =>
  ending.inMatch ? keyOf(ending) === matchKey(serverUidOf(matchUid), startedAt) : ending.matchUid === matchUid;

/** Only a watch sees the exit after a normal end, so `why` would not show it. */
const shownEnding = ({ ending, record }: Pick<ServerEnd, "ending" | "record">): Ending =>
  record?.spec ?? (hasServerFailed(ending) ? ending : { ...ending, exitCode: undefined, signal: undefined });

export class ObservedEnds {
  readonly servers: ObservedServers;
  readonly matches: ObservedMatches = new ObservedMatches();
  readonly history: ObservedHistory;
  readonly #records: Informer<GameServerRecord>["lister"];

  constructor(informers: Sources, clock: Clock, signal: AbortSignal) {
    informers.records.addIndex("uid", ({ spec }) => [spec.gameServerUID]);
    this.#records = informers.records.lister;
    this.history = new ObservedHistory(informers.histories);
    this.servers = new ObservedServers(informers, clock, signal);
    informers.gameServers.addHandler({
      update: (server, old) => this.matches.observe(old, server, clock.now()),
      delete: (server) => this.matches.observe(server, undefined, clock.now()),
    });
  }

  /** Undefined if the server is still running, or unknown. Its `events` can make the summary more exact. */
  serverEnd(uid: string, events: readonly Event[] = []): ServerEnd | undefined {
    const observed = this.servers.get(uid);
    const seen = observed && this.servers.reportOf(observed);
    const [record] = this.#records.byIndex("uid", uid);
    const { exitCode, signal, output } = seen?.ending ?? {};
    const known = record ? { exitCode, signal, output, ...record.spec } : seen?.ending;
    if (!known) return undefined;
    const own = known.inMatch ? this.matches.get(keyOf(known)) : undefined;
    const { matchUid = uid, matchStartedAt: startedAt, wrapperVerdict } = known;
    const answer = known.inMatch ? this.#answerOf({ matchUid, startedAt: startOf(known) }, own?.answer) : undefined;
    // The match service may have seen what this watch has missed.
    const reason = !record && answer?.outcome && (knownReason(answer.endReason) ?? knownReason(answer.endCause));
    const ending = reason ? { ...known, reason, stopFailure: answer.stopFailure || known.stopFailure } : known;
    const match = ending.inMatch ? decideMatchEnd({ answer, ending, seen: own?.match.end }) : undefined;
    const cause: Cause = record?.spec ?? { ...shownEnding({ ending, record }), stopExitCode: match?.stopExitCode };
    const notes = !record && ending.reason === "Completed" ? events : [];
    const hidden = explainHiddenEnd(cause, { startedAt, endedAt: match?.endedAt, wrapperVerdict }, notes);
    const summary = hidden?.summary ?? describeCause(cause);
    const namespace = record?.metadata.namespace ?? seen?.namespace ?? "";
    const isFailedMatch = !!match && hasMatchFailed(match, ending);
    const matchId = known.inMatch
      ? own?.match.matchId || this.#storedId({ matchUid, startedAt: startOf(known) })
      : undefined;
    return { namespace, ending, summary, match, matchId, isFailedMatch, observed, record };
  }

  /** Of a namespace, or of all: failures during a match, then other failures, then the rest, each newest first. */
  serverEnds(namespace: string): ServerEnd[] {
    const uids = new Set([
      ...this.#records.list().map(({ spec }) => spec.gameServerUID),
      ...this.servers.gone.map(({ server }) => server.metadata.uid ?? ""),
    ]);
    return [...uids]
      .flatMap((uid) => this.serverEnd(uid) ?? [])
      .filter((each) => !namespace || each.namespace === namespace)
      .sort(({ ending: a }, { ending: b }) => rankOf(a) - rankOf(b) || Date.parse(b.endedAt) - Date.parse(a.endedAt));
  }

  /** Those that a record or the watch shows. The history has older ones. */
  endedMatches(namespace: string): EndedMatch[] {
    return this.#traces(this.#records.list())
      .filter(({ match }) => !namespace || match.namespace === namespace)
      .map((trace) => this.#ended(trace, []));
  }

  /** All known ends on one server, newest first. Its `events` can make the summaries more exact. */
  matchesOf(uid: string, events: readonly Event[] = []): EndedMatch[] {
    const recent = this.#traces(this.#records.byIndex("uid", uid)).filter(
      ({ match }) => serverUidOf(match.matchUid) === uid,
    );
    const older = this.history.ofServer(uid).filter((entry) => !recent.some(({ match }) => isEntryOf(match, entry)));
    return [...recent, ...older.map((entry) => ({ match: storedMatch(entry), answer: entry }))]
      .map((trace) => this.#ended(trace, events))
      .sort((a, b) => (parseTime(b.end.endedAt) ?? 0) - (parseTime(a.end.endedAt) ?? 0));
  }

  #traces(records: readonly GameServerRecord[]): Trace[] {
    const recorded = records.filter(({ spec }) => spec.inMatch);
    const distinct = new Map<string, Trace>([
      ...recorded.map((record) => [keyOf(record.spec), { match: this.#withStoredId(recordedMatch(record)) }] as const),
      ...this.matches.all,
    ]);
    return [...distinct.values()];
  }

  #storedId(match: MatchName): string | undefined {
    return this.history.ofServer(serverUidOf(match.matchUid)).find((entry) => isEntryOf(match, entry))?.matchId;
  }

  #withStoredId(match: KnownMatch): KnownMatch {
    return { ...match, matchId: this.#storedId(match) || match.matchId };
  }

  /** The history stands in for the match service, as it does for `why`. */
  #answerOf(match: MatchName, answer: MatchEnd | undefined): MatchEnd | undefined {
    if (answer && answer.outcome !== "Unknown") return answer;
    const stored = this.history.ofServer(serverUidOf(match.matchUid)).find((entry) => isEntryOf(match, entry));
    return stored && (!answer || stored.outcome !== "Unknown") ? stored : answer;
  }

  #ended({ match, answer }: Trace, events: readonly Event[]): EndedMatch {
    const last = this.serverEnd(serverUidOf(match.matchUid));
    const own = last && isEndingOf(match, last.ending) ? last : undefined;
    return endedMatch(match, this.#answerOf(match, answer), own, events);
  }
}

type MatchName = Pick<KnownMatch, "matchUid" | "startedAt">;

/** Takes an entry of the match's server. The records of earlier releases have no match UID. */
const isEntryOf = ({ matchUid, startedAt }: MatchName, entry: HistoryEntry): boolean =>
  entry.matchUid === matchUid || (startedAt !== undefined && parseTime(entry.startedAt) === startedAt);

function endedMatch(
  match: KnownMatch,
  answer: MatchEnd | undefined,
  server?: ServerEnd,
  events: readonly Event[] = [],
): EndedMatch {
  const { ending, record } = server ?? {};
  const end = decideMatchEnd({ answer, ending, seen: match.end });
  const shown = server && shownEnding(server);
  const wrapperVerdict = match.end?.wrapperVerdict ?? ending?.wrapperVerdict;
  const times = { startedAt: timeText(match.startedAt), endedAt: end.endedAt };
  const notes = !record && end.endReason === "Completed" ? events : [];
  const hidden = explainHiddenEnd(causeOfMatch(end, shown), { ...times, wrapperVerdict }, notes);
  const memory = shown?.inMatch && memoryAtEnd(shown);
  const summary = (hidden?.summary ?? describeMatchEnd(end, shown)) + (memory ? `. ${memory}` : "");
  return { match, end, summary, hasFailed: hasMatchFailed(end, ending) };
}

/** A match of which only the history knows. */
export const pastMatch = (entry: HistoryEntry): EndedMatch => endedMatch(storedMatch(entry), entry);

function storedMatch({ namespace, gameServerName, fleet, matchUid, matchId, startedAt }: HistoryEntry): KnownMatch {
  const matchLabels = matchId ? [matchLabelOf(matchId)] : [];
  const names = { namespace, gameServerName, fleet, matchUid, matchId, matchLabels };
  return { ...names, sharesOutput: false, startedAt: parseTime(startedAt) };
}

/** A record has only labels, which hold a digest in place of a name that is no label value. */
function recordedMatch({ metadata: { namespace = "" }, spec }: GameServerRecord): KnownMatch {
  const { [MATCH_LABEL]: matchId = "", [WORLD_LABEL]: world } = spec.labels ?? {};
  return {
    namespace,
    gameServerName: spec.gameServerName,
    fleet: spec.fleetName ?? "",
    matchUid: spec.matchUid ?? spec.gameServerUID,
    matchId,
    matchLabels: [matchId],
    world,
    labels: spec.labels,
    nodeName: spec.nodeName,
    run: spec.run,
    sharesOutput: !spec.onlyMatch,
    startedAt: startOf(spec),
  };
}
