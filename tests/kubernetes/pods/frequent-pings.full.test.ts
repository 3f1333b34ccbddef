/** A game with a CPU limit that pings over REST on every frame, behind the forwarder. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { agonesGameFleet, loadAgonesGame } from "../pod-cluster/agones-game.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, send, untilReady } from "../pod-cluster/games.ts";
import { daemonPod, killDaemon, NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";

const cluster = await PodCluster.connect();
const { client, sandbox } = cluster;

afterAll(() => cluster.reset());

test("its joins and departures outlast an outage in each run, and it is replaced once it hangs", async () => {
  await cluster.reset();
  await loadAgonesGame(sandbox, join(import.meta.dirname, "../pod-cluster/frame-game.mjs"));
  // The tests' own values have a lower request.
  await cluster.install(NODE_SDK_VALUES, "agones.image.sdk.cpuRequest=30m");
  await daemonPod(sandbox);
  const game = { command: ["node", "/game.cjs"], resources: { limits: { cpu: "500m", memory: "200Mi" } } };
  const spec = { lists: { players: { capacity: 20 } } };
  await cluster.apply(agonesGameFleet("frames", 1, { sdkServer: "node-localhost", maxMatches: 10, game, spec }));
  await untilReady(cluster, "frames", 1);
  const [pod] = (await client.list(PODS, { namespace: "default" })).items;
  expect(pod?.spec?.initContainers?.[0]?.resources?.limits).toEqual({ cpu: "30m", memory: "16Mi" });
  const server = () => client.get(GAMESERVERS, "default", pod?.metadata.name ?? "");

  for (const run of [1, 2]) {
    const match = await retry(() => apiAllocator(cluster)("frames"));
    await retry(async () => expect(await send(match, "STATE")).toBe("Allocated"));
    expect(runOf(await server())).toBe(run);
    await killDaemon(sandbox, { deletePod: run === 2 });
    const players = [..."abcdef"];
    for (const command of [
      ...players.flatMap((name) => [`addValue ${name}`, `removeValue ${name}`]),
      "addValue last",
    ]) {
      await send(match, command);
      await sleep(100);
    }
    await retry(async () => expect((await server()).status?.lists?.players?.values).toEqual(["last"]), 60_000);
    expect((await server()).status?.state).toBe("Allocated");
    await send(match, run === 1 ? "END" : "HANG");
  }
  await retry(() => expect(server()).rejects.toThrow("not found"));
}, 900_000);
