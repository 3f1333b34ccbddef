/**
 * The days of `npm run bench -- bad-days`, with the real controllers on a fake clock.
 * @module-tag slow
 */
import { expect, onTestFinished, test } from "vitest";
import { defaultAllocation } from "#api/allocation/defaults.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { setReady, taint } from "#tests/controller-harness/node-changes.ts";
import { openWorld, type World } from "#tests/controller-harness/world.ts";
import { DAYS, type Day, outage } from "../../../benchmarks/bad-days/days.ts";
import { type Cluster, playDay, type Score } from "../../../benchmarks/bad-days/play.ts";

/** After this long without a heartbeat, Kubernetes' node controller marks a node unreachable. */
const NODE_GRACE_MS = 50_000;

function clusterOf(world: World): Cluster {
  const { clock, gates } = world;
  const { client } = world.api;
  const cancelTimeout = new Map<string, () => void>();
  const markUnreachable = async (node: string): Promise<void> => {
    await setReady(client, node, "Unknown");
    await taint(client, node, "node.kubernetes.io/unreachable", { effect: "NoExecute" });
  };
  return {
    client,
    clock,
    allocate: async (allocation) => {
      const { spec } = defaultAllocation(allocation as unknown as GameServerAllocation, gates);
      const result = await world.request("", spec);
      return result.state === "Allocated" ? result.gameServer.metadata.name : undefined;
    },
    heartbeat: async (node) => {
      cancelTimeout.get(node)?.();
      cancelTimeout.set(
        node,
        clock.after(NODE_GRACE_MS, () => void unlessNotFound(markUnreachable(node))),
      );
    },
  };
}

async function play(day: Day): Promise<Score> {
  const world = await openWorld();
  onTestFinished(() => world.close());
  world.startControllers();
  const playing = playDay(day, clusterOf(world));
  const settled = Promise.allSettled([playing]);
  while (!(await Promise.race([settled, false]))) await world.clock.advance(1000);
  return playing;
}

const days = [...DAYS.filter(({ hasLock }) => !hasLock), outage(1323)];

test.for(days)(
  "$name: at least $target matches are played, and none on the wrong build",
  { tags: "full" },
  async (day) => {
    const score = await play(day);
    const details = JSON.stringify(score);
    expect(score.played, details).toBeGreaterThanOrEqual(day.target ?? score.asked);
    expect(score.wrongBuild, details).toBe(0);
    if (day.maxPods) expect(score.pods, details).toBeLessThanOrEqual(day.maxPods);
  },
);

const lock = DAYS.find(({ hasLock }) => hasLock) as Day;

test("lock: a rolling update keeps the old server available", async () => {
  expect(await play({ ...lock, requests: [{ at: 295, type: "match", build: "old" }] })).toMatchObject({ played: 1 });
});

test("lock: without safeguards, the match is played on the new build", async () => {
  expect(await play({ ...lock, withoutSafeguards: true })).toMatchObject({ played: 1 });
});

test("lock: with Recreate, the match is played on the new build", async () => {
  const fleet = { ...lock.fleet, strategy: { type: "Recreate" } };
  expect(await play({ ...lock, fleet })).toMatchObject({ played: 1 });
});

test("only the matches that were running on a node when it died count as cut with it", async () => {
  const playNamed = (wanted: string) => play(DAYS.find(({ name }) => name === wanted) as Day);
  const { cut, cutWithNode, onFailedNodes } = await playNamed("power-loss");
  expect(onFailedNodes).toBeGreaterThan(0);
  expect(cutWithNode).toBe(onFailedNodes);
  expect(cut).toBeGreaterThanOrEqual(onFailedNodes);
  expect(await playNamed("dies-after-ready")).toMatchObject({ cutWithNode: 0 });
});
