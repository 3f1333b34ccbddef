/**
 * A fleet that was scaled to zero reopens with a new build, under the real controllers.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { templateOf, versionOf } from "#tests/controller-harness/changes.ts";
import { fixed, times } from "#tests/controller-harness/release-fleets.ts";

async function closed(options: Parameters<typeof fixed>[1] = {}, matches = 0) {
  const { world, traffic } = await fixed(4, { startMs: 20_000, turnMs: 5000, matchMs: 1e9, ...options });
  for (let match = 0; match < matches; match++) await traffic.request();
  /** The versions that have started a server since the fleet closed. */
  const started = new Set<string>();
  traffic.behavesAs = (server) => void (server.status?.state === "Scheduled" && started.add(versionOf(server)));
  const close = async () => {
    await world.scale("arena", 0);
    await traffic.idle(15_000);
    started.clear();
  };
  const reopen = (version: string, more: Partial<Fleet["spec"]["template"]["spec"]> = {}) =>
    world.changeFleet("arena", (fleet) => ({
      ...fleet,
      spec: { ...fleet.spec, replicas: 4, template: { spec: { ...templateOf(version).spec, ...more } } },
    }));
  const autoscaleIn = (ms: number, more: object = {}) => {
    const between = { start: new Date(world.clock.now() + ms).toISOString() };
    const policy = { type: "Buffer", buffer: { bufferSize: 4, maxReplicas: 9 } };
    const schedule = { between, activePeriod: { timezone: "UTC" }, policy };
    return world.api.client.create(FLEETAUTOSCALERS, {
      apiVersion: "autoscaling.agones.dev/v1",
      kind: "FleetAutoscaler",
      metadata: { name: "arena", namespace: "default" },
      spec: { fleetName: "arena", policy: { type: "Schedule", schedule }, ...more },
    } as never);
  };
  await close();
  return { world, traffic, started, close, reopen, autoscaleIn };
}

describe("a working build starts no old server", () => {
  test("at each maintenance, also while an old match is finishing", { tags: "main" }, async () => {
    const { traffic, started, close, reopen } = await closed({}, 1);
    for (const version of ["good2", "good3"]) {
      await reopen(version);
      await traffic.idle(35_000);
      expect(await traffic.ready()).toEqual(times(3, version));
      await traffic.idle(20_000);
      expect([[...started], (await traffic.rollout()).phase]).toEqual([[version], "Complete"]);
      await close();
    }
  });

  test("if it needs five minutes, the controller restarts, and one server hangs", async () => {
    const { world, traffic, started, reopen } = await closed({ startMs: 300_000, turnMs: 10_000 });
    traffic.hangsNext = true;
    await reopen("good2");
    await traffic.idle(200_000);
    await world.stopControllers();
    world.startControllers();
    await traffic.idle(700_000, 20_000);
    expect([[...started], await traffic.ready()]).toEqual([["good2"], times(3, "good2")]);
  });

  test("if it needs longer, and says so", async () => {
    const { traffic, started, reopen } = await closed({ startMs: 900_000 });
    await reopen("good2", { lifetime: { maxStartingSeconds: 1200 } });
    await traffic.idle(1_000_000, 20_000);
    expect([[...started], await traffic.ready()]).toEqual([["good2"], times(4, "good2")]);
  });

  test("if some of its starts crash", async () => {
    const { world, traffic, started, reopen } = await closed();
    await reopen("good2");
    await traffic.idle(10_000);
    for (const server of (await world.servers()).slice(0, 2)) await traffic.crash(server);
    await traffic.idle(60_000);
    expect([[...started], await traffic.ready()]).toEqual([["good2"], times(4, "good2")]);
  });

  test("if a schedule reopens the fleet", async () => {
    const { traffic, started, autoscaleIn } = await closed({ startMs: 180_000, turnMs: 10_000 });
    await autoscaleIn(60_000);
    await traffic.idle(10_000);
    await traffic.release("good2");
    await traffic.idle(320_000);
    expect([[...started], await traffic.ready()]).toEqual([["good2"], times(4, "good2")]);
  });
});

