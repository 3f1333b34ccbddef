import { AllocationError, isOverload } from "#allocation/allocation-error.ts";
import type { Allocate } from "#allocation/allocator.ts";
import { MAX_MISTAKES, type Mistake, misspelled, shown } from "#allocation/protocol/mistakes.ts";
import {
  type CountMistakes,
  dryRunValues,
  fieldValidationOf,
  isDryRun,
  refuseDryRunField,
} from "#allocation/serve/request-options.ts";
import { findUnknown } from "#api/agones/schema/structural-schema.ts";
import { typeError } from "#api/agones/schema/type-error.ts";
import { isRoutine, usesAdditions } from "#api/allocation/additions.ts";
import { withIdempotencyKey } from "#api/allocation/defaults.ts";
import {
  type GameServerAllocation,
  GameServerAllocationSpec,
  GROUP,
  VERSION,
} from "#api/allocation/gameserverallocation.ts";
import { describeCluster } from "#api/allocation/placement.ts";
import { GAMESERVERALLOCATIONS } from "#api/allocation/resources.ts";
import { errorInfoOf } from "#api/allocation/response.ts";
import { INCLUDE_REASON, toCause } from "#api/allocation/status-causes.ts";
import type { ApiGroup } from "#api/meta/admission.ts";
import { parseDuration } from "#api/meta/duration.ts";
import type { ApiRequest, ApiResponse } from "#api/meta/exchange.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { badRequest, type Status, type StatusCause, StatusError, statusError } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import { pageNotFound } from "#net/http/respond.ts";
import { warningHeaders } from "#net/http/warning-headers.ts";
import type { Clock } from "#runtime/clock.ts";
import { allocationOpenApi } from "./allocation-openapi.ts";

const KIND = "GameServerAllocation";
const PLURAL = "gameserverallocations";
const path = new RegExp(`^/apis/${GROUP}/${VERSION}/namespaces/([^/]+)/${PLURAL}/?$`);

interface Options {
  readonly allocate: Allocate;
  readonly countMistakes?: CountMistakes | undefined;
  readonly clock: Clock;
}

/** The group `allocation.agones.dev`: one resource that can be created and is never stored. */
export function allocationGroup(options: Options): ApiGroup {
  return {
    group: GROUP,
    version: VERSION,
    resources: [
      {
        name: PLURAL,
        singularName: "gameserverallocation",
        namespaced: true,
        kind: KIND,
        verbs: ["create"],
        shortNames: ["gsa"],
      },
    ],
    openApi: allocationOpenApi,
    handle: (request) => serve(request, options),
  };
}

async function serve(request: ApiRequest, { allocate, countMistakes, clock }: Options): Promise<ApiResponse> {
  const namespace = decodeURIComponent(path.exec(request.path)?.[1] ?? "");
  if (!namespace) return pageNotFound;
  if (request.method !== "POST") throw statusError("MethodNotAllowed", "Method not supported");

  const allocation = withIdempotencyKey(readAllocation(request, namespace, clock), request.headers["idempotency-key"]);
  const { query, signal } = request;
  const wantsReason = usesAdditions(allocation.spec ?? {}) || query.get(INCLUDE_REASON) === "true";
  try {
    const dryRun = isDryRun(dryRunValues(query));
    const warnings = checkFields(request, countMistakes);
    // API Priority and Fairness always exempts this group.
    const holdsSeat = !request.user.groups.includes("system:masters");
    const response = await allocate(allocation, {
      dryRun,
      holdsSeat,
      signal,
      timeoutMs: timeoutOf(query) || undefined,
    });
    const errorInfo = response.status?.state === "Allocated" ? undefined : errorInfoOf(response.status);
    if (errorInfo && !isRoutine(errorInfo)) warnings.add(errorInfo.metadata?.message ?? errorInfo.reason);
    const { errorInfo: _, ...status } = response.status ?? {};
    const value = { ...response, status: { ...status, ...(wantsReason && errorInfo && { errorInfo }) } };
    const headers = { ...warningHeaders(warnings), ...(errorInfo && { "stadion-reason": errorInfo.reason }) };
    return { type: "json", status: 201, value: value as unknown as JsonObject, headers };
  } catch (error) {
    if (!(error instanceof AllocationError)) throw error;
    throw new StatusError(withDetails(statusOf(error, signal), error, wantsReason));
  }
}

function statusOf(error: AllocationError, caller: AbortSignal): Status {
  if (error.status) return { ...error.status, message: error.message };
  if (isOverload(error) && !error.outcomeUnknown) return statusError("TooManyRequests", error.message).status;
  if (caller.aborted) return statusError("Timeout", "the client disconnected").status;
  return statusError("InternalError", goErrorText(error)).status;
}

