/** Disruptions under steady allocation. After each: no match has ended, no server was given twice and no request is lost. */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { PODS } from "#api/core/resources.ts";
import { buildImages, DEFAULT_REGISTRY, DEFAULT_TAG } from "../../../tools/images/images.ts";
import { PodCluster, RELEASE } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, type Match, mtlsAllocator, serversOf, startMatch } from "../pod-cluster/games.ts";
import { Matchmaker } from "../pod-cluster/matchmaker.ts";
import { loadImages } from "../pod-cluster/start.ts";

const cluster = await PodCluster.connect();
const COMPONENTS = ["controller", "extensions", "allocator", "ping"];
const REPLICAS = COMPONENTS.map((component) => `agones.${component}.replicas=2`);
let matchmaker: Matchmaker;
let longMatch: Match;
let servers: unknown;

const serverIds = async () => (await serversOf(cluster, "arena")).map(({ metadata }) => metadata.uid);
const imagesOf = async (component: string) =>
  (await cluster.podsOf(component)).map(({ spec }) => spec.containers[0]?.image);

beforeAll(async () => {
  await cluster.reset();
  await loadImages(cluster.sandbox, await buildImages(DEFAULT_REGISTRY, "next"));
  await cluster.install(...REPLICAS);
  longMatch = await startMatch(cluster, "arena", 12);
  servers = await serverIds();
  matchmaker = new Matchmaker(cluster, "arena", [apiAllocator(cluster), await mtlsAllocator(cluster)]);
  await matchmaker.progress(3);
});

afterEach(async () => {
  await matchmaker.progress(5);
  expect(matchmaker.violations).toEqual([]);
  await assertPlaying(cluster, longMatch);
  expect(await serverIds()).toEqual(servers);
});

afterAll(async () => {
  await matchmaker?.stop();
  await cluster.reset();
});

test.each(COMPONENTS)("matches and allocations continue after every %s replica is killed", async (component) => {
  for (const pod of await cluster.podsOf(component)) cluster.killContainer(pod);
  await retry(async () => {
    const statuses = (await cluster.podsOf(component)).flatMap(({ status }) => status?.containerStatuses);
    expect(statuses).toMatchObject(Array(2).fill({ ready: true, restartCount: 1 }));
  });
});

test("a running match continues after its sidecar is killed", async () => {
  const pod = () => cluster.client.get(PODS, "default", longMatch.gameServerName);
  cluster.killContainer(await pod(), "agones-gameserver-sidecar");
  await retry(async () =>
    expect((await pod()).status?.initContainerStatuses).toMatchObject([{ ready: true, restartCount: 1 }]),
  );
  await retry(() => assertPlaying(cluster, longMatch), 20_000);
});

test("matches and allocations continue after the API server is killed and restarts", async () => {
  cluster.sandbox.signalDaemon("kube-apiserver", "KILL");
  await expect(serverIds()).rejects.toThrow();
  await retry(() => cluster.kubectl("get", "--raw=/readyz"));
});

test("matches and allocations continue through a Helm upgrade, which keeps the certificates", async () => {
  const secrets = () =>
    Promise.all(["stadion-agones-cert", "allocator-tls", "allocator-client-ca"].map((name) => cluster.secret(name)));
  const before = await secrets();
  await cluster.install(...REPLICAS, "agones.image.tag=next");
  expect(await imagesOf("controller")).toEqual(Array(2).fill("localhost/stadion-controller:next"));
  expect(await secrets()).toEqual(before);
});

test("matches and allocations continue through a Helm rollback", async () => {
  await cluster.helm("rollback", RELEASE);
  await cluster.untilServing();
  expect(await imagesOf("controller")).toEqual(Array(2).fill(`localhost/stadion-controller:${DEFAULT_TAG}`));
});
