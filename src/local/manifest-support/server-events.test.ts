import { createSocket } from "node:dgram";
import { once } from "node:events";
import { describe, expect, onTestFinished, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { createServerWarnings, type ServerEventsOptions } from "./server-events.ts";

async function listen(port = 0) {
  const socket = createSocket("udp4").bind(port, "127.0.0.1");
  onTestFinished(() => socket[Symbol.asyncDispose]());
  await once(socket, "listening");
  return socket;
}

/** A server that has just become Ready, and whose game listens. */
async function setUp() {
  const socket = await listen();
  const { port } = socket.address();
  const ready = serverOf("a");
  let server: GameServer = { ...ready, spec: { ...ready.spec, ports: [{ hostPort: port }] } };
  const [clock, stop, reasons] = [new FakeClock(), new AbortController(), [] as string[]];
  const gameServers = {
    lister: { get: () => server },
    addHandler: (handler: InformerHandler<GameServer>) => handler.add?.(server),
  };
  void createServerWarnings({
    informers: { gameServers, nodes: { lister: { list: () => [] } } },
    recorder: { event: (_server: unknown, _type: string, reason: string) => reasons.push(reason) },
    clock,
  } as unknown as ServerEventsOptions).run(stop.signal);
  onTestFinished(() => stop.abort());
  return {
    socket,
    port,
    warnings: () => reasons.filter((reason) => reason === "PortNotListening").length,
    shutDown: () => {
      server = { ...server, status: { ...server.status, state: "Shutdown" } };
    },
    async wait(seconds: number) {
      for (let second = 0; second < seconds; second++) {
        await clock.advance(1000);
        await expect.poll(() => clock.pending, { interval: 1 }).toBe(1);
      }
    },
  };
}

describe.runIf(process.platform === "linux")("the warning about a closed port", () => {
  test("is recorded once, within three seconds", async () => {
    const { socket, wait, warnings } = await setUp();
    socket.close();
    await wait(3);
    expect(warnings()).toBe(1);
    await wait(10);
    expect(warnings()).toBe(1);
  });

  test("spares a game that opens its port just after Ready", async () => {
    const { socket, port, wait, warnings } = await setUp();
    socket.close();
    await wait(1);
    await listen(port);
    await wait(5);
    expect(warnings()).toBe(0);
  });

  test.each([0, 1, 2, 3])("spares a game that exits after %i s, before its status says so", async (seconds) => {
    const { socket, wait, shutDown, warnings } = await setUp();
    await wait(seconds);
    socket.close();
    await wait(2);
    shutDown();
    await wait(5);
    expect(warnings()).toBe(0);
  });
});
