/**
 * What a fleet remembers of its revisions, and what an undo does, under the real controllers.
 * @module-tag slow
 */
import { describe, expect, test } from "vitest";
import { listRevisions, undoRollout } from "#operations/rollout.ts";
import { previousRevision } from "#rules/fleet/rollout.ts";
import { allocationWeight } from "#rules/gameserver/eligibility.ts";
import { templateOf, versionOf } from "#tests/controller-harness/changes.ts";
import { autoscaled, fixed, times } from "#tests/controller-harness/release-fleets.ts";

type Arena = Awaited<ReturnType<typeof fixed>>;

const canary = (weight: number) => ({ type: "RollingUpdate", canary: { steps: [{ weight }] } }) as const;
const history = async ({ world, traffic }: Arena) => listRevisions(world.api.client, await traffic.fleet());
const outcomes = async (arena: Arena) => (await history(arena)).map(({ number, outcome }) => `${number} ${outcome}`);
const imageOf = ({ spec }: ReturnType<typeof templateOf>) => spec.template.spec.containers[0]?.image?.split(":")[1];
const rejected = async ({ world }: Arena) =>
  (await world.sets()).filter((set) => allocationWeight(set) === 0).map(({ spec }) => imageOf(spec.template));

async function release({ traffic }: Arena, version: string, ms = 20_000): Promise<void> {
  await traffic.release(version);
  await traffic.idle(ms, 1000);
}

async function undo(arena: Arena): Promise<number | undefined> {
  const fleet = await arena.traffic.fleet();
  const revision = previousRevision(fleet, await history(arena));
  if (revision) await undoRollout(arena.world.api.client, fleet, revision);
  return revision?.number;
}

async function restart({ world }: Arena): Promise<void> {
  await world.stopControllers();
  world.startControllers();
}

describe("the next release falls back on a promoted version", () => {
  test("although the leader has just changed", async () => {
    const strategy = { ...canary(10), rollingUpdate: { maxSurge: 2, maxUnavailable: 1 } };
    const arena = await fixed(10, { spec: { strategy }, startMs: 10_000, turnMs: 2000 });
    const { traffic } = arena;
    await release(arena, "v2", 30_000);
    await traffic.ask("promote");
    while ((await traffic.ready()).filter((version) => version === "v2").length < 6) await traffic.idle(2000);
    await restart(arena);
    await traffic.idle(2000);
    await traffic.release("v3");
    await traffic.idle(80_000);
    expect(await traffic.ready()).toEqual([...times(9, "v2"), "v3"]);
  });

  test("although one of its servers hangs", async () => {
    const arena = await fixed(10, { spec: { strategy: canary(10) }, turnMs: 1000 });
    const { world, traffic } = arena;
    await release(arena, "v2");
    const setState = world.nodes.setState.bind(world.nodes);
    const order = new Set<string | undefined>();
    world.nodes.setState = async (server, state) => {
      if (versionOf(server) === "v2") order.add(server.metadata.name);
      return [...order][8] === server.metadata.name ? false : setState(server, state);
    };
    await traffic.ask("promote");
    await traffic.idle(30_000);
    await traffic.idle(300_000, 20_000);
    expect(await traffic.rollout()).toMatchObject({ phase: "Blocked", availableReplicas: 9 });
    await release(arena, "v3", 30_000);
    expect(await traffic.ready()).toEqual([...times(9, "v2"), "v3"]);
  });
});

test.each(["exit", "hang"])(
  "a build does not become the fallback if one server stays up and the others %s",
  async (how) => {
    const arena = await fixed(4, { turnMs: 1000 });
    const { world, traffic } = arena;
    const setState = world.nodes.setState.bind(world.nodes);
    let starts = 0;
    world.nodes.setState = async (server, state) => {
      if (versionOf(server) !== "v2" || state !== "RequestReady" || starts++ === 0) return setState(server, state);
      return how === "exit" && traffic.crash(server);
    };
    await release(arena, "v2");
    await traffic.idle(140_000, 20_000);
    expect(await traffic.rollout()).toMatchObject({ phase: "Blocked", probationPassed: true });
    await release(arena, "exits", 10_000);
    expect(await outcomes(arena)).toEqual(["1 Stable", "2 Blocked", "3 Blocked"]);
    await traffic.run(4000);
    await traffic.idle(50_000, 5000);
    expect([traffic.refused, await traffic.ready()]).toEqual([0, times(4, "good")]);
    expect(await undo(arena)).toBe(1);
  },
);

