/**
 * A stand-in for the Agones chart, for migration tests. It has Agones' object names, selectors, Secret layout, roles and
 * update strategies, and shares no template with our chart. It is not Agones: its Pods run our programs under other image names.
 */
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { featureGates } from "#api/agones/feature-gates.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import { agonesAdmission } from "#extensions/admission.ts";
import { apiService, webhookConfigurations } from "#extensions/testing/registration.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { createCertificate } from "#net/tls/x509.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { buildImages } from "../../../tools/images/images.ts";
import { SYSTEM } from "./cluster.ts";
import type { Sandbox } from "./sandbox.ts";
import { loadImages } from "./start.ts";

const REGISTRY = "localhost/stand-in";
const VERSION = "1.57.0";
const RBAC = "rbac.authorization.k8s.io";
const WEBHOOK_SECRET = "{{ .Release.Name }}{{ if not (contains `agones` .Release.Name) }}-agones{{ end }}-cert";
const WEBHOOK_SERVICE = { name: "agones-controller-service", namespace: SYSTEM };
const LABELS = { app: "agones", release: "{{ .Release.Name }}", heritage: "Helm" };

type Strings = Readonly<Record<string, string>>;

const CONTROLLERS = "int .Values.agones.controller.replicas";

const standInImage = (name: string): string => `${REGISTRY}/stadion-${name}:{{ .Chart.Version }}`;

/** Loads the stand-in's images and returns the folder of its chart. Before 1.56, its game Pods have no native sidecar. */
export async function prepareStandIn(sandbox: Sandbox, version: string = VERSION): Promise<string> {
  await loadImages(sandbox, await buildImages(REGISTRY, version));
  return writeStandInChart(sandbox.path("agones-"), version);
}

/** Writes the chart to a new folder whose path starts with `prefix`, and returns the folder. */
export async function writeStandInChart(prefix: string, version: string = VERSION): Promise<string> {
  const objects = [
    ...buildCustomResourceDefinitions().filter(({ spec }) => spec.group.endsWith("agones.dev")),
    ...permissions(),
    ...(await certificates()),
    ...workloads(),
  ] as { metadata: object }[];
  const documents = objects.map((object) =>
    stringify(
      { ...object, metadata: { ...object.metadata, labels: LABELS } },
      { aliasDuplicateObjects: false, lineWidth: 0 },
    ),
  );
  const chart = mkdtempSync(prefix);
  mkdirSync(join(chart, "templates"));
  writeFileSync(join(chart, "Chart.yaml"), stringify({ apiVersion: "v1", name: "agones", version }));
  // Both charts have these values, which `--reuse-values` would carry over.
  const { agones } = parse(readFileSync(join(CHART, "values.yaml"), "utf8"), { merge: true });
  const values = { agones: { ...agones, controller: { ...agones.controller, replicas: 1 } } };
  writeFileSync(join(chart, "values.yaml"), JSON.stringify(values));
  writeFileSync(
    join(chart, "templates", "all.yaml"),
    documents.join("---\n").replace("$CONTROLLERS", `{{ ${CONTROLLERS} }}`),
  );
  return chart;
}

const roleLabel = (role: string): Strings => ({
  [`${role === "allocator" ? "multicluster." : ""}agones.dev/role`]: role,
});

function deployment(
  role: string,
  ports: Readonly<Record<string, number>>,
  env: Strings,
  secrets: readonly (readonly [name: string, secretName: string, mountPath: string])[],
): object {
  const labels = { ...LABELS, ...roleLabel(role) };
  const container = {
    name: `agones-${role}`,
    image: standInImage(role),
    ports: Object.entries(ports).map(([name, containerPort]) => ({ name, containerPort })),
    env: Object.entries({ ...env, CLOUD_PRODUCT: "generic" }).map(([name, value]) => ({ name, value })),
    volumeMounts: secrets.map(([name, , mountPath]) => ({ name, mountPath, readOnly: true })),
  };
  const spec = {
    ...(role !== "ping" && { serviceAccountName: role === "allocator" ? "agones-allocator" : "agones-controller" }),
    containers: [container],
    volumes: secrets.map(([name, secretName]) => ({ name, secret: { secretName } })),
  };
  const strategy = role === "controller" || role === "extensions" ? { type: "Recreate" } : undefined;
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: container.name, namespace: SYSTEM },
    spec: {
      replicas: role === "controller" ? "$CONTROLLERS" : 1,
      strategy,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec },
    },
  };
}

function workloads(): object[] {
  const service = (name: string, role: string, port: object): object => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name, namespace: SYSTEM },
    spec: { selector: roleLabel(role), ports: [port] },
  });
  const ports = { webhooks: 8081, http: 8080 };
  const certs = [["certs", WEBHOOK_SECRET, "/certs"]] as const;
  return [
    deployment(
      "controller",
      ports,
      {
        MIN_PORT: "7000",
        MAX_PORT: "8000",
        SIDECAR_IMAGE: standInImage("sdk"),
        POD_NAMESPACE: SYSTEM,
        LEADER_ELECTION: `{{ gt (${CONTROLLERS}) 1 }}`,
        FEATURE_GATES: "{{ if semverCompare `<1.56` .Chart.Version }}SidecarContainers=false{{ end }}",
      },
      certs,
    ),
    deployment("extensions", ports, {}, certs),
    deployment("allocator", { https: 8443, http: 8080 }, { HTTP_PORT: "8443", GRPC_PORT: "8443" }, [
      ["tls", "allocator-tls", "/home/allocator/tls"],
      ["client-ca", "allocator-client-ca", "/home/allocator/client-ca"],
    ]),
    deployment("ping", {}, {}, []),
    service(WEBHOOK_SERVICE.name, "extensions", { name: "webhooks", port: 443, targetPort: "webhooks" }),
    service("agones-allocator", "allocator", { name: "https", port: 443, targetPort: 8443 }),
    {
      apiVersion: "policy/v1",
      kind: "PodDisruptionBudget",
      metadata: { name: "agones-extensions-pdb", namespace: SYSTEM },
      spec: { minAvailable: 1, selector: { matchLabels: roleLabel("extensions") } },
    },
    { apiVersion: "scheduling.k8s.io/v1", kind: "PriorityClass", metadata: { name: SYSTEM }, value: 1_000_000 },
  ];
}

