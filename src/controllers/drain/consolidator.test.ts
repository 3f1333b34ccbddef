/** @module-tag extra */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { GameServerSpec, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { gameServerFromSet } from "#rules/fleet/children.ts";
import { MOVE_IDLE_SERVERS_ANNOTATION } from "#rules/fleet/moving-servers.ts";
import { buildPod } from "#rules/pod/pod.ts";
import { inState, settled, withFleet } from "#tests/controller-harness/arena.ts";
import { askForState, fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { withLateCache } from "#tests/controller-harness/late-cache.ts";
import { cordon, taint } from "#tests/controller-harness/node-changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";
import type { World } from "#tests/controller-harness/world.ts";
import { Consolidator } from "./consolidator.ts";

const IDLE_MS = 30_000;
/** The consolidator's estimate uses 9 of these. */
const PODS_PER_NODE = 10;

/** A Packed fleet with this many servers on each node, from node-1 on. */
async function spread(counts: readonly number[], seed = 1): Promise<World> {
  const world = await withFleet(undefined, { seed, consolidateAfterMs: IDLE_MS });
  const { client } = world.api;
  await client.create(FLEETS, fleetOf("arena", 0));
  let total = 0;
  for (const [at, count] of counts.entries()) {
    if (at > 0) await world.nodes.add(`node-${at + 1}`);
    await setPods(world, `node-${at + 1}`, count);
    total += count;
    await world.scale("arena", total);
    await settled(world);
  }
  for (const at of counts.keys()) await setPods(world, `node-${at + 1}`, PODS_PER_NODE);
  return world;
}

const setPods = ({ api }: World, node: string, pods: number) =>
  api.client.patch(
    NODES,
    "",
    node,
    { type: "merge", patch: { status: { allocatable: { pods: `${pods}` } } } },
    "status",
  );

async function countsOf(world: World): Promise<Record<string, number>> {
  const groups = Map.groupBy(await world.servers(), ({ status }) => status?.nodeName ?? "");
  return Object.fromEntries(groups.entries().map(([node, servers]) => [node, servers.length]));
}

const reasons = ({ recorder }: World) =>
  recorder.events.filter(({ reason }) => reason.startsWith("Consolidat")).map(({ key, reason }) => `${reason} ${key}`);
const marked = async (world: World) =>
  (await world.servers()).filter(({ metadata }) => metadata.annotations?.["stadion.dev/replace"] === "Consolidation");
const untilStarted = (world: World) =>
  world.passUntil(async () => (reasons(world).length > 0 ? undefined : "no attempt"), 2 * IDLE_MS);

test("vacates the emptiest node without a match, and its replacements avoid it", { tags: "main" }, async () => {
  const world = await spread([1, 5, 2]);
  const [only] = (await world.servers()).filter(({ status }) => status?.nodeName === "node-1");
  await world.nodes.setState(only ?? expect.unreachable(), "Allocated");
  await world.pass(IDLE_MS - 10_000, 2000);
  expect(reasons(world)).toEqual([]);
  await untilStarted(world);
  await world.pass(8000, 500);
  expect(await countsOf(world)).toEqual({ "node-1": 1, "node-2": 7 });
  const avoiding = (await world.all(PODS)).filter(({ spec }) =>
    JSON.stringify(spec.affinity).includes('"NotIn","values":["node-3"]'),
  );
  expect(avoiding).toHaveLength(2);
});

test("does nothing when the other occupied nodes lack capacity", async () => {
  const world = await spread([8, 2, 0]);
  await world.pass(3 * IDLE_MS, 5000);
  expect(reasons(world)).toEqual([]);
});

test("does not vacate the fullest node, because it would attract its own replacements", async () => {
  const world = await spread([1, 3]);
  const [only] = (await world.servers()).filter(({ status }) => status?.nodeName === "node-1");
  await world.nodes.setState(only ?? expect.unreachable(), "Allocated");
  await world.pass(3 * IDLE_MS, 5000);
  expect(reasons(world)).toEqual([]);
});

test.each([
  [
    "a match starts",
    async (world: World) => world.nodes.setState((await marked(world))[0] ?? expect.unreachable(), "Allocated"),
  ],
  ["another node is cordoned", (world: World) => cordon(world.api.client, "node-1")],
  ["the controller restarts", (world: World) => world.stopControllers().then(() => world.startControllers())],
])("removes its stadion.dev/replace annotations when %s", async (_, interrupt) => {
  const world = await spread([4, 2]);
  world.nodes.gamesBecomeReady = false;
  await untilStarted(world);
  await world.pass(500);
  expect(await marked(world)).toHaveLength(2);
  await interrupt(world);
  await world.pass(11_000, 1000);
  expect(await marked(world)).toEqual([]);
});

test("backs off when the estimate is wrong and replacements return to the node", async () => {
  const world = await spread([4, 2]);
  for (let each = 0; each < PODS_PER_NODE - 4; each++) {
    const spec = { nodeName: "node-1", containers: [{ name: "other", image: "other" }] };
    await world.api.client.create(PODS, {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: `other-${each}`, namespace: "default" },
      spec,
    });
  }
  // node-1 must not be a candidate itself.
  await world.allocate("arena");
  await world.pass(32 * IDLE_MS, 5000);
  // Attempts after 1, 3, 7 and 15 idle periods, and the time that each took.
  expect(reasons(world)).toEqual(Array(4).fill(["Consolidating node-2", "ConsolidationStopped node-2"]).flat());
  expect(await countsOf(world)).toEqual({ "node-1": 4, "node-2": 2 });
});

test("converges from any layout, one node at a time, and then moves nothing", { tags: "slow" }, async () => {
  const layout = fc.array(fc.integer({ min: 1, max: 6 }), { minLength: 3, maxLength: 5 });
  await fc.assert(
    fc.property(layout, fc.nat({ max: 2 }), fc.nat(), async (counts, matches, seed) => {
      const world = await spread(counts, seed);
      for (let each = 0; each < matches; each++) await world.allocate("arena", { scheduling: "Distributed" });
      const total = counts.reduce((a, b) => a + b);
      for (let turn = 0; turn < 100; turn++) {
        await world.pass(2000, 2000);
        expect(new Set((await marked(world)).map(({ status }) => status?.nodeName)).size).toBeLessThanOrEqual(1);
        expect(inState(await world.servers(), "Ready").length).toBeGreaterThanOrEqual(total - matches);
      }
      const servers = await world.servers();
      const after = await countsOf(world);
      expect(reasons(world)).toHaveLength(2 * (counts.length - Object.keys(after).length));
      const busy = new Set(inState(servers, "Allocated").map(({ status }) => status?.nodeName));
      for (const [node, count] of Object.entries(after)) {
        const freeSlots = Object.entries(after).reduce(
          (sum, [other, used]) => sum + (other === node || used < count ? 0 : Math.max(0, 9 - used)),
          0,
        );
        if (!busy.has(node)) expect(count).toBeGreaterThan(freeSlots);
      }
      await world.pass(10 * IDLE_MS, IDLE_MS);
      expect(await world.servers()).toEqual(servers);
    }),
    { numRuns: 4 },
  );
});

describe("without other controllers", () => {
  const CHECK_MS = 10_000;
  const pod = { gates, version: "0.0.0", sidecar: { image: "sdk", requestsRateLimit: "500ms" } };

  /** Node-1 has a match and two idle servers. Node-2 has the servers `a` and `b`, and node-3 is empty. */
  async function open(podSpec: Partial<GameServerSpec["template"]["spec"]> = {}, scheduling = "Packed") {
    let consolidator: Consolidator | undefined;
    const { api, clock } = await withLateCache((options) => {
      consolidator = new Consolidator({ ...options, idleMs: IDLE_MS, pod });
      return consolidator;
    });
    const { client } = api;
    for (const node of ["node-1", "node-2", "node-3"]) await new Nodes(client).add(node);
    const { spec } = templateOf("1");
    const template = { spec: { ...spec, template: { spec: { ...spec.template.spec, ...podSpec } } } };
    const set = await client.create(GAMESERVERSETS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServerSet",
      metadata: { name: "arena", namespace: "default" },
      spec: { replicas: 0, template, scheduling: scheduling as GameServerSpec["scheduling"] },
    });
    const place = (name: string, nodeName: string, state: GameServerState = "Ready") =>
      client.create(GAMESERVERS, { ...gameServerFromSet(set, name), status: { state, nodeName } });
    await place("match", "node-1", "Allocated");
    for (const name of ["x", "y"]) await place(name, "node-1");
    for (const name of ["a", "b"]) await place(name, "node-2");
    return {
      client,
      place,
      become: (name: string, state: GameServerState) => askForState(client, name, state),
      /** The node that is being vacated after this time. */
      nodeAfter: (ms: number) => clock.advance(ms).then(() => consolidator?.node),
    };
  }
  type Change = (cluster: Awaited<ReturnType<typeof open>>) => Promise<unknown>;

  const optOut: Change = ({ client }) => {
    const patch = { metadata: { annotations: { [MOVE_IDLE_SERVERS_ANNOTATION]: "false" } } };
    return client.patch(GAMESERVERSETS, "default", "arena", { type: "merge", patch });
  };
  const addUnschedulablePod: Change = async ({ client, place }) => {
    const created = await client.create(PODS, buildPod(await place("waiting", "", "Starting"), pod));
    const conditions = [{ type: "PodScheduled", status: "False" as const, reason: "Unschedulable" }];
    await client.updateStatus(PODS, { ...created, status: { conditions } });
  };

  test.each<[string, Change, Parameters<typeof open>?]>([
    ["one of its servers is still starting", ({ become }) => become("a", "Scheduled")],
    ["its set has opted out", optOut],
    ["its set is Distributed", async () => {}, [{}, "Distributed"]],
    ["its Pods select it", async () => {}, [{ nodeSelector: { "kubernetes.io/hostname": "node-2" } }]],
    ["its Pods name it", async () => {}, [{ nodeName: "node-2" }]],
    ["the other occupied node is tainted", ({ client }) => taint(client, "node-1", "dedicated")],
    ["the other occupied node is cordoned", ({ client }) => cordon(client, "node-1")],
    ["a Pod cannot be scheduled", addUnschedulablePod],
    [
      "a server is moving off a leaving node",
      ({ client }) => {
        const patch = { metadata: { annotations: { "stadion.dev/replace": "NodeLeaving" } } };
        return client.patch(GAMESERVERS, "default", "x", { type: "merge", patch });
      },
    ],
  ])("a node is not vacated if %s", async (_, change, options = []) => {
    const cluster = await open(...options);
    await change(cluster);
    for (let check = 0; check < 6; check++) expect(await cluster.nodeAfter(CHECK_MS)).toBeUndefined();
  });

  test("a node's idle time counts from its last match", { tags: "main" }, async () => {
    const { become, nodeAfter } = await open();
    await become("a", "Allocated");
    await nodeAfter(2 * IDLE_MS);
    await become("a", "Ready");
    expect([await nodeAfter(IDLE_MS - CHECK_MS), await nodeAfter(CHECK_MS)]).toEqual([undefined, "node-2"]);
  });

  test.each<[string, Change]>([
    ["a server starts on an empty node", ({ place }) => place("new", "node-3")],
    ["the node is cordoned", ({ client }) => cordon(client, "node-2")],
    ["its set opts out", optOut],
    ["a Pod cannot be scheduled", addUnschedulablePod],
  ])("an attempt stops when %s", async (_, change) => {
    const cluster = await open();
    expect(await cluster.nodeAfter(IDLE_MS + 2 * CHECK_MS)).toBe("node-2");
    await change(cluster);
    expect(await cluster.nodeAfter(CHECK_MS)).toBeUndefined();
  });

  test("an attempt goes on while servers move, and stops when none does", { tags: "main" }, async () => {
    const { become, nodeAfter } = await open();
    const nodes = new Set<string | undefined>();
    await nodeAfter(IDLE_MS);
    for (let check = 0; check < 90; check++) {
      if (check === 45) await become("a", "Shutdown");
      nodes.add(await nodeAfter(CHECK_MS));
    }
    expect([...nodes]).toEqual(["node-2"]);
    for (let check = 0; check < 45; check++) nodes.add(await nodeAfter(CHECK_MS));
    expect(nodes).toContain(undefined);
  });

  test.each([
    ["succeeds", "at once", "Shutdown", "node-2"],
    ["stops", "after a pause", "Allocated", undefined],
  ] as const)("after an attempt %s, the next node is vacated %s", async (_, __, state, next) => {
    const { place, become, nodeAfter } = await open();
    await place("only", "node-3");
    expect(await nodeAfter(IDLE_MS + CHECK_MS)).toBe("node-3");
    await become("only", state);
    expect([await nodeAfter(2 * CHECK_MS), await nodeAfter(IDLE_MS - CHECK_MS)]).toEqual([next, "node-2"]);
  });
});
