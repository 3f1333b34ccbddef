/**
 * A fleet with `stadion.dev/safeguards: "false"`, under the real controllers.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { whyNotApplicable } from "#rules/fleet/rollout.ts";
import { MAINTENANCE_TAINT } from "#rules/gameserver/leaving-node.ts";
import { inState } from "#tests/controller-harness/arena.ts";
import { templateOf, versionOf } from "#tests/controller-harness/changes.ts";
import { cordon, SPOT_TAINT, taint } from "#tests/controller-harness/node-changes.ts";
import { policyFleet, servePolicy } from "#tests/controller-harness/policy-fleet.ts";
import { autoscaled, fixed, patchNodeStatus, times } from "#tests/controller-harness/release-fleets.ts";

async function open(size: number, options: Parameters<typeof fixed>[1] = {}, start = fixed) {
  const { world, traffic } = await start(size, { startMs: 5000, turnMs: 5000, matchMs: 1e9, ...options });
  const annotate = async (name: string, value: string) => {
    await world.changeFleet("arena", ({ metadata, ...fleet }) => ({
      ...fleet,
      metadata: { ...metadata, annotations: { ...metadata.annotations, [`stadion.dev/${name}`]: value } },
    }));
    await traffic.idle(20_000);
  };
  const release = async (version: string, ms = 130_000) => {
    await traffic.release(version);
    await traffic.idle(ms);
    return [await traffic.ready(), (await traffic.rollout()).phase];
  };
  const nodesOf = async (state: "Ready" | "Allocated") =>
    inState(await world.servers(), state)
      .map(({ status }) => status?.nodeName)
      .sort();
  await annotate("safeguards", "false");
  return { world, traffic, annotate, release, nodesOf, client: world.api.client };
}

const { spec: GOOD } = templateOf("good");
const LOBBIES = { spec: { template: { spec: { ...GOOD, counters: { rooms: { capacity: 4n } } } } }, isShared: true };

describe("a release", () => {
  test("of a broken build costs maxUnavailable servers, is reported, and can be undone", { tags: "main" }, async () => {
    const { traffic, release } = await open(4);
    expect(await release("exits", 30_000)).toEqual([times(3, "good"), "Blocked"]);
    expect((await traffic.rollout()).message).toMatch(/retrying at once$/);
    expect(whyNotApplicable(await traffic.fleet(), "abort")).toContain("undo the rollout instead");
    expect(await release("good", 30_000)).toEqual([times(4, "good"), "Complete"]);
  });

  test.each([
    ["hangs", "false"],
    ["exits", "false"],
    ["hangs", "true"],
  ])("that %s keeps the old build through a rush, if the annotation is then %s", async (version, value) => {
    const { traffic, annotate, release } = await open(4, { matchMs: 10_000 });
    await release(version, 10_000);
    await annotate("safeguards", value);
    for (let each = 0; each < 3; each++) await traffic.request();
    await traffic.idle(50_000);
    expect(await traffic.ready()).toEqual(times(3, "good"));
  });

  test("that hangs on a full cluster can be undone after it has taken the room of finished matches", async () => {
    const { world, traffic, release } = await open(4, { matchMs: 10_000 });
    await patchNodeStatus(world, { allocatable: { pods: "4" } });
    await release("hangs", 10_000);
    await world.scale("arena", 8);
    for (let each = 0; each < 3; each++) await traffic.request();
    await traffic.idle(50_000);
    await release("good", 60_000);
    expect(await traffic.ready()).toEqual(times(4, "good"));
  });

  test("that hangs on a full cluster can be undone while an earlier build still has a match", async () => {
    const { world, traffic, release } = await open(5);
    await traffic.request();
    await release("v2", 60_000);
    await patchNodeStatus(world, { allocatable: { pods: "5" } });
    await release("hangs", 10_000);
    await world.scale("arena", 10);
    await traffic.idle(10_000);
    for (const server of inState(await world.servers(), "Ready")) await world.nodes.setState(server, "Shutdown");
    await traffic.idle(30_000);
    expect(await traffic.ready()).toEqual([]);
    await release("v2", 60_000);
    expect(await traffic.ready()).toEqual(times(4, "v2"));
  });

  test("that works keeps serving through a rush, if it is undone to a build that no longer starts", async () => {
    const { traffic, release } = await open(4, { matchMs: 10_000 });
    await release("v2", 60_000);
    traffic.behavesAs = (server) => (versionOf(server) === "good" ? "hangs" : undefined);
    await release("good", 10_000);
    for (let each = 0; each < 3; each++) await traffic.request();
    await traffic.idle(50_000);
    expect(await traffic.ready()).toEqual(times(3, "v2"));
  });

  test("gives added replicas the new build", async () => {
    const { world, traffic, release } = await open(4);
    await release("hangs", 5000);
    await world.scale("arena", 12);
    await traffic.idle(20_000);
    expect((await world.servers()).filter((server) => versionOf(server) === "good").length).toBeLessThanOrEqual(4);
  });

  test("that is undone keeps filling its lobbies", async () => {
    const { traffic, release } = await open(2, LOBBIES);
    await release("good2", 60_000);
    await traffic.request();
    await release("good", 30_000);
    await traffic.request();
    expect(traffic.served).toEqual(["good2", "good2"]);
  });

  test("with a canary keeps its stable revision", async () => {
    const { release } = await open(4, { spec: { strategy: { canary: { steps: [{ weight: 25 }] } } } });
    expect(await release("exits", 30_000)).toEqual([times(4, "good"), "Blocked"]);
  });

  test.each([
    ["does not wait for old games", { emptyDir: {} }, "false", 2],
    ["waits with a persistent volume", { persistentVolumeClaim: { claimName: "saves" } }, "false", 0],
    ["waits if the fleet says so", { emptyDir: {} }, "true", 0],
  ])("with Recreate %s", async (_, source, waits, ready) => {
    const pod = { ...GOOD.template.spec, volumes: [{ name: "data", ...source }] };
    const template = { spec: { ...GOOD, template: { spec: pod } } };
    const { world, annotate, release } = await open(2, { spec: { strategy: { type: "Recreate" }, template } });
    await annotate("always-wait-for-exit", waits);
    const pods = world.nodes.pods.bind(world.nodes);
    world.nodes.pods = async () => (await pods()).filter(({ metadata }) => !metadata.deletionTimestamp);
    expect((await release("good2", 25_000))[0]).toEqual(times(ready, "good2"));
  });
});

describe("changing the annotation", () => {
  test("changes no server, and protects the next release", async () => {
    const { world, traffic, annotate, release } = await open(4);
    await traffic.request();
    await release("good2");
    const before = [await world.servers(), (await traffic.rollout()).revision];
    for (const value of ["true", "false", "true"]) await annotate("safeguards", value);
    expect([await world.servers(), (await traffic.rollout()).revision]).toEqual(before);
    expect(await release("hangs")).toEqual([times(3, "good2"), "Blocked"]);
  });

  test("does not resume an aborted release", async () => {
    const { traffic, annotate, release } = await open(4);
    await annotate("safeguards", "true");
    await release("hangs", 10_000);
    await traffic.ask("abort");
    await traffic.idle(10_000);
    await annotate("safeguards", "false");
    expect([await traffic.ready(), (await traffic.rollout()).phase]).toEqual([times(4, "good"), "Aborted"]);
  });
});

test("every server is retried during an outage, so the fleet is full one start after it", async () => {
  const { world, traffic } = await open(0, { turnMs: 1000 });
  traffic.behavesAs = () => "exits";
  await world.scale("arena", 4);
  await traffic.idle(30_000);
  expect((await world.sets())[0]?.status?.startProblems).toMatchObject([{ reason: "StartsFail", retrySeconds: 0 }]);
  traffic.behavesAs = () => undefined;
  await traffic.idle(8000);
  expect(await traffic.ready()).toHaveLength(4);
});

test("a cordon moves no server and closes no lobby, unless the narrower annotations say so", async () => {
  const { world, traffic, annotate, nodesOf, client } = await open(2, LOBBIES);
  await traffic.request();
  await world.nodes.add("node-2");
  await cordon(client, "node-1");
  await traffic.idle(360_000, 60_000);
  expect(await nodesOf("Ready")).toEqual(["node-1"]);
  await annotate("move-idle-servers", "true");
  await traffic.request();
  expect([await nodesOf("Ready"), await nodesOf("Allocated")]).toEqual([["node-2"], ["node-1"]]);
  await annotate("cordon-grace-seconds", "60");
  await traffic.request();
  expect(await nodesOf("Allocated")).toEqual(["node-1", "node-2"]);
});

test("a webhook does not take the servers of a lost node for a buffer", async () => {
  const url = await servePolicy(({ allocatedReplicas = 0 }) => ({ scale: true, replicas: allocatedReplicas + 2 }));
  const { world, pass, startMatch } = await policyFleet({ policy: { type: "Webhook", webhook: { url } } });
  const annotations = { "stadion.dev/safeguards": "false" };
  await world.changeFleet("arena", (fleet) => ({ ...fleet, metadata: { ...fleet.metadata, annotations } }));
  await pass(20);
  await world.nodes.add("node-2");
  await taint(world.api.client, "node-1", "node.kubernetes.io/unreachable", { effect: "NoExecute" });
  await pass(40);
  expect(await startMatch()).toMatchObject({ gameServer: { status: { nodeName: "node-2" } } });
});

describe("on a terminating node", () => {
  test("servers are allocated until the safeguards return, or an operator refuses allocations", async () => {
    const { traffic, annotate, client } = await open(4);
    await annotate("move-idle-servers", "false");
    for (const [change, served] of [
      [() => taint(client, "node-1", SPOT_TAINT), "good"],
      [() => annotate("safeguards", "true"), undefined],
      [() => annotate("safeguards", "false"), "good"],
      [() => taint(client, "node-1", MAINTENANCE_TAINT), undefined],
    ] as const) {
      await change();
      await traffic.idle(1000, 1000);
      await traffic.request();
      expect(traffic.served.at(-1)).toBe(served);
    }
  });

  test("servers are no buffer for the autoscaler", async () => {
    const { world, traffic, nodesOf, client } = await open(1, {}, autoscaled);
    await world.nodes.add("node-2");
    await taint(client, "node-1", SPOT_TAINT);
    await traffic.idle(20_000);
    expect(await nodesOf("Ready")).toEqual(["node-1", "node-2"]);
  });
});
