/** Game Pods without a sidecar. The tests share three matches, which must survive all of them. */

import { isIPv4 } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { joinHostPort } from "#api/agones/gameserver/address.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { createClient } from "#kube/api-client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock } from "#runtime/clock.ts";
import { PodCluster, RELEASE, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, type Match, send, startMatch, untilReady } from "../pod-cluster/games.ts";
import {
  DAEMON,
  daemonPod,
  fleetWith,
  getGameServerFrom,
  inPodNetwork,
  killDaemon,
  NODE_SDK_VALUES,
} from "../pod-cluster/node-sdk.ts";
import { NODE_ADDRESS } from "../pod-cluster/sandbox.ts";

const cluster = await PodCluster.connect();
const { client, sandbox } = cluster;
const SPEC = {
  health: { initialDelaySeconds: 20, periodSeconds: 5 },
  counters: { kills: { count: 0, capacity: 100 } },
};
let first: Match;
let second: Match;
let withSidecar: Match;

const podOf = (name = "") => client.get(PODS, "default", name);
const allocate = (fleet: string) => retry(() => apiAllocator(cluster)(fleet));
const unhealthy = () =>
  cluster.kubectl(
    "get",
    "events",
    "--field-selector=reason=Unhealthy,involvedObject.kind=GameServer",
    "--output=jsonpath={.items[*].involvedObject.name}",
  );

async function assertAllPlaying(): Promise<void> {
  for (const match of [first, second, withSidecar]) {
    await retry(async () => expect(await send(match, "GAMESERVER")).toBe(`NAME: ${match.gameServerName}`), 60_000);
    await assertPlaying(cluster, match);
    expect(await unhealthy()).not.toContain(match.gameServerName);
  }
}

beforeAll(async () => {
  await cluster.reset();
  await cluster.install(NODE_SDK_VALUES, "stadion.nodeSdkServer.enabled=false");
  await expect(cluster.apply(fleetWith("node", "shared", 2))).rejects.toThrow("node SDK server is not installed");
  await cluster.install(NODE_SDK_VALUES);
  await daemonPod(sandbox);
  withSidecar = await startMatch(cluster, "rolling", 2);
  await retry(() => cluster.apply(fleetWith("node", "shared", 2, SPEC)));
  await untilReady(cluster, "shared", 2);
  [first, second] = [await allocate("shared"), await allocate("shared")];
});
afterAll(() => cluster.reset());

test("games with and without a sidecar run side by side, and each gets its own GameServer", assertAllPlaying);

test("a game's Pod has one container, no token, and the Service's IPv4 address if it has one", async () => {
  const { spec } = await podOf(first.gameServerName);
  expect([spec.containers.length, spec.initContainers, spec.volumes]).toEqual([1, undefined, undefined]);
  const addresses = await cluster.kubectl(
    "get",
    "service",
    DAEMON,
    "-n",
    SYSTEM,
    "--output=jsonpath={.spec.clusterIPs[*]}",
  );
  expect(addresses.split(" ")).toHaveLength(sandbox.addresses.length);
  expect(spec.containers[0]?.env).toContainEqual({
    name: "AGONES_SDK_GRPC_HOST",
    value: addresses.split(" ").find(isIPv4) ?? `${DAEMON}.${SYSTEM}.svc`,
  });
});

test("SDK calls from other Pods and from the node are refused, and the node's address has no SDK port", async () => {
  const host = await cluster.serviceAddress(DAEMON);
  const otherPod = inPodNetwork(sandbox, await podOf(withSidecar.gameServerName));
  for (const network of [otherPod, []]) expect(await getGameServerFrom(network, host)).toMatchObject({ code: 7 });
  for (const port of [9357, 9358])
    await expect(fetch(`http://${joinHostPort(NODE_ADDRESS, port)}`)).rejects.toMatchObject({
      cause: { code: "ECONNREFUSED" },
    });
});

test("host networking is rejected", async () => {
  const template = { spec: { hostNetwork: true, containers: [{ name: "game", image: "game" }] } };
  await expect(cluster.apply(fleetWith("node", "host", 1, { template }))).rejects.toThrow("hostNetwork: Invalid value");
});

