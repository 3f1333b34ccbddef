/**
 * @module-tag linux
 * @module-tag extra
 */
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { Registry } from "@prometheus-io/client";
import { describe, expect, test, vi } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { FORWARDER_NAME } from "#rules/pod/node-sdk.ts";
import { silentLogger } from "#runtime/logger.ts";
import { TestNode } from "#tests/controller-harness/sdk-node.ts";
import { nodeMetrics } from "./node-metrics.ts";

const [A, B, C] = ["127.0.0.2", "127.0.0.3", "127.0.0.4"];
const stateOf = async (node: TestNode, name: string) => (await node.get(name)).status?.state;
const removePod = (node: TestNode, name: string) =>
  node.client.delete(PODS, "default", name, { gracePeriodSeconds: 0 });

describe("identity", () => {
  test("each game reads and changes only its own GameServer, over REST and gRPC", { tags: "main" }, async () => {
    const node = await TestNode.open();
    await node.addGame("first", A);
    await node.addGame("second", B);
    expect([await node.whoIs(A), await node.whoIs(B)]).toEqual(["first", "second"]);
    expect(await text(await node.grpc(B, "GetGameServer"))).toContain("second");
    await node.send(A, "POST /ready", {});
    await node.during(text(await node.grpc(B, "Allocate")));
    expect([await stateOf(node, "first"), await stateOf(node, "second")]).toEqual(["RequestReady", "Allocated"]);
  });

  test("a game with a sidecar, a game on another node and an unknown address are refused", {
    tags: "main",
  }, async () => {
    const node = await TestNode.open();
    await node.addGame("with-sidecar", A, { mode: "sidecar" });
    await node.addGame("remote", B, { nodeName: "elsewhere" });
    expect(await node.whoIs(A)).toBe(403);
    expect(await once(await node.grpc(A, "Ready"), "response")).toContainEqual(
      expect.objectContaining({ "grpc-status": "7" }),
    );
    const sockets = [await node.connect(B), await node.connect(C)];
    await node.clock.advance(2000);
    for (const socket of sockets) expect(await node.whoIs(socket)).toBe(403);
  });

  test("a copy of a game's Pod under another name gets 403", async () => {
    const node = await TestNode.open();
    const pod = await node.addGame("game", A);
    await node.client.create(PODS, { ...pod, metadata: { ...pod.metadata, name: "copy" } });
    await node.publish("copy", B);
    expect(await node.whoIs(B)).toBe(403);
  });

  test("a call waits up to 30 s for the Pod's address to be published", async () => {
    const node = await TestNode.open();
    await node.addGame("early");
    const tooEarly = await node.connect(A);
    await node.clock.advance(10_000);
    const inTime = text(await node.grpc(A, "GetGameServer"));
    await node.clock.advance(20_000);
    expect(await node.whoIs(tooEarly)).toBe(503);
    await node.publish("early", A);
    expect(await inTime).toContain("early");
  });

  test("a finished Pod loses its connections, and its address goes to the next Pod", async () => {
    const node = await TestNode.open();
    await node.addGame("old", A);
    const watchEnded = expect(text(await node.send(A, "GET /watch/gameserver"))).rejects.toThrow("aborted");
    await node.publish("old", A, { phase: "Succeeded" });
    await watchEnded;
    await node.addGame("new");
    const early = await node.connect(A);
    await removePod(node, "old");
    await node.publish("new", A);
    expect(await node.whoIs(early)).toBe("new");
  });

  test("a game keeps its connections while its Pod's status has no address", async () => {
    const node = await TestNode.open();
    await node.addGame("match", A);
    const socket = await node.connect(A);
    await node.clock.advance(0);
    await node.publish("match", A, { podIP: undefined, podIPs: [] });
    await node.publish("match", A);
    expect(await node.whoIs(socket)).toBe("match");
  });

  test("an address that two Pods report is not served", async () => {
    const node = await TestNode.open();
    await node.addGame("old", A);
    await node.addGame("new", A);
    const socket = await node.connect(A);
    await node.clock.advance(30_000);
    expect(await node.whoIs(socket)).toBe(503);
    await removePod(node, "old");
    await node.clock.advance(0);
    expect(await node.whoIs(A)).toBe("new");
  });

  test("a terminating Pod is served, but a waiting connection is reset when its address moves to a new Pod", async () => {
    const node = await TestNode.open();
    await node.addGame("old", A);
    await node.client.delete(PODS, "default", "old");
    await node.addGame("new");
    const own = await node.connect(A);
    await node.clock.advance(2000);
    expect(await node.whoIs(own)).toBe("old");
    const doubtful = expect(node.send(await node.connect(A), "POST /shutdown", {})).rejects.toMatchObject({
      code: "ECONNRESET",
    });
    await node.publish("new", A);
    await node.publish("old", A, { phase: "Failed" });
    await doubtful;
    expect([await stateOf(node, "old"), await stateOf(node, "new")]).toEqual(["Scheduled", "Scheduled"]);
  });
});

