/** Routing and failover between two Kubernetes clusters. `eu` runs this version, and `us` the last release until it is upgraded. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { ALLOCATORTOKENS } from "#api/allocation/token.ts";
import { REGION_LABEL } from "#api/multicluster/gameserverallocationpolicy.ts";
import { copyToken, createToken } from "#operations/tokens.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { type AllocateRequest, type Allocation, AllocatorClient } from "../../../clients/node/src/index.ts";
import { PodCluster, RELEASE, TEST_VALUES } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, fleet, type Match, send, untilReady } from "../pod-cluster/games.ts";
import { buildLastRelease, LAST_RELEASE } from "../pod-cluster/last-release.ts";
import { Link } from "../pod-cluster/link.ts";
import { startCluster } from "../pod-cluster/start.ts";

type Region = "eu" | "us";
const REGIONS = ["eu", "us"] as const;
const PORT = 30443;
const REPLICAS = 4;

const eu = await PodCluster.connect();
const { peer } = eu.sandbox;
const link = new Link(eu.sandbox);
const clusters = { eu } as Record<Region, PodCluster>;
const credentials = { token: "", ca: "" };
/** The running matches of the current test. */
const matches: Match[] = [];

const endpointOf = (region: Region) => `${clusters[region].sandbox.address}:${PORT}`;
const regionOf = ({ address }: Pick<Match, "address">) => (address === peer.address ? "us" : "eu");
const closeTo = (near: Region) => REGIONS.map((region) => ({ player: "ana", region, ms: region === near ? 20 : 110 }));

const valuesOf = (region: Region) =>
  [
    "agones.ping.install=false",
    "agones.allocator.service.serviceType=NodePort",
    `agones.allocator.service.http.nodePort=${PORT}`,
    `stadion.certificates.allocatorHosts={${clusters[region].sandbox.address}}`,
    "stadion.allocator.tokens.enabled=true",
    "stadion.allocator.clientPermissions=*=read+end",
  ].join();

/** `eu` is called with a client certificate, and `us` with a token. */
async function addPolicies(from: Region, to: Region): Promise<void> {
  const ca = (await clusters[to].secret("allocator-tls-ca"))["tls-ca.crt"];
  const proof =
    to === "eu"
      ? await eu.secret("allocator-client.default", "default")
      : { token: await createToken(clusters.us.client, "eu", ["default"], undefined, ["read", "end"]) };
  const remote = { allocationEndpoints: [endpointOf(to)], secretName: to };
  credentials.ca += `${ca}\n`;
  await clusters[from].apply(
    { apiVersion: "v1", kind: "Secret", metadata: { name: to }, stringData: { ...proof, "ca.crt": ca } },
    ...REGIONS.map((name, index) => ({
      apiVersion: "multicluster.agones.dev/v1",
      kind: "GameServerAllocationPolicy",
      metadata: { name, labels: { [REGION_LABEL]: name } },
      spec: {
        priority: index + 1,
        weight: 100,
        connectionInfo: { clusterName: name, namespace: "default", ...(name === to && remote) },
      },
    })),
  );
}

/** Waits until `stadion get clusters` in `from` shows this state. */
const untilState = (from: Region, to: Region, state: string) =>
  retry(async () => {
    const command = `--kubeconfig ${clusters[from].sandbox.path("kubeconfig")} get clusters ${to} -n default -o json`;
    const { out } = await startCommand(command).ended;
    expect(JSON.parse(out).items[0].replicas, out).toMatchObject([{ state }, { state }]);
  }, 90_000);

function clientOf(...regions: readonly Region[]): AllocatorClient {
  const client = new AllocatorClient({ url: regions.map((region) => `https://${endpointOf(region)}`), ...credentials });
  onTestFinished(() => client.close());
  return client;
}

function track({ name, nodeName, address, port }: Allocation): void {
  matches.push({ gameServerName: name, nodeName, address, ports: [{ port }] });
}

/** Starts a match with one call, as the guide recommends, and returns the region of its server. */
async function play(client: AllocatorClient, request: AllocateRequest): Promise<Region> {
  const started = performance.now();
  const server = await client.allocate({ fleet: "duel", claimTimeoutSeconds: 15, ...request });
  console.log(`Allocated in ${server.region} after ${Math.round(performance.now() - started)} ms`);
  track(server);
  await client.confirm(server);
  expect(server.region).toBe(regionOf(server));
  return regionOf(server);
}

beforeAll(async () => {
  buildLastRelease();
  await Promise.all([eu.reset(), peer.destroy()]);
  await startCluster(peer);
  await link.create();
  peer.ctr("images", "import", LAST_RELEASE.images);
  const us = await PodCluster.of(peer);
  clusters.us = us;
  const values = [`--values=${TEST_VALUES}`, `--set=${valuesOf("us")},agones.image.tag=${LAST_RELEASE.tag}`];
  await Promise.all([
    eu.install(valuesOf("eu")),
    us.helm("install", RELEASE, LAST_RELEASE.chart, "--create-namespace", ...values).then(() => us.untilServing()),
  ]);
  credentials.token = await createToken(eu.client, "matchmaker", ["default"], undefined, ["read", "end"]);
  await copyToken(await eu.client.get(ALLOCATORTOKENS, "", "matchmaker"), us.client);
  await addPolicies("eu", "us");
  await addPolicies("us", "eu");
  for (const region of REGIONS)
    await clusters[region].apply(
      fleet("duel", REPLICAS),
      ...REGIONS.map((home) => fleet(`only-${home}`, home === region ? 1 : 0)),
    );
});
afterAll(() => Promise.all([peer.destroy(), eu.reset()]));

