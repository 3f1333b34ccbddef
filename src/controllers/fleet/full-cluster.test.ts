/**
 * Releases on a cluster that has no room for another server, under the real controllers.
 * @module-tag slow
 */
import { describe, expect, test } from "vitest";
import { NODES } from "#api/core/resources.ts";
import { templateOf, versionOf } from "#tests/controller-harness/changes.ts";
import { cordon } from "#tests/controller-harness/node-changes.ts";
import { autoscaled, fixed, patchNodeStatus, times } from "#tests/controller-harness/release-fleets.ts";

type Arena = Awaited<ReturnType<typeof fixed>>;

/** The build `unplaced` fits on no node. */
function release({ world, traffic }: Arena, version: string): Promise<void> {
  if (version !== "unplaced") return traffic.release(version);
  const { spec } = templateOf(version);
  const template = { spec: { ...spec, template: { spec: { ...spec.template.spec, nodeSelector: { pool: "none" } } } } };
  return world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, template } }));
}

describe.each([
  ["a full fleet", fixed, 4],
  ["a fleet with one idle server", fixed, 3],
  ["an autoscaled fleet", autoscaled, 4],
])("%s whose matches end only on allocationOverflow", (_, open, matches) => {
  /** Players take any idle old server. Returns the versions that are up at the end, and how many matches were asked to end. */
  async function play(version: string, leaveTurns: number) {
    const arena = await open(4, { spec: OVERFLOW, matchMs: 1e9, turnMs: 5000 });
    const { world, traffic } = arena;
    await traffic.idle(15_000);
    await patchNodeStatus(world, { allocatable: { pods: "4" } });
    for (let match = 0; match < matches; match++) await traffic.request();
    await traffic.idle(5000);
    await release(arena, version);
    const markedAt = new Map<string | undefined, number>();
    for (let turn = 0; turn < 50 + 2 * leaveTurns; turn++) {
      await traffic.idle(5000);
      if (matches === 4 && (await traffic.ready()).includes("good")) await traffic.request();
      for (const server of await world.servers())
        if (server.metadata.labels?.closing && turn - markedAt.getOrInsert(server.metadata.uid, turn) === leaveTurns)
          await world.nodes.setState(server, "Shutdown");
      if (turn % 15 !== 1) continue;
      await world.stopControllers();
      world.startControllers();
    }
    const up = (await world.servers()).filter(({ status }) => /^(Ready|Allocated)$/.test(status?.state ?? ""));
    return { up: up.map(versionOf), marked: markedAt.size };
  }

  test.each([2, 30])("gets a working build, if they take %i turns to end", async (turns) => {
    expect((await play("good2", turns)).up).toEqual(times(4, "good2"));
  });

  test.each(["exits", "hangs", "unplaced"])("loses at most maxUnavailable servers to the build %s", async (build) => {
    const { up, marked } = await play(build, 2);
    const maxUnavailable = open === fixed ? 1 : 2;
    expect(marked).toBeLessThanOrEqual(maxUnavailable);
    expect(up.length).toBeGreaterThanOrEqual(build === "unplaced" ? 4 : 4 - maxUnavailable);
  });
});

const OVERFLOW = { allocationOverflow: { labels: { closing: "yes" } } };
const marked = async ({ world }: Arena) => (await world.servers()).filter(({ metadata }) => metadata.labels?.closing);

test.each([1, 3])(
  "a build that fits nowhere marks no match on a cluster with room, with a buffer of %i",
  async (buffer) => {
    const arena = await autoscaled(buffer, { spec: OVERFLOW, matchMs: 1e9, turnMs: 5000 });
    await arena.traffic.idle(15_000);
    await arena.traffic.request();
    await release(arena, "unplaced");
    for (let burst = 0; burst < 8; burst++) {
      await arena.traffic.idle(25_000);
      // The release may cost part of the buffer, but never its last server.
      do await arena.traffic.request();
      while ((await arena.traffic.ready()).length > 0);
    }
    expect([arena.traffic.refused, await marked(arena)]).toEqual([0, []]);
  },
);

test("a fleet that made room for a build that fits nowhere uses a new node", async () => {
  const arena = await autoscaled(4, { spec: OVERFLOW, matchMs: 1e9, turnMs: 5000 });
  const { world, traffic } = arena;
  await traffic.idle(15_000);
  await patchNodeStatus(world, { allocatable: { pods: "4" } });
  for (let each = 0; each < 4; each++) await traffic.request();
  await release(arena, "unplaced");
  await traffic.idle(200_000);
  await world.nodes.add("node-2");
  await traffic.idle(30_000);
  expect((await traffic.ready()).length).toBeGreaterThanOrEqual(3);
});

test("a full fleet marks a match whose room can be used, and not one on a cordoned node", async () => {
  const arena = await fixed(3, { spec: OVERFLOW, matchMs: 1e9, turnMs: 5000 });
  const { world, traffic } = arena;
  await patchNodeStatus(world, { allocatable: { pods: "3" } });
  await world.nodes.add("node-2");
  await world.scale("arena", 4);
  await traffic.idle(20_000);
  for (let each = 0; each < 4; each++) await traffic.request();
  await cordon(world.api.client, "node-2");
  await release(arena, "good2");
  await traffic.idle(60_000);
  expect((await marked(arena)).map(({ status }) => status?.nodeName)).toEqual(["node-1"]);
});

describe.each([1, 4])("with %i of 8 servers on a cordoned node", (cordoned) => {
  async function play(version: string) {
    const arena = await fixed(8 - cordoned, { turnMs: 5000 });
    const { world, traffic } = arena;
    await patchNodeStatus(world, { allocatable: { pods: `${8 - cordoned}` } });
    await world.nodes.add("node-2");
    const patch = { status: { allocatable: { pods: `${cordoned}` } } };
    await world.api.client.patch(NODES, "", "node-2", { type: "merge", patch }, "status");
    await world.scale("arena", 8);
    await traffic.idle(20_000);
    await cordon(world.api.client, "node-2");
    await traffic.idle(10_000);
    await release(arena, version);
    for (let turn = 0; turn < 50; turn++) {
      await traffic.idle(5000);
      expect((await traffic.ready()).length).toBeGreaterThanOrEqual(6);
    }
    return arena;
  }

  test("a release replaces the others, and keeps those", async () => {
    const { traffic } = await play("good2");
    expect(await traffic.ready()).toEqual([...times(cordoned, "good"), ...times(8 - cordoned, "good2")]);
  });

  test.each(["exits", "hangs", "unplaced"])("the build %s does not keep the drain from ending", async (build) => {
    const { world, traffic } = await play(build);
    await world.nodes.add("node-3");
    await traffic.idle(100_000);
    expect(await traffic.ready()).toEqual(times(8, "good"));
    expect((await world.servers()).filter(({ status }) => status?.nodeName === "node-2")).toEqual([]);
  });
});
