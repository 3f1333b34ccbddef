/** Chooses a node for a pod, or explains why none fits. The filters and messages follow kube-scheduler. */
import type { Node, Taint } from "#api/core/node.ts";
import { barringTaint, nodeMatches, nodePreference, tolerates } from "#api/core/node-affinity.ts";
import type { Pod } from "#api/core/pod.ts";
import { type Amounts, hostPortsOf, isProcessNode, requestsOf } from "#api/core/pod-requests.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { parseQuantity } from "#api/meta/quantity.ts";
import { type MatchingPods, type PodAffinity, podAffinityOf } from "./decide-affinity.ts";

/** The pods that are running on a node or being bound to it. */
export interface Load extends MatchingPods {
  readonly pods: number;
  /** In units of 10^−9. */
  requested(resource: string): bigint;
  /** `UDP/7000` */
  holdsPort(port: string): boolean;
}

export interface Candidate {
  readonly node: Node;
  readonly load: Load;
}

export type Choice =
  | { readonly node: string }
  | {
      readonly node?: undefined;
      /** `0/3 nodes are available: 1 Insufficient cpu, 2 Too many pods.` */
      readonly message: string;
      /** False if empty nodes would give the same reasons. */
      readonly dependsOnPods: boolean;
    };

const UNSCHEDULABLE: Taint = { key: "node.kubernetes.io/unschedulable", effect: "NoSchedule" };
const NO_LOAD: Load = { pods: 0, requested: () => 0n, holdsPort: () => false, matching: () => 0 };
const NO_AFFINITY: PodAffinity = { unmet: () => false, repelled: () => false, preference: () => 0 };

/** Deterministic: ties go to the node with fewer pods, then to the first by name. */
export function chooseNode(pod: Pod, candidates: readonly Candidate[]): Choice {
  if (candidates.length === 0) return { message: "no nodes available to schedule pods", dependsOnPods: false };
  const affinity = podAffinityOf(pod, candidates);
  const ports = hostPortsOf(pod);
  const requests = { process: requestsOf(pod, true), container: requestsOf(pod, false) };
  const obstaclesOn = (each: Candidate, terms: PodAffinity): readonly string[] =>
    obstaclesAt(pod, each, ports, isProcessNode(each.node) ? requests.process : requests.container, terms);
  const obstacles = candidates.map((each) => obstaclesOn(each, affinity));
  const fitting = candidates.filter((_, at) => obstacles[at]?.length === 0);
  if (fitting.length > 0) return { node: rank(pod, fitting, affinity).reduce((a, b) => (isBetter(b, a) ? b : a)).name };
  const reasons = [...Map.groupBy(obstacles.flat(), String)]
    .map(([reason, { length }]) => `${length} ${reason}`)
    .sort();
  return {
    message: `0/${candidates.length} nodes are available: ${reasons.join(", ")}.`,
    dependsOnPods: candidates.some(
      ({ node }, at) => !deepEqual(obstacles[at], obstaclesOn({ node, load: NO_LOAD }, NO_AFFINITY)),
    ),
  };
}

/** The reasons from the first filter that fails, in kube-scheduler's order. Empty if the pod fits. */
function obstaclesAt(
  pod: Pod,
  { node, load }: Candidate,
  ports: readonly string[],
  wanted: Amounts,
  affinity: PodAffinity,
): readonly string[] {
  const { tolerations = [] } = pod.spec;
  if (node.spec?.unschedulable && !tolerates(tolerations, UNSCHEDULABLE)) return ["node(s) were unschedulable"];
  const taint = barringTaint(tolerations, node);
  if (taint) return [`node(s) had untolerated taint {${taint.key}: ${taint.value ?? ""}}`];
  if (!nodeMatches(pod, node)) return ["node(s) didn't match Pod's node affinity/selector"];
  if (ports.some((port) => load.holdsPort(port))) return ["node(s) didn't have free ports for the requested pod ports"];
  const lacking = lackingAt(node, load, wanted);
  if (lacking.length > 0) return lacking;
  if (affinity.unmet(node)) return ["node(s) didn't match pod affinity rules"];
  if (affinity.repelled(node)) return ["node(s) didn't match pod anti-affinity rules"];
  return [];
}

function lackingAt(node: Node, load: Load, wanted: Amounts): readonly string[] {
  const { allocatable = node.status?.capacity ?? {} } = node.status ?? {};
  const has = (resource: string) => parseQuantity(allocatable[resource] ?? "0").nano;
  const tooMany = BigInt(load.pods + 1) * 1_000_000_000n > has("pods");
  const insufficient = [...wanted]
    .filter(([resource, amount]) => amount > 0n && load.requested(resource) + amount > has(resource))
    .map(([resource]) => `Insufficient ${resource}`);
  return [...(tooMany ? ["Too many pods"] : []), ...insufficient];
}

interface Ranked {
  readonly name: string;
  /** Compared in order; more is better. */
  readonly scores: readonly number[];
}

/** As in kube-scheduler, pod affinity and node affinity are each scaled to the same range, and then added up. */
function rank(pod: Pod, candidates: readonly Candidate[], affinity: PodAffinity): readonly Ranked[] {
  const { tolerations = [] } = pod.spec;
  const byPods = candidates.map(({ node }) => affinity.preference(node));
  const byNode = candidates.map(({ node }) => nodePreference(pod, node));
  const [podsMin, podsMax, nodeMax] = [Math.min(...byPods), Math.max(...byPods), Math.max(...byNode)];
  return candidates.map(({ node, load }, at) => {
    const disliked = (node.spec?.taints ?? []).filter(
      (taint) => taint.effect === "PreferNoSchedule" && !tolerates(tolerations, taint),
    );
    const preference = ((byPods[at] ?? 0) - podsMin) / (podsMax - podsMin || 1) + (byNode[at] ?? 0) / (nodeMax || 1);
    return { name: node.metadata.name ?? "", scores: [-disliked.length, preference, -load.pods] };
  });
}

function isBetter(a: Ranked, b: Ranked): boolean {
  const at = a.scores.findIndex((score, position) => score !== b.scores[position]);
  return at < 0 ? a.name < b.name : (a.scores[at] ?? 0) > (b.scores[at] ?? 0);
}
