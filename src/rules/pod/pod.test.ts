import { describe, expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { stored } from "#api/agones/testing/gameserver-fixture.ts";
import { membersOf, titled } from "#api/meta/testing/contract-case.ts";
import { buildPod } from "./pod.ts";
import type { SidecarOptions } from "./sidecar.ts";
import { failures, pods } from "./testing/pod-cases.ts";
import { sdkServers } from "./testing/sidecar-cases.ts";

const sidecar: SidecarOptions = { image: "registry.example.net/sdk:1", requestsRateLimit: "500ms" };

describe.each([
  ["the Pod", pods],
  ["its SDK server", sdkServers],
])("%s", (_, cases) => {
  test.each(titled(cases))("%s", (_name, { spec, gates, sidecar: more, expectedFields }) => {
    const gameServer = stored({}, { name: "duel.1" }, spec);
    const options = { gates: featureGates(gates), version: "1.2.3", sidecar: { ...sidecar, ...more } };
    expect(membersOf(buildPod(gameServer, options), expectedFields)).toEqual(expectedFields);
  });
});

test("a minimal template produces a Pod with no extra fields", () => {
  const built = buildPod(stored(), { gates: featureGates(), version: "1.2.3", sidecar });
  expect(Object.keys(built.spec).toSorted()).toEqual(
    "affinity containers hostname initContainers restartPolicy serviceAccountName volumes".split(" "),
  );
  expect(Object.keys(built.spec.containers[0] ?? {}).toSorted()).toEqual(
    "env image livenessProbe name terminationMessagePolicy volumeMounts".split(" "),
  );
  expect(Object.keys(built.metadata).toSorted()).toEqual(
    "annotations labels name namespace ownerReferences".split(" "),
  );
});

test("a Pod names its fleet under a key of its own, unless its template sets that key", () => {
  const labelsOf = (labels: Record<string, string>, own?: Record<string, string>) => {
    const server = stored({}, { labels });
    const template = { ...server.spec.template, metadata: { labels: own } };
    const options = { gates: featureGates(), version: "1", sidecar };
    return buildPod({ ...server, spec: { ...server.spec, template } }, options).metadata.labels;
  };
  const inFleet = { "agones.dev/fleet": "arena" };
  expect(labelsOf(inFleet)).toEqual({ ...labelsOf({}), "stadion.dev/fleet": "arena" });
  expect(labelsOf({})).not.toHaveProperty(["stadion.dev/fleet"]);
  expect(labelsOf(inFleet, { "stadion.dev/fleet": "mine" })).toMatchObject({ "stadion.dev/fleet": "mine" });
});

test("leaves terminationMessagePolicy unset when recordOutput is false, and keeps the template's own value", () => {
  const options = { gates: featureGates(), version: "1", sidecar };
  const policyOf = ({ spec }: ReturnType<typeof buildPod>) => spec.containers[0]?.terminationMessagePolicy;
  const server = stored();
  const containers = server.spec.template.spec.containers.map((each) => ({
    ...each,
    terminationMessagePolicy: "File" as const,
  }));
  expect(policyOf(buildPod(server, { ...options, recordOutput: false }))).toBeUndefined();
  expect(policyOf(buildPod({ ...server, spec: { ...server.spec, template: { spec: { containers } } } }, options))).toBe(
    "File",
  );
});

describe("buildPod throws PodBuildError", () => {
  test.each(titled(failures))("%s", (message, { spec, status, code }) => {
    let thrown: unknown;
    try {
      buildPod(stored(status, {}, spec), { gates: featureGates(), version: "1", sidecar });
    } catch (error) {
      thrown = error;
    }
    expect(thrown).toMatchObject({ name: "PodBuildError", code, message });
  });
});

describe("with the node SDK server", () => {
  const options = { gates: featureGates(), version: "1", sidecar: { ...sidecar, stateVolume: true } };
  const installed = { ...options, nodeSdkHost: () => "10.96.0.7" };
  const optedIn = stored({}, { name: "duel", annotations: { "stadion.dev/sdk-server": "node" } });

  test("a Pod gets the SDK server's address in its environment, and no sidecar, token, volume or probe", () => {
    const { metadata, spec } = buildPod(optedIn, installed);
    expect(metadata.labels).toMatchObject({ "stadion.dev/sdk-server": "node" });
    expect(spec).toMatchObject({ automountServiceAccountToken: false, restartPolicy: "Never" });
    expect([spec.initContainers, spec.volumes]).toEqual([undefined, undefined]);
    const env = [
      { name: "AGONES_SDK_GRPC_HOST", value: "10.96.0.7" },
      { name: "AGONES_SDK_GRPC_PORT", value: "9357" },
      { name: "AGONES_SDK_HTTP_PORT", value: "9358" },
    ];
    expect(spec.containers).toEqual([
      { ...optedIn.spec.template.spec?.containers[0], env, terminationMessagePolicy: "FallbackToLogsOnError" },
    ]);
  });

  test("a Pod keeps its sidecar unless the node SDK server is installed and the GameServer opts in", () => {
    expect(buildPod(stored(), installed)).toEqual(buildPod(stored(), options));
    expect(buildPod(optedIn, options).spec.initContainers).toHaveLength(1);
  });
});
