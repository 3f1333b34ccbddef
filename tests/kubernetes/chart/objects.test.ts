import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Pod } from "#api/core/pod.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import { type JsonObject, stringifyJson } from "#api/meta/json.ts";
import { type Options, readConfig, variableOf } from "#runtime/config.ts";
import { SIDECAR_IMAGE } from "../../../src/bin/wiring/version.ts";
import { manifestFiles } from "../../../tools/chart/files.ts";
import { tool } from "../../../tools/kubernetes-tools.ts";
import { PROGRAMS } from "../../../tools/reference/programs.ts";
import { permissionsOf } from "../rig/permissions.ts";
import { render } from "./render.ts";

function podOf(objects: Record<string, JsonObject>, component: string): Pod["spec"] {
  return (objects[`Deployment/agones-${component}`] as unknown as { spec: { template: Pod } }).spec.template.spec;
}

function envOf(objects: Record<string, JsonObject>, component: string): Record<string, string> {
  const { env = [] } = podOf(objects, component).containers[0] ?? {};
  return Object.fromEntries(env.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]])));
}

test("the plain YAML install is up to date and holds no key", () => {
  for (const [path, text] of manifestFiles(tool("helm"))) {
    expect(readFileSync(path, "utf8"), "run npm run generate -- chart").toBe(text);
    expect(text).not.toMatch(/\.key:|PRIVATE KEY/);
  }
});

test("Helm 3 and 4 render the same objects", async () => {
  const settings = ["agones.featureGates=ProcessorAllocator=true", "agones.crds.cleanupOnDelete=true"];
  expect(await render(settings, "helm3")).toEqual(await render(settings));
});

test("the CRDs follow the list limit and the pod template option", async () => {
  const objects = await render([
    "agones.crds.install=true",
    "gameservers.lists.maxItems=50",
    "gameservers.podPreserveUnknownFields=true",
  ]);
  for (const { metadata, spec } of buildCustomResourceDefinitions({
    listsMaxItems: 50,
    podPreserveUnknownFields: true,
  })) {
    expect(objects[`CustomResourceDefinition/${metadata.name}`]?.spec).toEqual(JSON.parse(stringifyJson(spec)));
  }
});

test.each(["controller", "extensions", "allocator", "processor", "ping"])(
  "the %s accepts every variable that the chart sets",
  async (component) => {
    const objects = await render([
      "agones.featureGates=ProcessorAllocator=true",
      "agones.controller.logLevel=warning",
      "agones.controller.maxPodPendingCount=10000000",
      "agones.image.sdk.securityContext.runAsUser=2000",
      "gameservers.lists.maxItems=5000",
      "gameservers.additionalPortRanges.voice={9000,9100}",
    ]);
    const env = envOf(objects, component);
    const options: Options = PROGRAMS.find(({ name }) => name === component)?.options ?? {};
    expect(Object.keys(options).map(variableOf)).toEqual(expect.arrayContaining(Object.keys(env)));
    expect(() => readConfig(options, { argv: [], env })).not.toThrow();
  },
);

test("the roles grant exactly the permissions that the programs are tested with", async () => {
  const objects = await render([]);
  const expand = (group: unknown, resources: readonly string[], verbs: readonly string[]) =>
    resources.flatMap((resource) => verbs.map((verb) => `${verb} ${resource}.${group}`));
  const granted = (...roles: string[]) =>
    roles
      .flatMap((role) => objects[role]?.rules as Record<"apiGroups" | "resources" | "verbs", string[]>[])
      .flatMap(({ apiGroups, resources, verbs }) => expand(apiGroups, resources, verbs));
  // A built-in Role covers kube-system.
  const needed = (...programs: ("controller" | "extensions")[]) =>
    programs
      .flatMap(permissionsOf)
      .filter(({ namespace }) => namespace !== "kube-system")
      .flatMap(({ group, resources, verbs }) => expand(group, resources, verbs));
  const secrets = "Role/default/stadion-multicluster";
  const marker = "Role/stadion-restore-marker";
  const controller = ["ClusterRole/agones-controller", "Role/agones-controller-leases", `${marker}-controller`];
  expect(new Set(granted(...controller, secrets))).toEqual(new Set(needed("controller", "extensions")));
  expect(new Set(granted("ClusterRole/agones-allocator", `${marker}-allocator`, secrets))).toEqual(
    new Set(needed("extensions").filter((rule) => !rule.includes("webhook"))),
  );
});

