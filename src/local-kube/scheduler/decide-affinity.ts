/** Evaluates inter-pod affinity (core/v1 `Affinity`). */
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { type LabelSelector, labelSelectorMatcher } from "#api/meta/label-selector.ts";

export interface PodTerm {
  readonly topologyKey: string;
  readonly labelSelector?: LabelSelector;
  /** Absent or empty: the pod's own. */
  readonly namespaces?: readonly string[];
}

interface PodTerms {
  readonly requiredDuringSchedulingIgnoredDuringExecution?: readonly PodTerm[];
  readonly preferredDuringSchedulingIgnoredDuringExecution?: readonly {
    readonly weight: number;
    readonly podAffinityTerm: PodTerm;
  }[];
}

interface Affinity {
  readonly podAffinity?: PodTerms;
  readonly podAntiAffinity?: PodTerms;
}

const affinityOf = (pod: Pod): Affinity => (pod.spec.affinity ?? {}) as Affinity;

/** Counts the matching pods on a node. */
export interface MatchingPods {
  /** Counts the pods in these namespaces that match the selector. The selector's text is the cache key. */
  matching(selector: LabelSelector, namespaces: readonly string[]): number;
}

export interface PodCounter {
  readonly node: Node;
  readonly load: MatchingPods;
}

/** A pod's inter-pod affinity, evaluated per node. */
export interface PodAffinity {
  /** True if the node fails a required affinity term. */
  readonly unmet: (node: Node) => boolean;
  /** True if the node violates a required anti-affinity term. */
  readonly repelled: (node: Node) => boolean;
  /** The sum of weight × matching pods over the preferred terms. Anti-affinity terms are negative. */
  readonly preference: (node: Node) => number;
}

/** Counts the matching pods of each topology domain once. Anti-affinity of the pods that run already is not considered. */
export function podAffinityOf(pod: Pod, nodes: readonly PodCounter[]): PodAffinity {
  const { podAffinity = {}, podAntiAffinity = {} } = affinityOf(pod);
  const counted = (term: PodTerm) => countByDomain(term, pod, nodes);
  const attracting = (podAffinity.requiredDuringSchedulingIgnoredDuringExecution ?? []).map((term) => {
    const count = counted(term);
    // The first pod of a group with affinity to itself has no pod to match yet.
    const first = !count.some && matchesItself(term, pod);
    return (node: Node) => count.at(node) > 0 || (first && node.metadata.labels?.[term.topologyKey] !== undefined);
  });
  const repelling = (podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution ?? []).map(counted);
  const preferred = [
    ...(podAffinity.preferredDuringSchedulingIgnoredDuringExecution ?? []).map((each) => ({ ...each, sign: 1 })),
    ...(podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution ?? []).map((each) => ({ ...each, sign: -1 })),
  ].map(({ sign, weight, podAffinityTerm }) => ({ weight: sign * weight, count: counted(podAffinityTerm) }));
  return {
    unmet: (node) => !attracting.every((holds) => holds(node)),
    repelled: (node) => repelling.some(({ at }) => at(node) > 0),
    preference: (node) => preferred.reduce((sum, { weight, count }) => sum + weight * count.at(node), 0),
  };
}

const namespacesOf = ({ namespaces }: PodTerm, pod: Pod): readonly string[] =>
  namespaces?.length ? namespaces : [pod.metadata.namespace ?? ""];

function matchesItself(term: PodTerm, pod: Pod): boolean {
  if (!term.labelSelector || !namespacesOf(term, pod).includes(pod.metadata.namespace ?? "")) return false;
  return labelSelectorMatcher(term.labelSelector)(pod.metadata.labels);
}

function countByDomain(term: PodTerm, pod: Pod, nodes: readonly PodCounter[]) {
  const counts = new Map<string, number>();
  const namespaces = namespacesOf(term, pod);
  for (const { node, load } of nodes) {
    const domain = node.metadata.labels?.[term.topologyKey];
    if (domain === undefined || !term.labelSelector) continue;
    counts.set(domain, (counts.get(domain) ?? 0) + load.matching(term.labelSelector, namespaces));
  }
  return {
    some: [...counts.values()].some((count) => count > 0),
    at: (node: Node): number => counts.get(node.metadata.labels?.[term.topologyKey] ?? "") ?? 0,
  };
}
