/** Which nodes a Pod accepts and prefers: node selectors, node affinity and tolerations. */
import { memberOf } from "#api/meta/json.ts";
import { type Node, OS_LABEL, type Taint } from "./node.ts";
import type { Pod, PodSpec, Toleration } from "./pod.ts";
import { isProcessNode } from "./pod-requests.ts";

interface NodeRequirement {
  readonly key: string;
  readonly operator: "In" | "NotIn" | "Exists" | "DoesNotExist" | "Gt" | "Lt";
  readonly values?: readonly string[];
}

interface NodeTerm {
  readonly matchExpressions?: readonly NodeRequirement[];
  readonly matchFields?: readonly NodeRequirement[];
}

interface Affinity {
  readonly nodeAffinity?: {
    readonly requiredDuringSchedulingIgnoredDuringExecution?: { readonly nodeSelectorTerms?: readonly NodeTerm[] };
    readonly preferredDuringSchedulingIgnoredDuringExecution?: readonly {
      readonly weight: number;
      readonly preference: NodeTerm;
    }[];
  };
}

const affinityOf = ({ spec }: Pick<Pod, "spec">): Affinity => (spec.affinity ?? {}) as Affinity;

export const ARCH_LABEL = "kubernetes.io/arch";

/** The node selector and the required node affinity allow the node. */
export function nodeMatches(pod: Pick<Pod, "spec">, node: Node): boolean {
  const { labels = {} } = node.metadata;
  // The local node runs its own programs in place of images, so an image's architecture does not apply.
  const holds = ([key, value]: [string, string]): boolean =>
    labels[key] === value || (key === ARCH_LABEL && isProcessNode(node));
  if (!Object.entries(pod.spec.nodeSelector ?? {}).every(holds)) return false;
  const required = affinityOf(pod).nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return !required || (required.nodeSelectorTerms ?? []).some((term) => termMatches(term, node));
}

const OS_LABELS: readonly string[] = [OS_LABEL, "beta.kubernetes.io/os"];

export function requiresWindows(spec: PodSpec | undefined): boolean {
  if (!spec) return false;
  const required = affinityOf({ spec }).nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const expressions = (required?.nodeSelectorTerms ?? []).flatMap((term) => term.matchExpressions ?? []);
  return (
    spec.os?.name === "windows" ||
    OS_LABELS.some((label) => spec.nodeSelector?.[label] === "windows") ||
    expressions.some(
      ({ key, operator, values }) => OS_LABELS.includes(key) && operator === "In" && values?.includes("windows"),
    )
  );
}

/** Sum of the weights of the preferred node terms that the node matches. */
export function nodePreference(pod: Pod, node: Node): number {
  const preferred = affinityOf(pod).nodeAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  return preferred.reduce((sum, { weight, preference }) => sum + (termMatches(preference, node) ? weight : 0), 0);
}

/** A term without conditions matches nothing. */
function termMatches({ matchExpressions = [], matchFields = [] }: NodeTerm, { metadata }: Node): boolean {
  if (matchExpressions.length + matchFields.length === 0) return false;
  const fields = { "metadata.name": metadata.name ?? "" };
  return (
    matchExpressions.every((requirement) => requirementHolds(requirement, metadata.labels ?? {})) &&
    matchFields.every((requirement) => requirementHolds(requirement, fields))
  );
}

function requirementHolds(
  { key, operator, values = [] }: NodeRequirement,
  labels: Readonly<Record<string, string>>,
): boolean {
  const value = memberOf(labels, key);
  switch (operator) {
    case "In":
      return value !== undefined && values.includes(value);
    case "NotIn":
      return value === undefined || !values.includes(value);
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
    case "Gt":
      return isInteger(value) && isInteger(values[0]) && BigInt(value) > BigInt(values[0]);
    case "Lt":
      return isInteger(value) && isInteger(values[0]) && BigInt(value) < BigInt(values[0]);
  }
}

const isInteger = (text: string | undefined): text is string => text !== undefined && /^-?\d+$/.test(text);

/** Kubernetes `ToleratesTaint`: an empty key with `Exists` tolerates all, an empty effect any. */
export function tolerates(tolerations: readonly Toleration[], taint: Taint): boolean {
  return tolerations.some(({ key = "", operator = "Equal", value = "", effect }) => {
    if (effect && effect !== taint.effect) return false;
    if (key !== taint.key && !(key === "" && operator === "Exists")) return false;
    if (operator === "Gt" || operator === "Lt")
      return (
        isInteger(value) &&
        isInteger(taint.value) &&
        (operator === "Gt" ? BigInt(taint.value) > BigInt(value) : BigInt(taint.value) < BigInt(value))
      );
    return operator === "Exists" || value === (taint.value ?? "");
  });
}

/** The first taint that keeps a Pod with these tolerations off the node. */
export const barringTaint = (tolerations: readonly Toleration[], node: Node): Taint | undefined =>
  node.spec?.taints?.find((taint) => taint.effect !== "PreferNoSchedule" && !tolerates(tolerations, taint));

/** Makes the scheduler prefer every other node. The Pod can still run on one of these if it fits nowhere else. */
export function avoidNodes(spec: PodSpec, nodes: readonly string[]): PodSpec {
  const { nodeAffinity } = affinityOf({ spec });
  const own = nodeAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  // Kubernetes allows only one value for a field.
  const elsewhere = { matchFields: nodes.map((node) => ({ key: "metadata.name", operator: "NotIn", values: [node] })) };
  // Karpenter reads only the expressions of the heaviest term, so that term repeats the Pod's own first choice.
  const matchExpressions = own.toSorted((a, b) => b.weight - a.weight)[0]?.preference.matchExpressions;
  const added = matchExpressions
    ? [
        { weight: 100, preference: { ...elsewhere, matchExpressions } },
        { weight: 99, preference: elsewhere },
      ]
    : [{ weight: 100, preference: elsewhere }];
  const preferred = [...own, ...added];
  const affinity = {
    ...spec.affinity,
    nodeAffinity: { ...nodeAffinity, preferredDuringSchedulingIgnoredDuringExecution: preferred },
  };
  return { ...spec, affinity };
}
