/** The diagnosis of the dashboard's copy of the cluster. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import { isAbout, type Requests } from "#diagnosis/allocations/decide-requests.ts";
import { type DiagnoseOptions, type Diagnosis, diagnose } from "#diagnosis/diagnose.ts";
import type { ServerEnd } from "#diagnosis/ends/observed-ends.ts";
import type { Problem } from "#diagnosis/problems/problem.ts";
import { type AllocationStatus, causeTitleOf, explainsState } from "#rules/allocation/allocation-status.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import type { Answer, Page } from "./protocol.ts";
import type { Source } from "./source.ts";
import { paginate, shorten } from "./summaries.ts";
import type { ViewContext } from "./view-query.ts";

export const MAX_PROBLEMS = 20;
const MAX_CAUSES = 4;
const MAX_FLEETS = 8;

type Context = Pick<ViewContext, "cache" | "now" | "isLocal" | "commandPrefix"> & {
  readonly query: { readonly namespace: string };
  /** Changes the requests that count. */
  readonly requests?: DiagnoseOptions["requests"];
};

/** With `fleet`, it is that of a cluster in which it is the only one. */
export function diagnosisOf(context: Context, ends: readonly ServerEnd[], fleet?: Fleet): Diagnosis {
  const { cache, query, requests: change = (all) => all } = context;
  const { namespace } = query;
  const own = <T extends KubeObject>(source: Source<T>): readonly T[] =>
    source.in(namespace).filter((each) => !fleet || fleetKey(each) === objectKey(fleet));
  const objects = {
    nodes: cache.nodes.in(""),
    fleets: fleet ? [fleet] : cache.fleets.in(namespace),
    autoscalers: cache.autoscalers.in(namespace),
    policies: cache.policies.in(namespace),
    healthReports: cache.healthReports.in(namespace),
    sets: own(cache.sets),
    servers: own(cache.servers),
    records: own(cache.records),
    demands: cache.demands.informer.synced ? cache.demands.in("") : undefined,
    podOf: ({ metadata }: KubeObject) => cache.ends.servers.get(metadata.uid)?.pod,
    unchecked: cache.unchecked,
  };
  const { checks } = cache;
  const hostProblems = checks.hostProblems?.filter((each) => !namespace || each.namespace === namespace);
  // The servers that have failed and still exist may have no record.
  const current = objects.servers.flatMap(({ metadata }) => cache.ends.serverEnd(metadata.uid ?? "") ?? []);
  const endings = [...new Map([...ends, ...current].map((each) => [each.ending.gameServerUID, each])).values()];
  const requests = (all?: readonly Requests[]) => change(all?.filter((each) => isAbout(each, namespace, fleet)));
  return diagnose(objects, { ...checks, hostProblems }, { ...context, endings, requests });
}

export const problemPage = (problems: readonly Problem[]): Page<Problem> =>
  paginate(
    problems.flatMap((each) => (each.isSymptom ? [] : { ...each, message: shorten(each.message) })),
    1,
    MAX_PROBLEMS,
  );

/** With `key`, only what concerns that fleet is listed. */
export function answerOf({ state, summary, causes, fleets }: AllocationStatus, key?: string): Answer {
  const rows = fleets
    .map((row) => ({ ...row, uid: `${row.namespace}/${row.name}`, title: causeTitleOf({ causes }, row) }))
    .filter((row) => row.cause || row.served + row.refused + row.waiting + row.noRoom > 0)
    .filter(({ uid }) => !key || uid === key);
  const shown = causes
    .filter((cause) => !key || cause.fleets.includes(key))
    .map(({ fleets, message, ...cause }) => ({
      ...cause,
      key: `${cause.reason} ${fleets[0]}`,
      message: shorten(message),
      affectsFleets: explainsState(fleets, state),
    }));
  return { state, summary, causes: paginate(shown, 1, MAX_CAUSES), fleets: paginate(rows, 1, MAX_FLEETS) };
}