/** As in Agones, the webhook's Secret holds no CA, no CA key is stored, and the client certificate is self-signed. */
async function certificates(): Promise<object[]> {
  const ca = await createAuthority({ commonName: "stand-in", clock });
  const issue = (name: string) => ca.issue({ commonName: name, names: [`${name}.${SYSTEM}.svc`] });
  const webhook = await issue(WEBHOOK_SERVICE.name);
  const server = await issue("agones-allocator");
  const client = await createCertificate({ profile: "leaf", subject: { commonName: "client" }, issuedAt: clock.now() });
  const secret = (name: string, data: Strings, namespace = SYSTEM): object => ({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name, namespace },
    type: "tls.key" in data ? "kubernetes.io/tls" : "Opaque",
    data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, btoa(value)])),
  });
  const trusted = { authority: ca.certificate };
  return [
    secret(WEBHOOK_SECRET, { "server.crt": webhook.certificate, "server.key": webhook.key }),
    secret("allocator-tls", { "tls.crt": server.certificate, "tls.key": server.key }),
    secret("allocator-tls-ca", { "tls-ca.crt": ca.certificate }),
    secret("allocator-client-ca", {
      "allocator-client.default.crt": client.certificate,
      "client-ca.crt": ca.certificate,
    }),
    secret("allocator-client.default", { "tls.crt": client.certificate, "tls.key": client.key }, "default"),
    apiService({ group: "allocation.agones.dev", version: "v1" }, WEBHOOK_SERVICE, trusted),
    ...webhookConfigurations(
      agonesAdmission({ gates: featureGates(), version: VERSION }),
      { service: WEBHOOK_SERVICE },
      trusted,
    ),
  ];
}

const ALL = "create delete get list update watch";

/** API group, resources and verbs by service account. */
const ROLES = {
  "agones-controller": [
    ["", "events", "create patch"],
    ["", "pods", "create update delete list watch"],
    ["", "nodes secrets", "list watch"],
    ["apiextensions.k8s.io", "customresourcedefinitions", "get"],
    ["agones.dev", "gameservers gameserversets", ALL],
    ["agones.dev", "gameservers", "patch"],
    ["agones.dev", "fleets", "get list update watch"],
    [
      "agones.dev",
      "fleets/status gameserversets/status fleets/finalizers gameserversets/finalizers gameservers/finalizers",
      "update",
    ],
    ["multicluster.agones.dev", "gameserverallocationpolicies", ALL],
    ["autoscaling.agones.dev", "fleetautoscalers", "get list update watch"],
    ["autoscaling.agones.dev", "fleetautoscalers/status", "update"],
    ["coordination.k8s.io", "leases", ALL],
  ],
  "agones-allocator": [
    ["", "events", "create patch"],
    ["", "nodes secrets", "get list watch"],
    ["agones.dev", "gameservers gameserversets", "get list update watch"],
    ["multicluster.agones.dev", "gameserverallocationpolicies", "get list watch"],
  ],
  "agones-sdk": [
    ["", "events", "create patch"],
    ["agones.dev", "gameservers", "list patch watch"],
  ],
} as const;

function permissions(): object[] {
  const namespaceOf = (account: string): string => (account === "agones-sdk" ? "default" : SYSTEM);
  const binding = (
    name: string,
    account: string,
    namespace?: string,
    roleRef = { kind: "ClusterRole", name: account },
  ): object => ({
    apiVersion: `${RBAC}/v1`,
    kind: namespace ? "RoleBinding" : "ClusterRoleBinding",
    metadata: { name, namespace },
    roleRef: { apiGroup: RBAC, ...roleRef },
    subjects: [{ apiGroup: RBAC, kind: "User", name: `system:serviceaccount:${namespaceOf(account)}:${account}` }],
  });
  return [
    ...Object.entries(ROLES).flatMap(([name, rows]) => [
      { apiVersion: "v1", kind: "ServiceAccount", metadata: { name, namespace: namespaceOf(name) } },
      {
        apiVersion: `${RBAC}/v1`,
        kind: "ClusterRole",
        metadata: { name },
        rules: rows.map(([group, resources, verbs]) => ({
          apiGroups: [group],
          resources: resources.split(" "),
          verbs: verbs.split(" "),
        })),
      },
    ]),
    binding("agones-controller-access", "agones-controller"),
    binding("agones-controller-auth-reader", "agones-controller", "kube-system", {
      kind: "Role",
      name: "extension-apiserver-authentication-reader",
    }),
    binding("agones-controller:system:auth-delegator", "agones-controller", undefined, {
      kind: "ClusterRole",
      name: "system:auth-delegator",
    }),
    binding("agones-allocator", "agones-allocator"),
    binding("agones-sdk-access", "agones-sdk", "default"),
  ];
}
