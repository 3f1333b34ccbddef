/** Stand-ins for what GKE and AKS are reported to do to the chart's objects. Neither was compared with the real service. */
import { expect } from "vitest";
import { retry } from "../pod-cluster/commands.ts";

/** Runs kubectl as an administrator, with `input` as its standard input. */
export type Kubectl = (args: readonly string[], input?: string) => Promise<string>;

/** Makes kube-apiserver report a version like GKE's. */
export const gkeVersionFlag = (version: string): string => `--version=v${version}-gke.1000`;

/** One of the API groups that GKE serves. */
export const GKE_API_GROUP = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "managedcertificates.networking.gke.io" },
  spec: {
    group: "networking.gke.io",
    scope: "Namespaced",
    names: { kind: "ManagedCertificate", plural: "managedcertificates" },
    versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
  },
};

const FLOW_CONTROL = "flowcontrol.apiserver.k8s.io";
const metadata = { name: "flowcontrol-guardrails", labels: { app: "agones" } };
const GUARDRAILS = [
  {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingAdmissionPolicy",
    metadata,
    spec: {
      matchConstraints: {
        resourceRules: [
          {
            apiGroups: [FLOW_CONTROL],
            apiVersions: ["*"],
            operations: ["CREATE", "UPDATE"],
            resources: ["flowschemas", "prioritylevelconfigurations"],
          },
        ],
      },
      matchConditions: [{ name: "users", expression: "request.userInfo.username != 'system:apiserver'" }],
      validations: [
        {
          expression:
            "object.kind != 'FlowSchema' || object.spec.priorityLevelConfiguration.name in ['workload-high', 'workload-low', 'leader-election']",
          message: "can't recognize the priority level configuration",
        },
        {
          expression: "object.kind == 'FlowSchema' || object.spec.limited.nominalConcurrencyShares <= 30",
          message: "requested shares exceed available shares",
        },
      ],
    },
  },
  {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingAdmissionPolicyBinding",
    metadata,
    spec: { policyName: metadata.name, validationActions: ["Deny"] },
  },
];

export const applyObjects = (kubectl: Kubectl, ...items: readonly object[]): Promise<string> =>
  kubectl(["apply", "--filename", "-"], JSON.stringify({ apiVersion: "v1", kind: "List", items }));

/** Refuses a FlowSchema for a level that is not built in, and a level of more than 30 shares, as GKE's webhook does. */
export async function addGkeGuardrails(kubectl: Kubectl): Promise<void> {
  await applyObjects(kubectl, ...GUARDRAILS);
  const level = JSON.stringify({
    apiVersion: `${FLOW_CONTROL}/v1`,
    kind: "PriorityLevelConfiguration",
    metadata: { name: "large" },
    spec: { type: "Limited", limited: { nominalConcurrencyShares: 31, limitResponse: { type: "Reject" } } },
  });
  await retry(() =>
    expect(kubectl(["create", "--dry-run=server", "--filename", "-"], level)).rejects.toThrow(/exceed available/),
  );
}

const AKS_TERMS = [
  { key: "control-plane", operator: "NotIn", values: ["true"] },
  { key: "kubernetes.azure.com/managedby", operator: "NotIn", values: ["aks"] },
];

/** One pass of AKS's admissions enforcer, which adds its terms to every webhook's namespaceSelector and so takes over that field. */
export async function runAksEnforcer(kubectl: Kubectl): Promise<void> {
  const kinds = "mutatingwebhookconfigurations,validatingwebhookconfigurations";
  const list = JSON.parse(await kubectl(["get", kinds, "--output=json"]));
  for (const { webhooks } of list.items)
    for (const { namespaceSelector } of webhooks) {
      const terms: { key: string }[] = namespaceSelector.matchExpressions ?? [];
      namespaceSelector.matchExpressions = [
        ...terms,
        ...AKS_TERMS.filter(({ key }) => !terms.some((term) => term.key === key)),
      ];
    }
  await kubectl(["replace", "--field-manager=admissionsenforcer", "--filename", "-"], JSON.stringify(list));
}
