/** Reads the allocator's responses. */
import {
  type AllocatorError,
  InvalidRequestError,
  MatchNotFoundError,
  NoServerError,
  NotAuthorizedError,
  OutcomeUnknownError,
  OverloadedError,
  ServerEndedError,
  UnavailableError,
} from "./errors.ts";
import { FLEET_LABEL, type Plan } from "./request.ts";
import type { Allocation, EndResult, Match, Server } from "./types.ts";

export interface Response {
  readonly status: number;
  readonly retryAfter: string | undefined;
  readonly features: string | undefined;
  /** Undefined unless the body is a JSON object. */
  readonly body: Body | undefined;
}

type MatchFields = Omit<Match, "ports" | "counters" | "lists">;

/** An allocation, a response of the match service, or an error's status. */
export interface Body extends Partial<MatchFields> {
  readonly gameServerName?: string;
  readonly ports?: readonly { readonly name?: string; readonly port?: number }[];
  readonly metadata?: Partial<Pick<Allocation, "labels" | "annotations">>;
  readonly counters?: Record<string, { readonly count?: string; readonly capacity?: string }>;
  readonly lists?: Record<string, { readonly values?: string[]; readonly count?: number; readonly capacity?: string }>;
  readonly source?: string;
  readonly replayed?: boolean;
  readonly ended?: boolean;
  readonly loaded?: boolean;
  readonly matches?: readonly Body[];
  readonly nextPageToken?: string;
  readonly unreachable?: readonly string[];
  readonly result?: EndResult;
  readonly generation?: number;
  readonly nonce?: string;
  readonly servers?: readonly Body[];
  readonly code?: number;
  readonly message?: string;
  readonly details?: readonly { domain?: string; reason?: string; metadata?: Record<string, string> }[];
}

const NO_SERVER = "there is no available GameServer to allocate";
const NO_POLICY = "no multi-cluster allocation policy is specified";
const KEY_REUSED =
  "the match has a server from a different request: repeat that one, set replaces, or use a world to add players";
export const BY_REASON = new Map<string | undefined, typeof AllocatorError>([
  ["NO_SERVER", NoServerError],
  ["WORLD_FULL", NoServerError],
  ["WORLD_UNAVAILABLE", NoServerError],
  ["WORLD_NOT_FOUND", NoServerError],
  ["MATCH_FULL", NoServerError],
  ["MATCH_UNAVAILABLE", NoServerError],
  ["LOAD_TIMEOUT", NoServerError],
  ["OVERLOADED", OverloadedError],
  ["CONTENTION", OverloadedError],
  ["UNAVAILABLE", UnavailableError],
  ["INVALID_REQUEST", InvalidRequestError],
  ["UNKNOWN_NAMESPACE", InvalidRequestError],
  ["UNKNOWN_FLEET", InvalidRequestError],
  ["UNKNOWN_REGION", InvalidRequestError],
  ["WORLD_IN_OTHER_FLEET", InvalidRequestError],
  ["BAD_POLICY", InvalidRequestError],
  ["KEY_REUSED", InvalidRequestError],
  ["KEYS_UNAVAILABLE", InvalidRequestError],
  ["OUTCOME_UNKNOWN", OutcomeUnknownError],
  ["SERVER_ENDED", ServerEndedError],
  ["SERVER_SHARED", InvalidRequestError],
  ["MATCH_NOT_FOUND", MatchNotFoundError],
]);
const CODES = { alreadyExists: 6, resourceExhausted: 8, aborted: 10, unimplemented: 12, invalid: 422 };

/** The match did not load before the request's deadline. Nothing is held. */
export class StillLoading extends NoServerError {}

