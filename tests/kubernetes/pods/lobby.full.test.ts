/** The lobby example, on Agones' Node.js SDK, with three allocator replicas and a token. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { PODS } from "#api/core/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { playEvening, policyOf, SERVERS_PER_REGION } from "#tests/process-harness/lobby-evening.ts";
import {
  closeAfterAnotherWrite,
  LOBBY_EXAMPLE,
  playLobbies,
  quitDuringDrain,
  returnDuringDrain,
} from "#tests/process-harness/lobby-example.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, mtlsAllocator, serversOf, untilReady } from "../pod-cluster/games.ts";
import { loadLobbyGame } from "../pod-cluster/lobby-game.ts";

const cluster = await PodCluster.connect();

const ADDRESS = "10.96.0.77";
/** One for each replica, so that the matchmakers certainly use different ones. */
const REPLICA_ADDRESSES = ["10.96.0.81", "10.96.0.82", "10.96.0.83"];
const US = "lobby-us";
/** Each region is a namespace. Requests for `us` are forwarded through the allocator's Service. */
const NAMESPACES: Readonly<Record<string, string>> = { eu: "default", us: US };
const SETTINGS = [
  "agones.allocator.replicas=3",
  // On a busy machine, a region would otherwise be skipped as slow, and its returning players sent to the other.
  "agones.allocator.remoteAllocationTimeout=60s",
  `agones.allocator.service.clusterIP=${ADDRESS}`,
  `stadion.certificates.allocatorHosts={${[ADDRESS, ...REPLICA_ADDRESSES]}}`,
  "stadion.allocator.tokens.enabled=true",
  `gameservers.namespaces={${Object.values(NAMESPACES)}}`,
];
let env: Readonly<Record<string, string>>;

async function exposeReplicas(): Promise<void> {
  const pods = await cluster.podsOf("allocator");
  const { ports } = JSON.parse(
    await cluster.kubectl("get", "service/agones-allocator", `--namespace=${SYSTEM}`, "--output=json"),
  ).spec as { ports: { name: string; port: number; targetPort: unknown }[] };
  for (const [index, clusterIP] of REPLICA_ADDRESSES.entries()) {
    const name = `replica-${index}`;
    await cluster.kubectl("label", `--namespace=${SYSTEM}`, `pod/${pods[index]!.metadata.name}`, `replica=${name}`);
    onTestFinished(async () => void (await cluster.kubectl("delete", `--namespace=${SYSTEM}`, `service/${name}`)));
    await cluster.apply({
      ...{ apiVersion: "v1", kind: "Service", metadata: { name, namespace: SYSTEM } },
      spec: {
        clusterIP,
        selector: { replica: name },
        ports: ports.map(({ name, port, targetPort }) => ({ name, port, targetPort })),
      },
    });
  }
}

beforeAll(async () => {
  await cluster.reset();
  await loadLobbyGame(cluster.sandbox);
  await cluster.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name: US } });
  await cluster.install(...SETTINGS);
  const kubeconfig = cluster.sandbox.path("kubeconfig");
  const token = await startCommand(`--kubeconfig ${kubeconfig} token create lobby -n default -n ${US}`).ended;
  const caFile = cluster.sandbox.path("allocator-ca.crt");
  writeFileSync(caFile, (await cluster.secret("allocator-tls-ca"))["tls-ca.crt"]!);
  env = { ALLOCATOR_URL: `https://${ADDRESS}`, ALLOCATOR_TOKEN: token.out.trim(), ALLOCATOR_CA_FILE: caFile };
  await cluster.kubectl("apply", "--filename", join(LOBBY_EXAMPLE, "fleet.yaml"));
  await untilReady(cluster, "lobby", 4);
  // This waits until the Service is routed.
  await mtlsAllocator(cluster);
});
afterAll(async () => {
  await cluster.reset();
  await cluster.kubectl("delete", "namespace", US, "--ignore-not-found", "--wait=false");
});

