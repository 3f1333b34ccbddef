/** A game on Agones' Node.js SDK resets its label lock and its counter just after `Ready()`, while requests wait for its server. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { agonesGameFleet, loadAgonesGame } from "../pod-cluster/agones-game.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, send, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const OPEN = "agones.dev/sdk-open";
const ROOM = {
  waitSeconds: 45,
  metadata: { labels: { [OPEN]: "false" } },
  counters: { rooms: { action: "Increment", amount: 1 } },
};

beforeAll(async () => {
  await cluster.reset();
  await loadAgonesGame(cluster.sandbox);
  await cluster.install();
});
afterAll(() => cluster.reset());

test("each match keeps its lock and its count, and the game can release the lock", async () => {
  await cluster.apply(agonesGameFleet("rooms", 1, { spec: { counters: { rooms: { count: 0, capacity: 4 } } } }));
  await untilReady(cluster, "rooms", 1);
  const allocate = () => apiAllocator(cluster)("rooms", ROOM);
  const match = await retry(allocate);
  const values = async (): Promise<unknown[]> => {
    // This writes a label, which follows all of the game's earlier calls.
    await assertPlaying(cluster, match);
    const { metadata, status } = await cluster.client.get(GAMESERVERS, "default", match.gameServerName);
    return [metadata.labels?.[OPEN], Number(status?.counters?.rooms?.count)];
  };
  expect(await values()).toEqual(["false", 1]);

  const results: unknown[][] = [];
  for (let round = 0; round < 10; round++) {
    const [, reply] = await Promise.all([allocate(), send(match, "AGAIN")]);
    expect(reply).toBe("ACK: AGAIN");
    const stored = await values();
    // On a busy machine the allocation can come first, and the game then overwrites it by right.
    if ((await send(match, "WAS_FIRST")) === "true") results.push(stored);
  }
  console.info(`The game's calls came first in ${results.length} of 10 matches: ${results.join(" ")}`);
  expect(results.length).toBeGreaterThan(0);
  expect(results).toEqual(results.map(() => ["false", 1]));

  await send(match, "LABEL open true");
  expect((await values())[0]).toBe("true");
});
