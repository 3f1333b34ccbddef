/** Why a request got no server, in the form of `google.rpc.ErrorInfo`. */
import * as Type from "typebox";
import { MapOf } from "../agones/schema/schema.ts";
import type { Status, StatusCause } from "../meta/status.ts";

/** For each reason, whether the same request can succeed later and is safe to repeat without an idempotency key. */
export const RETRYABLE = {
  NO_SERVER: true,
  WORLD_FULL: true,
  WORLD_UNAVAILABLE: true,
  WORLD_NOT_FOUND: true,
  MATCH_FULL: true,
  MATCH_UNAVAILABLE: true,
  CONTENTION: true,
  OVERLOADED: true,
  UNAVAILABLE: true,
  OUTCOME_UNKNOWN: false,
  WORLD_IN_OTHER_FLEET: false,
  UNKNOWN_NAMESPACE: false,
  UNKNOWN_FLEET: false,
  UNKNOWN_REGION: false,
  INVALID_REQUEST: false,
  KEY_REUSED: false,
  KEYS_UNAVAILABLE: false,
  SERVER_ENDED: false,
  UNKNOWN_KEY: false,
  LOAD_TIMEOUT: false,
  MATCH_NOT_FOUND: false,
  SERVER_SHARED: false,
  CONFIRM_UNSUPPORTED: false,
  PLUGIN_FAILED: false,
  BAD_POLICY: false,
  UNAUTHENTICATED: false,
  PERMISSION_DENIED: false,
} as const;

export type Reason = keyof typeof RETRYABLE;

export interface ErrorInfo {
  /** A newer cluster may send one that this version does not know. */
  readonly reason: Reason;
  /** `message` has a sentence for people, where the error's own text is fixed. */
  readonly metadata?: Readonly<Record<string, string>>;
}

export const ErrorInfo = Type.Unsafe<ErrorInfo>(
  Type.Object(
    {
      reason: Type.String({ description: "A constant such as NO_SERVER or UNKNOWN_FLEET." }),
      metadata: Type.Optional(
        MapOf(Type.String(), { description: "What the reason is about. The entry message is for people." }),
      ),
    },
    {
      description:
        "Why no server was allocated. Set if the request uses a Stadion field or ?includeReason=true. Stadion only.",
    },
  ),
);

export const isRetryable = ({ reason }: ErrorInfo): boolean => RETRYABLE[reason] === true;

/** The request's latency limit ruled out every region. */
export const isTooFar = ({ metadata }: ErrorInfo): boolean => metadata?.maxLatencyMs !== undefined;

/** `cluster` is the one that the request's idempotency key is pinned to. */
export const outcomeUnknown = (cluster?: string): ErrorInfo => ({
  reason: "OUTCOME_UNKNOWN",
  ...(cluster !== undefined && { metadata: { cluster } }),
});

/** With this query parameter, a request that has only Agones' fields gets the reason too. */
export const INCLUDE_REASON = "includeReason";

const PINNED = "status.pinnedCluster";
const INFO = "status.errorInfo";

export function toCause({ reason: name, metadata = {} }: ErrorInfo): StatusCause {
  const reason = name.toLowerCase().replace(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase());
  const { cluster, message } = metadata;
  return name === "OUTCOME_UNKNOWN" && cluster !== undefined
    ? { reason, message: cluster, field: PINNED }
    : { reason, ...(message && { message }), field: INFO };
}

export function fromCauses({ details }: Status): ErrorInfo | undefined {
  const { reason, message, field } = details?.causes?.find(({ field }) => field === PINNED || field === INFO) ?? {};
  if (!reason) return undefined;
  if (field === PINNED) return outcomeUnknown(message);
  return {
    reason: reason.replace(/\B[A-Z]/g, "_$&").toUpperCase() as Reason,
    ...(message && { metadata: { message } }),
  };
}
