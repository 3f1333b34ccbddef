/** The page of one server. */

import { stringify } from "yaml";
import { gameContainer } from "#api/agones/gameserver/containers.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Event } from "#api/core/event.ts";
import { numberOf } from "#api/core/usage.ts";
import { parseTime } from "#api/meta/time.ts";
import { describeReplaced } from "#diagnosis/allocations/decide-replaced.ts";
import { isEndingOf, type ServerEnd } from "#diagnosis/ends/observed-ends.ts";
import type { ObservedServer } from "#diagnosis/ends/observed-servers.ts";
import { serverProblems } from "#diagnosis/problems/find-problems.ts";
import { parametersOf } from "#rules/gameserver/launch.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { PARAMETERS_ANNOTATION } from "#rules/match/keys.ts";
import { expiredSeats, heldValues, seatHolds, whySeatsAreKept } from "#rules/match/seats.ts";
import { problemPage } from "./allocation-status.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import { nodeNotices } from "./departures.ts";
import { type EndedServer, endedServer } from "./endings.ts";
import type { MatchRow } from "./match-protocol.ts";
import { endedEntries, endedMatchRow, runningMatchRow } from "./match-rows.ts";
import { isHistoryLoading } from "./match-views.ts";
import type { ServerRow, Transition, Usage, View } from "./protocol.ts";
import { endedRow, serverRows } from "./server-rows.ts";
import { eventRows, paginate } from "./summaries.ts";
import type { ViewContext } from "./view-query.ts";

/** Kubernetes reads YAML 1.1, where an unquoted `on` or `no` is a boolean. */
export const toYaml = (value: object): string =>
  stringify(value, { version: "1.1", lineWidth: 0, aliasDuplicateObjects: false });

export function serverView(context: ViewContext): View {
  const { cache, query, now, eventsOf, isLocal } = context;
  const { namespace, name } = query;
  const newest = newestNamed(cache, namespace, name);
  const uid = query.uid || newest || "";
  const observed = cache.ends.servers.get(uid);
  const pod = observed?.pod;
  const events = eventsOfKnown(context, uid);
  const end = cache.ends.serverEnd(uid, events);
  const ended = end && endedServer(end);
  const live = observed?.goneAt === undefined ? observed?.server : undefined;
  const row = live ? runningRow(context, live) : ended && endedRow(ended);
  // Logs are found by name, so an earlier server must not get a later one's.
  const mayHaveKeptLog = isLocal && !live && uid === newest;
  if (!row) return removedServerView(context, mayHaveKeptLog);
  const match = live && runningMatchRow(live);
  const lastMatch = end && lastMatchOf(cache, end, events);
  const isRevealed = query.reveal === (match?.uid ?? uid);
  const server = observed && (isRevealed ? observed.server : withoutParameterValues(observed.server));
  const parameters = server && (match || row.ending?.inMatch) ? parametersOf(server) : {};
  return {
    type: "server",
    // A record has only a label, which may be a digest of the ID.
    server: live ? row : { ...row, matchId: lastMatch?.matchId || row.matchId },
    match,
    lastMatch,
    replaced: live && describeReplaced([live])?.message,
    run: server ? server.spec.reuse && runOf(server) : ended?.record?.spec.run,
    parameters: Object.entries(parameters).map(([name, value]) => (isRevealed ? { name, value } : { name })),
    problems: problemPage(live ? serverProblems(live, end?.ending, { podOf: () => pod, now }) : []),
    containers: observed ? containersOf(observed) : [],
    mayHaveKeptLog,
    lastOutput: ended?.output,
    labels: server?.metadata.labels ?? ended?.labels ?? {},
    annotations: server?.metadata.annotations ?? {},
    usage: server ? usageOf(server) : [],
    seats: server && { expired: expiredSeats(server), warning: whySeatsAreKept(server) },
    timeline: (observed && cache.timelines.get(observed)) ?? recordedTimeline(ended),
    events: eventRows([...(pod?.metadata.uid ? eventsOf(pod.metadata.uid) : []), ...events]),
    yaml: toYaml(server ?? ended?.record ?? {}),
  };
}

/** The UID comes from the page, so only a known one may start a watch. */
const eventsOfKnown = ({ cache: { ends }, eventsOf }: ViewContext, uid: string): readonly Event[] =>
  ends.servers.get(uid) || ends.serverEnd(uid) ? eventsOf(uid) : [];