describe("while the controller has not written the node name", () => {
  async function open(stepMs = 100) {
    const node = await TestNode.open();
    await node.addGame("game", A, { scheduled: false });
    node.requests.length = 0;
    node.stepMs = stepMs;
    return node;
  }

  test("reads succeed, and a watch follows the GameServer before and after it is scheduled", async () => {
    const node = await open();
    expect(await node.whoIs(A)).toBe("game");
    let watched = "";
    (await node.send(A, "GET /watch/gameserver")).on("data", (chunk) => {
      watched += chunk;
    });
    const label = (value: string) =>
      node.client.patch(GAMESERVERS, "default", "game", { type: "merge", patch: { metadata: { labels: { value } } } });
    await node.clock.advance(60_000);
    await label("before");
    await expect.poll(() => watched).toContain('"before"');
    await node.schedule("game");
    await label("after");
    await expect.poll(() => watched).toContain('"after"');
    expect(watched.match(/"Scheduled"/g)).toHaveLength(2);
    expect(node.requests).toEqual(["list", "watch"]);
  });

  test("calls are acknowledged, and written only once the node name is set", async () => {
    const node = await open();
    await node.whoIs(A);
    expect((await node.send(A, "POST /ready", {})).statusCode).toBe(200);
    await node.clock.advance(30_000);
    expect(node.requests).not.toContain("patch");
    await node.schedule("game");
    await node.clock.advance(0);
    expect(await stateOf(node, "game")).toBe("RequestReady");
  });

  test("a read makes no API request if the node name is set soon afterwards", async () => {
    const node = await open(0);
    const read = node.whoIs(await node.connect(A));
    await node.schedule("game");
    expect(await read).toBe("game");
    await node.clock.advance(5000);
    expect(node.requests).toEqual([]);
  });

  test("a read fails if the GameServer does not exist", async () => {
    const node = await open();
    await node.client.patch(GAMESERVERS, "default", "game", { type: "merge", patch: { metadata: { finalizers: [] } } });
    await node.client.delete(GAMESERVERS, "default", "game");
    expect(await node.whoIs(A)).toBe(500);
  });
});

describe("limits", () => {
  test("calls above the rate limit get 429, without affecting health pings or other games", async () => {
    const node = await TestNode.open({ callsPerSecond: 1 });
    await node.addGame("noisy", A);
    await node.addGame("quiet", B);
    for (let call = 0; call < 5; call++) expect(await node.whoIs(A)).toBe("noisy");
    expect([await node.whoIs(A), await node.whoIs(B)]).toEqual([429, "quiet"]);
    expect((await node.send(A, "POST /health", {})).statusCode).toBe(200);
    await node.clock.advance(1000);
    expect(await node.whoIs(A)).toBe("noisy");
  });

  test("a game's connections above maxConnections are closed until it closes an earlier one", async () => {
    const node = await TestNode.open({ maxConnections: 2 });
    await node.addGame("noisy", A);
    await node.addGame("quiet", B);
    const first = await node.connect(A);
    await node.connect(A, "grpc");
    await expect(node.whoIs(A)).rejects.toThrow();
    expect(await node.whoIs(B)).toBe("quiet");
    first.destroy();
    await expect.poll(() => node.whoIs(A)).toBe("noisy");
  });

  test("a game that leaks connections loses idle ones before it reaches a low limit", async () => {
    const node = await TestNode.open({ maxConnections: 4 });
    await node.addGame("game", A);
    await node.whoIs(A);
    for (let leak = 0; leak < 4; leak++) {
      await node.connect(A);
      await node.clock.advance(600_000);
    }
    expect(await node.whoIs(A)).toBe("game");
  });

  test("the 33rd watch is refused, until one ends", async () => {
    const node = await TestNode.open();
    await node.addGame("game", A);
    const watch = () => node.send(A, "GET /watch/gameserver");
    const watches = await Promise.all(Array.from({ length: 32 }, watch));
    expect(new Set(watches.map(({ statusCode }) => statusCode))).toEqual(new Set([200]));
    expect((await watch()).statusCode).toBe(429);
    watches[0]?.destroy();
    await expect.poll(async () => (await watch()).statusCode).toBe(200);
  });
});

