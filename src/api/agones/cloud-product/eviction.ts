/** The Pod metadata that controls whether a game server may be evicted. */

import type { PodDisruptionBudget } from "../../core/disruption-budget.ts";
import type { ObjectMeta } from "../../meta/object.ts";
import { quoted } from "../../meta/quote.ts";
import { DO_NOT_DISRUPT_ANNOTATION, SAFE_TO_EVICT_ANNOTATION, SAFE_TO_EVICT_LABEL } from "../constants.ts";
import { PodBuildError } from "../gameserver/containers.ts";
import type { Eviction } from "../gameserver/gameserver.ts";

/**
 * Adds the node autoscalers' annotations and the disruption budget's label. Values in the template take precedence.
 * Throws `PodBuildError` if `eviction` is missing or unknown.
 */
export function markEviction(metadata: ObjectMeta, eviction: Eviction | null | undefined): ObjectMeta {
  const { byAutoscaler, byDrain } = evictable(eviction);
  const labels = { [SAFE_TO_EVICT_LABEL]: String(byDrain), ...metadata.labels };
  const annotations = {
    [SAFE_TO_EVICT_ANNOTATION]: String(byAutoscaler),
    // Karpenter cannot tell that the chart's budget never allows an eviction, and would launch nodes for its Pods.
    ...(labels[SAFE_TO_EVICT_LABEL] === "false" && { [DO_NOT_DISRUPT_ANNOTATION]: "true" }),
    ...metadata.annotations,
  };
  return { ...metadata, labels, annotations };
}

function evictable(eviction: Eviction | null | undefined): { byAutoscaler: boolean; byDrain: boolean } {
  if (!eviction) throw new PodBuildError("NoEviction", "No eviction value set. Should be the default value");
  switch (eviction.safe) {
    case "Always":
      return { byAutoscaler: true, byDrain: true };
    case "OnUpgrade":
      return { byAutoscaler: false, byDrain: true };
    case "Never":
      return { byAutoscaler: false, byDrain: false };
    default:
      throw new PodBuildError("UnknownEviction", `unknown eviction.safe value ${quoted(eviction.safe ?? "")}`);
  }
}

/**
 * The budget that blocks eviction of game servers whose `spec.eviction.safe` is `Never`. Agones installs the same one
 * in each game server namespace.
 */
export const evictionBudget = (namespace: string): PodDisruptionBudget => ({
  apiVersion: "policy/v1",
  kind: "PodDisruptionBudget",
  metadata: { name: "agones-gameserver-safe-to-evict-false", namespace },
  spec: { maxUnavailable: "0%", selector: { matchLabels: { [SAFE_TO_EVICT_LABEL]: "false" } } },
});
