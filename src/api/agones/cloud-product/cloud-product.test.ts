import { describe, expect, test } from "vitest";
import { buildPod } from "#rules/pod/pod.ts";
import type { Node } from "../../core/node.ts";
import type { Pod } from "../../core/pod.ts";
import { titled } from "../../meta/testing/contract-case.ts";
import { defaultGameServer } from "../defaults.ts";
import { featureGates } from "../feature-gates.ts";
import { validateFleet } from "../fleet/validate-fleet.ts";
import { validateGameServerSet } from "../fleet/validate-gameserverset.ts";
import { applyAddressAndPorts } from "../gameserver/address.ts";
import type { GameServer, GameServerSpec } from "../gameserver/gameserver.ts";
import { validateGameServer } from "../gameserver/validate-gameserver.ts";
import { fleet, gameServerSet, manifest, stored } from "../testing/gameserver-fixture.ts";
import { CloudProductError } from "./cloud-product.ts";
import { CLOUD_PRODUCTS, detectCloudProduct } from "./cloud-products.ts";
import { assigned, evictions, placeholders, rules } from "./testing/cloud-product-cases.ts";

const { generic, "gke-autopilot": autopilot } = CLOUD_PRODUCTS;
const sidecar = { image: "sdk:1", requestsRateLimit: "500ms" };
const on = featureGates();
const pod = (gameServer: GameServer, product = autopilot, gates = on) =>
  buildPod(gameServer, { gates, version: "1.0.0", sidecar, product });
const messages = (errors: readonly { readonly field: string; readonly body: string }[]) =>
  errors.map(({ field, body }) => `${field}: ${body}`);

describe("on Autopilot", () => {
  test.each(titled(rules))("%s (GameServer, GameServerSet and Fleet)", (_name, { spec, gates, errors }) => {
    const all = featureGates(gates);
    const server = defaultGameServer(manifest(spec), { gates: all, version: "1" });
    expect(messages(validateGameServer(server, all, autopilot))).toEqual(errors.map((error) => `spec.${error}`));
    const template = { spec: manifest(spec).spec };
    const prefixed = errors.map((error) => `spec.template.spec.${error}`);
    const set = gameServerSet({ template, scheduling: "Packed" });
    expect(messages(validateGameServerSet(set, all, autopilot))).toEqual(prefixed);
    const strategy = { type: "Recreate" } as const;
    expect(messages(validateFleet(fleet({ template, strategy, scheduling: "Packed" }), all, autopilot))).toEqual(
      prefixed,
    );
    if (all.PortPolicyNone) expect(validateGameServer(server, all, generic)).toEqual([]);
  });

  test("rejects a GameServerSet or Fleet whose scheduling is not Packed", () => {
    const error = (value: string) =>
      `spec.scheduling: Invalid value: "${value}": scheduling strategy must be Packed on GKE Autopilot`;
    expect(messages(validateGameServerSet(gameServerSet(), on, autopilot))).toEqual([error("")]);
    const distributed = fleet({ strategy: { type: "Recreate" }, scheduling: "Distributed" });
    expect(messages(validateFleet(distributed, on, autopilot))).toEqual([error("Distributed")]);
    expect(validateFleet(distributed, on)).toEqual([]);
  });

  test("exempts development servers from the Autopilot rules", () => {
    const server = manifest(
      { scheduling: "Distributed", ports: [{ portPolicy: "Static", hostPort: 7000 }] },
      { annotations: { "agones.dev/dev-address": "10.0.0.1" } },
    );
    expect(validateGameServer(server, on, autopilot)).toEqual([]);
  });

  test("sets the primary container and an Unconfined seccomp profile unless the template sets them", () => {
    const built = pod(stored());
    expect(built.metadata.annotations).toMatchObject({ "autopilot.gke.io/primary-container": "duel" });
    expect(built.metadata.labels).not.toHaveProperty("agones.dev/port");
    expect(built.spec.securityContext).toEqual({ seccompProfile: { type: "Unconfined" } });
    const { spec } = manifest();
    const own = { runAsUser: 7, seccompProfile: { type: "RuntimeDefault" } };
    const template = {
      metadata: { annotations: { "autopilot.gke.io/primary-container": "tail" } },
      spec: { ...spec.template.spec, securityContext: own },
    };
    const kept = pod(stored({}, {}, { template }));
    expect(kept.metadata.annotations).toMatchObject({ "autopilot.gke.io/primary-container": "tail" });
    expect(kept.spec.securityContext).toEqual(own);
  });

  test("labels a Pod with a Passthrough port for admission and requests host ports in an annotation", () => {
    const server = stored({}, {}, { ports: [{ portPolicy: "Passthrough" }] });
    const placed = autopilot.placeholderPorts?.(server, { min: 7000, max: 8000 });
    const built = pod(placed as GameServer);
    expect(built.metadata.labels).toMatchObject({ "agones.dev/port": "autopilot-passthrough" });
    expect(built.metadata.annotations).toMatchObject({
      "autopilot.gke.io/host-port-assignment": '{"min":7000,"max":8000}',
      "agones.dev/container-passthrough-port-assignment": '{"duel":[0]}',
    });
    expect(built.spec.containers[0]?.ports).toEqual([{ containerPort: 0, hostPort: 1, protocol: "UDP" }]);
  });

  test("fails to build a Pod when eviction.safe is missing or unknown", () => {
    const short = featureGates({ GKEAutopilotExtendedDurationPods: false });
    const build =
      (eviction: unknown, product = autopilot, gates = short) =>
      () =>
        pod({ ...stored(), status: { eviction: eviction as never } }, product, gates);
    for (const product of [generic, autopilot]) {
      expect(build(undefined, product)).toThrow("No eviction value set. Should be the default value");
      expect(build({ safe: "Soon" }, product, on)).toThrow('unknown eviction.safe value "Soon"');
    }
    expect(build({ safe: "OnUpgrade" })).toThrow('unknown eviction.safe value "OnUpgrade"');
  });
});