test("metrics show games, calls, refusals and how long writes have been failing", async () => {
  const registry = new Registry();
  const node = await TestNode.open({ callsPerSecond: 1, metrics: nodeMetrics(registry) });
  await node.addGame("game", A);
  await node.addGame("with-sidecar", B, { mode: "sidecar" });
  await node.clock.advance(5000);
  node.writesFail = true;
  await node.send(A, "POST /ready", {});
  for (const address of [A, A, A, A, A, B]) await node.whoIs(address);
  await node.clock.advance(90_000);
  expect((await registry.metrics()).split("\n").filter((line) => line.startsWith("stadion"))).toEqual([
    "stadion_node_sdk_games 1",
    "stadion_node_sdk_write_delay_seconds 90",
    'stadion_node_sdk_calls_total{method="Ready"} 1',
    'stadion_node_sdk_calls_total{method="GetGameServer"} 5',
    'stadion_node_sdk_refusals_total{reason="call_limit"} 1',
    'stadion_node_sdk_refusals_total{reason="unknown_caller"} 1',
  ]);
  node.writesFail = false;
  await node.clock.advance(10_000);
  expect(await registry.metrics()).toContain("stadion_node_sdk_write_delay_seconds 0\n");
});

describe("health", () => {
  test("is checked only once the container runs, and fails only when the game stops pinging", async () => {
    const node = await TestNode.open();
    await node.addGame("game", undefined, { health: true });
    await node.clock.advance(300_000);
    await node.publish("game", A);
    for (let ping = 0; ping < 10; ping++) {
      await node.send(A, "POST /health", {});
      await node.clock.advance(4000);
    }
    expect(await stateOf(node, "game")).toBe("Scheduled");
    await node.clock.advance(20_000);
    expect(await stateOf(node, "game")).toBe("Unhealthy");
  });

  test("resumes after a restart: for REST games after three minutes, for gRPC games at their next ping", async () => {
    const node = await TestNode.open();
    await node.addGame("rest", A, { health: true });
    await node.addGame("grpc", B, { health: true });
    await node.send(A, "POST /health", {});
    await text(await node.grpc(B, "Health"));
    await node.stop();
    await node.clock.advance(600_000);
    await node.start();
    await node.clock.advance(180_000);
    expect(await stateOf(node, "rest")).toBe("Scheduled");
    await node.clock.advance(30_000);
    expect([await stateOf(node, "rest"), await stateOf(node, "grpc")]).toEqual(["Unhealthy", "Scheduled"]);
    await text(await node.grpc(B, "Health"));
    await node.clock.advance(25_000);
    expect(await stateOf(node, "grpc")).toBe("Unhealthy");
  });

  test.each([0, 300_000])(
    "resumes in the same way after each time that the forwarder is down for %i ms",
    async (downMs) => {
      const node = await TestNode.open();
      await node.addGame("rest", A, { health: true });
      await node.addGame("grpc", B, { health: true });
      const states = async () => [await stateOf(node, "rest"), await stateOf(node, "grpc")];
      const publish = async (restartCount: number, ready = true): Promise<void> => {
        const state = ready ? { running: {} } : { terminated: { exitCode: 137 } };
        const initContainerStatuses = [
          { name: FORWARDER_NAME, image: "runner", imageID: "", ready, restartCount, state },
        ];
        await node.publish("rest", A, { initContainerStatuses });
        await node.publish("grpc", B, { initContainerStatuses });
      };
      await publish(0);
      for (const restarts of [0, 1]) {
        await node.send(A, "POST /health", {});
        await text(await node.grpc(B, "Health"));
        await node.clock.advance(10_000);
        if (downMs > 0) await publish(restarts, false);
        await node.clock.advance(downMs);
        await publish(restarts + 1);
        await node.clock.advance(170_000);
        expect(await states()).toEqual(["Scheduled", "Scheduled"]);
      }
      await node.clock.advance(40_000);
      expect(await states()).toEqual(["Unhealthy", "Scheduled"]);
      await text(await node.grpc(B, "Health"));
      await publish(2);
      await node.clock.advance(25_000);
      expect(await stateOf(node, "grpc")).toBe("Unhealthy");
    },
  );
});