test("the registry applies to every image, including the sidecar and the runner", async () => {
  expect(envOf(await render([]), "controller").SIDECAR_IMAGE).toBe(SIDECAR_IMAGE);
  const objects = await render(["agones.image.registry=example.com/games", "agones.image.tag=20260101"]);
  expect(envOf(objects, "controller").SIDECAR_IMAGE).toBe("example.com/games/stadion-sdk:20260101");
  expect(envOf(objects, "controller").RUNNER_IMAGE).toBe("example.com/games/stadion-runner:20260101");
  expect(JSON.stringify(objects)).not.toContain("localhost/");
});

test("the runner's image has a default for values that predate it", async () => {
  const { RUNNER_IMAGE } = envOf(await render(["agones.image.runner=null"]), "controller");
  expect(RUNNER_IMAGE).toBe(SIDECAR_IMAGE.replace("sdk", "runner"));
});

test("the node SDK server can pull with the controller's Secret, since the sidecar's is in the game namespaces", async () => {
  const secretsWith = async (sdk: string): Promise<unknown> => {
    const images = `agones.image.controller.pullSecret=system,agones.image.sdk.pullSecret=${sdk}`;
    const objects = await render([images, "stadion.nodeSdkServer.enabled=true"]);
    const { spec } = objects["DaemonSet/stadion-node-sdk-server"] as { spec: { template: { spec: JsonObject } } };
    return spec.template.spec.imagePullSecrets;
  };
  expect(await secretsWith("games")).toEqual([{ name: "games" }, { name: "system" }]);
  expect(await secretsWith("system")).toEqual([{ name: "system" }]);
});

test.each([
  ["updateStrategy.type=OnDelete", { type: "OnDelete" }],
  ["updateStrategy=null", { type: "RollingUpdate", rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } }],
])("the node SDK server with %s", async (setting, strategy) => {
  const objects = await render(["stadion.nodeSdkServer.enabled=true", `stadion.nodeSdkServer.${setting}`]);
  expect(objects["DaemonSet/stadion-node-sdk-server"]).toHaveProperty("spec.updateStrategy", strategy);
});

test("a value of one component does not leak into another", async () => {
  const objects = await render([
    "agones.controller.nodeSelector.pool=system",
    "agones.controller.env[0].name=LOG_LEVEL",
    "agones.controller.env[0].value=debug",
  ]);
  expect(podOf(objects, "controller").containers[0]?.env?.filter(({ name }) => name === "LOG_LEVEL")).toEqual([
    { name: "LOG_LEVEL", value: "debug" },
  ]);
  expect(podOf(objects, "controller").nodeSelector).toHaveProperty("pool");
  expect(podOf(objects, "extensions").nodeSelector).not.toHaveProperty("pool");
});

test("the allocator gets a second port when gRPC has its own", async () => {
  const service = ["serviceType=NodePort", "grpc.port=444", "grpc.targetPort=9443", "grpc.nodePort=30444"];
  const objects = await render(service.map((setting) => `agones.allocator.service.${setting}`));
  expect(objects["Service/agones-allocator"]).toHaveProperty("spec.ports", [
    { name: "https", protocol: "TCP", port: 443, targetPort: 8443 },
    { name: "grpc", protocol: "TCP", port: 444, targetPort: 9443, nodePort: 30444 },
  ]);
});

test.for([
  [[], { minAvailable: 2 ** 31 - 1, maxUnavailable: null }],
  [["stadion.evictionBudget=null"], { minAvailable: 2 ** 31 - 1, maxUnavailable: null }],
  [["stadion.evictionBudget=maxUnavailable"], { minAvailable: null, maxUnavailable: "0%" }],
] as const)("with %j, the game servers' budget sets one field and clears the other", async ([values, spec]) => {
  const objects = await render([...values]);
  expect(objects["PodDisruptionBudget/default/agones-gameserver-safe-to-evict-false"]?.spec).toMatchObject(spec);
});

test("a single-replica component gets no PodDisruptionBudget, and maxUnavailable replaces minAvailable", async () => {
  const objects = await render(["agones.extensions.replicas=1", "agones.controller.pdb.maxUnavailable=50%"]);
  expect(objects["PodDisruptionBudget/agones-extensions-pdb"]).toBeUndefined();
  expect(objects["PodDisruptionBudget/agones-controller-pdb"]?.spec).toEqual({
    maxUnavailable: "50%",
    selector: expect.anything(),
  });
});

