/**
 * Protects the size that an autoscaler has given a Fleet. The CRD has no default for `spec.replicas`, because the API
 * server would apply that before admission, which could then not tell a removed field from a scale to zero.
 */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { AdmissionRequest, AdmissionResponse } from "#api/meta/admission.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import type { Reader } from "#kube/client.ts";
import { messageOf } from "#runtime/describe-error.ts";

/** Well within the 10 seconds for which the API server waits for a webhook. */
const LOOKUP_MS = 3000;

type Lister = Pick<Reader, "list">;

const writesFleet = ({ kind, subResource }: AdmissionRequest): boolean =>
  !subResource && kind.group === FLEETS.group && kind.kind === FLEETS.kind;

const sizeOf = (fleet: JsonObject | null): number | undefined =>
  (fleet as Partial<Fleet> | null)?.spec?.replicas ?? undefined;

export const lacksReplicas = (request: AdmissionRequest): boolean =>
  writesFleet(request) && isJsonObject(request.object?.spec) && sizeOf(request.object) === undefined;

/** Asks the API, because a cache may lack an autoscaler that the same `apply` has just created. */
async function autoscalerOf(
  { namespace, name }: AdmissionRequest,
  client: Lister,
): Promise<FleetAutoscaler | undefined> {
  const { items } = await client.list(FLEETAUTOSCALERS, { namespace, signal: AbortSignal.timeout(LOOKUP_MS) });
  return items.find(({ spec }) => spec?.fleetName === name);
}

/** Adds the replicas to an allowed response: the stored size if an autoscaler targets the fleet, and otherwise 0. */
export async function withReplicas(
  response: AdmissionResponse,
  request: AdmissionRequest,
  client: Lister | undefined,
): Promise<AdmissionResponse> {
  const sized = (value: number): AdmissionResponse => ({
    ...response,
    patch: [...(response.patch ?? []), { op: "add", path: "/spec/replicas", value }],
  });
  const stored = sizeOf(request.oldObject);
  if (!stored || !client) return sized(0);
  try {
    return sized((await autoscalerOf(request, client)) ? stored : 0);
  } catch (error) {
    // Servers that stay cost less than players who are refused.
    return {
      ...sized(stored),
      warnings: [
        ...(response.warnings ?? []),
        `spec.replicas stays at ${stored}: cannot look for an autoscaler: ${messageOf(error)}`,
      ],
    };
  }
}

/**
 * Tools that apply manifests name their field manager. Controllers usually do not, so their writes cost no lookup.
 * `stadion apply` warns by itself, because it also knows the autoscalers that it has yet to create.
 */
export const shrinksByManifest = (request: AdmissionRequest): boolean =>
  writesFleet(request) &&
  (request.options?.fieldManager || "stadion") !== "stadion" &&
  (sizeOf(request.object) ?? 0) < (sizeOf(request.oldObject) ?? 0);

/** Adds a warning to an allowed response, if an autoscaler targets the fleet. */
export async function withAutoscalerWarning(
  response: AdmissionResponse,
  request: AdmissionRequest,
  client: Lister | undefined,
): Promise<AdmissionResponse> {
  const autoscaler = client && (await autoscalerOf(request, client).catch(() => undefined));
  if (!autoscaler) return response;
  const warning = `spec.replicas shrinks the fleet from ${sizeOf(request.oldObject)} to ${sizeOf(request.object)}, which removes idle servers until FleetAutoscaler "${autoscaler.metadata.name}" adds them again. Remove spec.replicas from the manifest, or delete that autoscaler`;
  return { ...response, warnings: [...(response.warnings ?? []), warning] };
}
