/** Keeps the check's Pods from preempting game servers. Kubernetes refuses a Pod that sets its own `preemptionPolicy`. */
import type { PodSpec } from "#api/core/pod.ts";
import type { Workload } from "./decide-nodes.ts";

export interface Priority {
  /** Undefined if the default is low enough. */
  readonly priorityClassName?: string | undefined;
  /** The nodes with servers that the check's Pods could still outrank. */
  readonly unsafe: ReadonlySet<string>;
}

const priorityOf = (pod: PodSpec | undefined): number => pod?.priority ?? 0;

/**
 * `preview` resolves with the check's Pod as admitted with a class, or with undefined if none appears, as for a deleted class.
 * The priority is never raised above the default, because the Pod could then preempt other work.
 */
export async function findPriority(
  workloads: readonly Workload[],
  preview: (priorityClassName?: string) => Promise<PodSpec | undefined>,
): Promise<Priority> {
  const known = workloads.filter(({ pod }) => pod).sort((a, b) => priorityOf(a.pod) - priorityOf(b.pod));
  const own = known.length > 0 ? await preview() : undefined;
  if (!own) return { unsafe: nodesOf(known) };
  const below = (limit: PodSpec): Workload[] =>
    limit.preemptionPolicy === "Never" ? [] : known.filter(({ pod }) => priorityOf(pod) < priorityOf(limit));
  for (const priorityClassName of new Set(below(own).flatMap(({ pod }) => pod?.priorityClassName || []))) {
    const lowered = await preview(priorityClassName);
    if (lowered && priorityOf(lowered) < priorityOf(own)) return { priorityClassName, unsafe: nodesOf(below(lowered)) };
  }
  return { unsafe: nodesOf(below(own)) };
}

const nodesOf = (workloads: readonly Workload[]): Set<string> =>
  new Set(workloads.flatMap(({ servers }) => servers.map(({ node }) => node)));