test.each(titled(evictions))("eviction.safe: %s", (_name, { safe, annotation, label, gates, expected }) => {
  const key = { annotation: "cluster-autoscaler.kubernetes.io/safe-to-evict", label: "agones.dev/safe-to-evict" };
  const metadata = {
    ...(annotation && { annotations: { [key.annotation]: annotation } }),
    ...(label && { labels: { [key.label]: label } }),
  };
  const all = featureGates(gates);
  const { metadata: built } = pod(
    {
      ...stored({ eviction: { safe } }, {}, { template: { ...manifest().spec.template, metadata } }),
      status: { eviction: { safe } },
    },
    all.GKEAutopilotExtendedDurationPods ? generic : autopilot,
    all,
  );
  expect([built.annotations?.[key.annotation], built.labels?.[key.label]]).toEqual([
    expected.annotation,
    expected.label,
  ]);
  expect(Object.keys(built.annotations ?? {}).includes(key.annotation)).toBe(expected.annotation !== undefined);
});

test.each(titled(placeholders))("placeholderPorts %s", (_name, { ports, placed }) => {
  const server = manifest({ ports: ports as GameServerSpec["ports"] });
  const result = autopilot.placeholderPorts?.(server, { min: 7000, max: 8000 });
  if (!placed) return expect(result).toBe(server);
  expect(result?.spec.ports?.map(({ name, protocol, hostPort }) => `${name} ${protocol} ${hostPort}`)).toEqual(placed);
  const annotations = { "autopilot.gke.io/host-port-assignment": '{"min":7000,"max":8000}' };
  expect(result?.spec.template.metadata).toEqual({ annotations });
});

