/** The places where a namespace's matches can be: the namespace itself, and wherever its policies lead. */
import { shown } from "#api/meta/quote.ts";
import {
  clusterNameOf,
  endpointsOf,
  type GameServerAllocationPolicy as Policy,
  regionOf,
} from "#api/multicluster/gameserverallocationpolicy.ts";
import { LOCAL_SOURCE } from "#rules/allocation/response.ts";
import type { ClusterMonitor } from "../../route/cluster-monitor.ts";
import { RemoteCluster } from "../../route/remote-cluster.ts";
import { withPort } from "../../route/remote-endpoint.ts";
import { type MatchCall, refusal, type ServeMatches } from "../service.ts";
import { remoteMatches } from "./remote.ts";

/** One namespace in one cluster, and the way to call its match service. */
export interface Place {
  readonly cluster: string;
  readonly namespace: string;
  readonly region: string;
  /** What an allocation there has as its `source`. */
  readonly sources: readonly string[];
  /**
   * True if the cluster counts as down. It is still asked, because its cache may outlast its API server, but no list
   * waits long for it.
   */
  readonly isDown: boolean;
  /** What an allocation can learn about its match there: everything, only what a frozen cache has, or nothing. */
  readonly lookups: "all" | "cache" | "none";
  readonly policy?: Policy;
  readonly serve: ServeMatches;
}

export type Policies = Pick<ClusterMonitor, "mayHavePolicies" | "policiesIn" | "clusterOf">;

/** Lists the places that a caller may ask, this cluster's first. Rejects if the region has none. */
export type FindPlaces = (
  where: Pick<Place, "namespace" | "region">,
  call: Pick<MatchCall, "caller">,
) => Promise<Place[]>;

export function findPlaces(local: ServeMatches, monitor: Policies): FindPlaces {
  const here = (namespace: string): Place => ({
    cluster: LOCAL_SOURCE,
    namespace,
    region: "",
    sources: [LOCAL_SOURCE],
    isDown: false,
    lookups: "all",
    serve: local,
  });
  const placeOf = (policy: Policy): Place => {
    const [cluster, name] = [monitor.clusterOf(policy), clusterNameOf(policy)];
    const place = {
      ...here(policy.spec?.connectionInfo?.namespace ?? ""),
      cluster: name,
      region: regionOf(policy),
      policy,
    };
    if (!(cluster instanceof RemoteCluster)) return place;
    const sources = endpointsOf(policy).map(withPort);
    const isDown = cluster.standing() === "down";
    const lookups = cluster.hasOnlyCache ? "cache" : cluster.isDark ? "none" : "all";
    return { ...place, sources, isDown, lookups, serve: remoteMatches(name, cluster) };
  };
  return async ({ namespace, region }, { caller }) => {
    const policies = monitor.mayHavePolicies(namespace) ? await monitor.policiesIn(namespace) : [];
    const all = [...policies.map(placeOf), here(namespace)].filter(
      (place) => (!region || place.region === region) && (caller.namespaces?.includes(place.namespace) ?? true),
    );
    if (all.length === 0)
      throw refusal(
        "BadRequest",
        "UNKNOWN_REGION",
        `no policy in namespace ${namespace} leads to the region ${shown(region)}`,
      );
    const distinct = Map.groupBy(all, (place) => `${place.namespace} ${place.sources}`).values();
    return [...distinct].flatMap(([first]) => first ?? []).sort((a, b) => Number(isLocal(b)) - Number(isLocal(a)));
  };
}

export const isLocal = ({ sources }: Place): boolean => sources[0] === LOCAL_SOURCE;
