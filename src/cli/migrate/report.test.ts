/** @module-tag extra */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { createCertificate } from "#net/tls/x509.ts";
import { type Cluster, check, deployment, image, named, release, type Stored, SYSTEM } from "./testing/installation.ts";

const withValues = (agones: object, objects: Cluster = {}) =>
  check({ secrets: [release({ agones: { image, ...agones } })], ...objects });
const servers = (count: number, labels = {}, nodeName = "linux-1") =>
  Array.from({ length: count }, (_, at) => ({
    metadata: named(`server-${at}`, "default", { labels }),
    status: { nodeName },
  }));
const policy = (namespace: string, secretName = "remote", allocationEndpoints = ["eu.example.com"]) => ({
  metadata: named(secretName, namespace),
  spec: { connectionInfo: { secretName, allocationEndpoints } },
});

test("an installation without findings is reported as ready", { tags: "main" }, async () => {
  expect(await check()).toMatchObject({
    result: "ready",
    found: [],
    notChecked: {},
    release: { name: "games", revision: 1, chart: "agones-1.57.0" },
  });
});

test("a release that Flux manages gets a warning, even if its values cannot be read", { tags: "main" }, async () => {
  const deployments = [deployment("controller", {}, { labels: { "helm.toolkit.fluxcd.io/name": "games" } })];
  const found = ["values warning FluxReinstall HelmRelease games"];
  expect(await check({ deployments })).toMatchObject({ result: "ready", found });
  expect(await check({ deployments, secrets: [] })).toMatchObject({ result: "incomplete", found });
});

describe("an Argo CD Application", () => {
  const application = (syncOptions: string[], kind = "Secret", namespace = SYSTEM) => ({
    metadata: named("agones", "argocd"),
    spec: { syncPolicy: { syncOptions }, ignoreDifferences: [{ kind, jsonPointers: ["/data"] }] },
    status: { resources: [{ group: "apps", kind: "Deployment", namespace, name: "agones-controller" }] },
  });
  const risky = ["Replace=true", "RespectIgnoreDifferences=true"];

  test("gets a warning for each option that erases certificates", { tags: "main" }, async () => {
    expect(await check({ applications: [application(risky)] })).toMatchObject({
      result: "ready",
      found: [
        "certificates warning SyncReplaces Application argocd/agones",
        "certificates warning SyncIgnoresDifferences Application argocd/agones",
      ],
    });
  });

  test.each([
    ["has harmless options", [application(["ServerSideApply=true", "Replace=false"])]],
    ["ignores only other kinds", [application(["RespectIgnoreDifferences=true"], "Deployment")]],
    ["owns something else", [application(risky, "Secret", "staging")]],
    ["may not be read", statusError("Forbidden", "no")],
  ])("changes nothing if it %s", async (_, applications) => {
    expect(await check({ applications })).toEqual(await check());
  });
});

test("a fleet of one gets no warning without safeguards", { tags: "main" }, async () => {
  const annotations = { "stadion.dev/safeguards": "false" };
  const fleets = [named("on"), named("off", "default", { annotations })].map((metadata) => ({
    metadata,
    spec: { replicas: 1 },
  }));
  expect((await check({ fleets })).found).toEqual(["fleets warning SingleServerFleet Fleet default/on"]);
});

test("values come from the deployed revision, or from --values", async () => {
  const old = {
    agones: {
      image: { registry: "us-docker.pkg.dev/agones-images/release" },
      metrics: { stackdriverEnabled: true },
      crds: { cleanupOnDelete: true },
    },
  };
  const secrets = [release(old, { version: "9" }), release({}, { version: "10", status: "failed" })];
  expect(await check({ secrets })).toMatchObject({
    result: "blocked",
    found: [
      "values warning ValueWarning agones.metrics.stackdriverEnabled",
      "values warning CleanupOnDelete agones.crds.cleanupOnDelete",
      "images blocker ValueRefused agones.image.registry",
    ],
  });
  expect(await check({ secrets }, { agones: { image } })).toMatchObject({ result: "ready", found: [] });
  expect(
    (await check({ secrets: [release({}), release({}, { version: "2", status: "pending-upgrade" })] })).found,
  ).toEqual([
    "values blocker ReleasePending Helm release agones-system/games",
    "images blocker RegistryUnset agones.image.registry",
  ]);
  expect((await withValues({ image: { registry: "mirror.example.com" } })).found).toEqual([
    "images warning RegistryUnchanged agones.image.registry",
  ]);
});

