/** The expected webhook and APIService registrations for the Service `games-system/agones-controller-service`. */
import type { ContractCase, Members } from "#api/meta/testing/contract-case.ts";

interface RegistrationCase extends ContractCase {
  /** Name of the object. */
  readonly object: string;
  readonly shows: Members;
}

const agones = { apiGroups: ["agones.dev"], apiVersions: ["v1"] };
const autoscalers = {
  apiGroups: ["autoscaling.agones.dev"],
  apiVersions: ["v1"],
  resources: ["fleetautoscalers"],
  operations: ["CREATE", "UPDATE"],
};
const servers = { ...agones, resources: ["gameservers"], operations: ["CREATE"] };
const sets = { ...agones, resources: ["gameserversets", "fleets"], operations: ["CREATE", "UPDATE"] };
const at = (path: string) => ({ namespace: "games-system", name: "agones-controller-service", path });
const strict: Members = {
  "webhooks.length": 1,
  "webhooks.0.failurePolicy": "Fail",
  "webhooks.0.sideEffects": "None",
  "webhooks.0.admissionReviewVersions": ["v1"],
};

export const registrations: readonly RegistrationCase[] = [
  {
    name: "validates GameServers on create, and other kinds on create and update",
    object: "agones-validation-webhook",
    shows: {
      kind: "ValidatingWebhookConfiguration",
      ...strict,
      "webhooks.0.name": "validations.agones.dev",
      "webhooks.0.clientConfig.service": at("/validate"),
      "webhooks.0.rules": [servers, sets, autoscalers],
      "webhooks.0.objectSelector": undefined,
    },
  },
  {
    name: "mutates each kind on create and update, and its status",
    object: "agones-mutation-webhook",
    shows: {
      kind: "MutatingWebhookConfiguration",
      ...strict,
      "webhooks.0.name": "mutations.agones.dev",
      "webhooks.0.clientConfig.service": at("/mutate"),
      "webhooks.0.rules": [
        servers,
        sets,
        autoscalers,
        { ...servers, resources: ["gameservers", "gameserversets/status", "fleets/status"], operations: ["UPDATE"] },
        { ...autoscalers, resources: ["fleetautoscalers/status"], operations: ["UPDATE"] },
      ],
    },
  },
  {
    name: "mutates labelled Pods in a configuration whose name sorts last",
    object: "zzz-agones-mutation-webhook",
    shows: {
      kind: "MutatingWebhookConfiguration",
      ...strict,
      "webhooks.0.name": "mutations.agones.dev",
      "webhooks.0.clientConfig.service": at("/mutate"),
      "webhooks.0.rules": [{ apiGroups: [""], apiVersions: ["v1"], resources: ["pods"], operations: ["CREATE"] }],
      "webhooks.0.objectSelector": { matchLabels: { "agones.dev/port": "autopilot-passthrough" } },
    },
  },
  {
    name: "registers the allocation API group",
    object: "v1.allocation.agones.dev",
    shows: {
      apiVersion: "apiregistration.k8s.io/v1",
      kind: "APIService",
      "spec.group": "allocation.agones.dev",
      "spec.version": "v1",
      "spec.groupPriorityMinimum": 1000,
      "spec.versionPriority": 15,
      "spec.service": { namespace: "games-system", name: "agones-controller-service" },
    },
  },
];
