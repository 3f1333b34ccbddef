/** The lists of running and ended servers, and the page of one server. */

import { stringify } from "yaml";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { objectKey } from "#api/meta/object.ts";
import { byName } from "#api/meta/object-order.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import { parseTime } from "#api/meta/time.ts";
import { serverProblems } from "#diagnosis/problems/find-problems.ts";
import { restrictionOf } from "#operations/eligibility.ts";
import { servingRevision } from "#rules/fleet/serving.ts";
import { parametersOf } from "#rules/gameserver/launch.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { PARAMETERS_ANNOTATION } from "#rules/match/keys.ts";
import { expiredSeats, heldValues, seatHolds, whySeatsAreKept } from "#rules/match/seats.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { problemPage } from "./allocation-status.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import { nodeNotices } from "./departures.ts";
import { type EndedServer, endedServer, endingKey, groupEndings } from "./endings.ts";
import { digestMatcher, hostedLabels, hostMatcher, namesOf } from "./match-names.ts";
import { matchesView, matchIdOfLabel, runningMatchRow } from "./match-views.ts";
import {
  AVOIDED_FILTER,
  DRAINING_FILTER,
  FAILED_MATCH_FILTER,
  type Fallback,
  type Ref,
  type Transition,
  type Usage,
  type View,
} from "./protocol.ts";
import { drainOf } from "./server-drain.ts";
import { endedRow, groupRow, serverRows } from "./server-rows.ts";
import { addressesOf, eventRows, fleetLabelOf, imageOf, paginate, phaseOf, refOf, stateOf } from "./summaries.ts";
import { matchesSearch, type ViewContext } from "./view-query.ts";

const MAX_MATCHING_FLEETS = 10;
const ENDED_PER_PAGE = 20;

/** Kubernetes reads YAML 1.1, where an unquoted `on` or `no` is a boolean. */
export const toYaml = (value: object): string =>
  stringify(value, { version: "1.1", lineWidth: 0, aliasDuplicateObjects: false });

export function serversView(context: ViewContext): View {
  const { cache, query } = context;
  const { namespace, fleet, node, phase, search, page } = query;
  const searchable = (server: GameServer): (string | undefined)[] => [
    server.status?.nodeName,
    stateOf(server),
    imageOf(server.spec),
    ...Object.values(namesOf(server)),
    ...hostedLabels(server),
    ...addressesOf(server.status).map(({ address }) => address),
  ];
  const hosts = hostMatcher(query.searchText);
  const eligibilityOf = cache.eligibility();
  const hasPhase = (server: GameServer): boolean => {
    if (phase === AVOIDED_FILTER) return !!restrictionOf(server, eligibilityOf);
    return phase === DRAINING_FILTER ? !!drainOf(server) : phaseOf(server, eligibilityOf) === phase;
  };
  const matching = cache.servers
    .in(namespace)
    .filter(
      (server) =>
        (!fleet || fleetLabelOf(server) === fleet) &&
        (!node || server.status?.nodeName === node) &&
        (!phase || hasPhase(server)) &&
        (search.length === 0 || matchesSearch(search, server.metadata, searchable(server)) || hosts(server)),
    );
  const servers = paginate(matching.sort(byName), page);
  const items = servers.items.map(serverRows(context, nodeNotices(cache)));
  return {
    type: "servers",
    fleets: matchingFleets(context),
    servers: { ...servers, items },
    serverCount: servers.total,
    matchCount: countMatches(context),
  };
}

export function endedView(context: ViewContext): View {
  const { cache, query } = context;
  const { namespace, fleet, node, phase, search, page } = query;
  const searchable = ({ node, ending, observed }: EndedServer): (string | undefined)[] => [
    node,
    ending.reason,
    ending.summary,
    ending.signal,
    ending.lastLine,
    ...Object.values(observed ? namesOf(observed.server) : {}),
    ...addressesOf(observed?.server.status).map(({ address }) => address),
  ];
  const hasPhase = ({ ending: { failed, isFailedMatch } }: EndedServer): boolean =>
    phase === FAILED_MATCH_FILTER ? isFailedMatch : phase === (failed ? "Failed" : "Stopping");
  const hasDigest = digestMatcher(query.searchText);
  const matching = cache.ends
    .serverEnds(namespace)
    .map(endedServer)
    .filter(
      (server) =>
        (!fleet || server.fleet === fleet) &&
        (!node || server.node === node) &&
        (!phase || hasPhase(server)) &&
        (search.length === 0 || hasDigest(server.labels) || matchesSearch(search, server, searchable(server))),
    );
  const end = cache.ends.serverEnd(query.uid);
  const example = end && endedServer(end);
  const alike = example ? matching.filter((server) => endingKey(server) === endingKey(example)) : matching;
  const groups = paginate(
    example ? alike.map((server) => [server] as const) : groupEndings(alike),
    page,
    ENDED_PER_PAGE,
  );
  return {
    type: "ended",
    fleets: matchingFleets(context),
    servers: { ...groups, items: groups.items.map(groupRow) },
    serverCount: alike.length,
    matchCount: countMatches(context),
    recordsUnavailable: whyNoRecords(cache),
    fallbacks: fallbacksOf(context),
  };
}