test("an unset registry blocks the switch, and an explicit localhost does not", async () => {
  expect(await check({}, {})).toMatchObject({
    result: "blocked",
    found: ["images blocker RegistryUnset agones.image.registry"],
  });
  expect(await check({}, { agones: { image: { registry: "localhost" } } })).toMatchObject({
    result: "ready",
    found: [],
  });
});

test("the chart's messages name their value", async () => {
  expect((await withValues({ typo: 1 })).text).toContain("The chart warns: agones.typo is not a known key");
  expect((await withValues({ controller: { replicas: "two" } })).text).toContain(
    "The chart refuses the upgrade: agones.controller.replicas must be",
  );
});

test("planned namespaces must exist, and include those that have game servers", async () => {
  const planned = (namespaces: string[], objects?: Cluster) =>
    check(objects, { agones: { image }, gameservers: { namespaces } });
  expect((await planned(["default", "eu", "us"])).found).toEqual(["namespaces blocker NamespaceMissing Namespace us"]);
  const gameservers = [...servers(2), { metadata: named("a", "eu") }, { metadata: named("b", "manual") }];
  expect((await planned(["eu"], { gameservers })).found).toEqual([
    "namespaces blocker NamespaceUnlisted Namespace default",
    "namespaces warning NamespaceUnlisted Namespace manual",
  ]);
  const namespaces = statusError("Forbidden", "no");
  expect(await planned(["us"], { namespaces })).toMatchObject({
    result: "incomplete",
    found: [],
    notChecked: { namespaces: "needs permission to list namespaces" },
  });
  expect((await planned(["default"], { namespaces })).result).toBe("ready");
});

test("an installation with one controller replica is blocked unless the values also set one replica", async () => {
  const deployments = [deployment("controller", {}, {}, 1)];
  expect((await check({ deployments })).found).toEqual(["values blocker SingleController agones.controller.replicas"]);
  expect((await withValues({ controller: { replicas: 1 } }, { deployments })).found).toEqual([]);
});

test("reports memory limits that are too low for the number of servers, and low CPU and sidecar limits", async () => {
  const values = {
    controller: { resources: { limits: { memory: "192Mi", cpu: 2 } } },
    allocator: { resources: { limits: { memory: "256Mi", cpu: "500m" } } },
  };
  const cpu = "resources warning CpuLimit agones.allocator.resources.limits.cpu";
  expect((await withValues(values, { gameservers: servers(1000) })).found).toEqual([
    "resources warning MemoryLimit agones.controller.resources.limits.memory",
    cpu,
  ]);
  expect((await withValues(values, { gameservers: servers(1001) })).found).toEqual([
    "resources blocker MemoryLimit agones.controller.resources.limits.memory",
    "resources warning MemoryLimit agones.allocator.resources.limits.memory",
    cpu,
  ]);
  expect((await withValues({ image: { ...image, sdk: { memoryLimit: "16Mi", cpuLimit: "50m" } } })).found).toEqual([
    "resources blocker ValueRefused agones.image.sdk.memoryLimit",
    "resources warning SidecarLimit agones.image.sdk.cpuLimit",
  ]);
});

