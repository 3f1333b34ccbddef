import { Counter, Gauge, type Registry } from "@prometheus-io/client";
import type { ClusterExplanation } from "#api/allocation/placement.ts";
import { objectKey } from "#api/meta/object.ts";
import {
  clusterNameOf,
  type GameServerAllocationPolicy as Policy,
  regionOf,
} from "#api/multicluster/gameserverallocationpolicy.ts";
import type { ProbedPolicy } from "./health-reporter.ts";

const RESULTS = ["Allocated", "NoServer", "Overloaded", "Failed", "Down"] as const;
const LABEL_NAMES = ["namespace", "policy", "cluster_name", "cluster_region"] as const;

type Labels = Record<(typeof LABEL_NAMES)[number], string>;

/** Only the policies of the last update have series, which bounds them. */
export interface ClusterMetrics {
  update(probed: readonly ProbedPolicy[]): void;
  count(policy: Policy, result: ClusterExplanation["result"]): void;
}

export function createClusterMetrics(registry: Registry): ClusterMetrics {
  const common = { labelNames: LABEL_NAMES, registers: [registry] };
  const healthy = new Gauge({
    ...common,
    name: "stadion_cluster_healthy",
    help: "1 if the cluster of a multi-cluster policy is Healthy, and 0 if it is Down, Recovering or Misconfigured",
  });
  const roundTrip = new Gauge({
    ...common,
    name: "stadion_cluster_round_trip_seconds",
    help: "Duration of the last probe of the cluster, if it passed",
  });
  const weight = new Gauge({
    ...common,
    name: "stadion_cluster_weight",
    help: "The weight of a multi-cluster policy. With 0, its cluster gets no requests",
  });
  const requests = new Counter({
    ...common,
    name: "stadion_cluster_requests_total",
    help: `Multi-cluster requests that tried or skipped the cluster, by their result there: ${RESULTS.join(", ")}`,
    labelNames: [...LABEL_NAMES, "result"],
  });
  let exported = new Map<string, Labels>();
  return {
    update: (probed) => {
      const previous = exported;
      exported = new Map();
      healthy.reset();
      roundTrip.reset();
      weight.reset();
      for (const { policy, status } of probed) {
        const labels = labelsOf(policy);
        exported.set(objectKey(policy), labels);
        weight.set(labels, Number(policy.spec?.weight ?? 0));
        if (status.state !== "Unknown") healthy.set(labels, status.state === "Healthy" ? 1 : 0);
        if (status.roundTripMs !== undefined) roundTrip.set(labels, status.roundTripMs / 1000);
      }
      for (const [key, labels] of previous)
        if (LABEL_NAMES.some((name) => exported.get(key)?.[name] !== labels[name]))
          for (const result of RESULTS) requests.remove({ ...labels, result });
    },
    count: (policy, result) => {
      const labels = exported.get(objectKey(policy));
      if (labels && RESULTS.some((each) => each === result)) requests.inc({ ...labels, result });
    },
  };
}

const labelsOf = (policy: Policy): Labels => ({
  namespace: policy.metadata.namespace ?? "",
  policy: policy.metadata.name ?? "",
  cluster_name: clusterNameOf(policy).slice(0, 253),
  cluster_region: regionOf(policy),
});
