/**
 * Canary releases under the real controllers and allocation engine.
 * @module-tag extra
 */
import { describe, expect, test, vi } from "vitest";
import { ALLOCATION_WEIGHT_LABEL } from "#api/agones/constants.ts";
import type { CanaryStep } from "#api/agones/fleet/fleet-rollout.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { conditionOfFleet, inState, versionOf, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { Traffic, type TrafficOptions } from "#tests/controller-harness/traffic.ts";
import type { World } from "#tests/controller-harness/world.ts";

// These tests never wait for real time, but a release takes seconds of CPU, which a busy machine hands out slowly.
vi.setConfig({ testTimeout: 120_000 });

async function withCanary(steps: readonly CanaryStep[], version: string, options: TrafficOptions = {}) {
  const world = await withFleet(undefined);
  const traffic = new Traffic(world, { matchMs: 8000, turnMs: 1000, ...options });
  await traffic.open(fleetOf("arena", 0, "good", { strategy: { canary: { steps } } }), 8);
  await traffic.release(version);
  await traffic.idle(7000);
  return { world, traffic };
}

const weights = async (world: World) =>
  (await world.sets()).flatMap(({ metadata }) => metadata.labels?.[ALLOCATION_WEIGHT_LABEL] ?? []);
const events = (world: World) =>
  world.recorder.events.map(({ reason }) => reason).filter((reason) => /Canary|Aborted/.test(reason));
const restart = async (world: World) => {
  await world.stopControllers();
  world.startControllers();
  await world.pass(100);
};

test("a good build gets its share in each step, and is promoted across a restart", { tags: "main" }, async () => {
  const steps = [
    { weight: 20, minMatches: 3 },
    { weight: 50, minSeconds: 10 },
  ];
  const { world, traffic } = await withCanary(steps, "good2");
  expect(await weights(world)).toEqual(["20"]);
  await traffic.run(15_000);
  expect(traffic.served.filter((version) => version === "good2")).toHaveLength(3);
  const { canary } = await traffic.rollout();
  await restart(world);
  expect((await traffic.rollout()).canary).toEqual(canary);
  await traffic.runUntil(({ canary }) => canary?.step === 1, 15_000);
  await traffic.run(8000);
  expect(await weights(world)).toEqual(["50"]);
  await traffic.runUntil(({ phase }) => phase === "Complete", 20_000);
  expect([traffic.refused, await weights(world)]).toEqual([0, []]);
  expect(events(world)).toEqual(["CanaryStep", "CanaryStep", "CanaryPromoted"]);
});

test("a build that crashes is aborted, stays aborted across a restart, and is replaced by undo", {
  tags: "slow",
}, async () => {
  const { world, traffic } = await withCanary([{ weight: 50, minMatches: 50 }], "flaky");
  const { abort } = await traffic.runUntil(({ abort }) => abort, 90_000);
  expect(abort).toMatchObject({ reason: "MatchesFailed", message: expect.stringContaining("failed on revision 2") });
  await restart(world);
  await traffic.idle(4000);
  traffic.served.length = 0;
  await traffic.run(6000);
  expect(new Set([...traffic.served, ...(await traffic.ready())])).toEqual(new Set(["good"]));
  expect(await weights(world)).toEqual(["0"]);
  expect((await traffic.fleet()).spec.template.spec.template).toEqual(templateOf("flaky").spec.template);
  expect(await conditionOfFleet(world, "RolloutBlocked")).toMatchObject({ status: "True", reason: "Aborted" });
  expect(events(world)).toEqual(["CanaryStep", "RolloutAborted"]);

  await traffic.release("good");
  await traffic.idle(8000);
  expect(await traffic.rollout()).toMatchObject({ phase: "Complete", revision: 3, stableRevision: 3 });
  expect([traffic.refused, (await world.sets()).length]).toEqual([0, 1]);
});

describe("failures not caused by the build", () => {
  const running = async () => {
    const arena = await withCanary([{ weight: 50, minMatches: 50 }], "good2", { matchMs: 600_000 });
    await arena.traffic.run(12_000);
    return { ...arena, matches: inState(await arena.world.servers(), "Allocated") };
  };

  test("an outage of both versions does not abort the canary, although its matches fail first", {
    tags: "slow",
  }, async () => {
    const { traffic, matches } = await running();
    for (const version of ["good2", "good"]) {
      for (const server of matches) if (versionOf(server) === version) await traffic.crash(server);
      await traffic.idle(3000);
    }
    await traffic.idle(6000);
    const failures = traffic.crashed.filter((version) => version === "good2").length;
    expect(failures).toBeGreaterThanOrEqual(5);
    expect(await traffic.rollout()).toMatchObject({
      phase: "Progressing",
      canary: { failures, stableFailures: 12 - failures },
    });
  });

  test("matches on a lost node are not counted", { tags: "slow" }, async () => {
    const { world, traffic } = await running();
    await world.nodes.add("node-2");
    await world.nodes.remove("node-1");
    await traffic.idle(20_000);
    expect(await traffic.rollout()).toMatchObject({ phase: "Progressing", canary: { matches: 0, stableMatches: 0 } });
  });
});

