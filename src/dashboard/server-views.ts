/** The lists of running and ended servers. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { objectKey } from "#api/meta/object.ts";
import { byName } from "#api/meta/object-order.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import { restrictionOf } from "#operations/eligibility.ts";
import { weightOf } from "#operations/server-usage.ts";
import { servingRevision } from "#rules/fleet/serving.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import { nodeNotices } from "./departures.ts";
import { type EndedServer, endedServer, endingKey, groupEndings } from "./endings.ts";
import { namesInLabels } from "./match-names.ts";
import { STOP_FAILED } from "./match-protocol.ts";
import { endedEntries } from "./match-rows.ts";
import { findMatches } from "./match-views.ts";
import {
  AVOIDED_FILTER,
  DRAINING_FILTER,
  FAILED_MATCH_FILTER,
  type Fallback,
  type Ref,
  type View,
} from "./protocol.ts";
import { findRefusals } from "./refusal-rows.ts";
import { indexOf, type SearchIndex } from "./search.ts";
import { drainOf } from "./server-drain.ts";
import { groupRow, serverRows } from "./server-rows.ts";
import { searchableServer, serverIndex } from "./server-search.ts";
import { fleetLabelOf, paginate, phaseOf, refOf } from "./summaries.ts";
import type { ViewContext } from "./view-query.ts";

const MAX_MATCHING_FLEETS = 10;
const ENDED_PER_PAGE = 20;

export function serversView(context: ViewContext): View {
  const { cache, query } = context;
  const { namespace, fleet, node, phase, search, sort, page } = query;
  const [eligibilityOf, usageOf] = [cache.eligibility(), cache.usage()];
  const hasPhase = (server: GameServer): boolean => {
    if (phase === AVOIDED_FILTER) return !!restrictionOf(server, eligibilityOf);
    return phase === DRAINING_FILTER ? !!drainOf(server) : phaseOf(server, eligibilityOf) === phase;
  };
  const weight = (server: GameServer): number => (sort ? weightOf(usageOf?.(server), sort) : 0);
  const sorted = cache.servers
    .in(namespace)
    .filter(
      (server) =>
        (!fleet || fleetLabelOf(server) === fleet) &&
        (!node || server.status?.nodeName === node) &&
        (!phase || hasPhase(server)),
    )
    .sort((a, b) => weight(b) - weight(a) || byName(a, b));
  const servers = paginate(search.filter(sorted, serverIndex), page);
  const items = servers.items.map(serverRows(context, nodeNotices(cache)));
  return {
    type: "servers",
    fleets: matchingFleets(context),
    servers: { ...servers, items },
    serverCount: servers.total,
    hasResources: usageOf !== undefined,
    matchCount: countMatches(context),
    refusalCount: findRefusals(context)?.refusals.total ?? 0,
  };
}

function endedIndex({ name, labels, matchId, node, ending, observed }: EndedServer): SearchIndex {
  const { matchIds = [], world, fields, texts = [] } = observed ? searchableServer(observed.server) : {};
  return indexOf({
    name,
    matchIds: [...matchIds, matchId, namesInLabels(labels).matchId],
    world,
    labels,
    fields: { ...fields, node, state: ending.reason },
    texts: [
      ...texts,
      fields?.state,
      ending.summary,
      ending.signal,
      ending.lastLine,
      ending.hasFailedStop ? STOP_FAILED : undefined,
    ],
  });
}

export function endedView(context: ViewContext): View {
  const { cache, query } = context;
  const { namespace, fleet, node, phase, search, page } = query;
  const hasPhase = ({ ending: { failed, isFailedMatch } }: EndedServer): boolean =>
    phase === FAILED_MATCH_FILTER ? isFailedMatch : phase === (failed ? "Failed" : "Stopping");
  const selected = cache.ends
    .serverEnds(namespace)
    .map(endedServer)
    .filter(
      (server) => (!fleet || server.fleet === fleet) && (!node || server.node === node) && (!phase || hasPhase(server)),
    );
  const matching = search.filter(selected, endedIndex);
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
    refusalCount: findRefusals(context)?.refusals.total ?? 0,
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
  query.search.isEmpty
    ? 0
    : findMatches({ ...context, query: { ...query, phase: "" } }, endedEntries(context.cache, query.namespace)).length;

function matchingFleets({ cache, query: { namespace, search } }: ViewContext): Ref[] {
  if (search.isEmpty) return [];
  const fleets = search.filter(cache.fleets.in(namespace).toSorted(byName), ({ metadata: { name, labels } }) =>
    indexOf({ name, labels }),
  );
  return fleets.slice(0, MAX_MATCHING_FLEETS).map(refOf);
}

function whyNoRecords({ records: { informer, error } }: ClusterCache): string | undefined {
  if (isForbidden(error)) return "You may not list or watch gameserverrecords";
  if (isNotFound(error)) return "This cluster has no GameServerRecord resource";
  return informer.synced ? undefined : `The records cannot be read (${messageOf(error)})`;
}
