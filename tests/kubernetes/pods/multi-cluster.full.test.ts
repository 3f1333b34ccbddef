/** Multi-cluster policies under the chart's roles. The cluster forwards to its own allocator, in another namespace. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { PodCluster, RELEASE, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { type Allocate, fleet, mtlsAllocator, send, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const FLEET = "forwarded";
const OTHER = "matchmaking";
const ENDPOINT = `agones-allocator.${SYSTEM}.svc:443`;
let allocate: Allocate;

const forwardFrom = (namespace: string, fleetName = FLEET) =>
  allocate(fleetName, { namespace, multiClusterSetting: { enabled: true } });
const policyWarnings = async (): Promise<string[]> =>
  (await cluster.helm("get", "notes", RELEASE)).match(/(?<=WARNING: GameServerAllocationPolicy ).*/g) ?? [];

async function addPolicy(namespace: string, secretName: string): Promise<void> {
  const serverCa = btoa((await cluster.secret("allocator-tls-ca"))["tls-ca.crt"] ?? "");
  const connectionInfo = { clusterName: "self", namespace: "default", allocationEndpoints: [ENDPOINT] };
  await cluster.apply({
    apiVersion: "multicluster.agones.dev/v1",
    kind: "GameServerAllocationPolicy",
    metadata: { name: "to-default", namespace },
    spec: { priority: 1, weight: 1, connectionInfo: { ...connectionInfo, secretName, serverCa } },
  });
}

beforeAll(async () => {
  await cluster.reset();
  await cluster.install("agones.ping.install=false");
  await cluster.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name: OTHER } }, fleet(FLEET, 2));
  const stringData = await cluster.secret("allocator-client.default", "default");
  for (const namespace of [SYSTEM, OTHER]) {
    await cluster.apply({ apiVersion: "v1", kind: "Secret", metadata: { name: "client", namespace }, stringData });
    await addPolicy(namespace, "client");
  }
  await untilReady(cluster, FLEET, 2);
  allocate = await mtlsAllocator(cluster);
});
afterAll(async () => {
  await cluster.reset();
  await cluster.kubectl("delete", "namespace", OTHER, "--ignore-not-found", "--wait=false");
});

test("a policy in the release namespace forwards an allocation to its endpoint", async () => {
  const match = await forwardFrom(SYSTEM);
  expect(match).toMatchObject({ source: ENDPOINT });
  expect(await send(match, "hello")).toBe("ACK: hello");
});

test("a policy cannot use the installation's keys, nor a Secret in an unlisted namespace", async () => {
  await addPolicy(SYSTEM, "allocator-tls-issuer");
  // The previous policy is cached for a second, and must not take a server.
  await retry(() => expect(forwardFrom(SYSTEM, "absent")).rejects.toThrow("holds a key of this installation"));
  await expect(forwardFrom(OTHER)).rejects.toThrow(/forbidden.*stadion\.allocator\.clusterWideSecrets/);
});

test("the upgrade notes warn about policies with a reserved or unreadable Secret", async () => {
  await cluster.install("agones.ping.install=false");
  expect(await policyWarnings()).toEqual([
    expect.stringMatching(`^${SYSTEM}/to-default: .*"allocator-tls-issuer" holds a key`),
    expect.stringMatching(`^${OTHER}/to-default: .*"client" cannot be read`),
  ]);
});

test("with clusterWideSecrets, a policy in an unlisted namespace forwards an allocation", async () => {
  await cluster.install("agones.ping.install=false", "stadion.allocator.clusterWideSecrets=true");
  expect(await policyWarnings()).toEqual([]);
  expect(await retry(() => forwardFrom(OTHER))).toMatchObject({ source: ENDPOINT });
});
