/** `pods/log`. The data comes from an injected `PodLogs`. */
import type { BytesResponse } from "#api/meta/exchange.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { badRequest, isNotFound } from "#api/meta/status.ts";
import { booleanParameter, integerParameter } from "../request/options.ts";
import { asText, metaOf, objectAt, objectsAt } from "../resources/object-fields.ts";

export interface PodLogRequest {
  readonly namespace: string;
  readonly pod: string;
  readonly container?: string;
  /** Streams new output until the container exits or `signal` aborts. */
  readonly follow: boolean;
  readonly tailLines?: number;
  /** The log of the container's run before this one. */
  readonly previous: boolean;
  /** The pod is deleted: read its kept log. */
  readonly ended?: boolean;
  /** Selects the log of this match, in place of a pod's. */
  readonly matchUid?: string;
  readonly sinceSeconds?: number;
  /** Each line begins with the time it was written. */
  readonly timestamps: boolean;
  readonly limitBytes?: number;
  readonly signal?: AbortSignal;
}

/** Opens logs. Rejects with a `StatusError` when there is none. */
export interface PodLogs {
  open(request: PodLogRequest): Promise<AsyncIterable<Uint8Array>>;
}

/** Serves the log of an existing pod. Throws BadRequest if the container is ambiguous or the pod has not started. */
export async function podLog(
  logs: PodLogs,
  pod: JsonObject,
  query: URLSearchParams,
  signal: AbortSignal,
): Promise<BytesResponse> {
  const { name = "", namespace = "" } = metaOf(pod);
  const container = containerOf(pod, query.get("container") || undefined);
  const request: PodLogRequest = { namespace, pod: name, container, ...selectionOf(query), signal };
  assertHasHost(pod);
  const body = await logs.open(request).catch((error: unknown) => {
    // Its node has not seen it yet.
    if (!isNotFound(error) || request.previous || objectAt(pod, "status").phase !== "Pending") throw error;
    throw badRequest(`container "${request.container}" in pod "${name}" is waiting to start: ContainerCreating`);
  });
  return { type: "bytes", status: 200, contentType: "text/plain", body };
}

/** Serves the log that the node kept of a deleted pod. Rejects with NotFound if there is none. */
export async function endedPodLog(
  logs: PodLogs,
  pod: Pick<PodLogRequest, "namespace" | "pod">,
  query: URLSearchParams,
  signal: AbortSignal,
): Promise<BytesResponse> {
  const container = query.get("container") || undefined;
  const matchUid = query.get("matchUid") || undefined;
  const body = await logs.open({ ...pod, container, matchUid, ...selectionOf(query), ended: true, signal });
  return { type: "bytes", status: 200, contentType: "text/plain", body };
}

function selectionOf(query: URLSearchParams): Omit<PodLogRequest, "namespace" | "pod"> {
  return {
    follow: booleanParameter(query, "follow"),
    tailLines: integerParameter(query, "tailLines"),
    previous: booleanParameter(query, "previous"),
    sinceSeconds: integerParameter(query, "sinceSeconds"),
    timestamps: booleanParameter(query, "timestamps"),
    limitBytes: integerParameter(query, "limitBytes"),
  };
}

export function assertHasHost(pod: JsonObject): void {
  if (objectAt(pod, "spec").nodeName) return;
  const conditions = objectsAt(objectAt(pod, "status"), "conditions");
  const { message } = conditions.find(({ reason }) => reason === "Unschedulable") ?? {};
  const why = message === undefined ? "" : `: ${asText(message)}`;
  throw badRequest(`pod ${metaOf(pod).name} does not have a host assigned${why}`);
}

export function containerOf(pod: JsonObject, asked: string | undefined): string | undefined {
  const { name } = metaOf(pod);
  const spec = objectAt(pod, "spec");
  const containers = objectsAt(spec, "containers").map((each) => asText(each.name));
  const initial = objectsAt(spec, "initContainers").map((each) => asText(each.name));
  if (asked !== undefined) {
    if (containers.includes(asked) || initial.includes(asked)) return asked;
    throw badRequest(`container ${asked} is not valid for pod ${name}`);
  }
  if (containers.length === 1) return containers[0];
  const choices = `[${containers.join(" ")}]${initial.length > 0 ? ` or one of the init containers: [${initial.join(" ")}]` : ""}`;
  throw badRequest(`a container name must be specified for pod ${name}, choose one of: ${choices}`);
}
