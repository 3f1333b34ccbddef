/** Matches on a node that has only cgroup v2, whichever version this machine has. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { FORWARDER_NAME } from "#rules/pod/node-sdk.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { agonesGameFleet, loadAgonesGame } from "../pod-cluster/agones-game.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, type Match, send, untilReady } from "../pod-cluster/games.ts";
import { loadNativeGame, type NativeFleetOptions, nativeFleet } from "../pod-cluster/native-game.ts";
import { NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";
import { startWorkers } from "../pod-cluster/start.ts";
import { missingForVirtualMachine, moveToVirtualMachine } from "../pod-cluster/virtual-machine.ts";

const NODE = "worker-1";
/** The node's CPU is emulated. */
const health = { initialDelaySeconds: 180, periodSeconds: 30 };
const game = { resources: { limits: { memory: "32Mi" } } };

const cluster = await PodCluster.connect();
const { client, sandbox } = cluster;
const podOf = ({ gameServerName }: Match) => client.get(PODS, "default", gameServerName);
const serverOf = ({ gameServerName }: Match) => client.get(GAMESERVERS, "default", gameServerName);
const isRemoved = (match: Match) => retry(() => expect(podOf(match)).rejects.toThrow(/not found/));

const deploy = (name: string, options: NativeFleetOptions = {}) =>
  cluster.apply(nativeFleet(name, 1, { game, ...options, spec: { health, ...options.spec } }));

/** Allocates a server, and plays through its host port. */
async function play(fleetName: string, fields?: JsonObject): Promise<Match> {
  await untilReady(cluster, fleetName, 1);
  const match = await retry(() => apiAllocator(cluster)(fleetName, fields));
  expect(match.nodeName).toBe(NODE);
  await retry(() => assertPlaying(cluster, match), 60_000);
  return match;
}

/** Makes the game run out of memory. Checks the reported ending, and plays on the server that replaces it. */
async function exhaustMemory(fleetName: string, match: Match, command: "LEAK" | "LEAK_IN_CHILD"): Promise<void> {
  await send(match, command);
  await isRemoved(match);
  const why = `--kubeconfig ${sandbox.path("kubeconfig")} why ${match.gameServerName} -o json`;
  const ending = async () => JSON.parse((await startCommand(why).ended).out).ending;
  const expected = { reason: "OutOfMemory", inMatch: true, exitCode: 137 };
  await retry(async () => expect(await ending()).toMatchObject(expected), 30_000);
  expect((await play(fleetName)).gameServerName).not.toBe(match.gameServerName);
}

const missing = missingForVirtualMachine();
if (missing.length > 0) console.warn(`The tests on cgroup v2 are skipped. They need ${missing.join(", ")}.`);

describe.skipIf(missing.length > 0)("a node with cgroup v2", () => {
  beforeAll(async () => {
    await cluster.reset();
    const [worker = expect.unreachable()] = await startWorkers(sandbox, 1);
    await loadNativeGame(sandbox);
    await loadAgonesGame(sandbox);
    await moveToVirtualMachine(sandbox, worker);
    const metrics = await cluster.kubectl("get", `--raw=/api/v1/nodes/${NODE}/proxy/metrics`);
    expect(/^kubelet_cgroup_version (\d)/m.exec(metrics)?.[1]).toBe("2");
    await cluster.install(NODE_SDK_VALUES);
    await cluster.kubectl("rollout", "status", "daemonset", `--namespace=${SYSTEM}`, "--timeout=300s");
  }, 900_000);
  afterEach(async () => {
    await cluster.kubectl("delete", "fleets", "--all");
    await retry(async () => expect(await cluster.kubectl("get", "pods", "--output=name")).toBe(""));
  });
  afterAll(() => cluster.reset());

  // A Pod takes up to a minute to start, so each test uses its servers for several checks.
  test("a plain server plays a match, and is replaced when it runs out of memory", async () => {
    await deploy("plain");
    const first = await play("plain");
    await send(first, "SHUTDOWN");
    await isRemoved(first);
    await exhaustMemory("plain", await play("plain"), "LEAK");
  });

  // With cgroup v2 the kernel kills every process in the container, including the runner. With v1, a game outlives its child.
  test.for([
    ["sidecar", "LEAK"],
    ["node", "LEAK_IN_CHILD"],
  ] as const)("a server with the %s SDK server is reused, and is replaced after %s", async ([sdkServer, command]) => {
    await deploy(sdkServer, { sdkServer, maxMatches: 100 });
    const [first] = await untilReady(cluster, sdkServer, 1);
    const pids = new Set<number>();
    for (const [index, ending] of ["SHUTDOWN", "EXIT", undefined].entries()) {
      const match = await play(sdkServer);
      const server = await serverOf(match);
      expect([server.metadata.uid, runOf(server)]).toEqual([first?.metadata.uid, index + 1]);
      const { pid, isFirst } = JSON.parse(await send(match, "WHO"));
      expect([isFirst, pids.add(pid).size]).toEqual([true, index + 1]);
      if (ending) await send(match, ending);
      else await exhaustMemory(sdkServer, match, command);
    }
  });

  test("an allocation launches the game, and its server is replaced when it runs out of memory", async () => {
    await deploy("launched", { sdkServer: "node", spec: { launch: { when: "Allocated" } } });
    const [idle] = await untilReady(cluster, "launched", 1);
    await expect(send(idle?.status as Match, "WHO")).rejects.toThrow("ECONNREFUSED");
    const match = await play("launched", { loadSeconds: 30 });
    expect(match).toMatchObject({ gameServerName: idle?.metadata.name, loaded: true });
    await exhaustMemory("launched", match, "LEAK");
  });

  test("a game with Agones' SDK plays a match with node-localhost", async () => {
    await cluster.apply(agonesGameFleet("forwarded", 1, { sdkServer: "node-localhost", spec: { health } }));
    const match = await play("forwarded");
    expect((await podOf(match)).spec.initContainers?.map(({ name }) => name)).toEqual([FORWARDER_NAME]);
    await retry(async () => expect(JSON.parse(await send(match, "WATCHED"))).toMatchObject({ state: "Allocated" }));
    await cluster.kubectl("scale", "fleet/forwarded", "--replicas=0");
    await send(match, "SHUTDOWN");
    await isRemoved(match);
  });
});
