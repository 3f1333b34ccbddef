/** Multi-cluster policies under the chart's roles. The cluster forwards to its own allocator, and to one in this process. */
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { ConnectionInfo } from "#api/multicluster/gameserverallocationpolicy.ts";
import { parseCertificates } from "#net/tls/pem.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { ClientTrust } from "#net/tls/trust-anchors.ts";
import type { ClusterSummary } from "#operations/clusters.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { openTestCluster, openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { PodCluster, RELEASE, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { type Allocate, apiAllocator, fleet, mtlsAllocator, send, untilReady } from "../pod-cluster/games.ts";
import { NODE_ADDRESS } from "../pod-cluster/sandbox.ts";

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

/** A policy in the default namespace, named after its region. */
const addRegion = (name: string, priority: number, connection: Partial<ConnectionInfo>): Promise<void> =>
  cluster.apply({
    apiVersion: "multicluster.agones.dev/v1",
    kind: "GameServerAllocationPolicy",
    metadata: { name, namespace: "default", labels: { "topology.kubernetes.io/region": name } },
    spec: { priority, weight: 1, connectionInfo: { clusterName: name, namespace: "default", ...connection } },
  });

async function getClusters(...flags: readonly string[]): Promise<string> {
  const kubeconfig = cluster.sandbox.path("kubeconfig");
  const result = await startCommand(["--kubeconfig", kubeconfig, "get", "clusters", "-n", "default", ...flags]).ended;
  expect(result).toMatchObject({ code: 0, err: "" });
  return result.out;
}

/** Waits until both the allocator and the extensions report this state. */
const untilState = (name: string, state: string): Promise<ClusterSummary> =>
  retry(async () => {
    const [summary] = JSON.parse(await getClusters(name, "-o", "json")).items;
    expect(summary.replicas).toMatchObject([{ state }, { state }]);
    return summary;
  }, 60_000);

const eventsOf = (policy: string): Promise<string> =>
  cluster.kubectl("events", "--namespace=default", `--for=gameserverallocationpolicy/${policy}`);

/** Another cluster with mTLS, and the Secret `near` for it. */
async function openNearCluster() {
  const authority = await createAuthority({ commonName: "near", clock });
  const client = await authority.issue({ commonName: "client" });
  const stringData = { "tls.crt": client.certificate, "tls.key": client.key, "ca.crt": authority.certificate };
  await cluster.apply({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "near", namespace: "default" },
    stringData,
  });
  const onChange = (): void => {};
  const tls = {
    certificate: { current: await authority.issue({ commonName: "near", addresses: [NODE_ADDRESS] }), onChange },
    clientAuthorities: { current: await ClientTrust.of(parseCertificates(authority.certificate)), onChange },
  };
  const servers = [1, 2, 3].map((each) => serverOf(`near-${each}`, {}, { "agones.dev/fleet": FLEET }));
  const { allocate, checkApi } = await openTestCluster(servers);
  const open = (port: number) =>
    openTestService(allocate, { checkApi, tls, host: NODE_ADDRESS, httpPort: port, grpcPort: port });
  const service = await open(0);
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket.on("error", () => {})));
  const closeSilent = (): void => {
    silent.close();
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(closeSilent);
  return {
    endpoint: `${NODE_ADDRESS}:${service.port}`,
    /** The port then accepts connections and sends nothing. */
    goDark: async () => {
      await service.close(0);
      await once(silent.listen(service.port, NODE_ADDRESS), "listening");
    },
    recover: async () => {
      closeSilent();
      await open(service.port);
    },
  };
}

beforeAll(async () => {
  await cluster.reset();
  await cluster.install("agones.ping.install=false");
  await cluster.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name: OTHER } }, fleet(FLEET, 3));
  const stringData = await cluster.secret("allocator-client.default", "default");
  for (const namespace of [SYSTEM, OTHER]) {
    await cluster.apply({ apiVersion: "v1", kind: "Secret", metadata: { name: "client", namespace }, stringData });
    await addPolicy(namespace, "client");
  }
  await untilReady(cluster, FLEET, 3);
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

test("a wrong Secret is reported before a request needs it", async () => {
  await addRegion("wrong", 1, { allocationEndpoints: [ENDPOINT], secretName: "absent" });
  await untilState("wrong", "Misconfigured");
  expect(await getClusters()).toMatch(/^wrong +wrong +1 +Misconfigured +<none> +.*secret "absent" not found$/m);
  await retry(async () =>
    expect(await eventsOf("wrong")).toMatch(/Warning +ClusterMisconfigured .*secret "absent" not found/),
  );
  await cluster.kubectl("delete", "gameserverallocationpolicy", "wrong", "--namespace=default");
});

test("requests skip the nearest region while it is dark, and return to it", async () => {
  const near = await openNearCluster();
  const serverCa = btoa((await cluster.secret("allocator-tls-ca"))["tls-ca.crt"] ?? "");
  await addRegion("near", 2, { allocationEndpoints: [near.endpoint], secretName: "near" });
  await addRegion("far", 1, { allocationEndpoints: [ENDPOINT], secretName: "allocator-client.default", serverCa });
  const latencies = [
    { player: "a", region: "near", ms: 18 },
    { player: "a", region: "far", ms: 110 },
  ];
  const keyed = (idempotencyKey: string) => ({
    idempotencyKey,
    explain: true,
    multiClusterSetting: { enabled: true, latencies },
  });
  await untilState("far", "Healthy");
  expect((await untilState("near", "Healthy")).roundTripMs).toBeGreaterThan(0);
  const before = await allocate(FLEET, keyed("before"));
  expect(before).toMatchObject({ region: "near", source: near.endpoint });

  await near.goDark();
  await untilState("near", "Down");
  const during = await allocate(FLEET, keyed("during"));
  expect(during).toMatchObject({
    region: "far",
    source: ENDPOINT,
    clusters: [
      { cluster: "near", result: "Down" },
      { cluster: "far", result: "Allocated" },
    ],
  });
  expect(await send(during, "hello")).toBe("ACK: hello");
  expect(await getClusters()).toMatch(/^near +near +2 +Down +<none> +.*cannot connect/m);
  await retry(async () => expect(await eventsOf("near")).toMatch(/Warning +ClusterDown/));

  await near.recover();
  await untilState("near", "Healthy");
  expect(await apiAllocator(cluster)(FLEET, keyed("after"))).toMatchObject({ region: "near" });
  expect(await allocate(FLEET, keyed("during"))).toMatchObject({
    gameServerName: during.gameServerName,
    region: "far",
  });
  expect(await allocate(FLEET, keyed("before"))).toMatchObject({ gameServerName: before.gameServerName });
  await cluster.kubectl("delete", "gameserverallocationpolicies", "--all", "--namespace=default");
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
