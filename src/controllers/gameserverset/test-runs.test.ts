/**
 * Releases of a fleet that launches on allocation.
 * @module-tag extra
 */

import { expect, test } from "vitest";
import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { statusError } from "#api/meta/status.ts";
import { STUCK_MS } from "#rules/fleet/start-problems.ts";
import { isTestServer, restartTestMs, testRunMs } from "#rules/gameserver/launch.ts";
import { restartsSlowly, SLOW_RESTART } from "#rules/gameserver/reuse.ts";
import { annotate } from "#rules/match/edit.ts";
import { LOADED_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { inState } from "#tests/controller-harness/arena.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { fixed, patchNodeStatus, times } from "#tests/controller-harness/release-fleets.ts";

const spec = { template: { spec: { ...templateOf("good").spec, launch: { when: "Allocated" as const } } } };
const withHealth = { spec: { ...spec.template.spec, ...templateOf("good2").spec, health: {} } };
const options = { spec, turnMs: 1000 };

test.each([1, 4])(
  "a fleet of %i keeps serving while one server, which is never Ready, tests a release",
  { tags: "main" },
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

test("only a test server's Pod gets a shorter grace period", async () => {
  const periods: (number | undefined)[] = [];
  const { world, traffic } = await fixed(1, {
    ...options,
    wrapClient: (client) => ({
      ...client,
      delete: (type, namespace, name, how) => {
        if (type.kind === "Pod") periods.push(how?.gracePeriodSeconds);
        return client.delete(type, namespace, name, how);
      },
    }),
  });
  await world.scale("arena", 0);
  await traffic.idle(5000);
  expect(periods).toEqual([10, undefined]);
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

test("a first revision that crashes just after Ready gets no Ready server, and the fleet says why", async () => {
  const { world, traffic } = await fixed(0, options);
  await traffic.release("dies");
  await world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, replicas: 2 } }));
  await traffic.idle(30_000);
  expect(await traffic.ready()).toEqual([]);
  expect(await traffic.rollout()).toMatchObject({
    phase: "Blocked",
    message: expect.stringContaining("exited with code 1"),
  });
});

test("a fleet with room for only one server is empty for at most 15 s of a release", async () => {
  const { world, traffic } = await fixed(1, options);
  await patchNodeStatus(world, { allocatable: { pods: "1" } });
  await world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, template: withHealth } }));
  let emptySeconds = 0;
  for (let seconds = 0; seconds < 60; seconds++) {
    await traffic.idle(1000);
    if ((await traffic.ready()).length === 0) emptySeconds++;
  }
  expect(emptySeconds).toBeLessThanOrEqual(15);
  expect(await traffic.ready()).toEqual(["good2"]);
});

test("a revision whose second start fails is released without reuse, even after a restart at zero replicas", async () => {
  const template = { spec: { ...spec.template.spec, reuse: { maxMatches: 9 } } };
  const { world, traffic } = await fixed(1, { spec: { template }, turnMs: 1000, endings: true });
  expect((await world.servers()).map(restartsSlowly)).toEqual([false]);
  await traffic.release("good2");
  for (let seconds = 0; seconds < 70; seconds++) {
    await traffic.idle(1000);
    for (const { metadata } of inState(await world.servers(), "RequestReady").filter(isTestServer))
      traffic.hung.add(metadata.uid);
    for (const server of inState(await world.servers(), "Scheduled").filter(restartTestMs))
      await world.api.client.update(GAMESERVERS, transition(server, { type: "MarkLastRun", reason: SLOW_RESTART }));
    expect((await traffic.rollout()).phase).not.toBe("Blocked");
  }
  expect(await world.all(GAMESERVERRECORDS)).toMatchObject([{ spec: { reason: SLOW_RESTART } }]);
  for (const replicas of [0, 1]) {
    await world.stopControllers();
    world.startControllers();
    await world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, replicas } }));
    await traffic.idle(8000);
  }
  expect([await traffic.ready(), (await world.servers()).map(restartsSlowly)]).toEqual([["good2"], [true]]);
});

