/** Interfaces for admission plugins and API groups. Higher layers implement them, and the programs wire them in. */
import type { ApiRequest, ApiResponse, UserInfo } from "./exchange.ts";
import type { JsonObject } from "./json.ts";
import type { JsonPatchOperation } from "./patch/json-patch.ts";
import type { Status } from "./status.ts";

export type AdmissionOperation = "CREATE" | "UPDATE" | "DELETE" | "CONNECT";

/** The `request` of an AdmissionReview (admission.k8s.io/v1), the fields that are used. */
export interface AdmissionRequest {
  readonly uid: string;
  readonly kind: { readonly group: string; readonly version: string; readonly kind: string };
  readonly resource: { readonly group: string; readonly version: string; readonly resource: string };
  readonly subResource?: string;
  readonly name?: string;
  readonly namespace?: string;
  readonly operation: AdmissionOperation;
  readonly userInfo: UserInfo;
  readonly object: JsonObject | null;
  readonly oldObject: JsonObject | null;
  readonly dryRun?: boolean;
  /** `fieldManager` is set only if the client named one. */
  readonly options?: { readonly fieldManager?: string } | null;
}

/** The `response` of an AdmissionReview; `patch` is applied before schema validation. */
export interface AdmissionResponse {
  readonly allowed: boolean;
  readonly status?: Status;
  readonly patch?: readonly JsonPatchOperation[];
  readonly warnings?: readonly string[];
}

export type Admit = (request: AdmissionRequest) => AdmissionResponse | Promise<AdmissionResponse>;

/** Which writes a plugin sees. */
export interface AdmissionRule {
  readonly group: string;
  /** Plural name. */
  readonly resource: string;
  /** Default: the main resource. Only a mutating step can have one. */
  readonly subresource?: "status";
  readonly operations: readonly AdmissionOperation[];
  readonly condition?: UpdateCondition;
}

/** Limits a rule for updates. Kubernetes evaluates `expression`, in CEL, and the local API server calls `holds`. */
interface UpdateCondition {
  readonly expression: string;
  readonly holds: (object: JsonObject, old: JsonObject) => boolean;
}

type Write = Pick<AdmissionRequest, "resource" | "subResource" | "operation" | "object" | "oldObject">;

export const hasRuleFor = ({ rules }: AdmissionStep, write: Write): boolean =>
  rules.some(
    ({ group, resource, subresource, operations, condition }) =>
      group === write.resource.group &&
      resource === write.resource.resource &&
      subresource === (write.subResource || undefined) &&
      operations.includes(write.operation) &&
      (!condition || condition.holds(write.object ?? {}, write.oldObject ?? {})),
  );

/** The mutating or validating step of a plugin. */
export interface AdmissionStep {
  /** The webhook name used in errors and for registration with Kubernetes. Defaults to the plugin's name. */
  readonly webhook?: string;
  readonly rules: readonly AdmissionRule[];
  readonly admit: Admit;
}

/**
 * An admission plugin. Order of a write: prune and schema defaults, `mutate` of all plugins by name, defaults again,
 * schema validation, `validate` of all plugins, commit.
 */
export interface AdmissionPlugin {
  readonly name: string;
  readonly mutate?: AdmissionStep;
  readonly validate?: AdmissionStep;
}

/** One resource in a discovery document (`APIResource` of meta/v1). */
export interface DiscoveredResource {
  readonly name: string;
  readonly singularName: string;
  readonly namespaced: boolean;
  readonly kind: string;
  readonly verbs: readonly string[];
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
}

/** An API group served by a handler of ours rather than by the store: discovery, OpenAPI and requests. */
export interface ApiGroup {
  readonly group: string;
  readonly version: string;
  readonly resources: readonly DiscoveredResource[];
  /** The group's OpenAPI v3 document (`/openapi/v3/apis/GROUP/VERSION`). */
  openApi(): JsonObject;
  /** Handles every request below `/apis/GROUP/VERSION/` except discovery. */
  handle(request: ApiRequest): Promise<ApiResponse>;
}
