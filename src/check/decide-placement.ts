/** The scheduling rules of the check's Pods. */
import type { PodSpec } from "#api/core/pod.ts";
import type { JsonObject } from "#api/meta/json.ts";

interface NodeTerm {
  readonly matchExpressions?: readonly { readonly key: string }[];
  readonly matchFields?: readonly JsonObject[];
}

export interface Placement
  extends Pick<PodSpec, "nodeSelector" | "tolerations" | "priorityClassName" | "schedulingGates"> {
  /** Those of the required node affinity. */
  readonly terms?: readonly NodeTerm[] | undefined;
}

const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";

export function placementOf(spec: PodSpec | undefined): Placement {
  const { nodeSelector, tolerations, affinity } = spec ?? {};
  const required = affinity?.nodeAffinity?.[REQUIRED] as { nodeSelectorTerms?: NodeTerm[] } | undefined;
  return { nodeSelector, tolerations, terms: required?.nodeSelectorTerms };
}

export const podFields = ({ terms, ...rest }: Placement): Partial<PodSpec> => ({
  ...rest,
  ...(terms && { affinity: { nodeAffinity: { [REQUIRED]: { nodeSelectorTerms: terms } } } }),
});

/** Allows only these nodes. A new node would have another name, so no autoscaler adds one for the Pod. */
export const onNodes = (placement: Placement, names: readonly string[]): Placement => ({
  ...placement,
  terms: names.flatMap((name) => termsWith(placement, "In", [name])),
});

/** Excludes these nodes. Without any, it adds no term, because Karpenter adds no node for a Pod that names one. */
export const offNodes = (placement: Placement, names: readonly string[]): Placement =>
  names.length > 0 ? { ...placement, terms: termsWith(placement, "NotIn", names) } : placement;

/** Kubernetes allows only one name in each requirement. */
function termsWith({ terms = [{}] }: Placement, operator: "In" | "NotIn", names: readonly string[]): NodeTerm[] {
  const fields = names.map((name) => ({ key: "metadata.name", operator, values: [name] }));
  return terms.map((term) => ({ ...term, matchFields: [...(term.matchFields ?? []), ...fields] }));
}