export function fallbacksOf({ cache, query }: ViewContext): Fallback[] {
  const fleets = cache.fleets
    .in(query.namespace)
    .filter(({ metadata }) => !query.fleet || metadata.name === query.fleet);
  const fallbacks = fleets.sort(byName).flatMap((fleet) => {
    const revision = servingRevision(fleet, cache.sets.lister.byIndex("fleet", objectKey(fleet)));
    return revision === undefined ? [] : [{ ...refOf(fleet), revision }];
  });
  return fallbacks.slice(0, MAX_MATCHING_FLEETS);
}

const countMatches = ({ query, ...context }: ViewContext): number =>
  query.search.length > 0 ? matchesView({ ...context, query: { ...query, phase: "" } }).matches.total : 0;

function matchingFleets({ cache, query: { namespace, search } }: ViewContext): Ref[] {
  if (search.length === 0) return [];
  const fleets = cache.fleets.in(namespace).filter(({ metadata }) => matchesSearch(search, metadata));
  return fleets.sort(byName).slice(0, MAX_MATCHING_FLEETS).map(refOf);
}

function whyNoRecords({ records: { informer, error } }: ClusterCache): string | undefined {
  if (isForbidden(error)) return "You may not list or watch gameserverrecords";
  if (isNotFound(error)) return "This cluster has no GameServerRecord resource";
  return informer.synced ? undefined : `The records cannot be read (${messageOf(error)})`;
}

export function serverView(context: ViewContext): View {
  const { cache, query, now, eventsOf, isLocal } = context;
  const { namespace, name } = query;
  const newest = newestNamed(cache, namespace, name);
  const uid = query.uid || newest || "";
  const observed = cache.ends.servers.get(uid);
  const end = cache.ends.serverEnd(uid);
  const ended = end && endedServer(end);
  const live = observed?.goneAt === undefined ? observed?.server : undefined;
  const row = live ? serverRows(context, nodeNotices(cache))(live) : ended && endedRow(ended);
  if (!row)
    return {
      type: "missing",
      message: `There is no game server ${name} in namespace ${namespace}, and no record that it ended.`,
    };
  const match = live && runningMatchRow(live);
  const isRevealed = query.reveal === (match?.uid ?? uid);
  const pod = observed?.pod;
  const server = observed && (isRevealed ? observed.server : withoutParameterValues(observed.server));
  const parameters = server && (match || row.ending?.inMatch) ? parametersOf(server) : {};
  const containers = [
    ...(server?.spec.template.spec?.containers ?? []),
    ...(pod?.status?.containerStatuses ?? []),
    ...(pod?.status?.initContainerStatuses ?? []),
  ];
  return {
    type: "server",
    server: live ? row : { ...row, matchId: row.matchId && matchIdOfLabel(cache, row.matchId) },
    match,
    run: server ? server.spec.reuse && runOf(server) : ended?.record?.spec.run,
    parameters: Object.entries(parameters).map(([name, value]) => (isRevealed ? { name, value } : { name })),
    problems: problemPage(live ? serverProblems(live, end?.ending, { podOf: () => pod, now }) : []),
    containers: [...new Set([server?.spec.container ?? [], containers.map(({ name }) => name)].flat())],
    // Logs are found by name, so an earlier server must not get a later one's.
    mayHaveKeptLog: isLocal && !live && uid === newest,
    lastOutput: ended?.output,
    labels: server?.metadata.labels ?? ended?.labels ?? {},
    annotations: server?.metadata.annotations ?? {},
    usage: server ? usageOf(server) : [],
    seats: server && { expired: expiredSeats(server), warning: whySeatsAreKept(server) },
    timeline: (observed && cache.timelines.get(observed)) ?? recordedTimeline(ended),
    events: eventRows([pod?.metadata.uid, uid].flatMap((each) => (each ? eventsOf(each) : []))),
    yaml: toYaml(server ?? ended?.record ?? {}),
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
    .filter((each) => each.name === name);
  return named.sort((a, b) => b.ending.time - a.ending.time)[0]?.uid;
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
