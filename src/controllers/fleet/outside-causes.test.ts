/**
 * Drains and a lack of nodes are not charged to a build, under the real controllers.
 * @module-tag slow
 */
import { describe, expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { conditionOfFleet } from "#tests/controller-harness/arena.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { cordon, restore, SPOT_TAINT, taint } from "#tests/controller-harness/node-changes.ts";
import { autoscaled, fixed, patchNodeStatus, times } from "#tests/controller-harness/release-fleets.ts";
import type { Traffic } from "#tests/controller-harness/traffic.ts";

const withServer = (spec: Partial<Fleet["spec"]["template"]["spec"]>) => ({
  template: { spec: { ...templateOf("good").spec, ...spec } },
});
const CANARY = { strategy: { canary: { steps: [{ weight: 25 }] } } };
const LIMITED = withServer({ lifetime: { maxStartingSeconds: 60 } });

/** Lets time pass, and returns every phase that was seen, and the lowest number of Ready servers. */
async function watch(traffic: Traffic, ms: number, turnMs: number) {
  const seen = { phases: new Set<string | undefined>(), ready: Infinity };
  for (let left = ms; left > 0; left -= turnMs) {
    await traffic.idle(turnMs, turnMs);
    seen.phases.add((await traffic.rollout()).phase);
    seen.ready = Math.min(seen.ready, (await traffic.ready()).length);
  }
  return { phases: [...seen.phases], ready: seen.ready };
}

describe("a cordon without room elsewhere", () => {
  test("removes no server of a canary's fleet, and shows in its conditions", async () => {
    const { world, traffic } = await fixed(8, { spec: CANARY, turnMs: 1000 });
    await traffic.release("good2");
    await traffic.idle(20_000);
    await cordon(world.api.client, "node-1");
    expect(await watch(traffic, 300_000, 10_000)).toEqual({ phases: ["Paused"], ready: 8 });
    expect((await conditionOfFleet(world, "ReplacementBlocked"))?.message).toContain("Pod is unschedulable");
    await restore(world.api.client, "node-1");
    await traffic.idle(5000);
    expect(await conditionOfFleet(world, "ReplacementBlocked")).toBeUndefined();
  });

  test.each([
    ["a release", {}, "true"],
    ["a release with maxStartingSeconds", LIMITED, "true"],
    ["a release whose fleet moves no servers", {}, "false"],
  ])("holds up %s without blocking it or removing a server", async (_, spec, moves) => {
    const { world, traffic } = await fixed(4, { spec, startMs: 20_000, turnMs: 2000 });
    const patch = { metadata: { annotations: { "stadion.dev/move-idle-servers": moves } } };
    await world.api.client.patch(FLEETS, "default", "arena", { type: "merge", patch });
    await cordon(world.api.client, "node-1");
    await traffic.release("good2");
    expect(await watch(traffic, 400_000, 10_000)).toEqual({ phases: ["Progressing"], ready: 4 });
    expect(await conditionOfFleet(world, "Progressing")).toMatchObject({ reason: "Stalled" });
    await restore(world.api.client, "node-1");
    expect(await watch(traffic, 18_000, 1000)).toEqual({ phases: ["Progressing"], ready: 4 });
    expect((await watch(traffic, 100_000, 2000)).phases).toEqual(["Progressing", "Complete"]);
  });

  test.each([
    ["abort", "Aborted"],
    ["undo", "Progressing"],
  ])("leaves a canary's idle servers after an %s", async (action, phase) => {
    const { world, traffic } = await fixed(8, { spec: CANARY, turnMs: 1000 });
    await traffic.release("good2");
    await traffic.idle(20_000);
    await cordon(world.api.client, "node-1");
    await (action === "abort" ? traffic.ask(action) : traffic.release("good"));
    expect(await watch(traffic, 200_000, 5000)).toEqual({ phases: [phase], ready: 8 });
  });
});

test("a release that waited for a drain makes room on the full node afterwards", async () => {
  const { world, traffic } = await fixed(4, { turnMs: 2000 });
  await patchNodeStatus(world, { allocatable: { pods: "4" } });
  await cordon(world.api.client, "node-1");
  await traffic.release("good2");
  await traffic.idle(300_000, 20_000);
  await restore(world.api.client, "node-1");
  expect((await watch(traffic, 80_000, 2000)).phases).toEqual(["Progressing", "Complete"]);
});

test("a template that fits on no node where the stable one does is Blocked", async () => {
  const { world, traffic } = await fixed(4);
  const pod = { containers: [{ name: "game", image: "game:good2" }], nodeSelector: { pool: "missing" } };
  await world.changeFleet("arena", (fleet) => ({
    ...fleet,
    spec: { ...fleet.spec, ...withServer({ template: { spec: pod } }) },
  }));
  await traffic.idle(200_000, 5000);
  expect(await watch(traffic, 300_000, 20_000)).toEqual({ phases: ["Blocked"], ready: 4 });
});

test("with maxStartingSeconds, servers keep waiting for a node, and then get their full time", async () => {
  const { world, traffic } = await fixed(2, { spec: LIMITED, startMs: 50_000, endings: true });
  await cordon(world.api.client, "node-1");
  await world.scale("arena", 6);
  await traffic.idle(1_190_000, 10_000);
  await restore(world.api.client, "node-1");
  await traffic.idle(60_000, 1000);
  expect(await traffic.ready()).toEqual(times(6, "good"));
  expect(world.ended.filter(({ ending }) => ending.reason === "MaxStartingSeconds")).toEqual([]);
});

test.each([
  ["at once", false],
  ["also after a cordon has marked them", true],
])("during a blocked rollout, the idle servers of a terminating node are replaced %s", async (_, isCordoned) => {
  const { world, traffic } = await autoscaled(8, { startMs: 20_000, turnMs: 1000 });
  await traffic.release("hangs");
  await traffic.idle(130_000, 10_000);
  await world.nodes.add("node-2");
  if (isCordoned) await cordon(world.api.client, "node-1");
  await traffic.idle(3000);
  await taint(world.api.client, "node-1", SPOT_TAINT);
  await traffic.idle(26_000);
  await traffic.run(8000);
  expect(traffic.served).toEqual(times(8, "good"));
});

describe("an idle server that holds the only port of its replacement", () => {
  const ports = [{ name: "default", portPolicy: "Static", hostPort: 21555, containerPort: 21555 }] as const;
  async function expire(type: "RollingUpdate" | "Recreate") {
    const spec = { strategy: { type }, ...withServer({ ports, lifetime: { maxReadySeconds: 20 } }) };
    const { world, traffic } = await fixed(1, { spec, endings: true });
    await traffic.idle(36_000, 1000);
    const blocked = await conditionOfFleet(world, "ReplacementBlocked");
    return [await traffic.ready(), world.ended.map(({ ending }) => ending.reason), blocked?.message];
  }

  test("stops first with Recreate", async () => {
    expect(await expire("Recreate")).toEqual([["good"], ["MaxReadySeconds"], undefined]);
  });

  test("otherwise stays, and the fleet says why", async () => {
    expect(await expire("RollingUpdate")).toEqual([["good"], [], expect.stringContaining("free ports")]);
  });
});

test("replacements that crash show in the fleet's conditions", async () => {
  const { world, traffic } = await fixed(1, { spec: withServer({ lifetime: { maxReadySeconds: 20 } }) });
  world.nodes.gamesEnd = "Failed";
  await traffic.idle(40_000, 1000);
  expect((await conditionOfFleet(world, "ReplacementBlocked"))?.message).toContain("exited with code 1");
  expect(await conditionOfFleet(world, "Progressing")).toMatchObject({ reason: "UpToDate" });
});