/** Adds a cause for the reason, and one for each explained cluster. */
function withDetails(status: Status, error: AllocationError, wantsReason: boolean): Status {
  const { reported, routing } = error;
  // kubectl prints each cause of an invalid request as a field's.
  const hasReason = (wantsReason || !isRoutine(reported)) && reported.reason !== "INVALID_REQUEST";
  const causes: StatusCause[] = [
    ...(status.details?.causes ?? []),
    ...(hasReason ? [toCause(reported)] : []),
    ...(routing.clusters ?? []).map((each) => ({
      reason: each.result,
      message: describeCluster(each),
      field: "status.clusters",
    })),
  ];
  // client-go repeats any error with Retry-After ten times, which suits only an allocator that is busy or stopping.
  const retryAfterSeconds = status.code === 429 || status.code === 503 ? error.retryAfterSeconds : undefined;
  const { retryAfterSeconds: _, ...rest } = status.details ?? {};
  const details = { ...rest, ...(causes.length > 0 && { causes }), ...(retryAfterSeconds && { retryAfterSeconds }) };
  return { ...status, details: Object.keys(details).length > 0 ? details : undefined };
}

/** The `timeout` parameter that Kubernetes clients send, in milliseconds: 0 for none, and undefined if it is malformed. */
function timeoutOf(query: URLSearchParams): number | undefined {
  try {
    return Math.max(0, parseDuration(query.get("timeout") || "0"));
  } catch {
    return undefined;
  }
}

/** Clients match on the text that Agones returns for the errors of other clusters. */
const goErrorText = ({ code, message }: AllocationError): string =>
  code === "Unknown" ? message : `rpc error: code = ${code} desc = ${message}`;

const MANIFEST = { properties: { apiVersion: {}, kind: {}, metadata: {}, spec: {}, status: {} } };

/**
 * Returns the warnings for unknown fields and a malformed deadline. With strict validation, which kubectl asks for, throws
 * BadRequest instead: a misspelled selector would otherwise take a server from any fleet.
 */
function checkFields({ body, query }: ApiRequest, count: CountMistakes | undefined): Set<string> {
  const validation = fieldValidationOf(query.get("fieldValidation"));
  const { spec } = body as JsonObject;
  const unknown = [
    ...findUnknown(MANIFEST, body as JsonObject),
    ...findUnknown(GameServerAllocationSpec as unknown as JsonObject, spec, "spec"),
  ];
  if (unknown.length > 0) refuseDryRunField(body, spec);
  if (validation === "Ignore") return new Set();
  // Clients parse Kubernetes' text, so the suggestions are separate.
  const errors = unknown.map(({ path }) => `unknown field ${JSON.stringify(path)}`);
  const mistakes: Mistake[] = unknown
    .slice(0, MAX_MISTAKES)
    .map(({ path, name, properties }) =>
      misspelled("UnknownField", `${shown(path)} is ignored`, name, Object.keys(properties)),
    );
  const hints = mistakes.flatMap(({ suggestion, message }) => (suggestion ? message : []));
  if (timeoutOf(query) === undefined) {
    const message = `malformed timeout ${shown(query.get("timeout") ?? "")}: it takes a duration such as 2s`;
    errors.push(message);
    mistakes.push({ type: "MalformedDeadline", message });
  }
  count?.(mistakes);
  if (validation === "Warn" || errors.length === 0) return new Set([...errors, ...hints]);
  const causes = mistakes.flatMap(({ suggestion }, at) =>
    suggestion ? { field: unknown[at]?.path, message: `did you mean "${suggestion}"?` } : [],
  );
  throw statusError(
    "BadRequest",
    `${KIND} in version "${VERSION}" cannot be handled as a ${KIND}: strict decoding error: ${errors.join(", ")}`,
    causes.length > 0 ? { causes } : undefined,
  );
}

/** The request as sent, in the path's namespace. Throws BadRequest when it is not one. */
function readAllocation({ body }: ApiRequest, namespace: string, clock: Clock): GameServerAllocation {
  if (body === undefined) throw badRequest(`a ${KIND} is required in the body`);
  if (body instanceof Uint8Array || !isJsonObject(body)) throw badRequest(`the body must be a ${KIND} object`);
  const { kind = KIND, apiVersion = `${GROUP}/${VERSION}` } = body;
  if (kind !== KIND || apiVersion !== `${GROUP}/${VERSION}`)
    throw badRequest(
      `the body must be a ${KIND} of ${GROUP}/${VERSION}, found ${String(kind)} of ${String(apiVersion)}`,
    );
  const metadata = isJsonObject(body.metadata) ? body.metadata : {};
  const error =
    body.spec == null ? undefined : typeError(GameServerAllocationSpec as unknown as JsonObject, body.spec, "spec");
  if (error !== undefined) throw badRequest(`error decoding body: ${error}`);
  const { spec, status: _, ...rest } = body;
  return GAMESERVERALLOCATIONS.decode({
    ...rest,
    apiVersion,
    kind,
    metadata: { ...metadata, namespace, creationTimestamp: timeText(clock.now()) },
    ...(isJsonObject(spec) && { spec }),
  });
}