describe("ports of a scheduled Pod", () => {
  const node: Node = {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name: "n" },
    status: { addresses: [{ type: "InternalIP", address: "10.0.0.1" }] },
  };
  const server = (statusPorts = 0): GameServer => ({
    ...manifest({ ports: [1, 2, 2].map((hostPort) => ({ portPolicy: "Dynamic", containerPort: 7000, hostPort })) }),
    status: { ports: Array.from({ length: statusPorts }, () => ({ port: 1 })) },
  });
  const scheduled = (assignment?: string): Pod => ({
    ...pod(stored()),
    metadata: { annotations: assignment === undefined ? {} : { "autopilot.gke.io/host-port-assignment": assignment } },
  });

  test.each(titled(assigned))("%s", (_name, { assignment, statusPorts, hostPorts }) => {
    const placed = applyAddressAndPorts(server(statusPorts), scheduled(assignment), node, autopilot);
    expect(placed.spec.ports?.map(({ hostPort }) => hostPort)).toEqual(hostPorts);
    expect(placed.status?.ports?.map(({ port }) => port)).toEqual(hostPorts);
    const ours = applyAddressAndPorts(server(statusPorts), scheduled(assignment), node);
    expect(ours.spec).toEqual(server().spec);
  });

  test.each(["{", "7", '{"portsAssigned":[]}'])(
    "throws CloudProductError for the malformed port assignment %s",
    (assignment) => {
      const place = () => applyAddressAndPorts(server(), scheduled(assignment), node, autopilot);
      expect(place).toThrow(CloudProductError);
      expect(place).toThrow("cannot read annotation autopilot.gke.io/host-port-assignment");
    },
  );

  test("leaves the spec unchanged when the server has no ports", () => {
    const bare = manifest();
    expect(applyAddressAndPorts(bare, scheduled("{}"), node, autopilot).spec).toBe(bare.spec);
  });
});

describe("cloud products", () => {
  test("only Autopilot uses placeholder ports and waits for free ports", () => {
    expect([generic.placeholderPorts, generic.waitsForFreePorts]).toEqual([undefined, false]);
    expect([typeof autopilot.placeholderPorts, autopilot.waitsForFreePorts]).toEqual(["function", true]);
  });

  const nodeOf = (name: string, providerID?: string): Node => ({
    apiVersion: "v1",
    kind: "Node",
    metadata: { name },
    spec: { ...(providerID && { providerID }) },
  });
  const google = nodeOf("gke-pool-1", "gce://project/zone/gke-pool-1");
  const packed = nodeOf("gk3-pool-1", "gce://project/zone/gk3-pool-1");
  const elsewhere = nodeOf("gk3-lookalike", "aws:///zone/i-1");

  test.each<[string, readonly Node[], readonly string[] | undefined, string]>([
    [
      "for GCE nodes with the sasecret-redacter webhook",
      [google],
      ["sasecret-redacter.config.common-webhooks.networking.gke.io"],
      "gke-autopilot",
    ],
    [
      "for GCE nodes with the workload-defaulter webhook",
      [google],
      ["x", "workload-defaulter.config.common-webhooks.networking.gke.io"],
      "gke-autopilot",
    ],
    ["for gk3- nodes without an Autopilot webhook", [packed], ["x"], "generic"],
    [
      "for AWS nodes, even with an Autopilot webhook",
      [elsewhere],
      ["sasecret-redacter.config.common-webhooks.networking.gke.io"],
      "generic",
    ],
    [
      "without nodes, even with an Autopilot webhook",
      [],
      ["sasecret-redacter.config.common-webhooks.networking.gke.io"],
      "generic",
    ],
    ["for a gk3- node on GCE when the webhooks are unknown", [google, packed], undefined, "gke-autopilot"],
    ["for other GCE nodes when the webhooks are unknown", [google], undefined, "generic"],
    ["for gk3- nodes outside GCE when the webhooks are unknown", [elsewhere, nodeOf("gk3-bare")], undefined, "generic"],
  ])("detects $3 %s", (_where, nodes, webhooks, product) => {
    expect(detectCloudProduct(nodes, webhooks)).toBe(product);
  });
});
