/** Decides which nodes are alike, so that a match on one can stand for the others. */
import { type Node, OS_LABEL, type Taint } from "#api/core/node.ts";
import type { Placement } from "../decide-placement.ts";

export interface Pool {
  /** The labels and taints that define the pool, in kubectl's notation. */
  readonly pool: string;
  readonly zone: string | undefined;
  /** The labels of the pool and the zone. */
  readonly selector: Readonly<Record<string, string>>;
}

export const HOSTNAME_LABEL = "kubernetes.io/hostname";
const ZONE_LABEL = "topology.kubernetes.io/zone";

/** The first that a node has names its pool. Karpenter's nodes can also have their cloud's label. */
const POOL_LABELS = [
  "karpenter.sh/nodepool",
  "cloud.google.com/gke-nodepool",
  "eks.amazonaws.com/nodegroup",
  "alpha.eksctl.io/nodegroup-name",
  "kubernetes.azure.com/agentpool",
  "doks.digitalocean.com/node-pool",
  "lke.linode.com/pool-id",
  "kops.k8s.io/instancegroup",
];
const MACHINE_LABELS = ["node.kubernetes.io/instance-type", "kubernetes.io/arch", OS_LABEL];

/** The taints that reserve a node for some work. Kubernetes' own only say that it is in trouble. */
export const lastingTaints = ({ spec }: Node): Taint[] =>
  (spec?.taints ?? []).filter(
    ({ key, effect }) => effect !== "PreferNoSchedule" && !key.startsWith("node.kubernetes.io/"),
  );

/** The keys of the labels by which games choose a kind of node. */
export function selectedLabels(placements: readonly Placement[]): string[] {
  const keys = placements.flatMap(({ nodeSelector, terms }) => [
    ...Object.keys(nodeSelector ?? {}),
    ...(terms ?? []).flatMap(({ matchExpressions }) => matchExpressions ?? []).map(({ key }) => key),
  ]);
  return [...new Set(keys)].filter((key) => key !== HOSTNAME_LABEL && key !== ZONE_LABEL).sort();
}

/** Without a pool label, nodes form a pool if they have the same `selected` labels, kind of machine and taints. */
export function decidePool(node: Node, selected: readonly string[]): Pool {
  const { labels = {} } = node.metadata;
  const pick = (keys: readonly string[]): Record<string, string> =>
    Object.fromEntries(keys.filter((key) => Object.hasOwn(labels, key)).map((key) => [key, labels[key] ?? ""]));
  const poolLabel = POOL_LABELS.find((key) => labels[key]);
  const own = pick(poolLabel ? [poolLabel] : [...selected, ...MACHINE_LABELS]);
  const taints = poolLabel ? [] : lastingTaints(node);
  const parts = [
    ...Object.entries(own).map(([key, value]) => `${key}=${value}`),
    ...taints.map(({ key, value, effect }) => `${key}${value ? `=${value}` : ""}:${effect}`).sort(),
  ];
  return { pool: parts.join(","), zone: labels[ZONE_LABEL], selector: { ...own, ...pick([ZONE_LABEL]) } };
}

/** One group for each pool and zone. */
export const groupByPool = <T extends Pool>(nodes: readonly T[]): T[][] => [
  ...Map.groupBy(nodes, ({ pool, zone }) => `${pool} ${zone}`).values(),
];
