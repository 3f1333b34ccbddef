import { expect, test } from "vitest";
import type { Pod } from "#api/core/pod.ts";
import { KNOWN_CLUSTER, render as renderWith } from "./render.ts";

type Objects = Awaited<ReturnType<typeof renderWith>>;

const render = (settings: readonly string[]) => renderWith(settings, "helm", [KNOWN_CLUSTER]);
const flowControlIn = (objects: Objects): string[] =>
  Object.keys(objects).filter((key) => /^(FlowSchema|PriorityLevelConfiguration)\//.test(key));
const flowControlOf = async (...settings: string[]): Promise<string[]> => flowControlIn(await render(settings));

/** The fixed limit, and then the one that depends on the cluster. */
function waitingPerReplica(objects: Objects): string | undefined {
  const { spec } = objects["Deployment/agones-extensions"] as unknown as { spec: { template: Pod } };
  return spec.template.spec.containers[0]?.env
    ?.filter(({ name }) => name.startsWith("MAX_WAITING_"))
    .map(({ value }) => value)
    .join();
}

test.each([
  ["a known cluster", [KNOWN_CLUSTER], 9, "50"],
  ["an unknown cluster", [], 0, "4,20"],
  ["an unknown cluster, without levels", ["--set=stadion.flowControl.enabled=false"], 0, "4,20"],
  ["an unknown cluster, on request", ["--set=stadion.flowControl.enabled=true"], 9, "50"],
  ["an unknown cluster, with a larger level", ["--set=stadion.flowControl.allocationShares=120"], 9, "50"],
  ["an unknown cluster, where 42 may wait", ["--set=stadion.flowControl.waitingAllocations=42"], 9, "21"],
  ["an unknown cluster, where 40 may wait", ["--set=stadion.flowControl.waitingAllocations=40"], 0, "20"],
  [
    "an unknown cluster, where 42 may wait without levels",
    ["--set=stadion.flowControl.waitingAllocations=42,stadion.flowControl.enabled=false"],
    0,
    "21",
  ],
  [
    "GKE, where 42 may wait",
    ["--api-versions=networking.gke.io/v1", "--set=stadion.flowControl.waitingAllocations=42"],
    0,
    "21",
  ],
  ["GKE, as Argo CD describes it", [KNOWN_CLUSTER, "--api-versions=networking.gke.io/v1"], 0, "4"],
  ["Autopilot, by its value", [KNOWN_CLUSTER, "--set=agones.cloudProduct=gke-autopilot"], 0, "4"],
])("the flow control objects and waiting allocations of %s", async (_, flags, count, waiting) => {
  for (const helm of ["helm", "helm3"]) {
    const objects = await renderWith([], helm, flags);
    expect([flowControlIn(objects).length, waitingPerReplica(objects)]).toEqual([count, waiting]);
  }
});

test.each([
  ["stadion.flowControl.enabled=false", false],
  ["agones.rbacEnabled=false", false],
  ["agones.rbacEnabled=false,stadion.flowControl.enabled=true", true],
])("with %s, the flow control objects exist: %s", async (settings, exist) => {
  expect(await flowControlOf(settings)).toEqual(exist ? await flowControlOf() : []);
});

test.each(["stadion.flowControl=null", "stadion.flowControl.enabled=null,stadion.flowControl.waitingAllocations=null"])(
  "%s, as after an upgrade with --reuse-values, renders the defaults",
  async (settings) => {
    expect(await render([settings])).toEqual(await render([]));
  },
);

test.each([
  ["agones.extensions.replicas=2", "50"],
  ["agones.extensions.replicas=3", "33"],
  ["agones.extensions.replicas=101", "1"],
  ["stadion.flowControl.enabled=false", "20"],
  ["stadion.flowControl.waitingAllocations=4000000", "2000000"],
])("with %s, each replica holds %s waiting allocations", async (settings, value) => {
  expect(waitingPerReplica(await render([settings]))).toBe(value);
});

test("the schemas follow the game namespaces and the names of the service accounts", async () => {
  const objects = await render([
    "gameservers.namespaces={eu,us}",
    "agones.serviceaccount.sdk.name=game",
    "agones.serviceaccount.controller.name=operator",
  ]);
  const schemaOf = (name: string) => objects[`FlowSchema/${name}`];
  const account = (namespace: string, name: string) => ({
    kind: "ServiceAccount",
    serviceAccount: { namespace, name },
  });
  expect(schemaOf("stadion-sdk-reads")).toHaveProperty("spec.rules.0.subjects", [
    account("system", "stadion-node-sdk-server"),
    account("eu", "game"),
    account("us", "game"),
  ]);
  expect(schemaOf("stadion-leases")).toHaveProperty("spec.rules.0.subjects.0", account("system", "operator"));
  expect(schemaOf("stadion-allocations.us")).toHaveProperty("spec.rules.0.resourceRules.0.namespaces", ["us"]);
});

test.each([
  [[], "66"],
  [["stadion.flowControl.minRequestLimit=0"], "0"],
])("with %j, each replica's least limit on requests is %s", async (settings, value) => {
  const { spec } = (await render(settings))["Deployment/agones-extensions"] as unknown as { spec: { template: Pod } };
  expect(spec.template.spec.containers[0]?.env).toContainEqual({ name: "MIN_REQUEST_LIMIT", value });
});