describe("the old build serves again", () => {
  const old = async ({ traffic }: Awaited<ReturnType<typeof closed>>) =>
    (await traffic.ready()).filter((version) => version === "good").length;

  test.each([
    ["exits", {}, 70],
    ["dies", {}, 80],
    ["hangs", { lifetime: { maxStartingSeconds: 60 } }, 110],
    ["hangs", {}, 650],
  ])("if the new one %s (%j), within %i s, and at once the next time", async (build, spec, seconds) => {
    const arena = await closed({ turnMs: seconds > 100 ? 5000 : 1000 });
    await arena.reopen(build, spec);
    await arena.traffic.idle(seconds * 1000);
    expect([await old(arena), (await arena.traffic.rollout()).phase]).toEqual([4, "Blocked"]);
    await arena.close();
    await arena.world.scale("arena", 4);
    await arena.traffic.idle(35_000);
    expect(await old(arena)).toBe(4);
  });

  test("if one new server hangs, and the others crash", async () => {
    const arena = await closed();
    arena.traffic.hangsNext = true;
    await arena.reopen("exits");
    await arena.traffic.idle(70_000);
    expect(await old(arena)).toBe(4);
  });

  test("if the new one shuts down as soon as it is Ready", async () => {
    const arena = await closed({ startMs: 2000, turnMs: 1000 });
    await arena.reopen("quits");
    for (let second = 0; second < 60; second++) {
      await arena.traffic.idle(1000);
      for (const server of await arena.world.servers())
        if (versionOf(server) === "quits" && server.status?.state === "Ready")
          await arena.world.nodes.setState(server, "Shutdown");
    }
    expect(await old(arena)).toBe(4);
  });

  test("if only one new server works", async () => {
    const arena = await closed();
    let first: string | undefined;
    arena.traffic.behavesAs = (server) => {
      if (versionOf(server) === "exits") first ??= server.metadata.uid;
      return server.metadata.uid === first ? "good" : undefined;
    };
    await arena.reopen("exits");
    await arena.traffic.idle(120_000);
    expect(await old(arena)).toBe(3);
  });

  test("if the new image cannot be pulled", async () => {
    const arena = await closed();
    await arena.reopen("hangs");
    await arena.traffic.idle(5000);
    const state = { waiting: { reason: "ImagePullBackOff" } };
    const containerStatuses = [{ name: "game", image: "", imageID: "", ready: false, restartCount: 0, state }];
    for (const pod of await arena.world.nodes.pods())
      if (pod.spec.containers.some(({ image }) => image === "game:hangs"))
        await arena.world.nodes.setStatus(pod, { containerStatuses });
    await arena.traffic.idle(70_000);
    expect(await old(arena)).toBe(4);
  });

  test("at once in a fleet with a canary", async () => {
    const arena = await closed({ spec: { strategy: { canary: { steps: [{ weight: 25 }] } } } });
    await arena.reopen("hangs");
    await arena.traffic.idle(35_000);
    expect(await old(arena)).toBe(4);
  });

  test("at once if the autoscaler has a behavior", { tags: "main" }, async () => {
    const arena = await closed();
    await arena.autoscaleIn(20_000, { behavior: { scaleDown: { stabilizationWindowSeconds: 60 } } });
    await arena.traffic.idle(5000);
    await arena.traffic.release("hangs");
    await arena.traffic.idle(65_000);
    expect(await old(arena)).toBe(4);
  });

  test("in the next release, which is an ordinary one", async () => {
    const arena = await closed();
    await arena.reopen("good");
    await arena.traffic.idle(35_000);
    await arena.traffic.release("hangs");
    await arena.traffic.idle(35_000);
    expect(await old(arena)).toBe(4);
  });
});
