/**
 * Packing sends a set's new Pods to its fullest node, whether or not games start there.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { gkeAutopilot } from "#api/agones/cloud-product/gke-autopilot.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { NODES } from "#api/core/resources.ts";
import { avoidedNodesOf } from "#rules/pod/avoided-nodes.ts";
import { inState } from "#tests/controller-harness/arena.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { fixed, times } from "#tests/controller-harness/release-fleets.ts";
import type { Build } from "#tests/controller-harness/traffic.ts";
import type { World, WorldOptions } from "#tests/controller-harness/world.ts";
import { isReplacement } from "./decide-replacements.ts";

const nodeOf = ({ status }: GameServer) => status?.nodeName;
const readyOn = async (world: World) => inState(await world.servers(), "Ready").map(nodeOf);

async function setRoom({ api }: World, pods: number) {
  const patch = { status: { allocatable: { pods: `${pods}` } } };
  for (const node of ["node-1", "node-2"]) await api.client.patch(NODES, "", node, { type: "merge", patch }, "status");
}

/** Node-1 has four servers, which keep working. Node-2 is empty. New games on node-1 behave as `build`. */
async function goesBad(build: Build, options: WorldOptions = {}) {
  const { world, traffic } = await fixed(4, { turnMs: 1000, matchMs: 3_600_000, ...options });
  await traffic.idle(12_000, 4000);
  await world.nodes.add("node-2");
  const old = new Set((await world.servers()).map(({ metadata }) => metadata.uid));
  traffic.behavesAs = (server) => (nodeOf(server) === "node-1" && !old.has(server.metadata.uid) ? build : undefined);
  return { world, traffic };
}

test.for(["exits", "dies"] as const)("a fleet leaves a node on which every new game %s", async (build) => {
  const { world, traffic } = await goesBad(build);
  await world.scale("arena", 7);
  await traffic.idle(40_000);
  expect((await readyOn(world)).toSorted()).toEqual([...times(4, "node-1"), ...times(3, "node-2")]);
});

test.for(["without safeguards", "on Autopilot"])("a fleet %s gets no preference", async (kind) => {
  const { world, traffic } = await goesBad("exits", kind === "on Autopilot" ? { product: gkeAutopilot } : {});
  const annotations = { "stadion.dev/safeguards": `${kind === "on Autopilot"}` };
  await world.changeFleet("arena", (fleet) => ({ ...fleet, metadata: { ...fleet.metadata, annotations } }));
  await world.scale("arena", 10);
  await traffic.idle(12_000);
  expect((await world.servers()).filter((each) => avoidedNodesOf(each).length > 0)).toEqual([]);
  expect(await readyOn(world)).toEqual(times(4, "node-1"));
});

describe("beside other features", { tags: "slow" }, () => {
  test("a release completes, although its set tries one server at a time", async () => {
    const { world, traffic } = await goesBad("exits");
    await traffic.request();
    await traffic.request();
    await traffic.release("good2");
    await traffic.idle(240_000, 2000);
    expect([await traffic.ready(), await readyOn(world)]).toEqual([times(2, "good2"), times(2, "node-2")]);
    expect(await traffic.rollout()).toMatchObject({ phase: "Complete" });
  });

  test("a new controller replaces no server, and finds the node again", async () => {
    const { world, traffic } = await goesBad("exits");
    await world.scale("arena", 6);
    await traffic.idle(30_000);
    const before = await world.servers();
    await world.stopControllers();
    world.startControllers();
    await traffic.idle(5000);
    expect(await world.servers()).toEqual(before);
    await world.scale("arena", 8);
    await traffic.idle(30_000);
    expect(await readyOn(world)).toHaveLength(8);
  });

  test.for(["exits", "dies"] as const)("packing returns to a repaired node where a game %s", async (build) => {
    const { world, traffic } = await goesBad(build);
    await world.scale("arena", 6);
    await traffic.idle(45_000);
    traffic.behavesAs = () => undefined;
    await traffic.idle(100_000, 5000);
    await world.scale("arena", 12);
    await traffic.idle(5000);
    expect((await readyOn(world)).filter((node) => node === "node-1")).toHaveLength(10);
  });

  test("a Pod that fits nowhere loses the preference, and is not replaced again", async () => {
    const { world, traffic } = await goesBad("exits");
    await world.scale("arena", 7);
    await traffic.idle(20_000);
    await setRoom(world, 0);
    await world.scale("arena", 10);
    await traffic.idle(10_000);
    const waiting = async () => (await world.nodes.pods()).filter(({ spec }) => !spec.nodeName);
    const pods = await waiting();
    expect(pods.map(({ spec }) => spec.affinity?.nodeAffinity)).toEqual(Array(3).fill(undefined));
    await traffic.idle(10_000);
    expect(await waiting()).toEqual(pods);
    await setRoom(world, 100);
    await traffic.idle(20_000);
    expect(await readyOn(world)).toHaveLength(10);
  });

  test("consolidation is not steered, and stops no server if its target is bad", async () => {
    const { world, traffic } = await goesBad("exits", { consolidateAfterMs: 30_000 });
    await traffic.request();
    await world.scale("arena", 7);
    await traffic.idle(20_000);
    await world.nodes.add("node-3");
    const replacements: GameServer[] = [];
    for (let turn = 0; turn < 60; turn++) {
      await traffic.idle(2000, 2000);
      replacements.push(...(await world.servers()).filter(isReplacement));
    }
    expect(new Set(replacements.flatMap((each) => nodeOf(each) || []))).toEqual(new Set(["node-1"]));
    expect(replacements.flatMap(avoidedNodesOf)).toEqual([]);
    expect(await readyOn(world)).toHaveLength(6);
  });

  test.for(["exits", "dies"] as const)(
    "at 100 starts a minute, the fleet stays on one node if a tenth of its games %s",
    async (build) => {
      const { world, traffic } = await fixed(50, { everyMs: 667, matchMs: 12_000, startMs: 3000, turnMs: 2000 });
      await world.nodes.add("node-2");
      const [random, crashes] = [seededRandom(3), new Map<string | undefined, boolean>()];
      const used = new Set<string | undefined>();
      traffic.behavesAs = (server) => {
        used.add(nodeOf(server));
        return crashes.getOrInsertComputed(server.metadata.uid, () => random() < 0.1) ? build : undefined;
      };
      await traffic.run(120_000);
      expect(crashes.size).toBeGreaterThan(200);
      expect([...used]).toEqual(["node-1"]);
    },
  );
});