test("an allocation policy with a reserved or unreadable Secret is a blocker, and an allocator proxy is a warning", async () => {
  const gameserverallocationpolicies = [
    policy("default"),
    policy(SYSTEM),
    policy(SYSTEM, "allocator-tls"),
    policy("eu"),
    policy("us", "local", []),
  ];
  const found = async (values: JsonObject, more = {}) =>
    (await check({ gameserverallocationpolicies, ...more }, { agones: { image }, ...values })).found;
  const reserved = "policies blocker PolicySecretReserved GameServerAllocationPolicy agones-system/allocator-tls";
  expect(await found({})).toEqual([
    reserved,
    "policies blocker PolicySecretUnreadable GameServerAllocationPolicy eu/remote",
  ]);
  expect(await found({ gameservers: { namespaces: ["default", "eu"] } })).toEqual([reserved]);
  const deployments = [
    deployment("controller"),
    deployment("allocator", { env: [{ name: "https_proxy", value: "http://proxy" }] }),
  ];
  const clusterWide = await found({ stadion: { allocator: { clusterWideSecrets: true } } }, { deployments });
  expect(clusterWide.filter((line) => line.startsWith("policies"))).toEqual([
    "policies warning ProxyIgnored Deployment agones-system/agones-allocator",
  ]);
});

test("reports certificates that are bundled with Agones, about to expire or without their CA's key", async () => {
  const issued = async (commonName: string, date: string) =>
    (await createCertificate({ profile: "leaf", subject: { commonName }, issuedAt: Date.parse(`${date}T12:00Z`) }))
      .certificate;
  const found = async (name: string, pem: string) => {
    const secret = { metadata: named(name, SYSTEM), data: { "tls.crt": btoa(pem), other: btoa("text") } };
    return (await check({ secrets: [release({ agones: { image } }), secret] })).found.map((line) => line.split(" ")[2]);
  };
  const current = await issued("studio", "2025-01-01");
  expect(await found("allocator-tls", current)).toEqual([]);
  expect(await found("allocator-tls", await issued("allocation-ca", "2019-06-19"))).toEqual(["BundledCertificate"]);
  expect(await found("allocator-tls", await issued("allocation-ca", "2025-01-01"))).toEqual(["NoCaKey"]);
  expect(await found("allocator-client-ca", current + (await issued("studio", "2016-07-01")))).toEqual([
    "CertificateExpiry",
  ]);
  expect((await withValues({ allocator: { clientCAs: { "a.crt": current } } })).found).toEqual([
    "certificates warning ClientCAsApplied agones.allocator.clientCAs",
  ]);
});

test("warns when a chart rendered without a Helm release, or the cert-manager provider, could replace certificates", async () => {
  const deployments = [deployment("controller", {}, { annotations: {} })];
  const secrets = [{ metadata: named("allocator-tls", SYSTEM) }];
  const withProvider = (provider: string) => ({ agones: { image }, stadion: { certificates: { provider } } });
  expect((await check({ deployments, secrets }, { agones: { image } })).found).toEqual([
    "certificates warning KeysRegenerated stadion.certificates.provider",
  ]);
  const [tlsCert, tlsKey] = ["-----BEGIN CERTIFICATE-----", "-----BEGIN PRIVATE KEY-----"];
  const allocator = { generateTLS: false, generateClientTLS: false, tlsCert, tlsKey };
  expect((await check({ deployments, secrets }, { agones: { image, allocator } })).found).toEqual([]);
  expect((await check({ deployments, secrets }, withProvider("job"))).found).toEqual([
    "certificates warning SecretsPruned Secret agones-system/allocator-tls",
  ]);
  expect((await check({}, withProvider("job"))).found).toEqual([]);
  expect((await check({}, withProvider("cert-manager"))).found).toEqual([
    "certificates warning CertificateProvider stadion.certificates.provider",
  ]);
});

