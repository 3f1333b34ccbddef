/**
 * When a new revision counts as working, under the real controllers.
 * @module-tag slow
 */
import { describe, expect, test } from "vitest";
import { templateOf, versionOf } from "#tests/controller-harness/changes.ts";
import { autoscaled, fixed, patchNodeStatus, times } from "#tests/controller-harness/release-fleets.ts";
import { healthCheckMs } from "./decide-health.ts";

const withHealth = (health: object) => ({ template: { spec: { ...templateOf("good").spec, health } } });
const withSteps = (...steps: { weight: number; minSeconds?: number }[]) => ({ strategy: { canary: { steps } } });

test.each([
  [{}, 30],
  [{ disabled: true }, 10],
  [{ initialDelaySeconds: 1, periodSeconds: 1, failureThreshold: 1 }, 10],
  [{ initialDelaySeconds: 600 }, 120],
])("the health check %j makes the probation last %i s", (health, seconds) => {
  const set = { metadata: {}, spec: { replicas: 1, ...withHealth(health) } };
  expect(healthCheckMs(set as never)).toBe(seconds * 1000);
});

describe("a build that fails after Ready", () => {
  test("is never Complete", async () => {
    const { traffic } = await fixed(2);
    await traffic.release("dies");
    for (let turn = 0; turn < 16; turn++) {
      await traffic.idle(500);
      expect((await traffic.rollout()).phase).not.toBe("Complete");
    }
  });

  test("is never Complete, even if some of its matches end first by a deletion", async () => {
    const { traffic } = await fixed(4, { everyMs: 2000, matchMs: 1000, turnMs: 1000, deletesServers: true });
    await traffic.idle(3000);
    await traffic.release("dies");
    await traffic.run(40_000);
    expect(await traffic.rollout()).toMatchObject({ phase: "Blocked", stableRevision: 1 });
  });

  test("gets no more matches once it is Blocked", async () => {
    const spec = { strategy: { rollingUpdate: { maxSurge: 6 } } };
    const { world, traffic } = await fixed(6, { spec, turnMs: 1000 });
    await traffic.release("dies");
    const state = async () => [(await traffic.rollout()).phase, ...new Set(await traffic.ready())].join();
    for (let turn = 0; turn < 30 && (await state()) !== "Blocked,dies,good"; turn++) await traffic.idle(1000);
    expect(await state()).toBe("Blocked,dies,good");
    // Packed scheduling could prefer the old servers by their names alone.
    const versions: (string | false)[] = [];
    const stable = (await traffic.ready()).filter((version) => version === "good");
    for (const _ of stable) {
      const result = await world.allocate("arena", { scheduling: "Distributed" });
      versions.push(result.state === "Allocated" && versionOf(result.gameServer));
    }
    expect(versions).toEqual(stable);
  });

  test("is replaced by the old version if it fails its first health check", async () => {
    const { world, traffic } = await fixed(2, { spec: withHealth({}), turnMs: 1000 });
    await traffic.release("good2");
    await traffic.idle(25_000);
    expect(await traffic.rollout()).toMatchObject({ phase: "Progressing", reason: "Verifying", stableRevision: 1 });
    for (const server of await world.servers()) await world.nodes.setState(server, "Unhealthy");
    await traffic.idle(6000);
    expect(await traffic.rollout()).toMatchObject({ phase: "Blocked", stableRevision: 1 });
    expect((await traffic.ready()).filter((version) => version === "good")).toHaveLength(2);
  });
});

describe("a good build completes under traffic", () => {
  test.each([
    [
      "if replacements that are starting outnumber maxUnavailable",
      8,
      {
        spec: { strategy: { rollingUpdate: { maxUnavailable: 1 } } },
        startMs: 20_000,
        everyMs: 5000,
        matchMs: 30_000,
        turnMs: 5000,
      },
    ],
    ["if it takes 150 s to start", 10, { startMs: 150_000, everyMs: 20_000, matchMs: 60_000, turnMs: 20_000 }],
    [
      "if no server lives as long as the probation",
      2,
      { spec: withHealth({}), everyMs: 2000, matchMs: 2000, turnMs: 1000 },
    ],
    [
      "if every server is deleted before the probation is over",
      2,
      { spec: withHealth({}), everyMs: 2000, matchMs: 2000, turnMs: 1000, deletesServers: true },
    ],
  ])("%s", async (_, buffer, options) => {
    const { traffic } = await autoscaled(buffer, options);
    await traffic.run(10 * options.turnMs);
    await traffic.release("good2");
    expect(await traffic.runUntil(({ phase }) => phase === "Complete", 50_000)).toMatchObject({ stableRevision: 2 });
  });

  const limited = { template: { spec: { ...templateOf("good").spec, lifetime: { maxAllocatedSeconds: 15 } } } };
  test.each([
    ["Shutdown()", {}],
    ["a deletion", { deletesServers: true }],
    ["lifetime.maxAllocatedSeconds", { spec: limited, matchMs: 1e9 }],
  ])("if a server is always starting, and matches end by %s", async (_, options) => {
    const { world, traffic } = await fixed(8, {
      everyMs: 3000,
      matchMs: 15_000,
      startMs: 14_000,
      turnMs: 1000,
      ...options,
    });
    await traffic.idle(17_000);
    await traffic.run(30_000);
    await traffic.release("good2");
    await traffic.runUntil(({ phase, revision }) => phase === "Complete" && revision === 2, 90_000);
    await traffic.run(20_000);
    expect((await world.sets()).map(({ spec }) => versionOf(spec.template))).toEqual(["good2"]);
  });
});

test("a timed canary step does not pass at zero replicas", async () => {
  const { world, traffic } = await fixed(1, { spec: withSteps({ weight: 10, minSeconds: 5 }), turnMs: 1000 });
  await world.scale("arena", 0);
  await traffic.release("flaky");
  await traffic.idle(10_000);
  expect(await traffic.rollout()).toMatchObject({ stableRevision: 1, started: false, canary: { step: 0, weight: 10 } });
});

test("an undo just after a canary's promotion restores the old template as the new stable revision", async () => {
  const { traffic } = await fixed(4, { spec: withSteps({ weight: 10 }), startMs: 8000, turnMs: 2000 });
  await traffic.release("flaky");
  await traffic.idle(26_000);
  await traffic.ask("promote");
  await traffic.idle(2000);
  await traffic.release("good");
  await traffic.idle(40_000);
  expect([await traffic.ready(), (await traffic.rollout()).stableRevision]).toEqual([times(4, "good"), 3]);
});

test("a match that fails on a NotReady node does not count against the canary", async () => {
  const { world, traffic } = await fixed(2, { spec: withSteps({ weight: 100 }), matchMs: 600_000, turnMs: 1000 });
  await traffic.release("good2");
  await traffic.idle(12_000);
  await traffic.request();
  await patchNodeStatus(world, { conditions: [{ type: "Ready", status: "False" }] });
  await traffic.idle(1000);
  for (const server of await world.servers())
    if (server.status?.state === "Allocated") await world.nodes.setState(server, "Unhealthy");
  await traffic.idle(7000);
  expect([traffic.served, (await traffic.rollout()).canary?.failures]).toEqual([["good2"], 0]);
});
