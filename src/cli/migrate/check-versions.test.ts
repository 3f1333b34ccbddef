import { describe, expect, test } from "vitest";
import { type Cluster, check, deployment, image, named, release } from "./testing/installation.ts";

function agones(tag: string, { chartVersion = tag, verbs = ["patch"], gates = "" } = {}): Cluster {
  const container = {
    image: `mirror.example.com:5000/agones-controller:${tag}`,
    env: [{ name: "FEATURE_GATES", value: gates }],
  };
  const role = { metadata: { name: "agones-sdk" }, rules: [{ resources: ["gameservers"], verbs }] };
  return {
    deployments: [deployment("controller", container)],
    secrets: [release({ agones: { image, featureGates: gates } }, { chartVersion })],
    clusterroles: verbs.length > 0 ? [role] : [],
  };
}

async function versions(...args: Parameters<typeof check>) {
  const { result, found } = await check(...args);
  return [result, ...found.flatMap((each) => /^versions (.*)/.exec(each)?.[1] ?? [])];
}

const [ON, OFF] = [{ gates: "SidecarContainers=true" }, { gates: "SidecarContainers=false" }];

test.each([
  ["1.40.0", { verbs: ["update"] }],
  ["1.40.0", { verbs: ["update", "patch"] }],
  ["1.40.0", { verbs: [] }],
  ["1.40.0-dev@sha256:12ab", { verbs: ["update"], chartVersion: "3.0.0" }],
  ["studio", { verbs: ["update"], chartVersion: "1.40.0" }],
])("Agones 1.40 is blocked, with the tag %s and %j", async (tag, options) => {
  expect(await versions(agones(tag, options))).toEqual(["blocked", "blocker AgonesVersion Agones 1.40"]);
});

test.each([
  ["the oldest supported version", "1.41.0", {}],
  ["Agones 1.63 and its gates", "1.63.0", { gates: "RollingUpdateSurge=true&WasmAllocation=true" }],
  ["an edited role", "1.55.0", { verbs: ["update", "patch"] }],
  ["a fork with its own numbers", "1.2.0", {}],
  ["a private tag and the studio's own roles", "1.2.0", { chartVersion: "1.55.0", verbs: [] }],
  ["an unknown version", "latest", { chartVersion: "0.1.0", verbs: ["update"] }],
])("an installation with %s is ready", async (_, tag, options) => {
  expect(await versions(agones(tag, options))).toEqual(["ready"]);
});

test("a later Agones than Stadion knows gets a warning", async () => {
  expect(await versions(agones("1.64.0"))).toEqual(["ready", "warning AgonesVersion Agones 1.64"]);
});

test.each([
  ["v1.28.15-gke.1", [], {}, ["blocked", "blocker KubernetesVersion Kubernetes 1.28"]],
  ["v1.31.2", ["v1.28.3"], {}, ["blocked", "blocker KubernetesVersion Kubernetes 1.28"]],
  ["v1.31.2", ["v1.28.3", "v1.31.2"], {}, ["ready", "warning KubernetesVersion Kubernetes 1.28"]],
  ["v1.28.15", [], OFF, ["ready", "warning KubernetesVersion Kubernetes 1.28"]],
  ["v1.28.15", [], ON, ["ready", "warning KubernetesVersion Kubernetes 1.28"]],
  ["v1.29.0+k3s1", [], {}, ["ready", "warning KubernetesVersion Kubernetes 1.29"]],
  ["v1.31.0-eks-a737599", ["v1.31.0"], {}, ["ready"]],
  [undefined, [], {}, ["ready"]],
])("Kubernetes %s with the nodes %j and %j", async (server, kubelets, options, expected) => {
  const nodes = kubelets.map((name) => ({ metadata: { name }, status: { nodeInfo: { kubeletVersion: name } } }));
  expect(await versions({ ...agones("1.50.0", options), nodes }, undefined, server)).toEqual(expected);
});

describe("fleets whose Pods the gate would change", () => {
  const [one, two] = [[{ name: "game" }], [{ name: "game" }, { name: "proxy" }]];
  const fleets = Object.entries({
    plain: { containers: one },
    proxied: { containers: two },
    restarting: { containers: one, restartPolicy: "OnFailure" },
    never: { containers: two, restartPolicy: "Never" },
  }).map(([name, spec]) => ({ metadata: named(name), spec: { template: { spec: { template: { spec } } } } }));
  const warned = ["ready", "warning PodLayout Fleet default/proxied", "warning PodLayout Fleet default/restarting"];

  test.each([
    ["1.55.0", {}, undefined, warned],
    ["latest", {}, undefined, warned],
    ["1.57.0", OFF, "", warned],
    ["1.57.0", {}, OFF.gates, warned],
    ["1.55.0", {}, OFF.gates, ["ready"]],
    ["1.55.0", ON, "", ["ready"]],
    ["1.56.0", {}, undefined, ["ready"]],
  ])("from %s with %j, to the gates %j", async (tag, options, featureGates, expected) => {
    const values = featureGates === undefined ? undefined : { agones: { image, featureGates } };
    expect(await versions({ ...agones(tag, options), fleets }, values)).toEqual(expected);
  });
});
