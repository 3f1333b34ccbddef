/** Which fields of a kind Agones lacks. */
import { STADION_FIELDS } from "#api/definitions/stadion-fields.ts";
import type { Kind } from "./kinds.ts";

/**
 * Agones' fields of a GameServerAllocation, below `spec` and `status`. `STADION_FIELDS` has only the stored kinds.
 * A field that is not listed counts as Stadion's, so a new one cannot go unmarked.
 */
const ALLOCATION_FIELDS: Readonly<Record<string, string>> = {
  spec: "multiClusterSetting required preferred priorities selectors scheduling metadata counters lists wasm",
  "spec.multiClusterSetting": "enabled policySelector",
  "spec.multiClusterSetting.policySelector": "matchLabels matchExpressions",
  "spec.multiClusterSetting.policySelector.matchExpressions": "key operator values",
  "spec.priorities": "type key order",
  "spec.selectors": "matchLabels matchExpressions gameServerState players counters lists",
  "spec.selectors.players": "minAvailable maxAvailable",
  "spec.selectors.counters": "minCount maxCount minAvailable maxAvailable",
  "spec.selectors.lists": "containsValue minAvailable maxAvailable",
  "spec.metadata": "labels annotations",
  "spec.counters": "action amount capacity",
  "spec.lists": "addValues deleteValues capacity",
  "spec.wasm": "function config from hash",
  "spec.wasm.from": "url",
  status: "state gameServerName ports address addresses nodeName source metadata counters lists",
  "status.counters": "count capacity",
  "status.lists": "capacity values",
};

export const isOwnKind = ({ apiVersion }: Kind): boolean => apiVersion.startsWith("stadion.dev/");

/** `path` is that of a `Field`. False for the fields of Stadion's own kinds. */
export function isAddition({ kind, plural }: Kind, path: string): boolean {
  const names = path.replace(/\[\]|\{\}/g, "").split(".");
  if (kind === "GameServerAllocation")
    return !ALLOCATION_FIELDS[names.slice(0, -1).join(".")]?.split(" ").includes(names.at(-1) ?? "");
  return STADION_FIELDS[plural]?.some((added) => added.every((name, at) => name === names[at])) ?? false;
}
