/** Decides from a Node object whether the node is going away, and whether its servers may be allocated. */
import { type Node, type NodeCondition, readyCondition, type Taint } from "#api/core/node.ts";

/** Set by `stadion drain`, and always a termination taint. Its optional value is the deadline in Unix seconds. */
export const MAINTENANCE_TAINT = "stadion.dev/maintenance";

/** The Cluster Autoscaler evicts a node's Pods a few seconds after it has set this taint, or else removes the taint again. */
const SCALE_DOWN_TAINT = "ToBeDeletedByClusterAutoscaler";

/** The taints that announce a node's removal. Only keys are compared, because values and effects vary with configuration. */
export interface NodeTaints {
  /** The node is removed once its Pods have ended. */
  readonly leaving: readonly string[];
  /** The node is stopped whether or not its Pods have ended. */
  readonly termination: readonly TerminationTaint[];
}

export interface TerminationTaint {
  readonly key: string;
  /** The time from the taint to the termination, if it is known. */
  readonly noticeMs?: number;
}

export const DEFAULT_NODE_TAINTS: NodeTaints = {
  leaving: [
    "karpenter.sh/disrupted",
    // Karpenter before 1.0.
    "karpenter.sh/disruption",
    SCALE_DOWN_TAINT,
    "aws-node-termination-handler/rebalance-recommendation",
    "aws-node-termination-handler/scheduled-maintenance",
  ],
  termination: [
    { key: "aws-node-termination-handler/spot-itn", noticeMs: 120_000 },
    { key: "aws-node-termination-handler/asg-lifecycle-termination" },
    { key: "cloud.google.com/impending-node-termination" },
    { key: "remediator.kubernetes.azure.com/unschedulable" },
  ],
};

export interface Departure {
  /** For people: `cordoned`, `being deleted`, `shutting down` or `taint KEY`. */
  readonly cause: string;
  /** The node will stop without waiting for its matches. */
  readonly terminating: boolean;
  /** Milliseconds since the epoch. */
  readonly deadline?: number;
}

const CORDON: Departure = { cause: "cordoned", terminating: false };

/** True if the node is cordoned, and nothing announces its removal. */
export const isOnlyCordoned = (departure: Departure | undefined): boolean => departure?.cause === CORDON.cause;

/**
 * Why the node is leaving, or undefined if it is not. The most urgent cause is reported.
 *
 * @param seenAt when the caller first saw the taint. Most taints carry no time, so their notice counts from this.
 */
export function nodeDeparture(
  node: Node,
  taints: NodeTaints = DEFAULT_NODE_TAINTS,
  seenAt?: number,
): Departure | undefined {
  const present = node.spec?.taints ?? [];
  const [termination] = present
    .flatMap((taint) => terminationBy(taint, taints, seenAt) ?? [])
    .sort((a, b) => (a.deadline ?? Number.MAX_VALUE) - (b.deadline ?? Number.MAX_VALUE));
  if (termination) return termination;
  if (isShuttingDown(readyCondition(node))) return { cause: "shutting down", terminating: true };
  const listed = present.find(({ key }) => taints.leaving.includes(key));
  if (listed) return { cause: `taint ${listed.key}`, terminating: false };
  if (node.metadata.deletionTimestamp) return { cause: "being deleted", terminating: false };
  return node.spec?.unschedulable ? CORDON : undefined;
}

function terminationBy(taint: Taint, { termination }: NodeTaints, seenAt?: number): Departure | undefined {
  const departure = { cause: `taint ${taint.key}`, terminating: true };
  if (taint.key === MAINTENANCE_TAINT)
    return /^\d{1,11}$/.test(taint.value ?? "") ? { ...departure, deadline: Number(taint.value) * 1000 } : departure;
  const listed = termination.find(({ key }) => key === taint.key);
  if (!listed) return undefined;
  const start = Date.parse(taint.timeAdded ?? "") || seenAt;
  if (listed.noticeMs === undefined || start === undefined) return departure;
  return { ...departure, deadline: start + listed.noticeMs };
}

/** What this means for a node's servers is decided in `gameserver/eligibility.ts`. */
export type NodeAvailability =
  | "Available"
  | "Cordoned"
  | "Leaving"
  | "NotReady"
  // These two are like Leaving and NotReady, except that evictable Pods have only seconds left.
  | "ScalingDown"
  | "ScalingDownNotReady"
  | "Terminating"
  | "Unavailable";

/**
 * True if Kubernetes has lost contact with the node and will evict its Pods. It withholds this taint when most nodes stop
 * reporting at once, which suggests a network failure. The local cluster never sets it. Also true if an operator has declared the
 * machine to be off.
 */
export const isUnreachable = ({ spec }: Node): boolean =>
  spec?.taints?.some(
    ({ key, effect }) =>
      key === "node.kubernetes.io/out-of-service" ||
      (key === "node.kubernetes.io/unreachable" && effect === "NoExecute"),
  ) ?? false;

/**
 * An unreachable node is unavailable: its games are probably gone. A caller can retry a refusal or try another cluster, but cannot
 * tell that an address is dead. Missed heartbeats alone only make it NotReady, so that they cannot stop all allocation.
 */
export function nodeAvailability(node: Node, taints: NodeTaints = DEFAULT_NODE_TAINTS): NodeAvailability {
  const departure = nodeDeparture(node, taints);
  if (isUnreachable(node) || isInMaintenance(node)) return "Unavailable";
  if (departure?.terminating) return "Terminating";
  const isReady = (readyCondition(node)?.status ?? "True") === "True";
  if (hasTaint(node, SCALE_DOWN_TAINT) && taints.leaving.includes(SCALE_DOWN_TAINT))
    return isReady ? "ScalingDown" : "ScalingDownNotReady";
  if (!isReady) return "NotReady";
  if (isOnlyCordoned(departure)) return "Cordoned";
  return departure ? "Leaving" : "Available";
}

export const isInMaintenance = (node: Node): boolean => hasTaint(node, MAINTENANCE_TAINT);

export const withoutMaintenance = (node: Node): Node => ({
  ...node,
  spec: { ...node.spec, taints: node.spec?.taints?.filter(({ key }) => key !== MAINTENANCE_TAINT) },
});

const hasTaint = ({ spec }: Node, key: string): boolean => spec?.taints?.some((taint) => taint.key === key) ?? false;

/** The kubelet reports a graceful node shutdown only in the message of its Ready condition. */
const isShuttingDown = (ready: NodeCondition | undefined): boolean =>
  ready?.status === "False" && !!ready.message?.includes("node is shutting down");
