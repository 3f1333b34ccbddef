/**
 * Agones' Node.js SDK, the forwarder and the node SDK server as processes.
 *
 * @module-tag slow
 * @module-tag full
 */
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test } from "vitest";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Program } from "#tests/process-harness/program.ts";
import { canRun } from "../games/runner-pod.ts";
import { Forwarder, folder, useForwarder } from "./forwarder.ts";
import { startNodeWithGame } from "./node-with-game.ts";

async function nodeWithGame(spec: Partial<GameServerSpec>) {
  const forwarder = await Forwarder.start();
  const node = await startNodeWithGame(mkdtempSync(join(folder, "node-")), forwarder, spec);
  onTestFinished(() => node[Symbol.asyncDispose]());
  await node.start();
  return { forwarder, ...node };
}

describe.runIf(canRun)("behind the forwarder", () => {
  useForwarder();

  test("a game keeps its streams through a restart and a crash, and is Unhealthy if it hangs in one", async () => {
    const node = await nodeWithGame({
      health: { initialDelaySeconds: 1, periodSeconds: 1, failureThreshold: 1 },
      counters: { kills: { count: 0n, capacity: 1_000_000n } },
    });
    const { forwarder } = node;
    const port = await freePort();
    const env = { PORT: `${port}`, AGONES_SDK_GRPC_PORT: `${forwarder.grpcPort}` };
    await using game = new Program(
      process.execPath,
      [join(import.meta.dirname, "../host/streaming-game.mjs"), "exit"],
      { env },
    );
    await eventually(async () => expect((await node.get()).status?.state).toBe("RequestReady"));

    const results: boolean[] = [];
    let isCounting = true;
    const counting = (async () => {
      while (isCounting) results.push((await forwarder.rest("PATCH /v1beta1/counters/kills", '{"countDiff":1}')).ok);
    })();
    for (const [signal, state] of [
      ["SIGTERM", "Ready"],
      ["SIGKILL", "Allocated"],
    ] as const) {
      await node.stop(signal);
      await node.setState(state);
      await node.start();
      await eventually(async () => expect(await askUdp({ address: "127.0.0.1", port }, "STATE")).toBe(state));
    }
    isCounting = false;
    await counting;

    game.signal("SIGSTOP");
    await node.stop("SIGTERM");
    await node.startHealthChecks();
    await node.start();
    await eventually(async () => expect((await node.get()).status?.state).toBe("Unhealthy"));
    const { status } = await node.get();
    const acknowledged = results.filter(Boolean).length;
    expect(results.length - acknowledged).toBeLessThanOrEqual(2);
    expect(status?.counters?.kills?.count).toBeGreaterThanOrEqual(acknowledged);
    expect(status?.counters?.kills?.count).toBeLessThanOrEqual(results.length);
    expect(game.isRunning).toBe(true);
  });

  test("a game that pings over REST on every frame frees its seats in a restart, and is Unhealthy once it hangs", async () => {
    const { forwarder, ...node } = await nodeWithGame({
      health: { initialDelaySeconds: 1, periodSeconds: 1, failureThreshold: 3 },
      lists: { players: { capacity: 10n, values: [] } },
    });
    const post = async (path: string, body = {}) => {
      const response = await forwarder.rest(`POST ${path}`, JSON.stringify(body));
      await response.text();
      return response.status;
    };
    const calls: Promise<number>[] = [];
    const frames = setInterval(() => calls.push(post("/health")), 16);
    onTestFinished(() => clearInterval(frames));
    await node.startHealthChecks();
    await sleep(5000);
    await node.stop("SIGTERM");
    for (const [call, players] of [
      ["addValue", "abcdefg"],
      ["removeValue", "abcdef"],
    ] as const)
      for (const value of players) {
        calls.push(post(`/v1beta1/lists/players:${call}`, { value }));
        await sleep(100);
      }
    await node.start();
    expect(new Set(await Promise.all(calls))).toEqual(new Set([200]));
    await eventually(async () =>
      expect((await node.get()).status).toMatchObject({ state: "Scheduled", lists: { players: { values: ["g"] } } }),
    );
    clearInterval(frames);
    await eventually(async () => expect((await node.get()).status?.state).toBe("Unhealthy"));
  });

  test("a Ready() that was held undoes no allocation from the outage, but ends an earlier match", async () => {
    const { forwarder, ...node } = await nodeWithGame({ health: { disabled: true } });
    for (const state of ["Allocated", "RequestReady"]) {
      await node.stop("SIGTERM");
      const held = [forwarder.grpc("Ready", "").status, forwarder.rest("POST /ready").then(({ status }) => status)];
      await node.setState("Allocated");
      await node.start();
      expect(await Promise.all(held)).toEqual([0, 200]);
      await node.stop("SIGTERM");
      expect((await node.get()).status?.state).toBe(state);
    }
  });

  test("another container's streams survive a crash in each run, and end with that run", async () => {
    const { forwarder, ...node } = await nodeWithGame({ reuse: { maxMatches: 5 }, health: { disabled: true } });
    for (const run of [1, 2]) {
      const [watch, health] = [forwarder.grpc("WatchGameServer", ""), forwarder.grpc("Health")];
      const webSocket = new WebSocket(`ws://127.0.0.1:${forwarder.httpPort}/watch/gameserver`);
      await Promise.all([once(watch.stream, "data"), once(webSocket, "message")]);
      await Promise.all([node.stop("SIGKILL"), new Promise((resolve) => webSocket.addEventListener("close", resolve))]);
      const allocation = forwarder.grpc("Allocate", "");
      await node.start();
      expect(await allocation.status).toBe(0);
      await eventually(() => expect(watch.received()).toContain("Allocated"));
      await eventually(async () =>
        expect(await (await forwarder.rest(`POST /stadion/runner?run=${run}&exitCode=0`)).text()).toBe("start"),
      );
      expect([await watch.status, await health.status]).toEqual([0, 14]);
      expect(watch.received().split("Allocated").at(-1)).not.toContain("Scheduled");
    }
  });
});
