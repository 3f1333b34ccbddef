import type { ApiRequest, ApiResponse, JsonResponse } from "#api/meta/exchange.ts";
import { badRequest, type Status, type StatusError, statusError } from "#api/meta/status.ts";
import { statusResponse } from "#net/http/api-listener.ts";
import { warningHeaders } from "#net/http/warning-headers.ts";
import type { Listing } from "../read/list.ts";
import { type Rendering, renderObject } from "../read/render.ts";
import type { Watching } from "../read/watch.ts";
import { representationOf } from "../request/accept.ts";
import type { ResourcePath } from "../request/path.ts";
import type { ResourceRegistry } from "../resources/registry.ts";
import type { ServedResource } from "../resources/served-resource.ts";
import type { PodLogs } from "../subresources/log.ts";
import type { OpenPodStream } from "../subresources/streams.ts";
import type { Requester, Writing, Written } from "../write/context.ts";

/** Dependencies for serving stored resources. */
export interface ServerContext extends Writing, Listing, Watching {
  readonly registry: ResourceRegistry;
  readonly podLogs: PodLogs | undefined;
  readonly openPodStream: OpenPodStream | undefined;
}

/** A request that was matched to a stored resource. */
export interface ResourceRequest {
  readonly request: ApiRequest;
  readonly path: ResourcePath;
  readonly resource: ServedResource;
  /** Warnings to send with the response, even if it is an error. */
  readonly warnings: Set<string>;
}

export const requesterOf = ({ request, warnings }: ResourceRequest): Requester => ({
  user: request.user,
  manager: request.query.get("fieldManager") || request.headers["user-agent"]?.split("/", 1)[0],
  warnings,
});

const verbs: Readonly<Record<string, string>> = { POST: "create", PUT: "update", PATCH: "patch", DELETE: "delete" };

/** The message differs between custom and built-in resources. */
export function methodNotAllowed(target?: ResourceRequest): StatusError {
  if (!target?.resource.definition.custom)
    return statusError("MethodNotAllowed", "the server does not allow this method on the requested resource", {});
  const { group, plural } = target.resource.definition;
  const verb = verbs[target.request.method] ?? "";
  return statusError("MethodNotAllowed", `${verb} is not supported on resources of kind "${plural}.${group}"`, {
    group,
    kind: plural,
  });
}

export const pathNotFound = () => statusError("NotFound", "the server could not find the requested resource", {});

const includes = ["Metadata", "Object", "None"] as const;

/** The requested response format. Throws NotAcceptable or BadRequest. */
export function renderingOf(request: ApiRequest, now: number): Rendering {
  const include = request.query.get("includeObject") || "Metadata";
  const includeObject = includes.find((each) => each === include);
  if (!includeObject)
    throw badRequest(
      `Unable to convert to Table as requested: includeObject: Invalid value: ${JSON.stringify(include)}: must be 'Metadata', 'Object', 'None', or empty`,
    );
  return { representation: representationOf(request.headers.accept), includeObject, now };
}

/** The response to a write. */
export function writeResponse(
  resource: ServedResource,
  written: Written,
  rendering: Rendering,
  warnings: ReadonlySet<string>,
): ApiResponse {
  return renderObject(resource, written, rendering, written.created ? 201 : 200, warningHeaders(warnings));
}

/** A Status response with its warnings. */
export const statusWithWarnings = (status: Status, warnings?: ReadonlySet<string>): JsonResponse =>
  statusResponse(status, warnings && warningHeaders(warnings));
