/** @module-tag extra */
import { expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { inState, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { cordon, restore, SPOT_TAINT, setReady, taint } from "#tests/controller-harness/node-changes.ts";
import type { World } from "#tests/controller-harness/world.ts";

/** Four servers on node-1, of which one is Allocated, and an empty node-2. */
async function open(fleet: Fleet = fleetOf("arena", 4)) {
  const writes: string[] = [];
  const world = await withFleet(fleet, {
    wrapClient: (client) =>
      withFaults(client, ({ verb }) => {
        if (verb !== "list" && verb !== "watch") writes.push(verb);
        return undefined;
      }),
  });
  await world.nodes.add("node-2");
  await world.allocate("arena");
  await world.pass(2000, 500);
  const match = async () => inState(await world.servers(), "Allocated")[0] ?? expect.unreachable();
  const drainAnnotations = async () =>
    Object.fromEntries(
      Object.entries((await match()).metadata.annotations ?? {}).filter(([key]) => /drain|replace$/.test(key)),
    );
  return { world, client: world.api.client, writes, match, drainAnnotations };
}

const placement = async (world: World) =>
  (await world.servers()).map(({ status }) => `${status?.state} ${status?.nodeName ?? ""}`.trim()).sort();
const names = async (world: World) => (await world.servers()).map(({ metadata }) => metadata.name).sort();
const MOVED = ["Allocated node-1", "Ready node-2", "Ready node-2", "Ready node-2"];
const UNMOVED = ["Allocated node-1", "Ready node-1", "Ready node-1", "Ready node-1"];

test("a cordon moves idle servers without reducing Ready, and sets drain-reason on the match until it is lifted", {
  tags: "main",
}, async () => {
  const { world, client, drainAnnotations } = await open();
  await cordon(client, "node-1");
  for (let turn = 0; turn < 60; turn++) {
    await world.pass(100);
    expect(inState(await world.servers(), "Ready").length).toBeGreaterThanOrEqual(3);
  }
  expect(await placement(world)).toEqual(MOVED);
  expect(await drainAnnotations()).toEqual({ "stadion.dev/drain-reason": "NodeLeaving" });
  await restore(client, "node-1");
  await world.pass(100);
  expect(await drainAnnotations()).toEqual({});
});

test("a spot notice sets a deadline that a restart neither clears nor postpones", async () => {
  const { world, client, drainAnnotations } = await open();
  const expected = Math.floor(world.clock.now() / 1000) * 1000 + 120_000;
  await taint(client, "node-1", SPOT_TAINT);
  await world.pass(5000, 500);
  const warning = await drainAnnotations();
  expect(warning["stadion.dev/drain-reason"]).toBe("NodeTerminating");
  expect(Date.parse(warning["stadion.dev/drain-deadline"] ?? "")).toBe(expected);
  await world.stopControllers();
  world.startControllers();
  await cordon(client, "node-1");
  await world.pass(2000, 500);
  expect(await drainAnnotations()).toEqual(warning);
  await world.stopControllers();
  await restore(client, "node-1");
  world.startControllers();
  await world.pass(1000, 500);
  expect(await drainAnnotations()).toEqual({});
});

test("a server that returns to Ready on a leaving node is moved", async () => {
  const { world, client, match } = await open();
  await cordon(client, "node-1");
  await world.pass(30_000, 500);
  await world.nodes.setState(await match(), "RequestReady");
  await world.pass(5000, 500);
  expect(await placement(world)).toEqual(Array(4).fill("Ready node-2"));
});

test("when every node is cordoned, servers stay allocatable, and surge servers are removed once the cordons are lifted", async () => {
  const { world, client } = await open();
  const before = await names(world);
  for (const node of ["node-1", "node-2"]) await cordon(client, node);
  await world.pass(10_000, 500);
  expect(await placement(world)).toEqual([...UNMOVED, "Starting"]);
  expect((await world.allocate("arena")).state).toBe("Allocated");
  await world.pass(1000, 500);
  const warnings = inState(await world.servers(), "Allocated").map(
    ({ metadata }) => metadata.annotations?.["stadion.dev/drain-reason"],
  );
  expect(warnings).toEqual(["NodeLeaving", "NodeLeaving"]);
  for (const node of ["node-1", "node-2"]) await restore(client, node);
  await world.pass(5000, 500);
  const after = await world.servers();
  expect(after).toHaveLength(before.length);
  expect(inState(after, "Allocated")).toHaveLength(2);
  expect(after.filter(({ metadata }) => metadata.annotations?.["stadion.dev/replace"])).toEqual([]);
});

test("move-idle-servers=false keeps a fleet's idle servers on a cordoned node, and changing it starts no rollout", async () => {
  const { world, client, drainAnnotations } = await open();
  const optOut = (value: string | null) =>
    client.patch(FLEETS, "default", "arena", {
      type: "merge",
      patch: { metadata: { annotations: { "stadion.dev/move-idle-servers": value } } },
    });
  await optOut("false");
  await cordon(client, "node-1");
  await world.pass(15_000, 500);
  expect(await placement(world)).toEqual(UNMOVED);
  expect(await drainAnnotations()).toEqual({ "stadion.dev/drain-reason": "NodeLeaving" });
  await world.scale("arena", 6);
  await world.pass(3000, 500);
  await world.scale("arena", 4);
  await world.pass(3000, 500);
  expect(await placement(world)).toEqual(["Allocated node-1", "Ready node-1", "Ready node-2", "Ready node-2"]);
  await optOut(null);
  await world.pass(5000, 500);
  expect(await placement(world)).toEqual(MOVED);
  expect(await world.sets()).toHaveLength(1);
});

test("replacements that tolerate the cordon are not replaced endlessly", async () => {
  const { spec } = templateOf("1");
  const pod = {
    ...spec.template.spec,
    containers: [{ name: "game", image: "game:1" }],
    tolerations: [{ operator: "Exists" }],
  };
  const template = { spec: { ...spec, template: { spec: pod } } } as Fleet["spec"]["template"];
  const { world, client, writes } = await open(fleetOf("arena", 4, "1", { template }));
  await cordon(client, "node-1");
  await world.pass(30_000, 500);
  writes.length = 0;
  await world.pass(30_000, 2000);
  expect(writes).toEqual([]);
  expect(await placement(world)).toEqual(UNMOVED);
});

test("idle servers that tolerate a termination taint are replaced only once", { tags: "main" }, async () => {
  const { spec } = templateOf("1");
  const pod = { ...spec.template.spec, tolerations: [{ operator: "Exists" }] };
  const template = { spec: { ...spec, template: { spec: pod } } } as Fleet["spec"]["template"];
  const world = await withFleet(fleetOf("arena", 2, "1", { template }));
  const seen = new Set(await names(world));
  await taint(world.api.client, "node-1", SPOT_TAINT);
  for (let turn = 0; turn < 10; turn++) {
    await world.pass(500);
    for (const name of await names(world)) seen.add(name);
  }
  expect(seen.size).toBe(4);
});

test("missed heartbeats alone move no server and warn no match", async () => {
  const { world, client, writes } = await open();
  writes.length = 0;
  await setReady(client, "node-1", "Unknown");
  await taint(client, "node-1", "node.kubernetes.io/unreachable");
  await world.pass(8000, 500);
  expect([await placement(world), writes]).toEqual([UNMOVED, []]);
});

test("a standalone server on a cordoned node is unchanged while Ready, and gets drain-reason once Allocated", {
  tags: "main",
}, async () => {
  const world = await withFleet(undefined);
  const { client } = world.api;
  const server = { apiVersion: "agones.dev/v1", kind: "GameServer", metadata: { name: "solo", namespace: "default" } };
  await client.create(GAMESERVERS, { ...server, spec: templateOf("1").spec });
  await world.pass(1000);
  const solo = () => client.get(GAMESERVERS, "default", "solo");
  const before = await solo();
  await cordon(client, "node-1");
  await world.pass(1000);
  expect(await solo()).toEqual(before);
  await world.nodes.setState(before, "Allocated");
  await world.pass(100);
  expect((await solo()).metadata.annotations).toMatchObject({ "stadion.dev/drain-reason": "NodeLeaving" });
});

test("a PreferNoSchedule taint, a NotReady node and a cordon of an empty node cause no API request", async () => {
  const { world, client, writes } = await open();
  writes.length = 0;
  await taint(client, "node-1", "DeletionCandidateOfClusterAutoscaler", { effect: "PreferNoSchedule" });
  await setReady(client, "node-1", "False");
  await cordon(client, "node-2");
  await world.pass(5000, 1000);
  expect(writes).toEqual([]);
});

test("the old version's servers move while a rollout is blocked", async () => {
  const { world, client } = await open();
  const { spec } = templateOf("2");
  const pod = { containers: [{ name: "game", image: "game:2" }], nodeSelector: { pool: "missing" } };
  const template = { spec: { ...spec, template: { spec: pod } } };
  await world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, template } }));
  await world.pass(5000, 500);
  expect(inState(await world.servers(), "Ready")).toHaveLength(2);
  await cordon(client, "node-1");
  await world.pass(10_000, 500);
  // During the drain, the old version makes no room for the new one.
  expect((await placement(world)).filter((each) => each.startsWith("Ready"))).toEqual(Array(3).fill("Ready node-2"));
});