test("the DaemonSet's account can change neither another node's GameServers nor any spec", async () => {
  // A development server's node name is its address.
  const metadata = { name: "elsewhere", annotations: { "agones.dev/dev-address": "127.0.0.1" } };
  const spec = { template: { spec: { containers: [{ name: "game", image: "game" }] } } };
  await cluster.apply({ apiVersion: "agones.dev/v1", kind: "GameServer", metadata, spec });
  await cluster.kubectl("wait", "gameserver/elsewhere", "--for=jsonpath={.status.state}=Ready");
  const boundTo = ["--bound-object-kind=Pod", `--bound-object-name=${(await daemonPod(sandbox)).metadata.name}`];
  const token = await cluster.kubectl("create", "token", DAEMON, `--namespace=${SYSTEM}`, ...boundTo);
  const access = await kubeconfigAccess(sandbox.path("kubeconfig"), { clock: systemClock });
  const daemon = createClient(httpsTransport({ ...access, client: undefined, token: async () => token.trim() }));
  const change = (name: string, patch: JsonObject) =>
    daemon.patch(GAMESERVERS, "default", name, { type: "merge", patch });

  const label = { metadata: { labels: { patched: "true" } } };
  await expect(change("elsewhere", label)).rejects.toThrow("on its own node");
  await expect(change(first.gameServerName, { spec: { container: "other" } })).rejects.toThrow(
    "may not change the spec",
  );
  expect(await change(first.gameServerName, label)).toMatchObject(label);
});

test("a call that was acknowledged but not yet written survives SIGKILL and a new Pod", async () => {
  const kills = async () =>
    (await client.get(GAMESERVERS, "default", first.gameServerName)).status?.counters?.kills?.count;
  const { status } = await daemonPod(sandbox);
  const iptables = isIPv4(NODE_ADDRESS) ? "iptables" : "ip6tables";
  const rule = `INPUT --source ${status?.podIP} --protocol tcp --dport 6443 --jump DROP`.split(" ");
  sandbox.exec(iptables, "--insert", ...rule);
  try {
    expect(await send(first, "INCREMENT_COUNTER kills 7")).toContain("SUCCESS");
    expect(await kills()).toBe(0n);
    await killDaemon(sandbox, { deletePod: true });
  } finally {
    sandbox.exec(iptables, "--delete", ...rule);
  }
  await daemonPod(sandbox);
  await assertAllPlaying();
  expect(await kills()).toBe(7n);
});

test("the DaemonSet serves metrics", async () => {
  const { status } = await daemonPod(sandbox);
  const metrics = await (await fetch(`http://${joinHostPort(status?.podIP ?? "", 8080)}/metrics`)).text();
  expect(metrics).toMatch(/^stadion_node_sdk_games 2$/m);
  expect(metrics).toMatch(/^stadion_node_sdk_calls_total\{method="GetGameServer"\} [1-9]/m);
});

test("an upgrade of the DaemonSet ends no match", async () => {
  const before = await daemonPod(sandbox);
  await cluster.install(NODE_SDK_VALUES, "stadion.nodeSdkServer.callsPerSecond=200");
  await retry(async () => expect((await daemonPod(sandbox)).metadata.uid).not.toBe(before.metadata.uid));
  await assertAllPlaying();
});

test("a Fleet rolls from sidecars to the node's server and back", async () => {
  for (const mode of ["node", "sidecar"] as const) {
    await cluster.apply(fleetWith(mode, "rolling", 2));
    await retry(async () => {
      const [server] = await untilReady(cluster, "rolling", 1);
      expect((await podOf(server?.metadata.name)).spec.initContainers?.length).toBe(mode === "node" ? undefined : 1);
    });
    await assertAllPlaying();
  }
});

test("a game that stops sending Health becomes Unhealthy", async () => {
  await cluster.apply(fleetWith("node", "silent", 1, SPEC));
  const match = await allocate("silent");
  await send(match, "UNHEALTHY");
  await retry(async () => expect(await unhealthy()).toContain(match.gameServerName));
  await assertAllPlaying();
});

test("running games can still reach their SDK server after the chart is uninstalled", async () => {
  await cluster.helm("uninstall", RELEASE);
  await assertAllPlaying();
});
