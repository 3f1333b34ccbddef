/** The restores of docs/guides/production.md, with running matches. */
import { copyFileSync, renameSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeEach, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import { RESTORE_MARKER } from "#kube/restore-marker.ts";
import { tool } from "../../../tools/kubernetes-tools.ts";
import { PodCluster, RELEASE, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry, run } from "../pod-cluster/commands.ts";
import {
  type Allocate,
  apiAllocator,
  assertPlaying,
  fleet,
  type Match,
  mtlsAllocator,
  send,
  serversOf,
  startMatch,
  untilReady,
} from "../pod-cluster/games.ts";
import { fleetWith } from "../pod-cluster/node-sdk.ts";
import { ETCD_PEER } from "../rig/control-plane.ts";

const cluster = await PodCluster.connect();
const { client, sandbox } = cluster;
const VALUES = "agones.ping.install=false";
const SNAPSHOT = sandbox.path("snapshot.db");

const stored = ({ gameServerName }: Match) => client.get(GAMESERVERS, "default", gameServerName);
const namesIn = async (fleetName: string) => (await serversOf(cluster, fleetName)).map(({ metadata }) => metadata.name);

const marker = () => client.get(CONFIG_MAPS, SYSTEM, RESTORE_MARKER);
const untilRenewed = () => retry(async () => expect((await marker()).data).toHaveProperty("renewed"));

async function saveSnapshot(): Promise<void> {
  await untilRenewed();
  sandbox.signalDaemon("etcd", "STOP");
  copyFileSync(sandbox.path("etcd", "member", "snap", "db"), SNAPSHOT);
  sandbox.signalDaemon("etcd", "CONT");
}

/** Restarts the components of Kubernetes, as its documentation asks, and the given ones of Stadion. */
async function restoreSnapshot(...components: readonly string[]): Promise<void> {
  const pods = (await Promise.all(components.map((component) => cluster.podsOf(component)))).flat();
  const containers = pods.flatMap(({ status }) => status?.containerStatuses ?? []);
  await run([
    tool("etcdutl"),
    ...["snapshot", "restore", SNAPSHOT, "--bump-revision=1000000000", "--mark-compacted"],
    // A copy of the database has no checksum.
    "--skip-hash-check",
    `--data-dir=${sandbox.path("restored")}`,
    `--initial-cluster=default=${ETCD_PEER}`,
    `--initial-advertise-peer-urls=${ETCD_PEER}`,
  ]);
  const daemons = ["kube-apiserver", "etcd", "kube-controller-manager", "kube-scheduler", "kubelet"];
  for (const daemon of daemons) sandbox.signalDaemon(daemon, "STOP");
  for (const { containerID = "" } of containers)
    sandbox.ctr("tasks", "kill", "--signal=SIGKILL", containerID.replace("containerd://", ""));
  rmSync(sandbox.path("etcd"), { recursive: true });
  renameSync(sandbox.path("restored"), sandbox.path("etcd"));
  for (const daemon of daemons) sandbox.signalDaemon(daemon, "KILL");
  await retry(() => cluster.kubectl("get", "--raw=/readyz"));
}

beforeEach(() => cluster.reset());
afterAll(() => cluster.reset());

test("after an etcd snapshot is restored, matches continue on every server that it holds", async () => {
  await cluster.install(VALUES, "stadion.nodeSdkServer.enabled=true");
  const spec = { counters: { kills: { count: 0, capacity: 100 } } };
  await cluster.apply(fleetWith("node", "no-sidecar", 1, spec));
  const earlier = await startMatch(cluster, "arena", 3, spec);
  const allocate = await mtlsAllocator(cluster);
  const reused = await allocate("arena");
  const ended = await startMatch(cluster, "short");
  await untilReady(cluster, "no-sidecar", 1);
  await assertPlaying(cluster, ended);
  await saveSnapshot();

  const metadata = { labels: { map: "harbour" } };
  const later = [await allocate("arena", { metadata }), await allocate("no-sidecar", { metadata })];
  for (const match of later) {
    await send(match, "INCREMENT_COUNTER kills 7");
    await assertPlaying(cluster, match);
  }
  await send(reused, "READY");
  await untilReady(cluster, "arena", 1);
  await send(ended, "EXIT");
  await untilReady(cluster, "short", 1);
  const unknown = await retry(() => allocate("short"));
  // Once the kubelet has forgotten a Pod, it starts the restored one again.
  const ofEnded = `labels."io.kubernetes.pod.name"==${ended.gameServerName}`;
  await retry(() => expect(sandbox.ctr("containers", "list", "--quiet", ofEnded).trim()).toBe(""));
  // A real restore takes longer than this one.
  await sleep(10_000);
  await restoreSnapshot();
  const logs = ["logs", `--namespace=${SYSTEM}`, "--selector=agones.dev/role=controller", "--tail=-1"];
  await retry(async () => expect(await cluster.kubectl(...logs)).toContain("etcd was restored"));

  for (const match of later) {
    await retry(async () =>
      expect(await stored(match)).toMatchObject({
        metadata,
        status: { state: "Allocated", counters: { kills: { count: 7n } } },
      }),
    );
  }
  for (const match of [earlier, ...later]) await assertPlaying(cluster, match);
  // The kubelet stops a Pod that the API server does not have.
  await retry(() => expect(send(unknown, "hello")).rejects.toThrow());
  await untilReady(cluster, "short", 1);
  await assertPlaying(cluster, await retry(() => apiAllocator(cluster)("short")));

  expect((await retry(() => allocate("arena"))).gameServerName).toBe(reused.gameServerName);
  await assertPlaying(cluster, reused);
  for (const fleetName of ["arena", "no-sidecar"]) await expect(allocate(fleetName)).rejects.toThrow();
  for (const match of later) await send(match, "EXIT");
  for (const fleetName of ["arena", "no-sidecar"]) await untilReady(cluster, fleetName, 1);
}, 900_000);

test("components that restart during a restore leave matches alone until their sidecars have reported them", async () => {
  await cluster.install(VALUES);
  const fleets = { shrunk: 1, taken: 1, worlds: 2, idle: 1 };
  for (const [name, replicas] of Object.entries(fleets)) await cluster.apply(fleet(name, replicas));
  for (const [name, replicas] of Object.entries(fleets)) await untilReady(cluster, name, replicas);
  const allocators = [await mtlsAllocator(cluster), apiAllocator(cluster)] as const;
  const [allocate] = allocators;
  // The snapshot lacks the sidecars' role binding, so the test decides when they can report.
  const binding = JSON.parse(await cluster.kubectl("get", "rolebinding/agones-sdk-access", "--output=json"));
  const { name, labels } = binding.metadata;
  const admitSidecars = () => cluster.apply({ ...binding, metadata: { name, labels } });
  await cluster.kubectl("delete", "rolebinding/agones-sdk-access");
  await sleep(1000);
  await saveSnapshot();
  await admitSidecars();

  const world = { exclusiveKey: "harbour" };
  const host = await allocate("worlds", world);
  const matches = [await allocate("shrunk"), await allocate("taken"), host];
  for (const match of matches) await assertPlaying(cluster, match);
  await restoreSnapshot("controller", "extensions", "allocator");
  const restoredAt = Date.now();

  await retry(() => cluster.kubectl("label", "gameservers", "--all", "--overwrite", "team=blue"));
  await cluster.kubectl("scale", "fleet/shrunk", "--replicas=0");
  for (const match of matches) expect((await stored(match)).status?.state).toBe("Ready");
  const admitted = sleep(25_000).then(admitSidecars);
  const refusals = new Set<string>();
  const given = new Set<string>();
  const request = async (allocate: Allocate, ...args: Parameters<Allocate>): Promise<void> => {
    await allocate(...args).then(
      ({ gameServerName }) => given.add(gameServerName),
      ({ message }: Error) => refusals.add(message),
    );
  };
  while (!given.has(host.gameServerName) && Date.now() - restoredAt < 180_000) {
    await Promise.all(allocators.flatMap((each) => [request(each, "taken"), request(each, "worlds", world)]));
    await sleep(200);
  }
  console.log(`Allocation resumed ${Math.round((Date.now() - restoredAt) / 1000)} s after the API server was ready`);
  await admitted;
  expect([...given]).toEqual([host.gameServerName]);
  expect([...refusals].join()).toContain("etcd was restored");
  for (const match of matches) {
    await assertPlaying(cluster, match);
    expect((await stored(match)).metadata.labels).toMatchObject({ team: "blue" });
  }

  // The restore is over, so the next start does not wait.
  await retry(async () => expect(await cluster.logsOf("allocator")).toContain("Allocating again"));
  await cluster.kubectl("rollout", "restart", "deployment", `--namespace=${SYSTEM}`);
  await cluster.untilServing();
  await assertPlaying(cluster, await retry(() => allocate("idle"), 10_000));
  for (const component of ["controller", "extensions", "allocator"])
    expect(await cluster.logsOf(component)).not.toContain("etcd");
}, 900_000);

test("a Helm upgrade leaves the restore marker as it is, because a write would hide a restore", async () => {
  await cluster.install(VALUES);
  await untilRenewed();
  const before = await marker();
  await cluster.install(VALUES, "agones.allocator.logLevel=debug");
  expect(await marker()).toEqual(before);
});

test("a reinstall in the same cluster keeps the matches and the idle servers", async () => {
  await cluster.install(VALUES);
  const match = await startMatch(cluster, "arena", 2);
  const servers = await namesIn("arena");
  await cluster.helm("uninstall", RELEASE, "--wait");
  await assertPlaying(cluster, match);

  await cluster.install(VALUES);
  await cluster.apply(fleet("arena", 2));
  await assertPlaying(cluster, match);
  await assertPlaying(cluster, await (await mtlsAllocator(cluster))("arena"));
  expect(await namesIn("arena")).toEqual(servers);
});
