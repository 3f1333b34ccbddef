/**
 * What the node SDK server keeps for a game, and when it checks its health, across restarts.
 *
 * @module-tag linux
 * @module-tag extra
 */
import { once } from "node:events";
import { cpSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { streamStateOf } from "#rules/gameserver/sdk-streams.ts";
import { FORWARDER_NAME } from "#rules/pod/node-sdk.ts";
import { silentLogger } from "#runtime/logger.ts";
import { TestNode } from "#tests/controller-harness/sdk-node.ts";

const [A, B] = ["127.0.0.2", "127.0.0.3"];
const WITH_HELPER = {
  container: "game",
  template: {
    spec: { nodeName: "here", containers: ["game", "helper"].map((name) => ({ name, image: name, command: [name] })) },
  },
};
const gamesIn = (node: TestNode) => join(node.stateDir, "games");
const add = async (node: TestNode, countDiff: number, address = A) =>
  (await node.send(address, "PATCH /v1beta1/counters/kills", { countDiff })).statusCode;
const kills = async (node: TestNode, name = "game") => (await node.get(name)).status?.counters?.kills?.count;
const stateOf = async (node: TestNode, name = "game") => (await node.get(name)).status?.state;

/** Stops the server, and puts back what a crash at this moment would have left on disk. */
async function crash(node: TestNode) {
  const copy = join(node.stateDir, "copy");
  cpSync(gamesIn(node), copy, { recursive: true, filter: (file) => !/\.\d+$/.test(file) });
  await node.stop();
  rmSync(gamesIn(node), { recursive: true });
  cpSync(copy, gamesIn(node), { recursive: true });
  rmSync(copy, { recursive: true });
}

test("each game's calls are on disk when they return, through two crashes in one API outage", {
  tags: "main",
}, async () => {
  const node = await TestNode.open();
  await node.addGame("game", A);
  await node.addGame("other", B);
  node.writesFail = true;
  for (const diff of [1, 10]) {
    expect([await add(node, diff, B), await add(node, 2 * diff)]).toEqual([200, 200]);
    await crash(node);
    await node.start();
  }
  node.writesFail = false;
  await node.clock.advance(10_000);
  expect([await kills(node), await kills(node, "other")]).toEqual([22n, 11n]);
  const folders = readdirSync(gamesIn(node)).map((name) => join(gamesIn(node), name));
  expect([gamesIn(node), ...folders].map((folder) => statSync(folder).mode & 0o777)).toEqual([0o700, 0o700, 0o700]);
});

test("a call is still written if the game's Pod is removed during the API outage", { tags: "main" }, async () => {
  const node = await TestNode.open();
  await node.addGame("game", A);
  node.writesFail = true;
  await add(node, 1);
  await node.client.delete(PODS, "default", "game", { gracePeriodSeconds: 0 });
  await node.clock.advance(10_000);
  node.writesFail = false;
  await node.clock.advance(10_000);
  expect(await kills(node)).toBe(1n);
});

test("the calls of a deleted GameServer do not reach a new one of the same name", async () => {
  const node = await TestNode.open();
  await node.addGame("game", A);
  node.writesFail = true;
  await add(node, 1);
  await node.stop();
  await node.client.delete(PODS, "default", "game", { gracePeriodSeconds: 0 });
  await node.client.patch(GAMESERVERS, "default", "game", { type: "merge", patch: { metadata: { finalizers: [] } } });
  await node.client.delete(GAMESERVERS, "default", "game");
  await node.addGame("game", A);
  node.writesFail = false;
  await node.start();
  await add(node, 10);
  expect([await kills(node), readdirSync(gamesIn(node)).length]).toEqual([10n, 1]);
});

test("a restart keeps the calls of a game whose GameServer does not name the node yet", async () => {
  const node = await TestNode.open();
  await node.addGame("game", A, { scheduled: false });
  await node.send(A, "POST /shutdown", {});
  for (const _ of [1, 2]) {
    await node.stop();
    await node.start();
  }
  await node.schedule("game");
  await node.clock.advance(5000);
  expect(await stateOf(node)).toBe("Shutdown");
});

test("a game whose folder cannot be made is served, and its calls fail only while the API does too", async () => {
  const node = await TestNode.open();
  rmSync(gamesIn(node), { recursive: true });
  writeFileSync(gamesIn(node), "");
  await node.addGame("game", A);
  expect(await add(node, 1)).toBe(200);
  node.writesFail = true;
  expect(await add(node, 1)).toBe(503);
});

test("a second instance touches no game while the first one runs", async () => {
  const node = await TestNode.open();
  await node.addGame("game", A);
  await node.whoIs(A);
  const stopFirst = node.stop;
  let attempts = 0;
  // It has its own client, because the first instance may renew its watch meanwhile.
  const requests: unknown[] = [];
  const client = withFaults(node.client, ({ resource }) => void requests.push(resource));
  const second = node.start({ client, log: { ...silentLogger, info: () => void attempts++ } });
  while (attempts < 3) await node.clock.advance(100);
  expect(requests).not.toContain("gameservers");
  await stopFirst();
  await node.during(second, 50);
  expect(requests).toContain("gameservers");
});

test("a restart does not shorten or repeat the initial delay of the health checks", async () => {
  const node = await TestNode.open();
  await node.addGame("game", A, { spec: { health: { initialDelaySeconds: 100 } } });
  await node.whoIs(A);
  await node.clock.advance(50_000);
  await node.stop();
  await node.start();
  await node.send(A, "POST /health", {});
  await node.clock.advance(55_000);
  expect(await stateOf(node)).toBe("Scheduled");
  await node.clock.advance(20_000);
  expect(await stateOf(node)).toBe("Unhealthy");
});

test("health is not checked until the game's startup probe has passed", async () => {
  const node = await TestNode.open();
  await node.addGame("game", undefined, { health: true });
  const status = { name: "game", image: "game", imageID: "", ready: false, restartCount: 0, state: { running: {} } };
  for (const [started, state] of [
    [false, "Scheduled"],
    [true, "Unhealthy"],
  ] as const) {
    await node.publish("game", A, { containerStatuses: [{ ...status, started }] });
    await node.whoIs(A);
    await node.clock.advance(60_000);
    expect(await stateOf(node)).toBe(state);
  }
});

test("a game with a liveness probe of its own need not ping", async () => {
  const node = await TestNode.open();
  const containers = [{ name: "game", image: "game", livenessProbe: { tcpSocket: { port: 7000 } } }];
  await node.addGame("game", A, { health: true, spec: { template: { spec: { nodeName: "here", containers } } } });
  await node.whoIs(A);
  await node.clock.advance(60_000);
  expect(await stateOf(node)).toBe("Scheduled");
});

test("the forwarder's first start suspends no health check", { tags: "main" }, async () => {
  const node = await TestNode.open();
  await node.addGame("game", A, { health: true });
  await text(await node.grpc(A, "Health"));
  const status = { name: FORWARDER_NAME, image: "runner", imageID: "", ready: true, restartCount: 0 };
  for (const state of [{ waiting: {} }, { running: {} }])
    await node.publish("game", A, { initContainerStatuses: [{ ...status, state }] });
  await node.clock.advance(30_000);
  expect(await stateOf(node)).toBe("Unhealthy");
});

test("a game is not checked while its forwarder is down soon after a restart", async () => {
  const node = await TestNode.open();
  await node.addGame("game", A, { health: true });
  await node.stop();
  await node.start();
  const status = { name: FORWARDER_NAME, image: "runner", imageID: "", ready: true, restartCount: 0 };
  for (const state of [{ running: {} }, { terminated: { exitCode: 137 } }])
    await node.publish("game", A, { initContainerStatuses: [{ ...status, state }] });
  await node.clock.advance(240_000);
  expect(await stateOf(node)).toBe("Scheduled");
});

test("with reuse, a restart resumes the checks of a silent game only if no other container may have lost its stream", async () => {
  const node = await TestNode.open();
  const reuse = { maxMatches: 5 };
  await node.addGame("game", A, { health: true, spec: { reuse } });
  await node.addGame("with-helper", B, { health: true, spec: { reuse, ...WITH_HELPER } });
  await node.stop();
  await node.start();
  await node.clock.advance(240_000);
  expect([await stateOf(node), await stateOf(node, "with-helper")]).toEqual(["Unhealthy", "Scheduled"]);
});

test("a watch is expected again after a restart, unless it was cancelled or no process can have one", async () => {
  const node = await TestNode.open();
  const launch = { when: "Allocated" };
  const games = [
    ["kept", "Ready", {}, "Lost"],
    ["cancelled", "Ready", {}, "Open"],
    ["idle", "Ready", { launch }, "Open"],
    ["idle-with-helper", "Ready", { launch, ...WITH_HELPER }, "Lost"],
    ["launched", "Allocated", { launch }, "Lost"],
  ] as const;
  for (const [at, [name, state, spec]] of games.entries()) {
    await node.addGame(name, `127.0.0.${at + 2}`, { spec });
    const watch = await node.grpc(`127.0.0.${at + 2}`, "WatchGameServer");
    await once(watch, "data");
    if (name === "cancelled") watch.destroy();
    await node.client.patch(GAMESERVERS, "default", name, { type: "merge", patch: { status: { state } } });
  }
  await node.stop();
  await node.start();
  await node.clock.advance(21_000);
  for (const [name, , , streams] of games) expect(streamStateOf(await node.get(name)), name).toBe(streams);
});