describe("manual changes to a rollout", () => {
  const manual = [{ weight: 10 }, { weight: 50 }, { weight: 100 }];

  test("promote advances exactly one step, even across a restart, and promote-full completes the rollout", async () => {
    const { world, traffic } = await withCanary(manual, "good2");
    expect(await traffic.rollout()).toMatchObject({ phase: "Paused", reason: "AwaitingPromotion" });
    await traffic.ask("promote");
    await traffic.idle(2000);
    await restart(world);
    await traffic.idle(8000);
    expect(await weights(world)).toEqual(["50"]);
    expect((await traffic.ready()).join()).toBe("good,good,good,good,good2,good2,good2,good2");
    await traffic.ask("promote-full");
    await traffic.idle(12_000);
    expect(await traffic.rollout()).toMatchObject({ phase: "Complete", canary: { promoted: true } });
  });

  test("an abort at 100% refuses no request, lets matches finish, and is overridden by promote", async () => {
    const { world, traffic } = await withCanary([{ weight: 100 }], "good2", { matchMs: 600_000 });
    await traffic.idle(15_000);
    await traffic.request();
    expect(new Set(await traffic.ready())).toEqual(new Set(["good2"]));
    await traffic.ask("abort");
    await traffic.run(12_000);
    expect([traffic.refused, new Set(await traffic.ready())]).toEqual([0, new Set(["good"])]);
    expect(inState(await world.servers(), "Allocated")).toHaveLength(13);
    await traffic.ask("promote");
    await traffic.idle(12_000);
    expect(new Set(await traffic.ready())).toEqual(new Set(["good2"]));
  });

  test("a rollout without a canary can be aborted", async () => {
    const world = await withFleet(fleetOf("arena", 4, "good"));
    const traffic = new Traffic(world);
    await traffic.release("hangs");
    await traffic.idle(1000);
    await traffic.ask("abort");
    await traffic.idle(2000);
    expect((await world.servers()).map(versionOf)).toEqual(["good", "good", "good", "good"]);
    expect(await traffic.rollout()).toMatchObject({ phase: "Aborted", reason: "AbortRequested" });
  });

  test("removing the canary from the spec ends it, but does not lift an abort", async () => {
    const { world, traffic } = await withCanary(manual, "good2");
    await traffic.ask("abort");
    await traffic.idle(1000);
    const patch = { spec: { strategy: { canary: null } } };
    await world.api.client.patch(FLEETS, "default", "arena", { type: "merge", patch });
    await traffic.idle(2000);
    expect(await weights(world)).toEqual(["0"]);
    await traffic.ask("promote");
    await traffic.idle(2000);
    expect(await weights(world)).toEqual([]);
  });

  test("a new template restarts at the first step, and the previous canary's servers are removed", async () => {
    const { world, traffic } = await withCanary(manual, "good2");
    await traffic.ask("promote");
    await traffic.idle(12_000);
    await traffic.release("good3");
    await traffic.idle(15_000);
    expect(await traffic.rollout()).toMatchObject({ revision: 3, stableRevision: 1, canary: { step: 0 } });
    expect([await weights(world), new Set(await traffic.ready())]).toEqual([["10"], new Set(["good", "good3"])]);
  });
});

test("a canary that never becomes Ready does not pass a timed step", async () => {
  const { traffic } = await withCanary([{ weight: 50, minSeconds: 2 }], "hangs");
  await traffic.run(5000);
  expect([traffic.refused, (await traffic.rollout()).canary]).toMatchObject([0, { step: 0, weight: 50 }]);
});

test.each<[object, string]>([
  [{ canary: { steps: [] } }, "spec.strategy.canary.steps: Invalid value: 0"],
  [{ canary: { steps: [{}] } }, "spec.strategy.canary.steps[0].weight: Required value"],
  [{ canary: { steps: [{ weight: 101 }] } }, "spec.strategy.canary.steps[0].weight: Invalid value: 101"],
  [{ canary: { steps: [{ weight: 5, minMatches: 0 }] } }, "steps[0].minMatches: Invalid value: 0"],
  [{ canary: { steps: [{ weight: 5 }], maxFailurePercent: -1 } }, "canary.maxFailurePercent: Invalid value: -1"],
  [
    { canary: { steps: [{ weight: 50 }, { weight: 10 }] } },
    "steps[1].weight: Invalid value: 10: must be at least the previous step's weight, 50",
  ],
  [{ type: "Recreate", canary: { steps: [{ weight: 5 }] } }, "spec.strategy.canary: Forbidden"],
])("the strategy %j is refused", async (strategy, message) => {
  const { api } = await withFleet(undefined);
  await expect(api.client.create(FLEETS, fleetOf("arena", 1, "good", { strategy }))).rejects.toThrow(message);
});
