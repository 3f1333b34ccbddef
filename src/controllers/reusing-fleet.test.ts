/**
 * Fleets with reuse under traffic, with the real controllers.
 * @module-tag extra
 */

import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { runOf, whyLastRun } from "#rules/gameserver/reuse.ts";
import { annotate } from "#rules/match/edit.ts";
import { LOADED_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { inState, withFleet } from "#tests/controller-harness/arena.ts";
import { askForState, changeObject, fleetOf, templateOf, versionOf } from "#tests/controller-harness/changes.ts";
import { cordon } from "#tests/controller-harness/node-changes.ts";
import { autoscaled, fixed } from "#tests/controller-harness/release-fleets.ts";
import { Traffic } from "#tests/controller-harness/traffic.ts";
import type { World } from "#tests/controller-harness/world.ts";
import { withState } from "./gameserver/decide-step.ts";

const template = { spec: { ...templateOf("good").spec, reuse: { maxMatches: 100 } } };
const namesOf = (servers: readonly GameServer[]) => servers.map(({ metadata }) => metadata.name);

test("under a Buffer autoscaler with its defaults and steady demand, nine matches in ten need no new Pod", {
  tags: "slow",
}, async () => {
  const world = await withFleet(undefined);
  const traffic = new Traffic(world, { everyMs: 4000, matchMs: 60_000, turnMs: 4000 });
  await world.api.client.create(FLEETS, fleetOf("arena", 0, "good", { template }));
  await world.api.client.create(FLEETAUTOSCALERS, {
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "arena", namespace: "default" },
    spec: { fleetName: "arena", policy: { type: "Buffer", buffer: { bufferSize: 10, maxReplicas: 90 } } },
  });
  await traffic.run(180_000);
  const warm = new Set(namesOf(await world.servers()));
  const seen = new Set(warm);
  traffic.served.length = 0;
  for (let seconds = 0; seconds < 600; seconds += 20) {
    await traffic.run(20_000);
    for (const name of namesOf(await world.servers())) seen.add(name);
  }
  expect(traffic.refused).toBe(0);
  expect(seen.size - warm.size).toBeLessThan(traffic.served.length / 10);
});

test.each([false, true])(
  "an aborted build gets no further match, and its servers end with their matches (restarts at once: %s)",
  async (restartsAtOnce) => {
    const strategy = { canary: { steps: [{ weight: 50 }] } };
    const options = { everyMs: 2000, matchMs: 10_000, restartsAtOnce, spec: { template, strategy } };
    const { world, traffic } = await fixed(12, options);
    await traffic.release("good2");
    await traffic.run(40_000);
    const ofCanary = async () => (await world.servers()).filter((server) => versionOf(server) === "good2");
    expect(inState(await ofCanary(), "Allocated").some((server) => runOf(server) > 1)).toBe(true);
    await traffic.ask("abort");
    await traffic.idle(500);
    traffic.served.length = 0;
    await traffic.run(20_000);
    expect(new Set(traffic.served)).toEqual(new Set(["good"]));
    expect(await ofCanary()).toEqual([]);
  },
);

test("minReadySeconds starts again with each run, however quick the restart", { tags: "main" }, async () => {
  const spec = { template, minReadySeconds: 15 };
  const { world, traffic } = await fixed(1, { spec });
  await traffic.release("good2");
  await traffic.idle(5000);
  const name = (await world.servers()).find((server) => versionOf(server) === "good2")?.metadata.name ?? "";
  await askForState(world.api.client, name, "Allocated");
  await traffic.idle(3000);
  // The fleet's controller may make no pass between the two.
  await changeObject(world.api.client, GAMESERVERS, name, (server) =>
    withState(transition(server, { type: "Reset", now: world.clock.now() }), "Ready"),
  );
  await traffic.idle(12_000);
  expect((await traffic.rollout()).availableReplicas).toBe(0);
  await traffic.idle(6000);
  expect(await traffic.ready()).toEqual(["good2"]);
});

test("a server that replaced another in a drain is an ordinary one in its later runs, whose failed start counts", async () => {
  const { world, traffic } = await fixed(1, { matchMs: 2000, spec: { template } });
  await world.nodes.add("node-2");
  await cordon(world.api.client, "node-1");
  await traffic.idle(5000);
  await traffic.request();
  while (inState(await world.servers(), "Scheduled").length === 0) await traffic.idle(500);
  const [server] = (await world.servers()) as [GameServer];
  expect([server.status?.nodeName, runOf(server)]).toEqual(["node-2", 2]);
  await traffic.crash(server);
  await traffic.idle(500);
  expect((await world.sets())[0]?.status?.startProblems).toMatchObject([{ reason: "StartsFail" }]);
});

