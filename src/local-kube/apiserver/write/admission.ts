/** Runs the configured admission plugins. */
import {
  type AdmissionOperation,
  type AdmissionPlugin,
  type AdmissionRequest,
  type AdmissionResponse,
  type AdmissionStep,
  hasRuleFor,
} from "#api/meta/admission.ts";
import type { UserInfo } from "#api/meta/exchange.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { applyJsonPatch } from "#api/meta/patch/json-patch.ts";
import { type Status, StatusError, statusError } from "#api/meta/status.ts";
import type { ServedResource } from "../resources/served-resource.ts";
import { andThen, type MaybePromise } from "./transact.ts";

/** One write on its way through admission; `object` is null for a deletion, `old` for a creation. */
export interface AdmissionSubject {
  readonly resource: ServedResource;
  readonly subresource?: "status";
  readonly operation: AdmissionOperation;
  readonly namespace?: string;
  readonly name?: string;
  readonly object: JsonObject | null;
  readonly old: JsonObject | null;
  readonly user: UserInfo;
  readonly dryRun: boolean;
  readonly fieldManager?: string;
  /** Collects the plugins' warnings for the client. */
  readonly warnings: Set<string>;
}

interface Step extends AdmissionStep {
  readonly name: string;
}

/** Runs plugins in name order. Both methods return synchronously if all matching plugins do. */
export class AdmissionChain {
  readonly #mutate: readonly Step[];
  readonly #validate: readonly Step[];
  readonly #uid: () => string;

  constructor(plugins: readonly AdmissionPlugin[], uid: () => string) {
    const sorted = plugins.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    this.#mutate = sorted.flatMap(({ name, mutate }) => (mutate ? [{ name, ...mutate }] : []));
    this.#validate = sorted.flatMap(({ name, validate }) => (validate ? [{ name, ...validate }] : []));
    this.#uid = uid;
  }

  /**
   * Returns the patched object, or the same reference if no plugin changed it. Throws if a plugin denies the request.
   */
  mutate(subject: AdmissionSubject): MaybePromise<JsonObject> {
    const start = subject.object as MaybePromise<JsonObject>;
    return stepsFor(this.#mutate, subject).reduce(
      (previous, step) =>
        andThen(previous, (object) =>
          andThen(this.#ask(step, { ...subject, object }), ({ patch }) =>
            patch && patch.length > 0 ? (applyJsonPatch(object, patch) as JsonObject) : object,
          ),
        ),
      start,
    );
  }

  /** Throws the error of the first plugin that denies the request. */
  validate(subject: AdmissionSubject): MaybePromise<void> {
    return stepsFor(this.#validate, subject).reduce<MaybePromise<void>>(
      (previous, step) => andThen(previous, () => andThen(this.#ask(step, subject), () => undefined)),
      undefined,
    );
  }

  #ask(step: Step, subject: AdmissionSubject): MaybePromise<AdmissionResponse> {
    return andThen(step.admit(this.#request(subject)), (response) => {
      for (const warning of response.warnings ?? []) subject.warnings.add(warning);
      if (!response.allowed) throw denial(step.webhook ?? step.name, response.status);
      return response;
    });
  }

  #request(subject: AdmissionSubject): AdmissionRequest {
    const { group, version, kind } = subject.resource.definition;
    return {
      uid: this.#uid(),
      kind: { group, version, kind },
      ...writeOf(subject),
      name: subject.name,
      namespace: subject.namespace,
      userInfo: subject.user,
      dryRun: subject.dryRun,
      options: { fieldManager: subject.fieldManager },
    };
  }
}

function stepsFor(steps: readonly Step[], subject: AdmissionSubject): readonly Step[] {
  const write = writeOf(subject);
  return steps.filter((step) => hasRuleFor(step, write));
}

function writeOf({ resource, subresource, operation, object, old }: AdmissionSubject) {
  const { group, version, plural } = resource.definition;
  return {
    resource: { group, version, resource: plural },
    subResource: subresource,
    operation,
    object,
    oldObject: old,
  };
}

/**
 * Formats a denial as Kubernetes does for a webhook: the plugin's status, forced to a failure, with a prefixed message.
 */
function denial(plugin: string, status: Status | undefined): StatusError {
  const denied = `admission webhook ${JSON.stringify(plugin)} denied the request`;
  if (!status) return statusError("BadRequest", `${denied} without explanation`);
  const why = status.message || status.reason;
  return new StatusError({
    ...status,
    status: "Failure",
    message: why ? `${denied}: ${why}` : `${denied} without explanation`,
    code: Math.max(status.code || 0, 400),
  });
}
