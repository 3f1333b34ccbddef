import type { Pod } from "#api/core/pod.ts";
import { failureOf } from "./gameserver/decide-health.ts";

/**
 * Describes why a Pod failed: its status message or reason, or else the exit of its first failed container with the most relevant
 * line of output. Returns `undefined` if the Pod has not failed.
 */
export function whyFailed({ status }: Pod): string | undefined {
  if (status?.phase !== "Failed") return undefined;
  if (status.message || status.reason) return status.message || status.reason;
  const all = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  return all.map(failureOf).find((failure) => failure !== undefined);
}