function lastMatchOf(cache: ClusterCache, { ending }: ServerEnd, events: readonly Event[]): MatchRow | undefined {
  const last = cache.ends.matchesOf(ending.gameServerUID, events).find(({ match }) => isEndingOf(match, ending));
  return last && endedMatchRow(last);
}

function containersOf({ server: { spec }, pod }: ObservedServer): string[] {
  const containers = [
    ...(spec.template.spec?.containers ?? []),
    ...(pod?.status?.containerStatuses ?? []),
    ...(pod?.status?.initContainerStatuses ?? []),
  ];
  return [...new Set([spec.container ?? [], containers.map(({ name }) => name)].flat())];
}

function runningRow(context: ViewContext, server: GameServer): ServerRow {
  const row = serverRows(context, nodeNotices(context.cache))(server);
  const cpuLimitCores = numberOf(gameContainer(server.spec)?.resources?.limits?.cpu) || undefined;
  return { ...row, resources: row.resources && { ...row.resources, cpuLimitCores } };
}

/** A server that ends normally leaves no record, but its matches are in the history. */
function removedServerView(
  { cache, query: { namespace, name, uid, page } }: ViewContext,
  mayHaveKeptLog: boolean,
): View {
  const all = uid ? cache.ends.matchesOf(uid).map(endedMatchRow) : endedEntries(cache, namespace).map(({ row }) => row);
  const matches = all.filter(({ server }) => server.namespace === namespace && server.name === name);
  if (matches.length > 0)
    return {
      type: "removed-server",
      server: { namespace, name, uid },
      matches: paginate(matches, page),
      mayHaveKeptLog,
    };
  if (isHistoryLoading(cache)) return { type: "loading", message: "" };
  return {
    type: "missing",
    message: `There is no game server ${name} in namespace ${namespace}, and no record that it ended.`,
  };
}

/** A parameter can be a password. */
function withoutParameterValues(server: GameServer): GameServer {
  const { metadata } = server;
  if (metadata.annotations?.[PARAMETERS_ANNOTATION] === undefined) return server;
  return {
    ...server,
    metadata: { ...metadata, annotations: { ...metadata.annotations, [PARAMETERS_ANNOTATION]: "(hidden)" } },
  };
}

/** The UID of the server that has this name, or had it last. */
export function newestNamed(cache: ClusterCache, namespace: string, name: string): string | undefined {
  const live = cache.servers.lister.get(`${namespace}/${name}`);
  if (live) return live.metadata.uid;
  const named = cache.ends
    .serverEnds(namespace)
    .map(endedServer)
    .flatMap((each) => (each.name === name ? { uid: each.uid, time: each.ending.time } : []));
  // A server that ends normally leaves only its matches.
  const last = endedEntries(cache, namespace).find(({ row }) => row.server.name === name)?.row;
  if (last) named.push({ uid: last.server.uid, time: last.endedAt ?? 0 });
  return named.sort((a, b) => b.time - a.time)[0]?.uid;
}

/** A record has the times of only some steps. */
function recordedTimeline(ended: EndedServer | undefined): Transition[] {
  const { createdAt, matchStartedAt, stateSeconds: { starting, ready } = {} } = ended?.record?.spec ?? {};
  const created = parseTime(createdAt);
  const readyAt =
    created && starting !== undefined && ready !== undefined ? created + Math.round(starting * 1000) : undefined;
  const steps: Transition[] = [
    { state: "Starting", phase: "Starting", time: created },
    { state: "Ready", phase: "Ready", time: readyAt },
    { state: "Allocated", phase: "Allocated", time: parseTime(matchStartedAt) },
  ];
  return steps.filter(({ time }) => time !== undefined);
}

function usageOf(server: GameServer): Usage[] {
  const { status } = server;
  const holds = seatHolds(server);
  return [
    ...Object.entries(status?.counters ?? {}).map(
      ([name, { count = 0, capacity = 0 }]): Usage => ({
        kind: "Counter",
        name,
        count: String(count),
        capacity: String(capacity),
      }),
    ),
    ...Object.entries(status?.lists ?? {}).map(
      ([name, { values, capacity = 0 }]): Usage => ({
        kind: "List",
        name,
        count: String(values?.length ?? 0),
        capacity: String(capacity),
        values: values ?? [],
        ...(holds.length > 0 && { held: heldValues(holds, name) }),
      }),
    ),
  ];
}
