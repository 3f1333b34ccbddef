/** Builds the objects that register Stadion's webhooks and API groups with a Kubernetes API server. */
import type { AdmissionPlugin, AdmissionRule, AdmissionStep, ApiGroup } from "#api/meta/admission.ts";
import type { JsonObject } from "#api/meta/json.ts";

export interface ServiceReference {
  readonly namespace: string;
  readonly name: string;
  /** 443 by default. */
  readonly port?: number;
}

/** The webhook target: a Service in the cluster, or any base URL. */
export type WebhookAddress = { readonly service: ServiceReference } | { readonly url: string };

interface Trusted {
  /** The PEM of the CA that signed the serving certificate. Omit it if something else injects it. */
  readonly authority?: string;
}

const REGISTRATION = "admissionregistration.k8s.io/v1";

/** Matches Pods with Agones' port label. Webhooks run in name order, so this one runs last. */
const PODS = { configuration: "zzz-agones-mutation-webhook", selector: { "agones.dev/port": "autopilot-passthrough" } };

/**
 * One validating and one mutating configuration, plus one for Pods if they are mutated. Writes fail while the webhooks
 * are unreachable.
 */
export function webhookConfigurations(
  plugin: AdmissionPlugin,
  address: WebhookAddress,
  trusted: Trusted = {},
): readonly JsonObject[] {
  const { name, mutate, validate } = plugin;
  const forPods = ({ group, resource }: AdmissionRule) => group === "" && resource === "pods";
  const main = mutate?.rules.filter((rule) => !forPods(rule)) ?? [];
  const pods = mutate?.rules.filter(forPods) ?? [];
  const configuration = (kind: string, metadataName: string, webhook: JsonObject): JsonObject => ({
    apiVersion: REGISTRATION,
    kind,
    metadata: { name: metadataName },
    webhooks: [webhook],
  });
  const webhook = (step: AdmissionStep, path: string, rules: readonly AdmissionRule[]): JsonObject => ({
    name: step.webhook ?? name,
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
    failurePolicy: "Fail",
    rules: webhookRules(rules),
    ...matchConditions(rules),
    clientConfig: { ...clientAddress(address, path), ...bundle(trusted) },
  });
  return [
    ...(validate
      ? [
          configuration(
            "ValidatingWebhookConfiguration",
            "agones-validation-webhook",
            webhook(validate, "/validate", validate.rules),
          ),
        ]
      : []),
    ...(mutate && main.length > 0
      ? [configuration("MutatingWebhookConfiguration", "agones-mutation-webhook", webhook(mutate, "/mutate", main))]
      : []),
    ...(mutate && pods.length > 0
      ? [
          configuration("MutatingWebhookConfiguration", PODS.configuration, {
            ...webhook(mutate, "/mutate", pods),
            objectSelector: { matchLabels: PODS.selector },
          }),
        ]
      : []),
  ];
}

/** The APIService that routes a group's requests to a Service. */
export function apiService(
  { group, version }: Pick<ApiGroup, "group" | "version">,
  service: ServiceReference,
  trusted: Trusted = {},
): JsonObject {
  return {
    apiVersion: "apiregistration.k8s.io/v1",
    kind: "APIService",
    metadata: { name: `${version}.${group}` },
    spec: {
      group,
      version,
      groupPriorityMinimum: 1000,
      versionPriority: 15,
      service: { ...service },
      ...bundle(trusted),
    },
  };
}

/** Resources of one group with the same operations share a rule. */
function webhookRules(rules: readonly AdmissionRule[]): JsonObject[] {
  const byScope = Map.groupBy(rules, ({ group, operations }) => JSON.stringify([group, operations]));
  return [...byScope.values()].flatMap(([first, ...others]) =>
    first
      ? [
          {
            apiGroups: [first.group],
            apiVersions: ["v1"],
            resources: [first, ...others].map(({ resource, subresource }) =>
              subresource ? `${resource}/${subresource}` : resource,
            ),
            operations: [...first.operations],
          },
        ]
      : [],
  );
}

/** A webhook's conditions apply to all of its rules. One expression holds them all, because each has a fixed cost. */
function matchConditions(rules: readonly AdmissionRule[]): JsonObject {
  const cases = rules.flatMap(({ resource, subresource = "", condition }) =>
    condition
      ? `request.resource.resource == '${resource}' && request.?subResource.orValue('') == '${subresource}' ? ${condition.expression}`
      : [],
  );
  const expression = ["request.operation != 'UPDATE' ? true", ...cases, "true"].join(" :\n");
  return cases.length > 0 ? { matchConditions: [{ name: "stadion-fields", expression }] } : {};
}

const clientAddress = (address: WebhookAddress, path: string): JsonObject =>
  "url" in address ? { url: `${address.url}${path}` } : { service: { ...address.service, path } };

const bundle = ({ authority }: Trusted): JsonObject =>
  authority === undefined ? {} : { caBundle: Buffer.from(authority).toString("base64") };