const servers = () => serversOf(cluster, "lobby");

async function drain(flags: string): Promise<void> {
  const command = `--kubeconfig ${cluster.sandbox.path("kubeconfig")} drain node ${flags}`;
  expect(await startCommand(command).ended).toMatchObject({ code: 0 });
}

test("a dropped player returns during a drain, which still finishes", async () => {
  onTestFinished(async () => {
    await drain("--undo");
    await untilReady(cluster, "lobby", 4);
  });
  await returnDuringDrain({ env, servers }, () => drain("--deadline 45s --timeout 120s"));
});

test("a closing lobby waits until its closed list is stored", async () => {
  await closeAfterAnotherWrite({ env, servers }, (server, key, value) =>
    cluster.kubectl("annotate", `gs/${server}`, `${key}=${value}`),
  );
  // The seat of the player who went elsewhere expires.
  await untilReady(cluster, "lobby", 4);
});

test("why names UpdateList when a seat in a roster expires", async () => {
  const lists = { players: { addValues: ["ana"], holdSeconds: 15 } };
  const { gameServerName } = await apiAllocator(cluster)("lobby", { lists });
  const sendRoster = `fetch("http://localhost:9358/v1beta1/lists/players", { method: "PATCH", body: '{"values": ["ana"]}' })`;
  await cluster.kubectl("exec", gameServerName, "--container=game", "--", "node", "--eval", sendRoster);
  await retry(async () => {
    const why = await startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} why ${gameServerName}`).ended;
    expect(why.out).toContain("UpdateList does not confirm seats");
  });
  await untilReady(cluster, "lobby", 4);
});

test("parties and worlds stay together, and unused seats are freed", async () => {
  await playLobbies({
    env,
    servers,
    killSdkServer: async ({ metadata }) =>
      cluster.killContainer(await cluster.client.get(PODS, "default", metadata.name!), "agones-gameserver-sidecar"),
  });
});

test("in two regions, no player with a seat is turned away or meets strangers", { timeout: 900_000 }, async () => {
  await exposeReplicas();
  const serverCa = btoa((await cluster.secret("allocator-tls-ca"))["tls-ca.crt"]!);
  const remote = { allocationEndpoints: [`${ADDRESS}:443`], secretName: "allocator-client.default", serverCa };
  await cluster.apply(policyOf("eu", {}), policyOf("us", { ...remote, namespace: US }));
  for (const namespace of Object.values(NAMESPACES)) {
    await cluster.kubectl("apply", `--namespace=${namespace}`, "--filename", join(LOBBY_EXAMPLE, "fleet.yaml"));
    await cluster.kubectl("scale", `--namespace=${namespace}`, "fleet/lobby", `--replicas=${SERVERS_PER_REGION}`);
  }
  await untilReady(cluster, "lobby", 2 * SERVERS_PER_REGION);
  await playEvening({
    matchmakers: REPLICA_ADDRESSES.map((address) => ({ ...env, ALLOCATOR_URL: `https://${address}` })),
    servers,
    kill: async ({ name, region }) => cluster.killContainer(await cluster.client.get(PODS, NAMESPACES[region]!, name)),
  });
});

test("during a drain, deletions skip the pause between writes", { timeout: 600_000 }, async () => {
  await cluster.kubectl("delete", "fleets,gameserverallocationpolicies", "--all", "--all-namespaces");
  await cluster.install(...SETTINGS, "agones.sdkServer.requestsRateLimit=20s");
  await retry(async () => expect(await servers()).toEqual([]));
  await cluster.kubectl("apply", "--filename", join(LOBBY_EXAMPLE, "fleet.yaml"));
  await untilReady(cluster, "lobby", 4);
  onTestFinished(() => drain("--undo"));
  await quitDuringDrain({ env, servers }, () => drain("--deadline 10m --timeout 180s"));
});
