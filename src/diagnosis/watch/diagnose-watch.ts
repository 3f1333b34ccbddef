/** The diagnosis of a cluster that is being watched. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import { isAbout, type Requests } from "../allocations/decide-requests.ts";
import { type DiagnoseOptions, type Diagnosis, diagnose } from "../diagnose.ts";
import type { ServerEnd } from "../ends/observed-ends.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import type { Source } from "./source.ts";

type Context = Pick<DiagnoseOptions, "now" | "isLocal" | "commandPrefix"> & {
  readonly cache: ClusterWatch;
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
