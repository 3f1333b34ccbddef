/** The warnings about launched games on reused servers, beside what happens in their matches. */
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { agonesGameFleet, loadAgonesGame } from "../pod-cluster/agones-game.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, type Match, send, untilReady } from "../pod-cluster/games.ts";
import { daemonPod, NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";

const cluster = await PodCluster.connect();
const OPEN = "agones.dev/sdk-open";
const ROOM = {
  waitSeconds: 25,
  loadSeconds: 25,
  metadata: { labels: { [OPEN]: "false" } },
  counters: { rooms: { action: "Increment", amount: 1 } },
  lists: { players: { addValues: ["ann"], holdSeconds: 60 } },
};

beforeAll(async () => {
  await cluster.reset();
  await loadAgonesGame(cluster.sandbox, join(import.meta.dirname, "../pod-cluster/launched-game.mjs"));
  await cluster.install(NODE_SDK_VALUES);
  await daemonPod(cluster.sandbox);
});
afterEach(() => cluster.kubectl("delete", "fleets", "--all"));
afterAll(() => cluster.reset());

async function stadion(command: string) {
  const result = await startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} ${command}`).ended;
  expect(result.code, result.err).toBe(0);
  return result;
}

const warningsOf = async (subject: string): Promise<string[]> =>
  JSON.parse((await stadion(`why ${subject} -o json`)).out).gameWarnings ?? [];

async function valuesOf({ gameServerName }: Match): Promise<unknown[]> {
  const { metadata, status } = await cluster.client.get(GAMESERVERS, "default", gameServerName);
  return [
    status?.state,
    metadata.labels?.[OPEN],
    Number(status?.counters?.rooms?.count),
    status?.lists?.players?.values,
  ];
}

describe.for(["sidecar", "node-localhost"] as const)("with the SDK server %s", (sdkServer) => {
  /** Resolves with the fleet's name, once its test run has passed. */
  async function release(mode: string, launch = {}): Promise<string> {
    const name = `${mode}-${sdkServer}`;
    const spec = {
      launch: { when: "Allocated", ...launch },
      health: { initialDelaySeconds: 10, periodSeconds: 5, failureThreshold: 3 },
      counters: { rooms: { count: 0, capacity: 4 } },
      lists: { players: { capacity: 4 } },
    };
    const game = { command: ["node", "/game.cjs", mode] };
    await retry(() => cluster.apply(agonesGameFleet(name, 1, { sdkServer, maxMatches: 9, spec, game })));
    await untilReady(cluster, name, 1);
    return name;
  }
  const play = (fleet: string, more = {}) => retry(() => apiAllocator(cluster)(fleet, { ...ROOM, ...more }));

  test("the test run names the values that a match then loses, and the release succeeds", async () => {
    const fleet = await release("late");
    const keys = expect.stringContaining(`: label "${OPEN}", counter "rooms".`);
    expect(await warningsOf(fleet)).toEqual([keys]);
    expect((await stadion(`rollout status ${fleet}`)).err).toEqual(keys);
    expect(await valuesOf(await play(fleet))).toEqual(["Allocated", "true", 0, ["ann"]]);
  });

  test("early values erase nothing in either match, and only a second Ready() causes a warning", async () => {
    const fleet = await release("early");
    const kept = ["Allocated", "false", 1, ["ann"]];
    // A held seat would prevent reuse.
    const first = await play(fleet, { lists: { players: { addValues: ["ann"] } } });
    expect(await valuesOf(first)).toEqual(kept);
    await send(first, "SHUTDOWN");
    const second = await play(fleet);
    expect([second.gameServerName, await warningsOf(fleet)]).toEqual([first.gameServerName, []]);
    await send(second, "READY");
    await retry(async () => expect(await warningsOf(fleet)).toEqual([expect.stringContaining("Ready() does not end")]));
    expect(await valuesOf(second)).toEqual(kept);
  });

  test.for(["launcher", "uploader"])("a crash below a living %s is reported in each match", async (mode) => {
    const fleet = await release(mode, { readyOnPort: "default", stopTarget: "Game" });
    for (const run of [1, 2]) {
      const matchId = `${fleet}-${run}`;
      const match = await play(fleet, { matchId, lists: {} });
      expect(await warningsOf(`--match-id ${matchId}`)).toEqual([]);
      await send(match, "CRASH");
      const exit = expect.stringContaining(`exited in run ${run}`);
      await retry(async () => expect(await warningsOf(`--match-id ${matchId}`)).toEqual([exit]), 30_000);
      expect((await valuesOf(match))[0]).toBe("Allocated");
      await stadion(`match end ${matchId}`);
    }
  });
});
