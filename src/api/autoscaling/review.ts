/** `FleetAutoscaleReview`: the request to a webhook or Wasm module, and its response. It has no `kind`. */
import type { FeatureGates } from "../agones/feature-gates.ts";
import type { Fleet, FleetStatus } from "../agones/fleet/fleet.ts";
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from "../meta/json.ts";

export interface FleetAutoscaleRequest {
  /** Unique to this request. */
  readonly uid: string;
  /** The Fleet's name. */
  readonly name: string;
  readonly namespace: string;
  readonly status: FleetStatus;
  /** The unallocated servers that waiting allocation requests need. Absent if none are waiting. */
  readonly waitingReplicas?: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

export interface FleetAutoscaleResponse {
  readonly uid: string;
  /** If false, `replicas` is ignored and the Fleet keeps its `spec.replicas`. */
  readonly scale: boolean;
  readonly replicas: number;
}

export interface FleetAutoscaleReview {
  readonly request: FleetAutoscaleRequest | null;
  readonly response: FleetAutoscaleResponse | null;
}

/** The reply is not a review with a valid response. */
export class ReviewError extends Error {
  override readonly name = "ReviewError";
  readonly code = "InvalidReview";
}

/**
 * Builds the review for a Fleet. Omits empty counters and lists, and players and metadata unless their gates are on.
 */
export function reviewOf(fleet: Fleet, uid: string, gates: FeatureGates, waitingReplicas = 0): FleetAutoscaleReview {
  const { name = "", namespace = "", labels, annotations } = fleet.metadata;
  const { FleetAutoscaleRequestMetaData: withMetadata } = gates;
  const { players, counters, lists, ...status } = fleet.status ?? {};
  return {
    request: {
      uid,
      name,
      namespace,
      status: {
        replicas: status.replicas ?? 0,
        readyReplicas: status.readyReplicas ?? 0,
        reservedReplicas: status.reservedReplicas ?? 0,
        allocatedReplicas: status.allocatedReplicas ?? 0,
        allocations: status.allocations ?? 0n,
        ...(gates.PlayerTracking && players && { players }),
        ...(hasMembers(counters) && { counters }),
        ...(hasMembers(lists) && { lists }),
      },
      ...(waitingReplicas > 0 && { waitingReplicas }),
      ...(withMetadata && hasMembers(labels) && { labels }),
      ...(withMetadata && hasMembers(annotations) && { annotations }),
    },
    response: null,
  };
}

const hasMembers = (map: object | null | undefined): boolean => !!map && Object.keys(map).length > 0;

const INT32_MAX = 2 ** 31 - 1;

/**
 * Extracts the response. `uid` defaults to empty and `scale` to false. `replicas` is required if `scale` is true, so
 * that omitting it cannot delete servers; otherwise it is ignored and returned as 0. Throws `ReviewError`.
 */
export function responseOf(body: JsonValue): FleetAutoscaleResponse {
  const response = isJsonObject(body) ? lowerCaseKeys(body).response : undefined;
  if (!isJsonObject(response)) throw new ReviewError("the response field is missing");
  const { uid, scale, replicas } = lowerCaseKeys(response);
  const invalidField = (member: string, rule: string, value: JsonValue | undefined): ReviewError =>
    new ReviewError(`response.${member} must be ${rule}, got ${stringifyJson(value)}`);
  if (!isAbsent(uid) && typeof uid !== "string") throw invalidField("uid", "a string", uid);
  if (!isAbsent(scale) && typeof scale !== "boolean") throw invalidField("scale", "true or false", scale);
  const read = { uid: uid ?? "", scale: scale ?? false };
  if (!read.scale) return { ...read, replicas: 0 };
  if (isAbsent(replicas)) throw new ReviewError("response.replicas is required when response.scale is true");
  if (!isCount(replicas)) throw invalidField("replicas", "a whole number from 0 to 2147483647", replicas);
  return { ...read, replicas };
}

/** Agones matches field names case-insensitively, and webhooks in C# or Go often capitalize them. */
const lowerCaseKeys = (object: JsonObject): JsonObject =>
  Object.fromEntries(Object.entries(object).map(([key, value]) => [key.toLowerCase(), value]));

const isAbsent = (value: JsonValue | undefined): value is null | undefined => value === undefined || value === null;

const isCount = (value: JsonValue): value is number =>
  typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= INT32_MAX;