test("with cert-manager, Certificates replace the Secrets and the CA is injected", async () => {
  const objects = await render([
    "stadion.certificates.provider=cert-manager",
    "agones.allocator.service.loadBalancerIP=192.0.2.1",
  ]);
  expect(Object.keys(objects).filter((key) => key.startsWith("Secret/"))).toEqual(["Secret/allocator-client-ca"]);
  expect(objects["Certificate/allocator-tls"]).toHaveProperty("spec.ipAddresses", ["192.0.2.1"]);
  expect(objects["Certificate/games-agones-cert"]).toHaveProperty("spec.dnsNames", [
    "agones-controller-service.system.svc",
  ]);
  expect(podOf(objects, "extensions")).toHaveProperty("volumes.0.secret.items.0", {
    key: "tls.crt",
    path: "server.crt",
  });
  const registrations = Object.values(objects).filter(({ kind }) => /APIService|Webhook/.test(String(kind)));
  expect(registrations).toMatchObject(
    Array(5).fill({ metadata: { annotations: { "cert-manager.io/inject-ca-from": "system/games-agones-cert" } } }),
  );
  expect(JSON.stringify(registrations)).not.toContain("caBundle");
});

test("a supplied certificate is served and trusted", async () => {
  const pem = "-----BEGIN CERTIFICATE-----";
  const objects = await render(
    ["generateTLS=false", `tlsCert=${pem}`, "tlsKey=-----BEGIN KEY"].map((setting) => `agones.controller.${setting}`),
  );
  expect(objects["Secret/games-agones-cert"]?.data).toMatchObject({ "server.crt": btoa(pem) });
  expect(objects["APIService/v1.allocation.agones.dev"]).toHaveProperty("spec.caBundle", btoa(pem));
});

test("monitoring objects are rendered on request", async () => {
  const objects = await render(
    ["agones.metrics.serviceMonitor", "stadion.monitoring.alerts", "stadion.monitoring.dashboards"].map(
      (key) => `${key}.enabled=true`,
    ),
  );
  expect(objects["PrometheusRule/stadion-alerts"]).toHaveProperty("spec.groups.0.name", "stadion");
  expect(Object.keys(objects["ConfigMap/stadion-dashboards"]?.data ?? {})).toHaveLength(3);
  for (const [component, key, port] of [
    ["controller", "agones.dev/role", "metrics"],
    ["allocator", "multicluster.agones.dev/role", "http"],
  ] as const) {
    expect(objects[`ServiceMonitor/agones-${component}-monitor`]?.spec).toMatchObject({
      selector: { matchExpressions: [{ key, values: expect.arrayContaining([component]) }] },
      endpoints: [{ port }],
    });
    expect(objects[`Service/agones-${component}-metrics-service`]).toMatchObject({
      metadata: { labels: { [key]: component } },
      spec: { ports: [{ name: port }] },
    });
  }
});

test("stadion.nodes values set TERMINATION_TAINTS in four components, and CONSOLIDATE_AFTER in the controller", async () => {
  const objects = await render([
    "agones.featureGates=ProcessorAllocator=true",
    "stadion.nodes.terminationTaints={example.com/preempted=30s,other}",
    "stadion.nodes.consolidateAfter=10m",
  ]);
  for (const component of ["controller", "extensions", "allocator", "processor"])
    expect(envOf(objects, component).TERMINATION_TAINTS).toBe("example.com/preempted=30s,other");
  expect(envOf(objects, "controller").CONSOLIDATE_AFTER).toBe("10m");
});

test("values from a release without stadion.nodes leave the programs' defaults in effect", async () => {
  expect(envOf(await render(["stadion.nodes=null"]), "controller")).not.toHaveProperty("LEAVING_TAINTS");
});

test("the certificates Job runs again when a webhook is added, which needs a CA bundle", async () => {
  const [without, added] = await Promise.all(
    [false, true].map(async (clears) => {
      const objects = await render([`stadion.clearManagedFields=${clears}`]);
      return Object.keys(objects).find((key) => key.startsWith("Job/stadion-certificates-"));
    }),
  );
  expect(added).not.toBe(without);
});

test("the certificates Job changes with the webhooks' settings, so that a sync of changed objects includes it", async () => {
  const [before, after] = await Promise.all(
    [[], ["agones.extensions.mutatingWebhook.annotations.team=games"]].map(async (settings) =>
      Object.values(await render(settings)).find(({ kind }) => kind === "Job"),
    ),
  );
  expect(after).not.toEqual(before);
});
