/** The Pod metadata that controls whether a game server may be evicted. */

import type { PodDisruptionBudget } from "../../core/disruption-budget.ts";
import { quoted } from "../../meta/quote.ts";
import { SAFE_TO_EVICT_ANNOTATION, SAFE_TO_EVICT_LABEL } from "../constants.ts";
import type { Eviction } from "../gameserver/gameserver.ts";
import { PodBuildError } from "./containers.ts";

/** The cluster autoscaler's annotation and the disruption budget's label. Values in the template take precedence. */
export interface EvictionMarks {
  readonly annotations: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
}

/** Throws `PodBuildError` if the value is missing or unknown. */
export function evictionMarks(eviction: Eviction | null | undefined): EvictionMarks {
  if (!eviction) throw new PodBuildError("NoEviction", "No eviction value set. Should be the default value");
  switch (eviction.safe) {
    case "Always":
      return marks("true", "true");
    case "OnUpgrade":
      return marks("false", "true");
    case "Never":
      return marks("false", "false");
    default:
      throw new PodBuildError("UnknownEviction", `unknown eviction.safe value ${quoted(eviction.safe ?? "")}`);
  }
}

const marks = (annotation: string, label: string): EvictionMarks => ({
  annotations: { [SAFE_TO_EVICT_ANNOTATION]: annotation },
  labels: { [SAFE_TO_EVICT_LABEL]: label },
});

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
