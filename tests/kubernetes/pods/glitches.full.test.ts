/** Kubernetes reports a wrong address, or refuses Pods, for a while. The tests share one fleet, and run in order. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { NODES } from "#api/core/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, fleet, type Match, serversOf, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const PRIVATE = { type: "InternalIP", address: cluster.sandbox.address };
const PUBLIC = { type: "ExternalIP", address: "203.0.113.7" };
/** `reset()` removes objects with this label. */
const labels = { app: "agones" };
const matches: Match[] = [];

/** Stops the kubelet from resetting the addresses, which it leaves alone on a cloud. */
const cloudOwnsAddresses = [
  {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingAdmissionPolicy",
    metadata: { name: "cloud", labels },
    spec: {
      matchConstraints: {
        resourceRules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["UPDATE"], resources: ["nodes/status"] }],
      },
      validations: [
        {
          expression:
            "object.status.addresses == oldObject.status.addresses || request.options.?fieldManager.orValue('') == 'cloud'",
        },
      ],
    },
  },
  {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingAdmissionPolicyBinding",
    metadata: { name: "cloud", labels },
    spec: { policyName: "cloud", validationActions: ["Deny"] },
  },
];

async function report(...addresses: object[]) {
  const patch = JSON.stringify({ status: { addresses: [...addresses, { type: "Hostname", address: "node" }] } });
  await cluster.kubectl(
    "patch",
    "node/node",
    "--subresource=status",
    "--field-manager=cloud",
    "--type=merge",
    "-p",
    patch,
  );
}

const addressesOf = async (state: string) =>
  (await serversOf(cluster, "arena")).flatMap(({ status }) => (status?.state === state ? [status.address] : []));
const names = async () => (await serversOf(cluster, "arena")).map(({ metadata }) => metadata.name).sort();

beforeAll(async () => {
  await cluster.reset();
  await cluster.apply(...cloudOwnsAddresses);
  await cluster.run(["ip", "address", "replace", `${PUBLIC.address}/32`, "dev", "lo"]);
  await cluster.install("agones.ping.install=false,agones.allocator.install=false,agones.controller.replicas=1");
  await cluster.apply(fleet("arena", 3));
  await untilReady(cluster, "arena", 3);
});
afterAll(async () => {
  await cluster.reset();
  await report(PRIVATE);
  await cluster.run(["ip", "address", "delete", `${PUBLIC.address}/32`, "dev", "lo"]);
});

test("idle servers get a late external address in place, and players reach them there", async () => {
  const before = await names();
  matches.push(await retry(() => apiAllocator(cluster)("arena")));
  await report(PRIVATE, PUBLIC);
  await retry(async () => expect(await addressesOf("Ready")).toEqual([PUBLIC.address, PUBLIC.address]));
  matches.push(await retry(() => apiAllocator(cluster)("arena")));
  expect(matches.map(({ address }) => address)).toEqual([PRIVATE.address, PUBLIC.address]);
  for (const match of matches) await assertPlaying(cluster, match);
  expect(await names()).toEqual(before);
});

test("matches and idle servers survive 45 s without the external address", async () => {
  const before = await names();
  await report(PRIVATE);
  await sleep(45_000);
  expect((await cluster.client.get(NODES, "", "node")).status?.addresses).not.toContainEqual(PUBLIC);
  await report(PRIVATE, PUBLIC);
  // Outlasts the time for which an idle server would have been kept.
  await sleep(20_000);
  for (const match of matches) await assertPlaying(cluster, match);
  expect([await names(), await addressesOf("Ready")]).toEqual([before, [PUBLIC.address]]);
});

test("a new server waits for the external address to return", async () => {
  await report(PRIVATE);
  await cluster.kubectl("scale", "fleet/arena", "--replicas=4");
  await retry(async () => expect(await cluster.kubectl("get", "events")).toContain("to list its external address"));
  expect(await addressesOf("RequestReady")).toEqual([PUBLIC.address]);
  await report(PRIVATE, PUBLIC);
  await retry(async () => expect(await addressesOf("Ready")).toEqual([PUBLIC.address, PUBLIC.address]));
  await cluster.kubectl("scale", "fleet/arena", "--replicas=3");
  await retry(async () => expect(await names()).toHaveLength(3));
});

test("a webhook for Pods that is down is named, and the fleet refills once it is removed", async () => {
  await cluster.apply({
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingWebhookConfiguration",
    metadata: { name: "mesh", labels },
    webhooks: [
      {
        name: "mesh.example.com",
        clientConfig: { service: { namespace: "default", name: "absent" } },
        rules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }],
        admissionReviewVersions: ["v1"],
        sideEffects: "None",
      },
    ],
  });
  await retry(() =>
    expect(cluster.kubectl("run", "probe", "--image=none", "--dry-run=server")).rejects.toThrow("mesh"),
  );
  await cluster.kubectl("scale", "fleet/arena", "--replicas=4");
  const cause = 'failed calling webhook "mesh.example.com"';
  await retry(async () => {
    expect(await cluster.kubectl("get", "fleet/arena", "-o=jsonpath={.status.conditions[*].message}")).toContain(cause);
  }, 60_000);
  expect(await cluster.kubectl("get", "events", "--field-selector=involvedObject.kind=GameServer")).toContain(cause);
  const [creating] = (await serversOf(cluster, "arena")).filter(({ status }) => status?.state === "Creating");
  for (const target of ["fleet/arena", creating?.metadata.name ?? ""])
    expect(
      (await startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} why ${target}`).ended).out,
    ).toContain(cause);
  await cluster.kubectl("delete", "validatingwebhookconfiguration/mesh");
  await untilReady(cluster, "arena", 2);
});

test("another external address in its place ends the servers that had it", async () => {
  const [onPrivate, onPublic] = matches as [Match, Match];
  await report(PRIVATE, { ...PUBLIC, address: "203.0.113.8" });
  await retry(async () => expect(await names()).not.toContain(onPublic.gameServerName), 50_000);
  await assertPlaying(cluster, onPrivate);
});