/** The error for any response that has no server. */
export function toError({ status, retryAfter, body }: Response, endpoint: string): AllocatorError {
  const info = Array.isArray(body?.details) ? body.details.find((each) => each?.domain === "stadion.dev") : undefined;
  const { reason, metadata } = info ?? {};
  // An allocator can be set to report "no server" with any status, or as an empty result.
  const message = String(body?.message ?? (status === 200 && body ? NO_SERVER : `unexpected response: HTTP ${status}`));
  const retryAfterMs = /^\d+$/.test(retryAfter ?? "") ? Number(retryAfter) * 1000 : undefined;
  const details = {
    reason,
    endpoint,
    retryAfterMs,
    cluster: metadata?.cluster,
    parameters: metadata?.parameters?.split(","),
  };
  // The cluster that the key is pinned to has responded, and has no server for it.
  // With UNAVAILABLE, it is a silent one that may have the match. The call reports that once its wait is over.
  if (details.cluster && message === NO_SERVER)
    return new NoServerError(message, { ...details, reason: reason === "UNAVAILABLE" ? reason : "NO_SERVER" });
  const isLoading = reason === "MATCH_UNAVAILABLE" && metadata?.state === "Loading";
  const kind = isLoading ? StillLoading : (BY_REASON.get(reason) ?? errorClass(status, body?.code, message));
  return new kind(metadata?.message ?? (reason === "KEY_REUSED" ? KEY_REUSED : message), details);
}

/** Agones and proxies give no reason. */
function errorClass(status: number, code: number | undefined, message: string): typeof AllocatorError {
  if (message === NO_POLICY) return InvalidRequestError;
  if (message === NO_SERVER) return NoServerError;
  if (code === CODES.resourceExhausted && status === 429) return NoServerError;
  if (code === CODES.aborted || status === 429) return OverloadedError;
  if (status === 503 && message.startsWith("too many ")) return OverloadedError;
  if (status === 401 || status === 403) return NotAuthorizedError;
  if (code === CODES.invalid || code === CODES.alreadyExists || code === CODES.unimplemented)
    return InvalidRequestError;
  return status >= 300 && status < 500 && status !== 408 && status !== 499 ? InvalidRequestError : OutcomeUnknownError;
}

/** The fields that an allocation and a match share. */
export function toServer(body: Body, endpoint: string): Omit<Server, keyof Names | "labels" | "annotations"> {
  const address = body.address ?? "";
  const port = body.ports?.[0]?.port ?? 0;
  return {
    name: body.gameServerName ?? "",
    address,
    port,
    hostPort: address && `${address.includes(":") ? `[${address}]` : address}:${port}`,
    ports: Object.fromEntries((body.ports ?? []).map(({ name = "", port = 0 }) => [name, port])),
    addresses: body.addresses ?? [],
    nodeName: body.nodeName ?? "",
    region: body.region ?? "",
    endpoint,
    counters: mapValues(body.counters, (each) =>
      storable({ count: int64(each.count), capacity: int64(each.capacity) }),
    ),
  };
}

type Names = Pick<Server, "namespace" | "fleet" | "matchId" | "world" | "matchUid">;

export function toAllocation(body: Body, endpoint: string, plan: Plan, confirm: Allocation["confirm"]): Allocation {
  const { labels = {}, annotations = {} } = body.metadata ?? {};
  return {
    ...toServer(body, endpoint),
    ...plan.names,
    fleet: labels[FLEET_LABEL] ?? "",
    matchUid: annotations["stadion.dev/match-id"] ?? "",
    labels,
    annotations,
    lists: mapValues(body.lists, (each) => storable({ values: each.values ?? [], capacity: int64(each.capacity) })),
    source: body.source ?? "",
    replayed: body.replayed ?? false,
    loaded: body.loaded ?? false,
    confirm,
  };
}

const int64 = (text: string | undefined): bigint => BigInt(text ?? 0);

/** `JSON.stringify` refuses a `bigint`. The method is on the innermost object, so copies and parts of a result work too. */
const storable = <T extends Record<string, unknown>>(fields: T): T => Object.defineProperty(fields, "toJSON", TO_JSON);

const TO_JSON: PropertyDescriptor = {
  value(this: Record<string, unknown>): Record<string, unknown> {
    return mapValues(this, (value) => (typeof value === "bigint" ? String(value) : value));
  },
};

export const mapValues = <From, To>(
  map: Record<string, From> | undefined,
  convert: (value: From) => To,
): Record<string, To> => Object.fromEntries(Object.entries(map ?? {}).map(([name, value]) => [name, convert(value)]));