async function untilAllReady(): Promise<void> {
  for (const region of REGIONS) {
    await untilReady(clusters[region], "duel", REPLICAS);
    await untilReady(clusters[region], `only-${region}`, 1);
  }
}

beforeEach(async () => {
  await untilAllReady();
  for (const from of REGIONS) for (const to of REGIONS) await untilState(from, to, "Healthy");
});

// In every test, no match is cut, no server is given twice, and none leaks.
afterEach(async () => {
  await link.restore();
  const played = matches.splice(0);
  for (const match of played) await assertPlaying(clusters[regionOf(match)], match);
  for (const match of played) await send(match, "READY");
  expect(new Set(played.map(({ gameServerName }) => gameServerName)).size).toBe(played.length);
  await untilAllReady();
});

function testRouting(from: Region, to: Region): void {
  const latencies = closeTo(to);

  test("a match goes to the nearest region that has a server", async () => {
    const client = clientOf(from);
    expect(await play(client, { latencies })).toBe(to);
    expect(await play(client, { latencies: closeTo(from) })).toBe(from);
    expect(await play(client, { multiCluster: true })).toBe("eu");
    expect(await play(client, { latencies, fleet: `only-${from}` })).toBe(from);
    const match = await apiAllocator(clusters[from])(`only-${to}`, { multiClusterSetting: { enabled: true } });
    matches.push(match);
    expect(match).toMatchObject({ region: to, source: endpointOf(to) });
  });

  test("a match in the other region is repeated, confirmed, found and ended by its ID", async () => {
    const match = { fleet: "duel", matchId: crypto.randomUUID() };
    const request = { ...match, latencies, claimTimeoutSeconds: 60 };
    const { name } = await clientOf(from).allocate(request);
    for (const region of REGIONS) expect(await clientOf(region).allocate(request)).toMatchObject({ name });
    await clientOf(from).confirm(match);
    expect(await clientOf(from).getMatch(match)).toMatchObject({ name, region: to, state: "Running" });
    expect(await clientOf(from).endMatch(match)).toBe("Ended");
  });

  test("requests fail over while the link is cut, and return afterwards", async () => {
    const client = clientOf(from);
    expect(await play(client, { latencies })).toBe(to);
    await link.cut("between clusters");
    // No probe has failed yet, so this request is sent into the cut.
    expect(await play(client, { latencies })).toBe(from);
    await untilState(from, to, "Down");
    expect(await play(client, { latencies, matchId: crypto.randomUUID() })).toBe(from);
    await assertPlaying(clusters[to], matches[0] as Match);
    await link.restore();
    await untilState(from, to, "Healthy");
    expect(await play(client, { latencies })).toBe(to);
  });
}

describe("from this version to the last release", () => testRouting("eu", "us"));
describe("from the last release to this version", () => testRouting("us", "eu"));

test("a waiting request gets the only server once the link is back", async () => {
  await link.cut("between clusters");
  await untilState("eu", "us", "Down");
  const request = { fleet: "only-us", multiCluster: true, waitSeconds: 30 };
  const [region] = await Promise.all([play(clientOf("eu"), request), sleep(1000).then(() => link.restore())]);
  expect(region).toBe("us");
});

test("a client with both URLs survives the loss of its first region", async () => {
  const client = clientOf("us", "eu");
  const latencies = closeTo("us");
  expect(await play(client, { latencies })).toBe("us");
  await link.cut("for everyone");
  for (const each of [client, client, clientOf("us", "eu")]) expect(await play(each, { latencies })).toBe("eu");

  // The lookup in `us` outlasts this claim.
  const match = { fleet: "duel", matchId: crypto.randomUUID() };
  track(await clientOf("eu").allocate({ ...match, claimTimeoutSeconds: 10 }));
  await sleep(7500);
  await clientOf("us", "eu").confirm(match);
});

test("an upgrade of the other region keeps its matches, and the credentials for it", async () => {
  expect(await play(clientOf("eu"), { latencies: closeTo("us") })).toBe("us");
  await clusters.us.install(valuesOf("us"));
  await untilState("eu", "us", "Healthy");
  expect(await play(clientOf("eu"), { region: "us" })).toBe("us");
});

describe("between two clusters of this version", () => {
  testRouting("eu", "us");

  test("requests fail over while the other region's API server is frozen", async () => {
    const client = clientOf("eu");
    expect(await play(client, { latencies: closeTo("us") })).toBe("us");
    peer.signalDaemon("kube-apiserver", "STOP");
    try {
      for (const _ of ["under way", "later"]) expect(await play(client, { latencies: closeTo("us") })).toBe("eu");
    } finally {
      peer.signalDaemon("kube-apiserver", "CONT");
    }
  });
});