test.each([true, false])(
  "a game that never comes back costs Pods and not players, until it does (SDK replies: %s)",
  { tags: "slow" },
  async (replies) => {
    const { world, traffic } = await autoscaled(6, { everyMs: 5000, turnMs: 1000, spec: { template } });
    world.nodes.sdkServersReply = replies;
    traffic.onReused = ({ metadata }) => void traffic.hung.add(metadata.uid);
    await traffic.run(120_000);
    expect(traffic.refused).toBe(0);
    expect(traffic.hung.size).toBeLessThan(traffic.served.length / 4);
    expect((await world.servers()).filter(({ metadata }) => traffic.hung.has(metadata.uid))).toEqual([]);

    let reused = 0;
    traffic.onReused = () => void reused++;
    await traffic.run(150_000);
    expect(reused).toBeGreaterThan(5);
  },
);

test("a game that is as slow in a new Pod is still reused", { tags: "main" }, async () => {
  const { world, traffic } = await autoscaled(1, { startMs: 90_000, turnMs: 3000, spec: { template } });
  await traffic.idle(15_000);
  const before = namesOf(await world.servers());
  await traffic.request();
  await traffic.idle(135_000);
  expect(namesOf(inState(await world.servers(), "Ready").filter((server) => runOf(server) === 2))).toEqual(before);
});

test("a slow restart leaves a record, so that its fleet can be explained", async () => {
  const { world, traffic } = await fixed(1, { endings: true, matchMs: 2000, turnMs: 2000, spec: { template } });
  traffic.onReused = ({ metadata }) => void traffic.hung.add(metadata.uid);
  await traffic.request();
  await traffic.idle(80_000);
  expect(await world.all(GAMESERVERRECORDS)).toMatchObject([{ spec: { reason: "SlowRestart", inMatch: false } }]);
});

test("servers are still reused when callers choose a map that takes longer to load", async () => {
  const spec = { template: { spec: { ...template.spec, launch: { when: "Allocated" as const } } } };
  const { world, traffic } = await fixed(1, { matchMs: 3_600_000, turnMs: 2000, spec });
  const runs = [];
  for (const loadMs of [2000, 30_000, 2000, 30_000, 30_000, 30_000, 30_000]) {
    await traffic.request();
    await traffic.idle(loadMs);
    const [server] = (await world.servers()) as [GameServer];
    runs.push(runOf(server));
    const loaded = await world.api.client.update(GAMESERVERS, annotate(server, { [LOADED_ANNOTATION]: "true" }));
    await world.api.client.update(
      GAMESERVERS,
      transition(loaded, { type: "EndByCaller", caller: "", now: world.clock.now() }),
    );
    await traffic.idle(10_000);
  }
  // The first long load cannot be told from one that hangs.
  expect(runs.filter((run) => run === 1).length).toBeLessThanOrEqual(2);
});

async function endOtherContainers(world: World, exitCode: number) {
  for (const pod of await world.all(PODS)) {
    const other = {
      name: "uploader",
      image: "a",
      imageID: "",
      ready: false,
      restartCount: 0,
      state: { terminated: { exitCode } },
    };
    const containerStatuses = [...(pod.status?.containerStatuses ?? []), other];
    await world.api.client.updateStatus(PODS, { ...pod, status: { ...pod.status, containerStatuses } });
  }
}

test("a server whose other container fails after the reset is replaced without waiting for a match", async () => {
  const { world, traffic } = await fixed(1, { spec: { template }, matchMs: 2000 });
  await traffic.request();
  await traffic.idle(10_000, 1000);
  expect((await world.servers()).map(runOf)).toEqual([2]);
  await endOtherContainers(world, 1);
  await traffic.idle(20_000, 1000);
  expect((await world.servers()).map(runOf)).toEqual([1]);
});

test.each([
  [0, undefined],
  [1, "it is to be replaced (ContainerFailed)"],
])("whether a server is reused after another container has exited with %i", async (exitCode, why) => {
  const { world, traffic } = await fixed(1, { spec: { template } });
  await endOtherContainers(world, exitCode);
  await traffic.idle(2000);
  expect((await world.servers()).map(whyLastRun)).toEqual([why]);
});

const EXEC = { exec: { command: ["true"] } };

test.each([
  [{ livenessProbe: EXEC }, undefined],
  [{ lifecycle: { preStop: EXEC } }, "it is to be replaced (PreStopHook)"],
])("whether a server is reused if its game has %j", async (game, why) => {
  const containers = template.spec.template.spec?.containers.map((each) => ({ ...each, ...game })) ?? [];
  const spec = { ...template.spec, template: { spec: { containers } } };
  const { world } = await fixed(1, { spec: { template: { ...template, spec } } });
  expect((await world.servers()).map((each) => [each.status?.state, whyLastRun(each)])).toEqual([["Ready", why]]);
});
