/**
 * What restarts do to a fleet's history and to an undo, under the real controllers.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { findRevision, listRevisions, restartRollout, undoRollout } from "#operations/rollout.ts";
import { canUndo } from "#rules/fleet/rollout.ts";
import { allocationWeight } from "#rules/gameserver/eligibility.ts";
import { versionOf } from "#tests/controller-harness/changes.ts";
import { fixed, times } from "#tests/controller-harness/release-fleets.ts";

/** A fleet that has released each of `versions` after `good`. */
async function released(versions: readonly string[], type: "RollingUpdate" | "Recreate" = "RollingUpdate") {
  const { world, traffic } = await fixed(2, { spec: { strategy: { type } }, matchMs: 1e10, turnMs: 5000 });
  const { client } = world.api;
  const finish = async (change: Promise<unknown>) => {
    await change;
    do await traffic.idle(5000);
    while ((await traffic.rollout()).phase !== "Complete");
  };
  const history = async () => listRevisions(client, await traffic.fleet());
  const shown = async () => (await history()).map(({ template, outcome }) => `${versionOf(template)} ${outcome}`);
  const restart = async () => restartRollout(client, await traffic.fleet(), world.clock.now());
  const target = async (number = 0, inPlace = false) =>
    findRevision(await traffic.fleet(), await history(), number, inPlace);
  const undo = async (number = 0) => undoRollout(client, await traffic.fleet(), await target(number));
  const rejected = async () =>
    (await world.sets()).filter((set) => allocationWeight(set) === 0).map(({ spec }) => versionOf(spec.template));
  for (const version of versions) await finish(version === "restart" ? restart() : traffic.release(version));
  return { client, traffic, finish, history, shown, restart, target, undo, rejected };
}

test("an undo returns to the previous build, and a second one goes further back", { tags: "main" }, async () => {
  const { traffic, finish, shown, undo } = await released(["good2", "restart", "good3", "restart", "restart"]);
  await finish(undo());
  expect(await traffic.ready()).toEqual(times(2, "good2"));
  expect(await shown()).toEqual(["good Stable", "good2 Stable", ...times(3, "good3 Undone"), "good2 Stable"]);
  await finish(undo());
  expect(await traffic.ready()).toEqual(times(2, "good"));
  expect((await shown()).filter((line) => line.endsWith("Stable"))).toEqual(["good Stable"]);
});

test("restarts that 0.12.0 has recorded are undone too", async () => {
  const { client, traffic, finish, shown, undo } = await released(["good2", "restart", "restart"]);
  const fleet = await traffic.fleet();
  const earlierRevisions = fleet.status?.rollout?.earlierRevisions?.map(({ buildDigest: _, ...each }) => each);
  const rollout = { ...fleet.status?.rollout, earlierRevisions };
  await client.updateStatus(FLEETS, { ...fleet, status: { ...fleet.status, rollout } });
  await finish(undo());
  expect(await shown()).toEqual([...times(3, "good2 Undone"), "good Stable"]);
});

test("a second undo skips restarts before the first has finished", async () => {
  const { traffic, target, undo } = await released(["good2", "restart", "good3"]);
  await undo();
  await traffic.idle(500, 500);
  expect([(await traffic.rollout()).phase, (await target()).number]).toEqual(["Progressing", 1]);
});

test.each([1, 11])("a lobby from before %i restarts gets no new players after the undo", async (restarts) => {
  const { traffic, finish, restart, undo, rejected } = await released(["good2"]);
  await traffic.request();
  for (let count = 0; count < restarts; count++) await finish(restart());
  expect(await rejected()).toEqual([]);
  await finish(undo());
  expect([await traffic.ready(), await rejected()]).toEqual([["good"], ["good2"]]);
});

test("an unfinished restart is undone itself, and the build stays stable", async () => {
  const { traffic, finish, shown, restart, target, undo, rejected } = await released(["good2"]);
  await traffic.request();
  await finish(restart());
  await restart();
  expect((await target()).number).toBe(3);
  await traffic.idle(5000);
  await finish(undo());
  expect(await shown()).toEqual(["good Stable", "good2 Stable", "good2 Undone", "good2 Stable"]);
  expect(await rejected()).toEqual([]);
});

test("a named revision, and a build that runs in place, skip nothing", async () => {
  const { target } = await released(["good2", "restart"]);
  expect([(await target(2)).number, (await target(0, true)).number]).toEqual([2, 2]);
});

test("a fleet that has only been restarted has no build to return to", async () => {
  const { traffic, target } = await released(["restart"]);
  const fleet = await traffic.fleet();
  await expect(target()).rejects.toThrow("--to-revision");
  expect(canUndo(fleet, fleet.status?.rollout?.gameServerSet)).toBe(false);
});

test.each(["RollingUpdate", "Recreate"] as const)(
  "with %s, restarts push no build out of a full history",
  { tags: ["slow"] },
  async (type) => {
    const builds = Array.from({ length: 9 }, (_, index) => `good${index + 2}`);
    const { traffic, finish, history, undo } = await released([...builds, ...times(12, "restart")], type);
    const kept = await history();
    expect([...new Set(kept.map(({ template }) => versionOf(template)))]).toEqual(["good", ...builds]);
    expect(kept.length).toBeLessThanOrEqual(11);
    expect(kept.map(({ outcome }) => outcome)).toEqual(times(kept.length, "Stable"));
    await finish(undo());
    expect(await traffic.ready()).toEqual(times(2, "good9"));
    await finish(traffic.release("good11"));
    expect((await history()).map(({ template }) => versionOf(template))).not.toContain("good");
  },
);