test("the result of a second start is not lost when writes fail, or the controller restarts", async () => {
  const refusals = { restart: 1, set: 2 };
  const { world, traffic } = await fixed(0, {
    spec: { template: { spec: { ...spec.template.spec, reuse: { maxMatches: 9 } } } },
    turnMs: 1000,
    wrapClient: (client) => ({
      ...client,
      update: (type, object, how) => {
        const isResult = type.kind === "GameServerSet" && restartsSlowly(object);
        const isRestart = type.kind === "GameServer" && restartTestMs(object as unknown as GameServer);
        const isRefused = isResult ? refusals.set-- > 0 : isRestart && refusals.restart-- > 0;
        return isRefused ? Promise.reject(statusError("InternalError", "etcd")) : client.update(type, object, how);
      },
    }),
  });
  await world.scale("arena", 2);
  for (let seconds = 0; seconds < 15 && refusals.set === 2; seconds++) {
    await traffic.idle(1000);
    for (const { metadata } of inState(await world.servers(), "RequestReady")) traffic.hung.add(metadata.uid);
    for (const server of inState(await world.servers(), "Scheduled").filter(restartTestMs))
      await world.api.client.update(GAMESERVERS, transition(server, { type: "MarkLastRun", reason: SLOW_RESTART }));
    await world.clock.advance(0);
  }
  expect([refusals.restart, refusals.set < 2]).toEqual([-1, true]);
  await world.stopControllers();
  world.startControllers();
  await traffic.idle(6000);
  expect(inState(await world.servers(), "Ready").map(restartsSlowly)).toEqual([true, true]);
});

test("a launch that fails with a value that has loaded before counts against the build", async () => {
  const launch = { when: "Allocated" as const, parameters: [{ name: "MAP", default: "harbor" }] };
  const { world, traffic } = await fixed(5, {
    spec: { template: { spec: { ...spec.template.spec, launch } } },
    matchMs: 36_000_000,
  });
  const failedAfter = async (MAP: string, loads: boolean) => {
    const { gameServer } = (await world.allocate("arena", { parameters: { MAP } })) as { gameServer: GameServer };
    if (loads) await world.api.client.update(GAMESERVERS, annotate(gameServer, { [LOADED_ANNOTATION]: "true" }));
    else await traffic.crash(gameServer);
    await traffic.idle(3000, 1000);
    return (await traffic.rollout()).matches?.failed ?? 0;
  };
  await failedAfter("dunes", true);
  await world.stopControllers();
  world.startControllers();
  await traffic.idle(1000);
  await failedAfter("mesa", true);
  const counts: number[] = [];
  for (const map of ["typo", "dunes", "mesa"]) counts.push(await failedAfter(map, false));
  expect(counts).toEqual([0, 1, 2]);
});

test("tests that fail are retried with a back-off, which ends when one passes", async () => {
  const { world, traffic } = await fixed(0, options);
  const tried = new Set<string | undefined>();
  traffic.behavesAs = ({ metadata }) => (tried.add(metadata.name).size <= 3 ? "exits" : "good");
  await world.scale("arena", 3);
  await traffic.idle(10_000);
  expect(tried.size).toBeLessThanOrEqual(3);
  for (let seconds = 0; seconds < 30 && (await world.servers()).every(isTestServer); seconds++)
    await traffic.idle(1000);
  expect((await world.servers()).filter((server) => !isTestServer(server))).toHaveLength(3);
});

test("the replacement of a test server is a test server too", async () => {
  const { world, traffic } = await fixed(0, options);
  await traffic.release("hangs");
  await world.scale("arena", 1);
  await traffic.idle(STUCK_MS + 10_000, 10_000);
  const [stuck] = (await world.servers()) as [GameServer];
  await world.api.client.update(GAMESERVERS, annotate(stuck, { [REPLACE_ANNOTATION]: "NodeCordoned" }));
  await world.pass(1000, 1000);
  expect((await world.servers()).map(isTestServer)).toEqual([true, true]);
});
