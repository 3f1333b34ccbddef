/** @module-tag extra */
import { expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { CONTROLLER_REVISIONS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { findRevision, restartRollout, setPaused, undoRollout } from "#operations/rollout.ts";
import { CHANGE_CAUSE_ANNOTATION, revisionsOf } from "#rules/fleet/rollout.ts";
import { settled, update, versionOf, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import type { World } from "#tests/controller-harness/world.ts";

async function history(world: World) {
  await world.pass(1000, 500);
  return revisionsOf(await world.api.client.get(FLEETS, "default", "arena"), await world.all(CONTROLLER_REVISIONS));
}
const annotate = (world: World, cause: string) =>
  world.api.client.patch(FLEETS, "default", "arena", {
    type: "merge",
    patch: { metadata: { annotations: { [CHANGE_CAUSE_ANNOTATION]: cause } } },
  });

test("records each template with its time and cause, and gives a reapplied template a new revision number", {
  tags: "main",
}, async () => {
  const world = await withFleet(fleetOf("arena", 1));
  await update(world, "2");
  await annotate(world, "new map");
  const [first, second] = await history(world);
  expect([first, second]).toMatchObject([
    { number: 1, template: templateOf("1"), changeCause: undefined },
    { number: 2, template: templateOf("2"), changeCause: "new map" },
  ]);
  await update(world, "1");
  await annotate(world, "undo");
  const after = await history(world);
  expect(after).toMatchObject([
    { ...second, outcome: "Undone" },
    { number: 3, name: first?.name, changeCause: "undo" },
  ]);
  expect(Date.parse(after[1]?.time ?? "")).toBeGreaterThan(Date.parse(first?.time ?? ""));
});

test("the cause of an undo or a restart does not describe another tool's later releases", async () => {
  const world = await withFleet(fleetOf("arena", 1));
  const { client } = world.api;
  const fleet = () => client.get(FLEETS, "default", "arena");
  const causeAfter = async (change: Promise<unknown>) => (await change.then(() => history(world))).at(-1)?.changeCause;
  await causeAfter(update(world, "2"));
  const first = findRevision(await fleet(), await history(world), 1);
  expect(await causeAfter(undoRollout(client, await fleet(), first))).toBe("Undo to revision 1");
  expect(await causeAfter(update(world, "3"))).toBeUndefined();
  expect(await causeAfter(restartRollout(client, await fleet(), world.clock.now()))).toBe("stadion rollout restart");
  expect(await causeAfter(update(world, "2"))).toBeUndefined();
  expect(await causeAfter(annotate(world, "new map"))).toBe("new map");
  expect(await causeAfter(update(world, "4"))).toBe("new map");
});

test.each([undefined, "new map"])("an undo discards a paused fleet's change, and keeps the cause %s", async (cause) => {
  const world = await withFleet(fleetOf("arena", 2));
  const { client } = world.api;
  const fleet = () => client.get(FLEETS, "default", "arena");
  await update(world, "2");
  if (cause) await annotate(world, cause);
  await settled(world);
  const [revisions, servers] = [await history(world), await world.servers()];
  await setPaused(client, await fleet(), true);
  await update(world, "3");
  await annotate(world, "unwanted");
  const held = await history(world);
  expect((await undoRollout(client, await fleet(), findRevision(await fleet(), held, 0))).spec.paused).toBe(true);
  await history(world);
  await setPaused(client, await fleet(), false);
  expect([await history(world), await world.servers()]).toEqual([revisions, servers]);
});

test("a reapplied template keeps a former number as long as the revision that followed it is in the history", async () => {
  const world = await withFleet(fleetOf("arena", 1));
  for (const version of ["2", "3", "2", "4", "2", "4", "2"]) {
    await update(world, version);
    await history(world);
  }
  expect((await history(world)).map(({ number, formerNumbers }) => [number, formerNumbers])).toEqual([
    [1, []],
    [3, []],
    [7, [5]],
    [8, [2, 6]],
  ]);
});

test("keeps ten revisions, always including the last working one", async () => {
  const world = await withFleet(fleetOf("arena", 1));
  world.nodes.gamesBecomeReady = false;
  for (let version = 2; version <= 13; version++) {
    await update(world, String(version));
    await world.pass(200, 200);
  }
  expect((await history(world)).map(({ number }) => number)).toEqual([1, 5, 6, 7, 8, 9, 10, 11, 12, 13]);
});

test("a role without ControllerRevisions still rolls out, with one warning for each revision", {
  tags: "main",
}, async () => {
  const error = statusError("Forbidden", "controllerrevisions.apps is forbidden");
  const world = await withFleet(fleetOf("arena", 2), {
    wrapClient: (client) => ({
      ...client,
      list: (type, options) =>
        (type.group === "apps" ? withFaults(client, () => ({ type: "refuse", error })) : client).list(type, options),
    }),
  });
  await update(world, "2");
  await settled(world);
  expect((await world.servers()).map(versionOf)).toEqual(["2", "2"]);
  expect(world.recorder.events.filter(({ reason }) => reason === "HistoryUnavailable")).toHaveLength(2);
});
