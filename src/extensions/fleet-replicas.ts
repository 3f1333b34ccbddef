/**
 * Fills in a Fleet's missing `spec.replicas`. The CRD has no default for it, because the API server would apply that
 * before admission, which could then not tell a removed field from a scale to zero.
 */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { AdmissionRequest, AdmissionResponse } from "#api/meta/admission.ts";
import { isJsonObject } from "#api/meta/json.ts";
import type { Reader } from "#kube/client.ts";

/** Well within the 10 seconds for which the API server waits for a webhook. */
const LOOKUP_MS = 3000;

export const lacksReplicas = ({ kind, subResource, object }: AdmissionRequest): boolean =>
  !subResource &&
  kind.group === FLEETS.group &&
  kind.kind === FLEETS.kind &&
  isJsonObject(object?.spec) &&
  (object.spec.replicas ?? undefined) === undefined;

/**
 * Adds the replicas to an allowed response: the stored size if an autoscaler targets the fleet, and otherwise 0. It asks
 * the API, because a cache may lack an autoscaler that the same `apply` has just created.
 */
export async function withReplicas(
  response: AdmissionResponse,
  { namespace, name, oldObject }: AdmissionRequest,
  client: Pick<Reader, "list"> | undefined,
): Promise<AdmissionResponse> {
  const sized = (value: number): AdmissionResponse => ({
    ...response,
    patch: [...(response.patch ?? []), { op: "add", path: "/spec/replicas", value }],
  });
  const stored = (oldObject as Partial<Fleet> | null)?.spec?.replicas;
  if (!stored || !client) return sized(0);
  try {
    const { items } = await client.list(FLEETAUTOSCALERS, { namespace, signal: AbortSignal.timeout(LOOKUP_MS) });
    return sized(items.some(({ spec }) => spec?.fleetName === name) ? stored : 0);
  } catch (error) {
    // Servers that stay cost less than players who are refused.
    const reason = error instanceof Error ? error.message : String(error);
    return {
      ...sized(stored),
      warnings: [
        ...(response.warnings ?? []),
        `spec.replicas stays at ${stored}: cannot look for an autoscaler: ${reason}`,
      ],
    };
  }
}
