/** What the lists and a server's page show of one server. */

import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { semanticEqual } from "#api/meta/equality.ts";
import { parseTime } from "#api/meta/time.ts";
import { restrictionOf } from "#operations/eligibility.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import { fallbackRevision, revisionsOf, revisionWith } from "#rules/fleet/rollout.ts";
import { servingRevision } from "#rules/fleet/serving.ts";
import { readMatch } from "#rules/match/read.ts";
import type { EndedServer, EndingGroup } from "./endings.ts";
import { namesInLabels, namesOf, shortNames } from "./match-names.ts";
import { isReplaced } from "./match-rows.ts";
import type { NodeNotice, ServerRow } from "./protocol.ts";
import { heldSet } from "./rollouts.ts";
import { drainOf } from "./server-drain.ts";
import { addressesOf, createdAt, fleetLabelOf, imageOf, phaseOf, refOf, stateOf } from "./summaries.ts";
import type { ViewContext } from "./view-query.ts";

/** Returns a function that is valid for one frame. */
export function serverRows(
  { cache, historyOf }: ViewContext,
  notices: ReadonlyMap<string, NodeNotice>,
): (server: GameServer) => ServerRow {
  const [eligibilityOf, usageOf] = [cache.eligibility(), cache.usage()];
  const bySet = new Map<string, Pick<ServerRow, "revision" | "role">>();
  const releaseOf = (server: GameServer): Pick<ServerRow, "revision" | "role"> => {
    const key = `${server.metadata.namespace}/${server.metadata.labels?.[GAMESERVERSET_LABEL]}`;
    const set = cache.sets.lister.get(key);
    const fleet = cache.fleets.lister.get(fleetKey(server));
    if (!set || !fleet) return {};
    const release = bySet.get(key) ?? {
      // Agones keeps no revisions.
      revision:
        fleet.status?.rollout && revisionWith(revisionsOf(fleet, historyOf().lister.list()), set.spec.template)?.number,
      role: roleOf(set, fleet),
    };
    bySet.set(key, release);
    return release;
  };
  return (server) => ({
    ...basicRow(server),
    ...releaseOf(server),
    phase: phaseOf(server, eligibilityOf),
    usage: mainUsageOf(server),
    matchStart: phaseOf(server) === "Allocated" ? readMatch(server).startedAt : undefined,
    isReplaced: isReplaced(server) || undefined,
    resources: usageOf?.(server),
    drain: drainOf(server),
    restriction: restrictionOf(server, eligibilityOf),
    nodeNotice: notices.get(server.status?.nodeName ?? ""),
  });
}

function roleOf(set: GameServerSet, fleet: Fleet): ServerRow["role"] {
  const isCurrent = semanticEqual(set.spec.template, (heldSet(fleet, [set]) ?? fleet).spec.template);
  if (fallbackRevision(fleet) === undefined) return isCurrent ? undefined : "old";
  const { abort } = fleet.status?.rollout ?? {};
  if (servingRevision(fleet, [set]) !== undefined) return "serving";
  return !isCurrent ? "old" : abort ? "aborted" : "blocked";
}

export const groupRow = (group: EndingGroup): ServerRow => ({ ...endedRow(group[0]), similar: group.length - 1 });

export function endedRow(ended: EndedServer): ServerRow {
  const { namespace, name, uid, fleet, node, labels, matchId, ending, observed, record } = ended;
  const names = namesInLabels(labels);
  return {
    ...(observed
      ? basicRow(observed.server)
      : {
          addresses: [],
          created: parseTime(record?.spec.createdAt),
          ...shortNames({ ...names, matchId: matchId || names.matchId }),
        }),
    namespace,
    name,
    uid,
    fleet,
    node,
    state: ending.reason,
    phase: ended.hasFailedReason ? "Failed" : "Stopping",
    revision: record?.spec.revision,
    ...(!ending.inMatch && { world: undefined, matchId: undefined }),
    ending,
  };
}

const basicRow = (server: GameServer): ServerRow => ({
  ...refOf(server),
  state: stateOf(server),
  phase: phaseOf(server),
  fleet: fleetLabelOf(server),
  node: server.status?.nodeName,
  addresses: addressesOf(server.status),
  created: createdAt(server),
  image: imageOf(server.spec),
  ...shortNames(namesOf(server)),
});

/** The players of a list, a counter or player tracking. Without those, the first list or counter, such as `rooms`. */
function mainUsageOf({ status }: GameServer): ServerRow["usage"] {
  const all = [
    ...Object.entries(status?.lists ?? {}).map(([name, list]) => ({ name, ...list, count: list.values?.length })),
    ...Object.entries(status?.counters ?? {}).map(([name, counter]) => ({ name, ...counter })),
    ...(status?.players ? [{ name: "players", ...status.players }] : []),
  ];
  const main = all.find(({ name }) => name === "players") ?? all[0];
  return main && { name: main.name, count: String(main.count ?? 0), capacity: String(main.capacity ?? 0) };
}
