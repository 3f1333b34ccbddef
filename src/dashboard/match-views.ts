/** The list of running and recently ended matches. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { parseTime } from "#api/meta/time.ts";
import { type KnownMatch, knownMatch } from "#diagnosis/ends/observed-matches.ts";
import { describeUnchecked } from "#diagnosis/problems/problem.ts";
import { serverUidOf } from "#rules/match/describe.ts";
import { markOf } from "#rules/match/marks.ts";
import { matchLabelOf } from "#rules/match/names.ts";
import { isInMatch, readMatch } from "#rules/match/read.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import type { MatchesView, MatchRow } from "./match-protocol.ts";
import type { Ref, View } from "./protocol.ts";
import { paginate, shorten } from "./summaries.ts";
import { matchesSearch, type ViewContext } from "./view-query.ts";

interface Entry {
  readonly match: KnownMatch;
  readonly row: MatchRow;
}

/** Running matches come first. Both parts start with the newest. */
export function matchesView({ cache, query }: ViewContext): MatchesView {
  const { namespace, fleet, phase, search, searchText, page } = query;
  const label = matchLabelOf(searchText);
  const isWanted = ({ match, row }: Entry): boolean =>
    (!fleet || match.fleet === fleet) &&
    (search.length === 0 ||
      match.matchLabels.includes(label) ||
      matchesSearch(search, row.server, [
        match.matchId,
        match.world,
        match.fleet,
        row.state,
        row.detail,
        ...match.matchLabels,
      ]));
  const rowsOf = (entries: readonly Entry[], time: "startedAt" | "endedAt"): MatchRow[] =>
    entries
      .filter(isWanted)
      .map(({ row }) => row)
      .sort((a, b) => (b[time] ?? 0) - (a[time] ?? 0));
  const servers = !phase || phase === "Running" ? cache.servers.in(namespace).filter(isInMatch) : [];
  const running = rowsOf(servers.map(runningEntry), "startedAt");
  const ended = rowsOf(phase === "Running" ? [] : endedEntries(cache, namespace), "endedAt").filter(
    (row) => phase !== "Failed" || row.phase === "Failed",
  );
  const { unchecked } = cache.ends.matches;
  return {
    type: "matches",
    unchecked: describeUnchecked(unchecked ? [unchecked] : []),
    matches: paginate([...running, ...ended], page),
    running: running.length,
  };
}

export function matchView({ cache, query }: ViewContext): View {
  const match = findMatchRow(cache, query);
  return match
    ? { type: "match", match }
    : { type: "missing", message: `This match of game server ${query.name} is no longer known.` };
}

/** `name` is the server's, and `uid` the match's. */
export function findMatchRow(cache: ClusterCache, { namespace, name, uid }: Ref): MatchRow | undefined {
  const server = cache.servers.lister.get(`${namespace}/${name}`);
  const running = server && runningMatchRow(server);
  return running?.uid === uid ? running : endedEntries(cache, namespace).find(({ row }) => row.uid === uid)?.row;
}

/** A record has only a label, which may be a digest of the ID. Returns the label if the ID is not known. */
export const matchIdOfLabel = (cache: ClusterCache, label: string): string =>
  shorten(
    cache.ends.matches.all.find(([, { match }]) => matchLabelOf(match.matchId) === label)?.[1].match.matchId ?? label,
  );

export const runningMatchRow = (server: GameServer): MatchRow | undefined =>
  isInMatch(server) ? runningEntry(server).row : undefined;

/** Every frame lists all running matches, and few of them change. */
const runningEntries = new WeakMap<GameServer, Entry>();

const runningEntry = (server: GameServer): Entry =>
  runningEntries.getOrInsertComputed(server, () => {
    const match = knownMatch(server);
    const state = markOf(server, match.matchId).replaced
      ? "Replaced"
      : readMatch(server).isLoading
        ? "Loading"
        : "Running";
    return entryOf(match, { state, phase: state === "Loading" ? "Starting" : "Allocated" });
  });

const endedEntries = (cache: ClusterCache, namespace: string): Entry[] =>
  cache.ends.endedMatches(namespace).map(({ match, end, summary, hasFailed }) =>
    entryOf(match, {
      state: shorten(end.outcome ?? "Ended"),
      phase: hasFailed ? "Failed" : "Stopping",
      detail: shorten(summary),
      endedAt: parseTime(end.endedAt) ?? 0,
      endedAtExact: end.endedAtExact,
      stopResult: end.stopResult,
      canEnd: false,
    }),
  );

function entryOf(match: KnownMatch, outcome: Pick<MatchRow, "state" | "phase"> & Partial<MatchRow>): Entry {
  const { namespace, gameServerName: name, matchUid: uid, fleet, world, run, startedAt } = match;
  const row = {
    uid,
    server: { namespace, name, uid: serverUidOf(uid) },
    fleet,
    matchId: shorten(match.matchId),
    otherIds: Math.max(0, match.matchLabels.length - 1),
    world: world && shorten(world),
    run,
    startedAt,
    canEnd: !match.sharesOutput,
    ...outcome,
  };
  return { match, row };
}
