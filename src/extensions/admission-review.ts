/** Adapts admission plugins to AdmissionReview (admission.k8s.io/v1). */
import {
  type AdmissionPlugin,
  type AdmissionRequest,
  type AdmissionResponse,
  type Admit,
  hasRuleFor,
} from "#api/meta/admission.ts";
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { messageOf } from "#runtime/describe-error.ts";

const API_VERSION = "admission.k8s.io/v1";
const KIND = "AdmissionReview";

/**
 * Passes a review to the plugin that has a rule for its resource, and allows the request if none has. If the plugin
 * throws, the request is denied with an internal error. Throws InternalError if the body is not a v1 AdmissionReview
 * with a request.
 */
export async function handleReview(
  plugins: readonly AdmissionPlugin[],
  step: "mutate" | "validate",
  body: JsonValue | undefined,
): Promise<JsonObject> {
  const request = requestOf(body);
  const admit = plugins.flatMap(({ [step]: found }) => found ?? []).find((each) => hasRuleFor(each, request))?.admit;
  return {
    apiVersion: API_VERSION,
    kind: KIND,
    response: responseOf(request, admit ? await attempt(admit, request) : { allowed: true }),
  };
}

async function attempt(admit: Admit, request: AdmissionRequest): Promise<AdmissionResponse> {
  try {
    return await admit(request);
  } catch (error) {
    const message = messageOf(error);
    const { group, kind } = request.kind;
    const causes = [{ reason: "InternalError", message }];
    const details = { ...(request.name && { name: request.name }), group, kind, causes };
    return { allowed: false, status: statusError("InternalError", message, details).status };
  }
}

function responseOf({ uid }: AdmissionRequest, response: AdmissionResponse): JsonObject {
  const { allowed, status, patch = [], warnings = [] } = response;
  return {
    uid,
    allowed,
    ...(status && { status: status as unknown as JsonObject }),
    ...(patch.length > 0 && {
      patchType: "JSONPatch",
      patch: Buffer.from(stringifyJson(patch as unknown as JsonValue)).toString("base64"),
    }),
    ...(warnings.length > 0 && { warnings: [...warnings] }),
  };
}

function requestOf(body: JsonValue | undefined): AdmissionRequest {
  if (!isJsonObject(body)) throw noReview("the body is not an object");
  if (body.kind !== KIND || body.apiVersion !== API_VERSION)
    throw noReview(`the body is ${String(body.kind)} of ${String(body.apiVersion)}`);
  const { request } = body;
  if (!isJsonObject(request)) throw noReview("request is missing");
  const { uid, kind, resource, operation, object = null, oldObject = null } = request;
  if (typeof uid !== "string") throw noReview("request.uid is missing");
  if (!isJsonObject(kind)) throw noReview("request.kind is missing");
  if (!isJsonObject(resource)) throw noReview("request.resource is missing");
  if (typeof operation !== "string") throw noReview("request.operation is missing");
  if (object !== null && !isJsonObject(object)) throw noReview("request.object is not an object");
  if (oldObject !== null && !isJsonObject(oldObject)) throw noReview("request.oldObject is not an object");
  return { ...(request as unknown as AdmissionRequest), object, oldObject };
}

const noReview = (why: string) => statusError("InternalError", `expected an ${KIND} of ${API_VERSION}: ${why}`);
