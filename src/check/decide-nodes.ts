/** Decides which nodes are for games, and how the check's Pods get onto them. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { Node } from "#api/core/node.ts";
import { nodeMatches, tolerates } from "#api/core/node-affinity.ts";
import type { PodSpec } from "#api/core/pod.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isCheckName } from "#api/stadion/check.ts";
import { nodeAvailability, nodeDeparture } from "#rules/gameserver/leaving-node.ts";

interface NodeTerm {
  readonly matchFields?: readonly JsonObject[];
}

/** The scheduling rules that the check copies from a fleet. */
export interface Placement extends Pick<PodSpec, "nodeSelector" | "tolerations"> {
  /** Those of the required node affinity. */
  readonly terms?: readonly NodeTerm[] | undefined;
}

export interface GameNode {
  readonly name: string;
  readonly placement: Placement;
  /** Why the check's game cannot run there. */
  readonly obstacle: string | undefined;
}

export const OS_LABEL = "kubernetes.io/os";
const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";

/** Those of the studio's fleets, with Windows last. Without fleets, that of any Pod. */
export function decidePlacements(fleets: readonly Fleet[], isLocal: boolean): Placement[] {
  const ofFleets = fleets.filter(({ metadata }) => !isCheckName(metadata.name)).map(placementOf);
  const rank = ({ nodeSelector }: Placement): number => Number(nodeSelector?.[OS_LABEL] === "windows");
  return ofFleets.length > 0 && !isLocal ? ofFleets.sort((a, b) => rank(a) - rank(b)) : [{}];
}

/** A node that is leaving is none. */
export function decideGameNodes(
  nodes: readonly Node[],
  placements: readonly Placement[],
  isLocal: boolean,
): GameNode[] {
  return nodes.flatMap((node) => {
    const placement = placements.find((each) => allows(each, node));
    if (!placement || nodeDeparture(node)) return [];
    return { name: node.metadata.name ?? "", placement, obstacle: obstacleOn(node, isLocal) };
  });
}

/** The placement of most nodes that work. It names only the nodes that failed, because Karpenter adds no node for a Pod that names any. */
export function decideFleetPlacement(working: readonly Placement[], failed: readonly string[]): Placement | undefined {
  const [largest] = [...Map.groupBy(working, (placement) => placement)].sort((a, b) => b[1].length - a[1].length);
  return largest && failed.reduce((placement, name) => withNode(placement, "NotIn", name), largest[0]);
}

export function withNode(placement: Placement, operator: "In" | "NotIn", name: string): Placement {
  const field = { key: "metadata.name", operator, values: [name] };
  const { terms = [{}] } = placement;
  return { ...placement, terms: terms.map((term) => ({ ...term, matchFields: [...(term.matchFields ?? []), field] })) };
}

export const podFields = ({ terms, ...rest }: Placement): Partial<PodSpec> => ({
  ...rest,
  ...(terms && { affinity: { nodeAffinity: { [REQUIRED]: { nodeSelectorTerms: terms as JsonObject[] } } } }),
});

function placementOf({ spec }: Fleet): Placement {
  const { nodeSelector, tolerations, affinity } = spec.template.spec.template.spec ?? {};
  const { nodeAffinity } = (affinity ?? {}) as { nodeAffinity?: { [REQUIRED]?: { nodeSelectorTerms?: NodeTerm[] } } };
  return { nodeSelector, tolerations, terms: nodeAffinity?.[REQUIRED]?.nodeSelectorTerms };
}

/** Kubernetes' own taints say that a node is in trouble, not that it is meant for other work. */
const allows = (placement: Placement, node: Node): boolean =>
  nodeMatches({ spec: { containers: [], ...podFields(placement) } }, node) &&
  (node.spec?.taints ?? []).every(
    (taint) =>
      taint.effect === "PreferNoSchedule" ||
      taint.key.startsWith("node.kubernetes.io/") ||
      tolerates(placement.tolerations ?? [], taint),
  );

function obstacleOn(node: Node, isLocal: boolean): string | undefined {
  if (nodeAvailability(node) !== "Available") return "the node is not Ready";
  const isWindows = !isLocal && node.metadata.labels?.[OS_LABEL] === "windows";
  return isWindows ? "the check's game does not run on Windows nodes" : undefined;
}
