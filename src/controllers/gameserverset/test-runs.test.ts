/** Releases of a fleet that launches on allocation. */
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { statusError } from "#api/meta/status.ts";
import { isTestServer, testRunMs } from "#rules/gameserver/launch.ts";
import { annotate } from "#rules/match/edit.ts";
import { TEST_RUN_ANNOTATION } from "#rules/match/keys.ts";
import { inState } from "#tests/controller-harness/arena.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { fixed, patchNodeStatus, times } from "#tests/controller-harness/release-fleets.ts";
import { withState } from "../gameserver/decide-step.ts";

const spec = { template: { spec: { ...templateOf("good").spec, launch: { when: "Allocated" as const } } } };
const options = { spec, turnMs: 1000 };

test.each([1, 4])(
  "a fleet of %i keeps serving while one server, which is never Ready, tests a release",
  async (size) => {
    const { world, traffic } = await fixed(size, options);
    await traffic.release("good2");
    const tested = new Set<string | undefined>();
    for (let seconds = 0; seconds < 90; seconds++) {
      await traffic.idle(1000);
      const tests = (await world.servers()).filter(testRunMs);
      for (const { metadata } of tests) tested.add(metadata.name);
      expect(inState(tests, "Ready")).toEqual([]);
      expect(await traffic.ready()).not.toEqual([]);
    }
    expect([tested.size, await traffic.ready()]).toEqual([1, times(size, "good2")]);
    expect(await traffic.rollout()).toMatchObject({ phase: "Complete", stableRevision: 2 });
  },
);

test.each(["exits", "dies", "hangs"])("a build that %s is Blocked, and gets no Ready server", async (build) => {
  const { traffic } = await fixed(2, { spec, turnMs: 3000 });
  await traffic.release(build);
  for (let seconds = 0; seconds < 150; seconds += 3) {
    await traffic.idle(3000);
    expect(await traffic.ready()).toEqual(times(2, "good"));
  }
  expect((await traffic.rollout()).phase).toBe("Blocked");
});

test.each([1, 3])("a fleet of %i that fills its cluster is released", async (size) => {
  const { world, traffic } = await fixed(size, options);
  await patchNodeStatus(world, { allocatable: { pods: `${size}` } });
  await traffic.release("good2");
  await traffic.idle(120_000);
  expect(await traffic.ready()).toEqual(times(size, "good2"));
});

test("a fleet that fills its quota of Pods keeps serving, and is released", async () => {
  const { traffic } = await fixed(3, {
    spec,
    turnMs: 2000,
    wrapClient: (client) => ({
      ...client,
      create: async (type, object) => {
        const isFull = type.kind === "Pod" && (await client.list(type)).items.length >= 3;
        return isFull ? Promise.reject(statusError("Forbidden", "exceeded quota: pods")) : client.create(type, object);
      },
    }),
  });
  await traffic.release("good2");
  for (let turn = 0; turn < 50; turn++) {
    await traffic.idle(10_000);
    expect(await traffic.ready()).not.toEqual([]);
  }
  expect(await traffic.ready()).toEqual(times(3, "good2"));
});

test("a first scale from zero does not wait for the probation, and a second has no test", async () => {
  const { world, traffic } = await fixed(0, { spec });
  const scale = (replicas: number) =>
    world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, replicas } }));
  for (const tests of [1, 0]) {
    await scale(3);
    await traffic.idle(1000);
    expect((await world.servers()).filter(isTestServer)).toHaveLength(tests);
    await traffic.idle(7000);
    expect(await traffic.ready()).toHaveLength(3);
    await scale(0);
    await traffic.idle(3000);
  }
});

test("a server that 0.4.0 gave a test run becomes Ready, and stays", async () => {
  const { world, traffic } = await fixed(1, options);
  const [server] = (await world.servers()) as [GameServer];
  await world.api.client.update(
    GAMESERVERS,
    withState(annotate(server, { [TEST_RUN_ANNOTATION]: "30" }), "RequestReady"),
  );
  await traffic.idle(60_000, 5000);
  expect(await world.servers()).toMatchObject([
    { metadata: { name: server.metadata.name }, status: { state: "Ready" } },
  ]);
});

test.each([
  [1, "good2"],
  [2, "good"],
])("with room for %i, a fleet of one serves %s before minReadySeconds have passed", async (room, version) => {
  const { world, traffic } = await fixed(1, options);
  await world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, minReadySeconds: 300 } }));
  await patchNodeStatus(world, { allocatable: { pods: `${room}` } });
  await traffic.release("good2");
  await traffic.idle(30_000);
  expect(await traffic.ready()).toEqual([version]);
});