describe("saved state", () => {
  test.each(["still runs", "is gone"])(
    "acknowledged calls are written once after a restart, when the Pod %s",
    async (pod) => {
      const node = await TestNode.open();
      await node.addGame("game", A);
      node.writesFail = true;
      expect((await node.send(A, "PATCH /v1beta1/counters/kills", { countDiff: "3" })).statusCode).toBe(200);
      expect((await node.send(A, "POST /shutdown", {})).statusCode).toBe(200);
      await node.stop();
      if (pod === "is gone") await removePod(node, "game");
      node.writesFail = false;
      for (let restart = 0; restart < 2; restart++) {
        await node.start();
        await node.stop();
        expect((await node.get("game")).status).toMatchObject({
          state: "Shutdown",
          counters: { kills: { count: 3n } },
        });
      }
    },
  );

  test.each(["running", "stopped"])("is deleted for a game that ends while the server is %s", async (server) => {
    const node = await TestNode.open();
    await node.addGame("game", A);
    await node.whoIs(A);
    const stored = () => readdirSync(join(node.stateDir, "games"));
    expect(stored()).toHaveLength(1);
    if (server === "stopped") await node.stop();
    await removePod(node, "game");
    await node.client.patch(GAMESERVERS, "default", "game", { type: "merge", patch: { metadata: { finalizers: [] } } });
    await node.client.delete(GAMESERVERS, "default", "game");
    if (server === "stopped") await node.start();
    await expect.poll(stored).toEqual([]);
  });

  test("is used by one instance at a time", async () => {
    const node = await TestNode.open();
    await node.addGame("game", A);
    const [stopFirst, info] = [node.stop, vi.fn()];
    const second = node.start({ log: { ...silentLogger, info } });
    await expect.poll(() => info.mock.lastCall).toContain("Waiting for the previous instance to stop");
    await stopFirst();
    await node.during(second, 50);
    expect(await node.whoIs(A)).toBe("game");
  });
});

describe("after SIGTERM", () => {
  async function signalled() {
    const node = await TestNode.open();
    await node.stop();
    const own = await node.addGame("own", C, { mode: "sidecar" });
    await node.start({ podUid: (await node.client.get(PODS, "default", own.metadata.name ?? "")).metadata.uid ?? "" });
    await node.addGame("game", A);
    const stopped = node.signal();
    await node.clock.advance(10_000);
    return { node, stopped };
  }

  test("in a node shutdown, it serves until the last game has exited, and writes its last call", async () => {
    const { node, stopped } = await signalled();
    expect((await node.send(A, "POST /shutdown", {})).statusCode).toBe(200);
    await node.publish("game", A, { phase: "Failed", containerStatuses: [] });
    await node.during(stopped, 50);
    expect(await stateOf(node, "game")).toBe("Shutdown");
  });

  test("it stops when the last game's Pod is removed", async () => {
    const { node, stopped } = await signalled();
    await removePod(node, "game");
    await node.during(stopped, 50);
    await expect(node.connect(A)).rejects.toMatchObject({ code: "ECONNREFUSED" });
  });

  test("it stops although games run once it sees that its Pod is being deleted", async () => {
    const { node, stopped } = await signalled();
    await node.client.delete(PODS, "default", "own");
    await node.during(stopped, 50);
    await expect(node.connect(A)).rejects.toMatchObject({ code: "ECONNREFUSED" });
  });
});

test("a seat that was confirmed during an API outage survives a restart, and the other one expires", async () => {
  const node = await TestNode.open();
  await node.addGame("game", A);
  await node.send(A, "POST /ready", {});
  const server = await node.get("game");
  const ready = { ...server, status: { ...server.status, lists: { players: { capacity: 2n } } } };
  const lists = { players: { addValues: ["ana", "ben"], holdSeconds: 30 } };
  await node.client.update(GAMESERVERS, applyAllocation(ready, { lists }, 0, featureGates()).gameServer);
  await node.clock.advance(29_000);
  node.writesFail = true;
  expect((await node.send(A, "POST /v1beta1/lists/players:addValue", { value: "ana" })).statusCode).toBe(200);
  await node.stop();
  node.writesFail = false;
  await node.start();
  await node.whoIs(A);
  await node.clock.advance(35_000);
  await vi.waitFor(async () => {
    await node.clock.advance(0);
    expect((await node.get("game")).status?.lists?.players?.values).toEqual(["ana"]);
  });
});