test("Windows fleets are found by their template or by their servers' nodes", async () => {
  const fleet = (name: string, spec: object) => ({
    metadata: named(name),
    spec: { template: { spec: { template: { spec } } } },
  });
  const affinity = (operator: string) => ({
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: {
          nodeSelectorTerms: [{ matchExpressions: [{ key: "kubernetes.io/os", operator, values: ["windows"] }] }],
        },
      },
    },
  });
  const { found } = await check({
    fleets: [
      fleet("selector", { nodeSelector: { "kubernetes.io/os": "windows" } }),
      fleet("os", { os: { name: "windows" } }),
      fleet("affinity", affinity("In")),
      fleet("linux", { ...affinity("NotIn"), nodeSelector: { "kubernetes.io/os": "linux" } }),
    ],
    nodes: [
      { metadata: { name: "win-1", labels: { "kubernetes.io/os": "windows" } } },
      { metadata: { name: "linux-1" } },
    ],
    gameservers: [
      ...servers(600),
      ...servers(2, { "agones.dev/fleet": "runtime-class" }, "win-1"),
      ...servers(1, {}, "win-1"),
    ],
  });
  expect(found.map((line) => line.replace("windows blocker WindowsServers ", ""))).toEqual([
    "Fleet default/selector",
    "Fleet default/os",
    "Fleet default/affinity",
    "Fleet default/runtime-class",
    "GameServer default/server-0",
  ]);
});

test("warns about duplicate autoscalers and names the oldest, and blocks a schedule with an unknown time zone", async () => {
  const autoscaler = (name: string, creationTimestamp: string, namespace = "default", policy = {}) => ({
    metadata: named(name, namespace, { creationTimestamp }),
    spec: { fleetName: "arena", policy },
  });
  const chain = ["Local", "Europe/Paris"].map((timezone) => ({ schedule: { activePeriod: { timezone } } }));
  const { found, text } = await check({
    fleetautoscalers: [autoscaler("a", "2026"), autoscaler("b", "2025"), autoscaler("c", "2024", "eu", { chain })],
  });
  expect(found).toEqual([
    "autoscalers blocker TimeZone FleetAutoscaler eu/c",
    "autoscalers warning DuplicateAutoscalers Fleet default/arena",
  ]);
  expect(text).toContain("oldest autoscaler, b, would act. a would be ignored");
});

test("an autoscaler is called ignored only behind one that always applies", async () => {
  const [schedule, buffer] = [{ type: "Schedule" }, { type: "Buffer" }];
  const ignored = async (...policies: JsonObject[]) => {
    const fleetautoscalers = policies.map((policy, at) => ({
      metadata: named(`a${at}`),
      spec: { fleetName: "arena", policy },
    }));
    return /\. (.*) would be ignored/.exec((await check({ fleetautoscalers })).text)?.[1];
  };
  expect(await ignored(schedule, { type: "Chain", chain: [schedule] }, buffer)).toBeUndefined();
  expect(await ignored(schedule, buffer, schedule)).toBe("a2");
  expect(await ignored({ type: "Chain", chain: [schedule, buffer] }, schedule)).toBe("a1");
});

test("a rolling fleet of one server gets a warning, which does not block the switch", async () => {
  const fleet = (name: string, replicas: number, type = "RollingUpdate") => ({
    metadata: named(name),
    spec: { replicas, strategy: { type } },
  });
  const autoscaler = (fleetName: string, maxReplicas: number) => ({
    metadata: named(fleetName),
    spec: { fleetName, policy: { type: "Buffer", buffer: { maxReplicas } } },
  });
  const report = await check({
    fleets: [
      fleet("world", 1),
      fleet("recreated", 1, "Recreate"),
      fleet("pair", 2),
      fleet("grows", 1),
      fleet("capped", 1),
    ],
    fleetautoscalers: [autoscaler("grows", 5), autoscaler("capped", 1)],
  });
  expect(report).toMatchObject({
    result: "ready",
    found: ["world", "capped"].map((name) => `fleets warning SingleServerFleet Fleet default/${name}`),
    text: expect.stringContaining("Recreate"),
  });
});

test("a sidecar role that allows update is reported", async () => {
  const clusterroles = [
    { metadata: { name: "agones-sdk" }, rules: [{ resources: ["gameservers"], verbs: ["list", "update"] }] },
  ];
  expect((await check({ clusterroles })).found).toEqual([
    "permissions warning SidecarUpdateVerb ClusterRole agones-sdk",
  ]);
});

