/**
 * A release has replaced every old server, but one of its own hangs at start. Uses the real controllers.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { versionOf } from "#tests/controller-harness/changes.ts";
import { fixed, times } from "#tests/controller-harness/release-fleets.ts";

async function released() {
  const arena = await fixed(8, { startMs: 10_000, turnMs: 5000, matchMs: 1e9 });
  arena.traffic.hangsNext = true;
  await arena.traffic.release("good2");
  await arena.traffic.idle(400_000, 10_000);
  expect((await arena.traffic.rollout()).phase).toBe("Blocked");
  return arena;
}

test("the old build stays retired through a restart of the controller, and when the fleet grows", async () => {
  const { world, traffic } = await released();
  const versions = async () => (await world.servers()).map(versionOf);
  await world.stopControllers();
  world.startControllers();
  await traffic.idle(10_000);
  expect(await versions()).toEqual(times(8, "good2"));
  await world.scale("arena", 18);
  await traffic.idle(5000);
  expect(await versions()).toEqual(times(18, "good2"));
});

test.each(["hangs", "exits"] as const)("the old build returns if every later start %s", async (build) => {
  const { world, traffic } = await released();
  traffic.behavesAs = (server) =>
    versionOf(server) === "good2" && server.status?.state === "Scheduled" ? build : undefined;
  await world.scale("arena", 18);
  await traffic.idle(200_000);
  expect(await traffic.ready()).toHaveLength(18);
});

test("the release can still be aborted", async () => {
  const { traffic } = await released();
  await traffic.ask("abort");
  await traffic.idle(120_000);
  expect(await traffic.ready()).toEqual(times(8, "good"));
});
