/**
 * The last working version keeps serving during broken releases, with the real controllers.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { conditionOfFleet, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { autoscaled, fixed, patchNodeStatus, times } from "#tests/controller-harness/release-fleets.ts";
import { Traffic } from "#tests/controller-harness/traffic.ts";

const blocked = { status: "True", reason: "NewServersNotReady" };

describe("a build that never becomes Ready", () => {
  test("leaves the old version to serve 40 of 40 requests and follow the autoscaler", async () => {
    const { world, traffic } = await autoscaled(6);
    await traffic.release("hangs");
    await traffic.run(40_000);
    expect(traffic.served).toEqual(times(40, "good"));
    await traffic.idle(120_000, 4000);
    expect(await traffic.ready()).toEqual(times(6, "good"));
    expect(await conditionOfFleet(world, "RolloutBlocked")).toMatchObject(blocked);
    expect(await traffic.rollout()).toMatchObject({ phase: "Blocked", revision: 2, stableRevision: 1 });
  });

  test("refuses no request when released twice with a restart in between, and a good build then replaces it", {
    tags: "slow",
  }, async () => {
    const { world, traffic } = await autoscaled(4, { matchMs: 6000 });
    await traffic.release("exits");
    await traffic.run(8000);
    await world.stopControllers();
    world.startControllers();
    await traffic.idle(500);
    expect(await conditionOfFleet(world, "RolloutBlocked")).toMatchObject(blocked);
    await traffic.release("hangs");
    await traffic.run(10_000);
    expect(traffic.served).toEqual(times(18, "good"));
    await traffic.release("good2");
    await traffic.runUntil(({ stableRevision }) => stableRevision === 4, 30_000);
    await traffic.idle(12_000, 1000);
    expect([traffic.refused, await traffic.ready(), (await world.sets()).length]).toEqual([0, times(4, "good2"), 1]);
  });

  test("leaves the old set to replace the matches of a fleet that was fully allocated", { tags: "main" }, async () => {
    const { world, traffic } = await fixed(3, { matchMs: 4000 });
    await traffic.run(3000);
    await traffic.release("exits");
    await traffic.idle(10_000);
    expect(await traffic.ready()).toEqual(times(3, "good"));
    expect(await conditionOfFleet(world, "RolloutBlocked")).toMatchObject(blocked);
  });

  test.each(["hangs", "exits"])("and %s, as it would beside a locked world, suggests Recreate once", async (build) => {
    const { traffic } = await fixed(1);
    await traffic.release(build);
    await traffic.idle(200_000, 10_000);
    expect([await traffic.ready(), (await traffic.rollout()).message?.match(/Recreate/g)]).toEqual([
      ["good"],
      ["Recreate"],
    ]);
  });

  test("is Blocked, with no stable revision, as a fleet's first version", { tags: "main" }, async () => {
    const world = await withFleet(undefined);
    const traffic = new Traffic(world);
    await traffic.open(fleetOf("arena", 0, "exits"), 2);
    expect(await traffic.rollout()).toMatchObject({ phase: "Blocked", revision: 1 });
    expect(await traffic.rollout()).not.toHaveProperty("stableRevision");
  });

  test.each(["exits", "hangs"])(
    "and %s leaves the old version to provide the Ready servers when the fleet scales up from zero",
    async (build) => {
      const behavior = { scaleToZero: true, scaleDown: { stabilizationWindowSeconds: 0 } };
      const { world, traffic } = await autoscaled(2);
      const setBehavior = (behavior: JsonObject | null) =>
        world.api.client.patch(FLEETAUTOSCALERS, "default", "arena", { type: "merge", patch: { spec: { behavior } } });
      await setBehavior(behavior);
      await traffic.idle(3000);
      expect(await world.servers()).toEqual([]);
      await traffic.release(build);
      await traffic.idle(15_000, 1000);
      await setBehavior(null);
      await traffic.idle(8000);
      expect(await traffic.ready()).toEqual(times(2, "good"));
    },
  );
});

describe("a build that exits 3 s after Ready", () => {
  test.each([
    ["quickly", 1000],
    ["too slowly for the set's back-off to notice", 12_000],
  ])("and starts %s is replaced by the old version again", async (_, startMs) => {
    const { world, traffic } = await fixed(4, { startMs, turnMs: 1000 });
    await traffic.release("dies");
    await traffic.idle(startMs * 5 + 20_000);
    for (let turn = 0; turn < 20; turn++) {
      await traffic.idle(1000);
      expect((await traffic.ready()).filter((version) => version === "good")).toHaveLength(4);
      expect(await conditionOfFleet(world, "RolloutBlocked")).toMatchObject(blocked);
    }
  });

  test("leaves the old version with all its Ready servers when maxSurge is 1", async () => {
    const strategy = { rollingUpdate: { maxSurge: 1, maxUnavailable: "99%" } };
    const { traffic } = await fixed(4, { spec: { strategy }, turnMs: 1000 });
    await traffic.release("dies");
    await traffic.idle(40_000);
    expect((await traffic.ready()).filter((version) => version === "good")).toHaveLength(4);
  });

  test("removes no old server when minReadySeconds is set", async () => {
    const { world, traffic } = await fixed(4, { spec: { minReadySeconds: 5 } });
    const before = (await world.servers()).map(({ metadata }) => metadata.uid);
    await traffic.release("dies");
    await traffic.idle(20_000);
    expect((await world.servers()).map(({ metadata }) => metadata.uid)).toEqual(expect.arrayContaining(before));
    expect(await traffic.rollout()).toMatchObject({ phase: "Blocked", availableReplicas: 0 });
  });
});

test("an undo completes although some servers are always starting", { tags: "slow" }, async () => {
  const { traffic } = await autoscaled(6, { startMs: 6000, matchMs: 12_000, everyMs: 2000, turnMs: 1000 });
  await traffic.run(10_000);
  await traffic.release("hangs");
  await traffic.run(4000);
  await traffic.release("good");
  expect(await traffic.runUntil(({ phase }) => phase === "Complete", 30_000)).toMatchObject({ revision: 3 });
});

describe("minReadySeconds", () => {
  test("delays each rollout step, and available servers stay available across a controller restart", async () => {
    const { world, traffic } = await fixed(4, { spec: { minReadySeconds: 20 }, turnMs: 1000 });
    await traffic.idle(21_000);
    await traffic.release("good2");
    await traffic.idle(19_000);
    expect(await traffic.ready()).toEqual([...times(4, "good"), "good2"]);
    await traffic.idle(8000);
    await world.stopControllers();
    world.startControllers();
    await traffic.idle(1000);
    expect(await traffic.rollout()).toMatchObject({ phase: "Progressing", availableReplicas: 1 });
    await traffic.idle(62_000);
    expect([await traffic.ready(), (await traffic.rollout()).phase]).toEqual([times(4, "good2"), "Complete"]);
  });

  test("does not block a rollout whose new servers are all allocated before it elapses", { tags: "slow" }, async () => {
    const { world, traffic } = await autoscaled(4, { spec: { minReadySeconds: 60 }, turnMs: 1000 });
    await traffic.release("good2");
    await traffic.idle(1000);
    const preferred = { [GAMESERVERSET_LABEL]: (await traffic.rollout()).gameServerSet ?? "" };
    const selectors = [{ matchLabels: preferred }, { matchLabels: { [FLEET_LABEL]: "arena" } }];
    for (let seconds = 0; (await traffic.rollout()).stableRevision !== 2; seconds += 2) {
      expect(seconds).toBeLessThan(55);
      expect((await world.allocate("arena", { selectors })).state).toBe("Allocated");
      await traffic.idle(2000);
    }
  });
});

describe("a fleet with no capacity for surge servers", { tags: "slow" }, () => {
  test.each([4, 1])("rolls out %i servers on a node that holds no more", async (replicas) => {
    const { world, traffic } = await fixed(replicas);
    await patchNodeStatus(world, { allocatable: { pods: String(replicas) } });
    await traffic.release("good2");
    await traffic.idle(20_000, 1000);
    expect(await traffic.ready()).toEqual(times(replicas, "good2"));
  });

  test("completes a slow rollout in which surge servers stay unscheduled for minutes", async () => {
    const strategy = { rollingUpdate: { maxSurge: 4, maxUnavailable: 1 } };
    const { world, traffic } = await fixed(6, { spec: { strategy }, startMs: 40_000, turnMs: 10_000 });
    await patchNodeStatus(world, { allocatable: { pods: "6" } });
    await traffic.release("good2");
    await traffic.idle(500_000);
    expect(await traffic.ready()).toEqual(times(6, "good2"));
  });

  test("returns the capacity to the stable version after an abort", async () => {
    const strategy = { canary: { steps: [{ weight: 100 }] } };
    const { world, traffic } = await fixed(3, { spec: { strategy }, turnMs: 1000 });
    await patchNodeStatus(world, { allocatable: { pods: "3" } });
    await traffic.release("flaky");
    await traffic.idle(25_000);
    expect(await traffic.ready()).toEqual(times(3, "flaky"));
    await traffic.ask("abort");
    await traffic.idle(20_000);
    expect(await traffic.ready()).toEqual(times(3, "good"));
  });

  test("rolls out within a quota of Pods", async () => {
    const { world, traffic } = await fixed(4, {
      wrapClient: (client) => ({
        ...client,
        create: async (type, object) => {
          if (type.kind === "Pod" && (await client.list(type)).items.length >= 4)
            throw statusError("Forbidden", "exceeded quota: pods");
          return client.create(type, object);
        },
      }),
    });
    await traffic.release("good2");
    for (let turn = 0; (await world.sets()).length > 1 || turn === 0; turn++) {
      await traffic.idle(2000, 2000);
      expect((await traffic.ready()).length).toBeGreaterThanOrEqual(2);
      expect(turn).toBeLessThan(200);
    }
    expect(await traffic.ready()).toEqual(times(4, "good2"));
  });
});

test("a fleet in a namespace without the SDK's service account reports the rejection and its remedy", async () => {
  const rejection = 'serviceaccount "agones-sdk" not found';
  const world = await withFleet(undefined, {
    wrapClient: (client) => ({
      ...client,
      create: async (type, object) => {
        if (type.kind === "Pod") throw statusError("Forbidden", rejection);
        return client.create(type, object);
      },
    }),
  });
  await new Traffic(world).open(fleetOf("arena", 0, "good"), 2);
  expect((await conditionOfFleet(world, "Available"))?.message).toContain(
    `${rejection}; add the namespace to the Helm value gameservers.namespaces`,
  );
});

test("a match on an unproved build makes none of a full fleet's matches overflow", async () => {
  const spec = { allocationOverflow: { labels: { closing: "yes" } }, minReadySeconds: 120 };
  const { world, traffic } = await fixed(2, { spec, matchMs: 600_000 });
  for (const step of [
    () => traffic.request(),
    () => traffic.request(),
    () => traffic.release("good2"),
    () => traffic.request(),
  ]) {
    await step();
    await traffic.idle(5000, 1000);
  }
  const servers = (await world.servers()).map(({ status, metadata }) => [status?.state, metadata.labels?.closing]);
  expect(servers).toEqual(Array(3).fill(["Allocated", undefined]));
});

describe.each(["Counter", "List"] as const)("a %s autoscaler", (type) => {
  const capacities = { counters: { tables: { capacity: 8n } }, lists: { tables: { capacity: 8n } } };
  const spec = {
    allocationOverflow: { labels: { closing: "yes" } },
    template: { spec: { ...templateOf("good").spec, ...capacities } },
  };
  const policy = (bufferSize: number) => ({
    type,
    [type.toLowerCase()]: { key: "tables", bufferSize, maxCapacity: 80n },
  });

  test("does not count the slots of a draining server, even after an undo", async () => {
    const { world, traffic } = await autoscaled(policy(4), { spec, matchMs: 600_000 });
    await traffic.request();
    await traffic.release("good2");
    const closing = async () => (await world.servers()).filter(({ metadata }) => metadata.labels?.closing).length;
    await traffic.idle(5000, 1000);
    expect(await closing(), "the new build may still fail its probation").toBe(0);
    await traffic.idle(15_000, 1000);
    expect([await closing(), await traffic.ready()]).toEqual([1, ["good2"]]);
    await traffic.release("good");
    await traffic.idle(90_000, 1000);
    expect([await closing(), await traffic.ready()]).toEqual([1, ["good"]]);
  });

  test("counts the slots in use on Ready servers during a blocked rollout", async () => {
    const { world, traffic } = await autoscaled(policy(8), { spec });
    const counters = { tables: { capacity: 8n, count: 1n } };
    const lists = { tables: { capacity: 8n, values: ["a"] } };
    for (const server of await world.servers())
      await world.api.client.update(GAMESERVERS, { ...server, status: { ...server.status, counters, lists } });
    await traffic.release("hangs");
    await traffic.idle(5000, 1000);
    expect((await traffic.fleet()).spec.replicas).toBe(2);
  });

  test("does not count the slots of servers that never start", async () => {
    const { world, traffic } = await autoscaled(policy(20), { spec, matchMs: 600_000 });
    await traffic.request();
    await traffic.release("hangs");
    await traffic.idle(10_000, 1000);
    expect(await traffic.ready()).toEqual(times(2, "good"));
    expect((await world.servers()).filter(({ metadata }) => metadata.labels?.closing)).toEqual([]);
  });
});

test("a fleet whose servers are all outdated and Allocated reports RollingOut, with the rollout phase Complete", async () => {
  const { world, traffic } = await fixed(1, { matchMs: 600_000 });
  await traffic.request();
  await traffic.release("good2");
  await traffic.idle(15_000, 1000);
  expect(await traffic.ready()).toEqual([]);
  expect(await conditionOfFleet(world, "Progressing")).toMatchObject({ status: "True", reason: "RollingOut" });
  expect(await traffic.rollout()).toMatchObject({ phase: "Complete", outdatedReplicas: 1 });
});

describe("a paused fleet", () => {
  const pause = (world: Awaited<ReturnType<typeof withFleet>>, paused: boolean) =>
    world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, paused } }));

  test.each(["RollingUpdate", "Recreate"] as const)("%s: scales, and starts no rollout until resumed", async (type) => {
    const { world, traffic } = await fixed(2, { spec: { strategy: { type } } });
    await pause(world, true);
    await traffic.release("good2");
    await world.scale("arena", 3);
    await traffic.idle(5000);
    expect(await traffic.ready()).toEqual(times(3, "good"));
    expect(await traffic.rollout()).toMatchObject({ phase: "Paused", revision: 1 });
    expect(await conditionOfFleet(world, "Progressing")).toMatchObject({ status: "False", reason: "Paused" });
    await pause(world, false);
    await traffic.idle(10_000);
    expect(await traffic.ready()).toEqual(times(3, "good2"));
  });

  test("recreates a set that was deleted", async () => {
    const { world, traffic } = await fixed(2, { turnMs: 1000 });
    await pause(world, true);
    const [set] = await world.sets();
    await world.api.client.delete(GAMESERVERSETS, "default", set?.metadata.name ?? "");
    await traffic.idle(6000);
    expect(await traffic.ready()).toEqual(times(2, "good"));
  });

  test("freezes a running rollout, and adds new replicas to the old version", async () => {
    const { world, traffic } = await fixed(8);
    await traffic.release("good2");
    await traffic.idle(500);
    await pause(world, true);
    await world.scale("arena", 10);
    await traffic.idle(15_000, 1000);
    expect(await traffic.ready()).toEqual([...times(8, "good"), ...times(2, "good2")]);
  });
});

describe("a fleet without a rollout status, as after an upgrade", () => {
  async function upgrade({ world, traffic }: Awaited<ReturnType<typeof fixed>>, before = async () => {}) {
    await world.stopControllers();
    const { status: { rollout: _, ...status } = {}, ...fleet } = await traffic.fleet();
    await world.api.client.updateStatus(FLEETS, { ...fleet, status });
    await before();
    world.startControllers();
  }

  test("keeps every server, and does not bring back a version that is draining", async () => {
    const arena = await fixed(3, { matchMs: 600_000, turnMs: 1000 });
    const { world, traffic } = arena;
    await traffic.request();
    await traffic.release("good2");
    await traffic.idle(20_000);
    const before = await world.servers();
    await upgrade(arena);
    await traffic.idle(15_000);
    expect(await world.servers()).toEqual(before);
    expect(await traffic.rollout()).toMatchObject({ phase: "Complete", revision: 1, stableRevision: 1 });
  });

  test("scales up the old set that a broken rollout had already scaled to zero", async () => {
    const arena = await fixed(3, { matchMs: 600_000 });
    const { world, traffic } = arena;
    await traffic.request();
    const [old] = await world.sets();
    await traffic.release("hangs");
    await traffic.idle(1000);
    await upgrade(arena, async () => {
      const patch = { spec: { replicas: 0 } };
      await world.api.client.patch(GAMESERVERSETS, "default", old?.metadata.name ?? "", { type: "merge", patch });
    });
    await traffic.idle(5000);
    expect(await traffic.ready()).toEqual(times(2, "good"));
  });
});