describe("a failed read", () => {
  const forbidden = statusError("Forbidden", "no");

  test("makes only the checks that depend on it incomplete, and a blocker still decides the result", async () => {
    const partial = await check({ nodes: forbidden, fleetautoscalers: statusError("InternalError", "etcd is slow") });
    expect(partial.result).toBe("incomplete");
    expect(partial.notChecked).toEqual({
      windows: "needs permission to list nodes",
      autoscalers: "cannot list fleetautoscalers.autoscaling.agones.dev in all namespaces: etcd is slow",
    });
    expect((await check({ nodes: forbidden, gameserverallocationpolicies: [policy("eu")] })).result).toBe("blocked");
    await expect(check({ nodes: statusError("Unauthorized", "Unauthorized") })).rejects.toThrow("Unauthorized");
  });

  test.each<[string, Cluster]>([
    ["needs permission to list secrets in namespace agones-system", { secrets: forbidden }],
    ["found no Secret", { secrets: [] }],
    ["cannot decode revision 1", { secrets: [{ ...release({}), data: { release: "AAAA" } } as Stored] }],
    ["part of the chart platform", { secrets: [release({}, { chart: "platform" })] }],
    ["no Helm release", { deployments: [deployment("controller", {}, { annotations: {} })] }],
  ])("skips the checks of values with the reason '%s', unless --values is given", async (reason, cluster) => {
    const objects = { ...cluster, gameserverallocationpolicies: [policy("eu")] };
    const { result, found, notChecked } = await check(objects);
    expect({ result, found }).toEqual({ result: "incomplete", found: [] });
    for (const name of ["values", "images", "resources", "policies"])
      expect(notChecked[name]).toMatch(new RegExp(`${reason}.*--values`));
    expect(
      (await check(objects, { agones: { image }, gameservers: { namespaces: ["eu"] } })).notChecked.values,
    ).toBeUndefined();
  });
});

test("an installation from install.yaml is checked from its Deployments", async () => {
  const env = Object.entries({ MIN_PORT: "7000", MAX_PORT: "9000", SIDECAR_MEMORY_LIMIT: "48Mi" }).map(
    ([name, value]) => ({ name, value }),
  );
  const controller = deployment(
    "controller",
    { env, resources: { limits: { memory: "128Mi" } } },
    { annotations: {}, labels: { release: "agones-manual" } },
  );
  const { found, notChecked } = await check({ deployments: [controller] });
  expect(notChecked).toEqual({});
  expect(found).toEqual([
    "values warning EditedManifest Deployment agones-system/agones-controller",
    "images warning RegistryUnset agones.image.registry",
    "resources blocker MemoryLimit Deployment agones-system/agones-controller",
    "resources warning SidecarLimit agones.image.sdk.memoryLimit",
  ]);
});

test("a cluster without Agones, or with Stadion, is an error", async () => {
  await expect(check({ deployments: [] })).rejects.toThrow(/^found no Agones in this cluster/);
  await expect(check({ deployments: [], apiservices: statusError("Forbidden", "no") })).rejects.toThrow(
    /^found no Deployment agones-controller.*--namespace/,
  );
  await expect(check({ secrets: [release({}, { chart: "stadion" })] })).rejects.toThrow(/already runs Stadion/);
});

test("the report omits the contents of values, and its text removes control characters and truncates long lists", async () => {
  const keys = Object.fromEntries(Array.from({ length: 30 }, (_, at) => [`\u001b[2J${at}`, "hunter2"]));
  const report = await withValues({
    ...keys,
    controller: { env: "TOKEN=hunter2", tlsKey: ["hunter2"] },
    allocator: { clientCAs: "hunter2" },
  });
  expect(report.found).toHaveLength(33);
  expect(JSON.stringify(report)).not.toContain("hunter2");
  expect(report.text).not.toContain("\u001b");
  expect(report.text).toContain("and 13 more; -o json lists all");
});
