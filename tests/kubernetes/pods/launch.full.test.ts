/** Games that an allocation starts, and games that reach the node SDK server through the forwarder. */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { GAMESERVERALLOCATIONS } from "#api/allocation/resources.ts";
import { PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { FORWARDER_NAME, SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { AllocatorClient } from "../../../clients/node/src/index.ts";
import { agonesGameFleet, loadAgonesGame } from "../pod-cluster/agones-game.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import {
  apiAllocator,
  assertPlaying,
  type Match,
  mtlsAllocator,
  send,
  serversOf,
  untilReady,
} from "../pod-cluster/games.ts";
import { RESTRICTED } from "../pod-cluster/native-game.ts";
import { anonymousMemory, daemonPod, killDaemon, NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";
import { loadOpenttd, OPENTTD, openttdFleet, startYear } from "../pod-cluster/openttd.ts";

const ALLOCATOR = "10.96.0.77";
const cluster = await PodCluster.connect();
const { client, sandbox } = cluster;

async function removeFleets(): Promise<void> {
  await cluster.kubectl("delete", "fleets", "--all");
  await retry(async () => expect(await cluster.kubectl("get", "pods", "--output=name")).toBe(""));
}

beforeAll(async () => {
  await cluster.reset();
  await cluster.install(
    NODE_SDK_VALUES,
    `agones.allocator.install=true,agones.allocator.service.clusterIP=${ALLOCATOR}`,
    `stadion.certificates.allocatorHosts={${ALLOCATOR}},stadion.allocator.tokens.enabled=true`,
  );
  await daemonPod(sandbox);
});
afterAll(() => cluster.reset());

describe.skipIf(!existsSync(OPENTTD)).for([
  { sdkServer: "sidecar", matches: 20 },
  { sdkServer: "node", matches: 9 },
])("the guide's OpenTTD fleet with the $sdkServer SDK server", ({ sdkServer, matches }) => {
  const [fleet, SERVERS] = ["openttd", 3];
  let stadion: AllocatorClient;

  const yearOf = ({ status }: GameServer) => startYear(status as Match);
  const namesOf = (servers: readonly GameServer[]) => servers.map(({ metadata }) => metadata.name);
  const untilRollout = (expected: object) =>
    retry(async () => expect((await client.get(FLEETS, "default", fleet)).status?.rollout).toMatchObject(expected));

  async function play(year: number) {
    const matchId = `${sdkServer}-${year}`;
    const started = performance.now();
    const parameters = { YEAR: String(year), SEED: String(year) };
    const { name, address, port } = await stadion.allocate({ fleet, matchId, parameters, loadSeconds: 30 });
    const ask = () => startYear({ address, ports: [{ port }] });
    expect(await ask()).toBe(year);
    const ms = Math.round(performance.now() - started);
    const end = async (): Promise<void> => {
      expect([await ask(), await stadion.endMatch({ fleet, matchId })]).toEqual([year, "Ended"]);
    };
    return { name, ms, end };
  }

  beforeAll(async () => {
    await loadOpenttd(sandbox);
    const metadata = { annotations: { [SDK_SERVER_KEY]: sdkServer } };
    const patch: JsonObject = sdkServer === "node" ? { spec: { template: { metadata } } } : {};
    await retry(() => cluster.apply(applyMergePatch(openttdFleet(), patch) as JsonObject), 30_000);
    // This waits until the Service is routed.
    await mtlsAllocator(cluster);
    const create = `token create ${sdkServer} --allow read,end --namespace default`;
    const token = (await startCommand(`--kubeconfig ${sandbox.path("kubeconfig")} ${create}`).ended).out.trim();
    const ca = (await cluster.secret("allocator-tls-ca"))["tls-ca.crt"];
    stadion = new AllocatorClient({ url: `https://${ALLOCATOR}`, token, ca });
    const unknown = { matchId: "none" };
    await retry(() => expect(stadion.confirm(unknown)).rejects.toMatchObject({ reason: "MATCH_NOT_FOUND" }), 30_000);
    return async () => {
      stadion.close();
      await removeFleets();
    };
  });

  test(`three servers host ${matches} matches, each with its own settings`, async () => {
    const servers = await untilReady(cluster, fleet, SERVERS);
    for (const server of servers) await expect(yearOf(server)).rejects.toThrow("ECONNREFUSED");
    const times: number[] = [];
    while (times.length < matches) {
      const round = [];
      while (round.length < SERVERS && times.length < matches) {
        const match = await play(1960 + times.length);
        times.push(match.ms);
        round.push(match);
      }
      for (const { end } of round) await end();
      expect(namesOf(await untilReady(cluster, fleet, SERVERS))).toEqual(namesOf(servers));
    }
    for (const server of servers) await expect(yearOf(server)).rejects.toThrow("ECONNREFUSED");

    const memory = (pattern: string) => anonymousMemory(sandbox, pattern).map((mb) => mb.toFixed(1));
    console.log(`From each call to the game's first reply: ${times.join(", ")} ms`);
    console.log(`Idle runners: ${memory("^/stadion-runner/runner ").join(", ")} MB`);
    if (sdkServer === "sidecar") console.log(`Idle sidecars: ${memory("^node .*/app/sdk-sidecar").join(", ")} MB`);
  });

  test("a new server of the stable revision does no test run", async () => {
    await untilRollout({ phase: "Complete", stableRevision: 1 });
    const before = namesOf(await serversOf(cluster, fleet));
    await cluster.kubectl("scale", `fleet/${fleet}`, `--replicas=${SERVERS + 1}`);
    const added = namesOf(await untilReady(cluster, fleet, SERVERS + 1)).find((name) => !before.includes(name));
    // The kubelet can report the container as started after its server is Ready.
    expect(await retry(() => cluster.kubectl("logs", added ?? "", "--container=game"))).toBe("");
  });

  test("a build that crashes at start is Blocked, and the stable revision serves", async () => {
    const stable = namesOf(await serversOf(cluster, fleet));
    const path = "/spec/template/spec/template/spec/containers/0/args/-";
    const operations = ["-b", "missing-blitter"].map((value) => ({ op: "add", path, value }) as const);
    await client.patch(FLEETS, "default", fleet, { type: "json", operations });
    await untilRollout({ phase: "Blocked", revision: 2, message: expect.stringContaining("exited with code 1") });
    const served = [];
    for (const index of stable.keys()) served.push((await play(2000 + index)).name);
    expect(served.toSorted()).toEqual(stable);
  });
});

test.skipIf(!existsSync(OPENTTD))(
  "declaring private replaces idle servers, and decides which matches a search joins",
  async () => {
    await using _ = { [Symbol.asyncDispose]: removeFleets };
    await loadOpenttd(sandbox);
    const release = async (revision: number, year: JsonObject): Promise<void> => {
      const parameters = [
        { name: "YEAR", default: "1950", ...year },
        { name: "SEED", default: "1", private: true },
      ];
      const spec = { strategy: { type: "Recreate" }, template: { spec: { reuse: null, launch: { parameters } } } };
      await retry(() => cluster.apply(applyMergePatch(openttdFleet(), { spec }) as JsonObject), 30_000);
      const rollout = async () => (await client.get(FLEETS, "default", "openttd")).status?.rollout;
      await retry(async () => expect(await rollout()).toMatchObject({ phase: "Complete", revision }));
    };
    const allocate = async (spec: GameServerAllocationSpec) => {
      const request = {
        apiVersion: "allocation.agones.dev/v1",
        kind: "GameServerAllocation",
        metadata: { namespace: "default" },
        spec,
      } as const;
      return (await client.create(GAMESERVERALLOCATIONS, request)).status;
    };
    const host = async (parameters: Record<string, string>) =>
      expect(await allocate({ parameters, waitSeconds: 20, loadSeconds: 30 })).toMatchObject({ loaded: true });
    const search = () => allocate({ selectors: [{ gameServerState: "Allocated" }], explain: true });

    await release(1, {});
    await host({ YEAR: "1960" });
    await release(2, { private: false });
    await host({ YEAR: "1970", SEED: "7" });
    const refused = await search();
    expect(refused?.state).toBe("UnAllocated");
    expect(JSON.stringify(refused?.explanation)).toContain("private parameter (SEED, YEAR)");
    await host({ YEAR: "1980" });
    expect(await startYear((await search()) as Match)).toBe(1980);
  },
);

describe("Agones' Node.js SDK with node-localhost, under the restricted Pod Security level", () => {
  const LEVEL = "pod-security.kubernetes.io/enforce";
  const health = { initialDelaySeconds: 10, periodSeconds: 4, failureThreshold: 3 };
  const HEALTH_TIMEOUT_MS = (health.initialDelaySeconds + health.periodSeconds * (health.failureThreshold + 2)) * 1000;
  let match: Match;

  const podOf = ({ gameServerName }: Match) => client.get(PODS, "default", gameServerName);
  const isRemoved = (each: Match) => retry(() => expect(podOf(each)).rejects.toThrow(/not found/), 60_000);

  /** The match has its Pod's own address, because the restricted level forbids host ports. */
  async function allocate(): Promise<Match> {
    const allocated = await retry(() => apiAllocator(cluster)("agones"), 90_000);
    return { ...allocated, address: (await podOf(allocated)).status?.podIP ?? "", ports: [{ port: 7654 }] };
  }

  async function assertWatching(): Promise<void> {
    await retry(() => assertPlaying(cluster, match), 60_000);
    const { labels } = (await client.get(GAMESERVERS, "default", match.gameServerName)).metadata;
    const watched = async () => JSON.parse(await send(match, "WATCHED"));
    await retry(async () => expect(await watched()).toEqual({ state: "Allocated", labels }), 30_000);
  }

  beforeAll(async () => {
    await loadAgonesGame(sandbox);
    await cluster.kubectl("label", "namespace/default", `${LEVEL}=restricted`, "--overwrite");
    const spec = { ...RESTRICTED.spec, health };
    await cluster.apply(agonesGameFleet("agones", 2, { ...RESTRICTED, spec, sdkServer: "node-localhost" }));
    return () => cluster.kubectl("label", "namespace/default", `${LEVEL}-`);
  });

  test("a game without a command becomes Ready, and its watch shows the allocation", async () => {
    match = await allocate();
    const { initContainers, containers } = (await podOf(match)).spec;
    expect([initContainers?.map(({ name }) => name), containers[0]?.command]).toEqual([[FORWARDER_NAME], undefined]);
    await assertWatching();
  });

  test("only a game that stops its health pings is replaced", async () => {
    const silent = await allocate();
    await send(silent, "UNHEALTHY");
    await Promise.all([isRemoved(silent), sleep(HEALTH_TIMEOUT_MS)]);
    await assertWatching();
  });

  // It comes first, because the next test suspends the health checks of every game on the node.
  test("a match outlasts a restart of the forwarder", async () => {
    cluster.killContainer(await podOf(match), FORWARDER_NAME);
    await sleep(HEALTH_TIMEOUT_MS);
    await assertWatching();
  });

  test("a match outlasts a restart of the node SDK server", async () => {
    await killDaemon(sandbox, { deletePod: true });
    await daemonPod(sandbox);
    await sleep(HEALTH_TIMEOUT_MS);
    await assertWatching();
  });

  test("Shutdown() ends the match", async () => {
    await send(match, "SHUTDOWN");
    await isRemoved(match);
    await untilReady(cluster, "agones", 2);
  });
});