describe("undo", () => {
  test("with Recreate returns to a build that had worked, although an outage stopped its starts", async () => {
    const arena = await fixed(2, { spec: { strategy: { type: "Recreate" } } });
    const { world, traffic } = arena;
    const setState = world.nodes.setState;
    world.nodes.setState = (server) => traffic.crash(server);
    await world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, replicas: 3 } }));
    await traffic.idle(5000);
    await traffic.release("exits");
    await traffic.idle(500);
    world.nodes.setState = setState;
    await traffic.idle(5000);
    expect(await undo(arena)).toBe(1);
  });

  test.each([
    ["RollingUpdate", "exits"],
    ["RollingUpdate", "dies"],
    ["Recreate", "exits"],
    ["Recreate", "dies"],
  ] as const)("with %s skips a build that %s, after a fixed one", async (type, broken) => {
    const arena = await fixed(2, { spec: { strategy: { type } } });
    await release(arena, broken);
    await restart(arena);
    await release(arena, "good2");
    expect(await outcomes(arena)).toEqual(["1 Stable", "2 Blocked", "3 Stable"]);
    expect(await undo(arena)).toBe(1);
    await arena.traffic.idle(20_000, 1000);
    expect(await arena.traffic.ready()).toEqual(times(2, "good"));
    expect(await outcomes(arena)).toEqual(["2 Blocked", "3 Undone", "4 Stable"]);
    await release(arena, "hangs", 1000);
    await release(arena, "good", 10_000);
    expect(await undo(arena)).toBe(3);
  });

  test("of a canary gives it no more matches", async () => {
    const arena = await autoscaled(20, {
      spec: { strategy: canary(50) },
      matchMs: 30_000,
      startMs: 8000,
      turnMs: 1000,
    });
    await release(arena, "bad", 40_000);
    await release(arena, "good", 1000);
    await arena.traffic.run(7000);
    expect(arena.traffic.served).toEqual(times(7, "good"));
  });

  test("does not wait for minReadySeconds", async () => {
    const arena = await fixed(4, { spec: { strategy: canary(50), minReadySeconds: 300 } });
    await arena.traffic.release("bad");
    await arena.traffic.idle(700_000, 20_000);
    expect(await arena.traffic.ready()).toEqual([...times(2, "bad"), ...times(2, "good")]);
    await release(arena, "good");
    expect(await arena.traffic.ready()).toEqual(times(4, "good"));
  });

  test("of a Complete rollout skips the canary, and keeps the undone build rejected until its last match ends", async () => {
    const arena = await fixed(3, { spec: { strategy: canary(10) }, matchMs: 3_600_000 });
    const { traffic } = arena;
    await release(arena, "bad", 5000);
    await traffic.ask("promote");
    await traffic.idle(20_000, 1000);
    await traffic.request();
    await undo(arena);
    await traffic.idle(500);
    expect(await rejected(arena)).toEqual(["bad"]);
    await traffic.idle(20_000, 1000);
    expect(await traffic.rollout()).toMatchObject({ phase: "Complete", stableRevision: 3, restoredRevision: 1 });
    await restart(arena);
    await release(arena, "good2");
    expect([await rejected(arena), await traffic.ready()]).toEqual([["bad"], ["good", "good", "good2"]]);
  });

  test("to a build that no longer starts leaves the undone one to serve", async () => {
    const arena = await fixed(2);
    const { world, traffic } = arena;
    await release(arena, "good2");
    const setState = world.nodes.setState.bind(world.nodes);
    world.nodes.setState = (server, state) =>
      versionOf(server) === "good" ? traffic.crash(server) : setState(server, state);
    await release(arena, "good");
    expect([await rejected(arena), await traffic.ready()]).toEqual([["good"], times(2, "good2")]);
    await release(arena, "hangs", 5000);
    expect(await outcomes(arena)).toEqual(["2 Stable", "3 Blocked", "4 undefined"]);
  });

  test("that hangs leaves the undone build to serve through a broken release, until the restored one starts", async () => {
    const arena = await fixed(4, { turnMs: 2000, everyMs: 10_000, matchMs: 8000 });
    const { world, traffic } = arena;
    await release(arena, "good2");
    const setState = world.nodes.setState.bind(world.nodes);
    world.nodes.setState = async (server, state) => versionOf(server) !== "good" && setState(server, state);
    await release(arena, "good", 4000);
    await traffic.release("exits");
    await traffic.run(70_000);
    expect(traffic.served).toEqual(times(7, "good2"));
    world.nodes.setState = setState;
    await traffic.idle(30_000);
    await traffic.run(30_000);
    expect(traffic.served.slice(7)).toEqual(times(3, "good"));
  });

  test("does not return to a first revision whose servers failed after Ready", async () => {
    const arena = await fixed(0, { turnMs: 1000, spec: { template: templateOf("dies") } });
    await arena.world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, replicas: 2 } }));
    await arena.traffic.idle(15_000);
    await release(arena, "good2");
    expect([await outcomes(arena), await undo(arena)]).toEqual([["1 Blocked", "2 Stable"], undefined]);
  });
});

test("an aborted build whose shared server fills a fixed fleet gets no new rooms", async () => {
  const template = { spec: { ...templateOf("good").spec, counters: { rooms: { capacity: 10n } } } };
  const spec = { template, strategy: canary(100) };
  const arena = await fixed(1, { spec, turnMs: 1000, isShared: true, matchMs: 3_600_000 });
  const { traffic } = arena;
  await release(arena, "bad", 10_000);
  await traffic.request();
  await traffic.ask("abort");
  await traffic.idle(5000);
  await traffic.run(3000);
  expect(traffic.served).toEqual(["bad", ...times(3, "good")]);
});

test("an aborted build stays rejected after the next release, and an ordinary old one is not rejected", async () => {
  const arena = await fixed(4, { spec: { strategy: canary(100) }, matchMs: 3_600_000 });
  const { world, traffic } = arena;
  await traffic.request();
  await release(arena, "bad", 10_000);
  await traffic.request();
  await traffic.ask("abort");
  await traffic.idle(1000);
  await release(arena, "good2", 5000);
  await traffic.ask("promote");
  await traffic.idle(20_000, 1000);
  expect([(await traffic.rollout()).phase, (await world.sets()).length]).toEqual(["Complete", 3]);
  expect([await rejected(arena), await outcomes(arena)]).toEqual([["bad"], ["1 Stable", "2 Aborted", "3 Stable"]]);
});

test("a rollout finishes if maxReadySeconds is below minReadySeconds", async () => {
  const template = { spec: { ...templateOf("good").spec, lifetime: { maxReadySeconds: 30 } } };
  const { traffic } = await fixed(2, { spec: { template, minReadySeconds: 90 } });
  await traffic.release("good2");
  await traffic.idle(300_000, 2000);
  expect(await traffic.rollout()).toMatchObject({ phase: "Complete", stableRevision: 2 });
});
