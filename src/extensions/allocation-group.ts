import { AllocationError, isOverload } from "#allocation/allocation-error.ts";
import type { Allocate } from "#allocation/allocator.ts";
import { unknownMembers } from "#api/agones/schema/structural-schema.ts";
import { typeError } from "#api/agones/schema/type-error.ts";
import { withIdempotencyKey } from "#api/allocation/defaults.ts";
import {
  type GameServerAllocation,
  GameServerAllocationSpec,
  GROUP,
  VERSION,
} from "#api/allocation/gameserverallocation.ts";
import { describeCluster, type Routing } from "#api/allocation/placement.ts";
import { GAMESERVERALLOCATIONS } from "#api/allocation/resources.ts";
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

/** The group `allocation.agones.dev`: one resource that can be created and is never stored. */
export function allocationGroup({ allocate, clock }: { readonly allocate: Allocate; readonly clock: Clock }): ApiGroup {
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
    handle: (request) => serve(request, allocate, clock),
  };
}

async function serve(request: ApiRequest, allocate: Allocate, clock: Clock): Promise<ApiResponse> {
  const namespace = decodeURIComponent(path.exec(request.path)?.[1] ?? "");
  if (!namespace) return pageNotFound;
  if (request.method !== "POST") throw statusError("MethodNotAllowed", "Method not supported");

  const allocation = withIdempotencyKey(readAllocation(request, namespace, clock), request.headers["idempotency-key"]);
  const headers = warningHeaders(unknownFields(request));
  try {
    const dryRun = request.query.getAll("dryRun").includes("All");
    // API Priority and Fairness always exempts this group.
    const holdsSeat = !request.user.groups.includes("system:masters");
    const options = { dryRun, holdsSeat, signal: request.signal, timeoutMs: timeoutOf(request) };
    const response = await allocate(allocation, options);
    return { type: "json", status: 201, value: response as unknown as JsonObject, ...(headers && { headers }) };
  } catch (error) {
    if (!(error instanceof AllocationError)) throw error;
    throw new StatusError(withRouting(statusOf(error, request.signal), error.routing));
  }
}

function statusOf(error: AllocationError, caller: AbortSignal): Status {
  if (error.status) return { ...error.status, message: error.message };
  if (isOverload(error) && !error.outcomeUnknown)
    return statusError("TooManyRequests", error.message, { retryAfterSeconds: 1 }).status;
  if (caller.aborted) return statusError("Timeout", "the client disconnected").status;
  return statusError("InternalError", goErrorText(error)).status;
}

/** Adds a cause for a key that is stuck in a cluster, and one for each explained cluster. */
function withRouting(status: Status, { pinnedCluster, clusters = [] }: Routing): Status {
  const causes: StatusCause[] = clusters.map((each) => ({
    reason: each.result,
    message: describeCluster(each),
    field: "status.clusters",
  }));
  if (pinnedCluster !== undefined)
    causes.unshift({ reason: "OutcomeUnknown", message: pinnedCluster, field: "status.pinnedCluster" });
  if (causes.length === 0) return status;
  return { ...status, details: { ...status.details, causes: [...(status.details?.causes ?? []), ...causes] } };
}

/** The `timeout` parameter that Kubernetes clients send. The API server has already refused an invalid one. */
function timeoutOf({ query }: ApiRequest): number | undefined {
  try {
    const timeoutMs = parseDuration(query.get("timeout") ?? "0");
    return timeoutMs > 0 ? timeoutMs : undefined;
  } catch {
    return undefined;
  }
}

/** Clients match on the text that Agones returns for the errors of other clusters. */
const goErrorText = ({ code, message }: AllocationError): string =>
  code === "Unknown" ? message : `rpc error: code = ${code} desc = ${message}`;

const MEMBERS: readonly string[] = ["apiVersion", "kind", "metadata", "spec", "status"];

/**
 * Returns a warning for each unknown field. With strict validation, which kubectl asks for, throws BadRequest instead:
 * a misspelled selector would otherwise take a server from any fleet.
 */
function unknownFields({ body, query }: ApiRequest): ReadonlySet<string> {
  const validation = query.get("fieldValidation");
  if (validation === "Ignore" || body instanceof Uint8Array || !isJsonObject(body)) return new Set();
  const paths = [
    ...Object.keys(body).filter((name) => !MEMBERS.includes(name)),
    ...unknownMembers(GameServerAllocationSpec as unknown as JsonObject, body.spec, "spec"),
  ];
  const errors = paths.map((path) => `unknown field ${JSON.stringify(path)}`);
  if (validation === "Strict" && errors.length > 0)
    throw badRequest(
      `${KIND} in version "${VERSION}" cannot be handled as a ${KIND}: strict decoding error: ${errors.join(", ")}`,
    );
  return new Set(errors);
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
