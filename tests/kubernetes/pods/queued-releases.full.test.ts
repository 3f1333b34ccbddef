/** Releases of a fleet whose servers are all in matches, while the next request already waits at one of two allocators. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { type Match, mtlsAllocator, send } from "../pod-cluster/games.ts";
import { loadNativeGame, nativeFleet } from "../pod-cluster/native-game.ts";

const REPLICAS = 2;
const cluster = await PodCluster.connect();
const { client } = cluster;

beforeAll(async () => {
  await cluster.reset();
  await loadNativeGame(cluster.sandbox);
});
afterAll(() => cluster.reset());

describe.for([false, true])("with ProcessorAllocator=%s", (hasProcessor) => {
  beforeAll(() =>
    cluster.install(
      "agones.ping.install=false,agones.allocator.replicas=2,agones.allocator.processor.replicas=1",
      `agones.featureGates=ProcessorAllocator=${hasProcessor}`,
    ),
  );

  test.for([
    ["calls Ready()", "READY", undefined],
    ["is reused", "SHUTDOWN", 100],
  ] as const)(
    "the queue gets the new build of a game that %s",
    { timeout: 600_000 },
    async ([, ending, maxMatches]) => {
      const name = `${ending.toLowerCase()}-${hasProcessor}`;
      const release = (value: string) => {
        const game = { env: [{ name: "BUILD", value }] };
        return cluster.apply(nativeFleet(name, REPLICAS, { maxMatches, game, spec: { health: { disabled: true } } }));
      };
      const allocator = await mtlsAllocator(cluster);
      const allocate = () => retry(() => allocator(name, { waitSeconds: 10 }));
      const setOf = async ({ gameServerName }: Match) =>
        (await client.get(GAMESERVERS, "default", gameServerName)).metadata.labels?.[GAMESERVERSET_LABEL];

      await release("1");
      const playing = await Promise.all(Array.from({ length: REPLICAS }, allocate));
      await release("2");
      // The server of the probation would otherwise take the first request.
      await allocate();
      const current = await retry(async () => {
        const rollout = (await client.get(FLEETS, "default", name)).status?.rollout;
        expect(rollout).toMatchObject({ phase: "Complete", stableRevision: 2 });
        return rollout?.gameServerSet;
      });

      const waiting = allocate();
      for (const match of playing) {
        await sleep(2000);
        await send(match, ending);
      }
      expect(await setOf(await waiting)).toBe(current);
      await cluster.kubectl("delete", "fleet", name);
    },
  );
});
