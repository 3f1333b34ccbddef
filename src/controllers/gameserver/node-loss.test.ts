/**
 * GameServers on a node that stops reporting or is deleted. No kubelet updates or removes their Pods.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import { inState, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { GameServerRig } from "#tests/controller-harness/gameserver-rig.ts";
import { withoutWatchOf } from "#tests/controller-harness/late-cache.ts";
import { restore, taint } from "#tests/controller-harness/node-changes.ts";

const set = { apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "arena", uid: "set", controller: true };
const inSet = (name = "duel") => ({ name, ownerReferences: [set] });
const UNREACHABLE = { key: "node.kubernetes.io/unreachable", effect: "NoExecute" };

async function setTaints(rig: GameServerRig, ...taints: { key: string; effect: string }[]) {
  await rig.api.client.patch(NODES, "", "node-1", { type: "merge", patch: { spec: { taints } } });
  await rig.settle();
}

async function deleteNode(rig: GameServerRig) {
  await rig.api.client.delete(NODES, "", "node-1");
  await rig.settle();
  await rig.clock.advance(10_000);
}

const LOSSES = [
  { message: "Node node-1 is unreachable", lose: (rig: GameServerRig) => setTaints(rig, UNREACHABLE) },
  { message: "Node node-1 was deleted", lose: deleteNode },
];

test.for(LOSSES)(
  "$message: only its idle servers in a set become Unhealthy",
  { tags: "main" },
  async ({ message, lose }) => {
    const rig = await GameServerRig.open();
    await rig.addNode("node-2");
    for (const name of ["ready", "allocated", "reserved"]) await rig.ready({}, inSet(name));
    await rig.setState("Allocated", "allocated");
    await rig.setState("Reserved", "reserved");
    await rig.ready({}, { name: "standalone" });
    await rig.create({}, inSet("elsewhere"));
    await rig.bind("elsewhere", "node-2");
    await rig.run("docker://1", "elsewhere");

    await lose(rig);
    expect(await rig.state("ready")).toBe("Unhealthy");
    expect(rig.messages).toContain(message);
    await rig.clock.advance(3_600_000);
    const states = ["allocated", "reserved", "standalone", "elsewhere"].map((name) => rig.state(name));
    expect(await Promise.all(states)).toEqual(["Allocated", "Reserved", "Ready", "Scheduled"]);
  },
);

test.for(LOSSES)(
  "$message: an Allocated server becomes Unhealthy when its Pod's grace period is over",
  { tags: "main" },
  async ({ lose }) => {
    const rig = await GameServerRig.open();
    await rig.ready({}, inSet());
    await rig.setState("Allocated");
    await lose(rig);
    await rig.deletePod("duel", 600);
    await rig.clock.advance(598_000);
    expect(await rig.state()).toBe("Allocated");
    await rig.clock.advance(3000);
    expect(await rig.state()).toBe("Unhealthy");
  },
);

test("idle servers survive if their deleted node registers again", { tags: "main" }, async () => {
  const rig = await GameServerRig.open();
  await rig.ready({}, inSet());
  await rig.api.client.delete(NODES, "", "node-1");
  await rig.clock.advance(5000);
  await rig.addNode("node-1");
  await rig.clock.advance(60_000);
  expect(await rig.state()).toBe("Ready");
});

test("a server stays Allocated if its node returns during its Pod's grace period", { tags: "main" }, async () => {
  const rig = await GameServerRig.open();
  await rig.ready({}, inSet());
  await rig.setState("Allocated");
  await setTaints(rig, UNREACHABLE);
  await rig.deletePod("duel", 30);
  await setTaints(rig);
  await rig.clock.advance(60_000);
  expect(await rig.state()).toBe("Allocated");
});

test("a server whose Pod never started on an unreachable node becomes Unhealthy with the end reason NodeLost", async () => {
  const rig = await GameServerRig.open();
  await rig.create({}, inSet());
  await rig.bind();
  expect(await rig.state()).toBe("Creating");
  await setTaints(rig, UNREACHABLE);
  expect(await rig.state()).toBe("Unhealthy");
  expect(storedEndReason(await rig.get())).toBe("NodeLost");
});

test.for([
  { ...UNREACHABLE, effect: "NoSchedule" },
  { ...UNREACHABLE, key: "node.kubernetes.io/not-ready" },
])("the taint $key:$effect leaves idle servers Ready", async (taint) => {
  const rig = await GameServerRig.open();
  await rig.ready({}, inSet());
  await setTaints(rig, taint);
  await rig.clock.advance(60_000);
  expect(await rig.state()).toBe("Ready");
});

test("a node that is not cached yet is not treated as deleted", async () => {
  const rig = await GameServerRig.open({ wrapClient: withoutWatchOf(NODES.plural) });
  await rig.addNode("node-2");
  await rig.create({}, inSet());
  await rig.bind("duel", "node-2");
  await rig.run();
  await rig.clock.advance(60_000);
  expect(await rig.state()).toBe("Creating");
});

test.for(LOSSES)(
  "$message while no controller runs: the next controller makes its servers Unhealthy",
  async ({ lose }) => {
    const rig = await GameServerRig.open({ running: false });
    const first = rig.start();
    for (const name of ["idle", "match"]) await rig.ready({}, inSet(name));
    await rig.setState("Allocated", "match");
    await first.stop();
    await lose(rig);
    await rig.deletePod("match", 30);
    rig.start();
    await rig.settle();
    expect([await rig.state("idle"), await rig.state("match")]).toEqual(["Unhealthy", "Allocated"]);
    await rig.clock.advance(31_000);
    expect(await rig.state("match")).toBe("Unhealthy");
  },
);

describe("a fleet that has opted out of moves", () => {
  /** The fleet's two servers are on node-1, which has been unreachable for a minute. */
  async function partitioned(starting = 0) {
    const world = await withFleet(fleetOf("arena", 2));
    const { client } = world.api;
    const setMoves = (value: string) =>
      client.patch(FLEETS, "default", "arena", {
        type: "merge",
        patch: { metadata: { annotations: { "stadion.dev/move-idle-servers": value } } },
      });
    await setMoves("false");
    world.nodes.gamesBecomeReady = false;
    await world.scale("arena", 2 + starting);
    await world.pass(1000);
    await world.nodes.add("node-2");
    const names = (await world.servers()).map(({ metadata }) => metadata.name ?? "");
    // The node's kubelet neither reports on its Pods nor removes them.
    const pods = world.nodes.pods.bind(world.nodes);
    world.nodes.pods = async () => (await pods()).filter(({ spec }) => spec.nodeName !== "node-1");
    await taint(client, "node-1", UNREACHABLE.key, { effect: "NoExecute" });
    await world.pass(1000);
    world.nodes.gamesBecomeReady = true;
    await world.pass(60_000, 10_000);
    const ready = async () => inState(await world.servers(), "Ready");
    return { world, client, names, setMoves, ready };
  }

  test("replaces the servers that had not started", async () => {
    const { ready } = await partitioned(1);
    expect((await ready()).map(({ status }) => status?.nodeName).sort()).toEqual(["node-1", "node-1", "node-2"]);
  });

  test("keeps its idle servers through a partition and a restart of the controller", async () => {
    const { world, client, names, ready } = await partitioned();
    await world.stopControllers();
    world.startControllers();
    await world.pass(10_000, 2000);
    await restore(client, "node-1");
    await world.pass(10_000, 2000);
    expect((await ready()).map(({ metadata }) => metadata.name)).toEqual(names);
  });

  test.each<[string, (state: Awaited<ReturnType<typeof partitioned>>) => Promise<unknown>]>([
    [
      "their Pods are evicted",
      ({ client, names }) => Promise.all(names.map((name) => client.delete(PODS, "default", name))),
    ],
    ["the Node is deleted", ({ client }) => client.delete(NODES, "", "node-1")],
    ["it allows moves again", ({ setMoves }) => setMoves("true")],
  ])("replaces them as soon as %s", async (_, change) => {
    const state = await partitioned();
    await change(state);
    await state.world.pass(20_000, 1000);
    expect((await state.ready()).map(({ status }) => status?.nodeName)).toEqual(["node-2", "node-2"]);
  });
});
