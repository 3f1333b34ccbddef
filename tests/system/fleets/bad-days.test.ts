/**
 * The days of `npm run bench -- bad-days`, with the real controllers on a fake clock.
 * @module-tag slow
 * @module-tag full
 */
import { expect, test } from "vitest";
import { DAYS, type Day, outage } from "../../../benchmarks/bad-days/days.ts";
import { playVirtualDay as play } from "../../../benchmarks/bad-days/virtual-cluster.ts";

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
