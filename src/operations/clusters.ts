/** Multi-cluster policies with their health, and the errors of multi-cluster allocations. */
import { EXPIRES_LABEL } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { order } from "#api/meta/object-order.ts";
import { StatusError } from "#api/meta/status.ts";
import {
  clusterNameOf,
  endpointsOf,
  type GameServerAllocationPolicy,
  REGION_LABEL,
  regionOf,
} from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLUSTER_STATES, type ClusterHealth, type ClusterHealthReport } from "#api/multicluster/health-report.ts";

type Health = Omit<ClusterHealth, "policy">;
type Setting = GameServerAllocationSpec["multiClusterSetting"];

/** Enables the setting, and limits its policies to one region. */
export function inRegion(setting: Setting, region: string): Setting {
  const matchLabels = { ...setting?.policySelector?.matchLabels, [REGION_LABEL]: region };
  return { ...setting, enabled: true, policySelector: { ...setting?.policySelector, matchLabels } };
}

/** The state is the worst of any replica, the round-trip time their median, and the error their latest. */
export interface ClusterSummary extends Health {
  readonly namespace: string;
  /** The policy's. */
  readonly name: string;
  readonly cluster: string;
  readonly region: string;
  readonly priority: number;
  readonly weight: bigint;
  /** Empty for the local cluster. */
  readonly endpoints: readonly string[];
  readonly replicas: readonly (Health & { readonly name: string })[];
}

/** In order of namespace and priority. Reports that expired before `now` are ignored. */
export function summarizeClusters(
  policies: readonly GameServerAllocationPolicy[],
  reports: readonly ClusterHealthReport[],
  now: number,
): ClusterSummary[] {
  const current = reports.filter(({ metadata }) => Number(metadata.labels?.[EXPIRES_LABEL]) * 1000 > now);
  const summaries = policies.map((policy): ClusterSummary => {
    const { namespace = "", name = "" } = policy.metadata;
    const replicas = current
      .filter(({ metadata }) => metadata.namespace === namespace)
      .flatMap(({ metadata, spec }) =>
        spec.clusters.flatMap(({ policy, ...health }) =>
          policy === name ? { name: metadata.name ?? "", ...health } : [],
        ),
      );
    const state = CLUSTER_STATES.findLast((each) => replicas.some(({ state }) => state === each)) ?? "Unknown";
    const times = replicas.flatMap(({ roundTripMs }) => roundTripMs ?? []).sort((a, b) => a - b);
    const [failed] = replicas
      .filter(({ lastError }) => lastError)
      .sort((a, b) => order(b.lastErrorTime ?? "", a.lastErrorTime ?? ""));
    return {
      namespace,
      name,
      cluster: clusterNameOf(policy),
      region: regionOf(policy),
      priority: policy.spec?.priority ?? 0,
      weight: policy.spec?.weight ?? 0n,
      endpoints: endpointsOf(policy),
      state,
      ...(times.length > 0 && { roundTripMs: times[times.length >> 1] }),
      ...(failed && { lastError: failed.lastError, lastErrorTime: failed.lastErrorTime }),
      replicas,
    };
  });
  return summaries.sort((a, b) => order(a.namespace, b.namespace) || a.priority - b.priority || order(a.name, b.name));
}

/** As in Agones, the aggregated API fails if the last cluster that had no server was a remote one. */
export const isEmptyElsewhere = (error: unknown): boolean =>
  error instanceof StatusError && error.message.startsWith("rpc error: code = ResourceExhausted desc = there is no");

/** What a failed allocation says about each cluster, if it asked for an explanation. */
export function clusterLinesOf(error: unknown): string[] {
  const causes = error instanceof StatusError ? (error.status.details?.causes ?? []) : [];
  return causes.flatMap(({ field, message = "" }) => (field === "status.clusters" ? message : []));
}
