/**
 * A game that opens a connection for each REST call, and does not wait for the responses.
 *
 * @module-tag slow
 * @module-tag full
 */
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test } from "vitest";
import { canRun } from "../games/runner-pod.ts";
import { Forwarder, useForwarder } from "./forwarder.ts";
import { type Call, hang, pause, refuse, serve, soon, succeed } from "./scripted-server.ts";

interface Sent {
  readonly socket: Socket;
  /** 0 if the connection closes without a response. */
  readonly status: Promise<number>;
}

/** Resolves when the text is with the forwarder's kernel. */
async function sendText(forwarder: Forwarder, text: string, connection?: Socket): Promise<Sent> {
  const socket = connection ?? (await forwarder.connect());
  const status = new Promise<number>((resolve) =>
    socket.once("close", () => resolve(0)).once("data", (data) => resolve(Number(`${data}`.split(" ")[1]))),
  );
  await new Promise((resolve) => socket.write(text, resolve));
  return { socket, status };
}

const head = (route: string, framing: string) =>
  `${route} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n${framing}\r\n\r\n`;
const send = (forwarder: Forwarder, route: string, body = "") =>
  sendText(forwarder, head(route, `Content-Length: ${body.length}`) + body);
const write = (forwarder: Forwarder, value: string) => send(forwarder, "PUT /metadata/label", value);
const ping = async (forwarder: Forwarder, body = "{}") => (await send(forwarder, "POST /health", body)).status;

async function inTurn<T>(values: readonly T[], each: (value: T, at: number) => Promise<Sent>): Promise<Sent[]> {
  const sent: Sent[] = [];
  for (const [at, value] of values.entries()) sent.push(await each(value, at));
  return sent;
}

const numbers = (length: number) => Array.from({ length }, (_, at) => `${at}`);
const statuses = async (sent: readonly Sent[]) => new Set(await Promise.all(sent.map(({ status }) => status)));
const labels = (calls: readonly Call[]) => calls.filter(({ name }) => name === "label").map(({ body }) => body);
const ALL_OK = new Set([200]);

/** The forwarder learns the run from a server that then dies. */
async function startInOutage(): Promise<Forwarder> {
  const forwarder = await Forwarder.start();
  const server = await serve(forwarder, "1");
  await (await send(forwarder, "GET /gameserver")).status;
  server.kill();
  await pause();
  return forwarder;
}

describe.runIf(canRun)("the forwarder", () => {
  useForwarder();

  describe("with held writes", () => {
    test("keeps their order, with new ones last, in each outage", async () => {
      const forwarder = await startInOutage();
      const values = numbers(30);
      for (let outage = 0; outage < 2; outage++) {
        const held = await inTurn(values.slice(0, 20), (value) => sleep(15).then(() => write(forwarder, value)));
        const server = await serve(forwarder, "1");
        const later = await inTurn(values.slice(20), (value) => write(forwarder, value));
        expect(await statuses([...held, ...later])).toEqual(ALL_OK);
        expect(labels(server.calls)).toEqual(values);
        server.kill();
      }
    });

    test("keeps the place of a write that a stopping server refuses late", async () => {
      const forwarder = await Forwarder.start();
      const first = await serve(forwarder, "1", hang);
      const sent = await inTurn(["join", "leave"], (value) => write(forwarder, value));
      await first.received(2);
      first.refuseConnections();
      for (const call of first.calls.toReversed()) await pause().then(() => refuse(call));
      await soon(() => expect(first.sockets.every(({ destroyed }) => destroyed)).toBe(true));
      const second = await serve(forwarder, "1");
      expect(await statuses(sent)).toEqual(ALL_OK);
      expect(labels(second.calls)).toEqual(["join", "leave"]);
    });

    test("keeps the order of those that arrive while it is paused, as at its CPU limit", async () => {
      const forwarder = await startInOutage();
      const values = numbers(30).slice(10);
      // Every other one completes a request that began earlier, on a connection that the forwarder has accepted.
      const open = await inTurn(numbers(10), () =>
        sendText(forwarder, head("PUT /metadata/label", "Content-Length: 2")),
      );
      await pause();
      forwarder.signal("SIGSTOP");
      const held = await inTurn(values, (value, at) =>
        at % 2 ? sendText(forwarder, value, open.pop()?.socket) : write(forwarder, value),
      );
      forwarder.signal("SIGCONT");
      await sleep(200);
      const server = await serve(forwarder, "1");
      expect(await statuses(held)).toEqual(ALL_OK);
      expect(labels(server.calls)).toEqual(values);
    });

    test("waits for no incomplete write, no runner's report, and only briefly for a response", async () => {
      const forwarder = await startInOutage();
      const incomplete = await sendText(forwarder, `${head("PUT /metadata/label", "Content-Length: 4")}la`);
      await send(forwarder, "POST /stadion/runner?run=1");
      await write(forwarder, "slow");
      const next = await write(forwarder, "next");
      await pause();
      const server = await serve(forwarder, "1", (call) => ["next", "last"].includes(call.body) && succeed(call));
      expect(await next.status).toBe(200);
      incomplete.socket.write("st");
      expect(await incomplete.status).toBe(200);
      expect(labels(server.calls)).toEqual(["slow", "next", "last"]);
    });

    test("lets pings, reads, streams and reports pass", async () => {
      const forwarder = await startInOutage();
      await inTurn(numbers(60), (value) => write(forwarder, value));
      const routes = ["GET /gameserver", "GET /watch/gameserver", "POST /stadion/runner?run=1"];
      const others = await inTurn(routes, (route) => send(forwarder, route));
      const pinged = ping(forwarder);
      const server = await serve(forwarder, "1", ({ name, response }) => name === "label" || response.end("{}\n"));
      expect([await pinged, await statuses(others)]).toEqual([200, ALL_OK]);
      expect(labels(server.calls).length).toBeLessThan(60);
    });

    test("drops those whose callers have left, and frees their places", async () => {
      const forwarder = await startInOutage();
      const first = await write(forwarder, "first");
      for (let round = 0; round < 2; round++) {
        for (const { socket } of await inTurn(numbers(80), (value) => write(forwarder, value))) socket.destroy();
        await sleep(1000);
      }
      const last = await write(forwarder, "last");
      const server = await serve(forwarder, "1");
      expect(await statuses([first, last])).toEqual(ALL_OK);
      expect(labels(server.calls)).toEqual(["first", "last"]);
    });

    test("delivers the last call of a game that exits once the server is back, and says that it has waited", async () => {
      const forwarder = await startInOutage();
      await inTurn(numbers(4), (value) => write(forwarder, value));
      await pause();
      const server = await serve(forwarder, "1", hang);
      await soon(() => expect(server.calls).not.toEqual([]));
      (await send(forwarder, "POST /shutdown")).socket.destroy();
      await server.received(5);
      expect(server.calls[4]).toMatchObject({ name: "shutdown", wasHeld: true });
    });

    test("finds room for them among the polls of a long outage", async () => {
      const forwarder = await startInOutage();
      const polls = await inTurn(numbers(300), () => sleep(2).then(() => send(forwarder, "GET /gameserver")));
      const held = await inTurn(numbers(60), (value) => write(forwarder, value));
      const server = await serve(forwarder, "1");
      expect(await statuses(held)).toEqual(ALL_OK);
      expect(labels(server.calls)).toEqual(numbers(60));
      expect(await statuses(polls)).toEqual(new Set([200, 503]));
      expect(await statuses(polls.slice(-20))).toEqual(ALL_OK);
    });
  });

  test("lets no write wait for another's response while the server is up", async () => {
    const forwarder = await Forwarder.start();
    const server = await serve(forwarder, "1", hang);
    await inTurn(numbers(40), (value) => write(forwarder, value));
    await server.received(40);
    expect(server.calls.some(({ wasHeld }) => wasHeld)).toBe(false);
  });

  test("shares a connection among reads, and gives the next run's first read a new one", async () => {
    const forwarder = await Forwarder.start();
    const read = async () => (await send(forwarder, "GET /gameserver")).status;
    const first = await serve(forwarder, "1");
    for (let time = 0; time < 10; time++) expect(await read()).toBe(200);
    expect(first.sockets.length).toBeLessThanOrEqual(2);
    // Its connections stay open, and it refuses their calls.
    first.refuseConnections();
    first.handle = refuse;
    await serve(forwarder, "2");
    expect(await read()).toBe(200);
  });

  describe("with frequent pings", () => {
    test.for([
      ["a length", `${head("POST /health", "Content-Length: 2")}{}`],
      ["chunks", `${head("POST /health", "Transfer-Encoding: chunked")}2\r\n{}\r\n0\r\n\r\n`],
    ] as const)("merges those with %s, in each outage too, and sends none once the game hangs", async ([, text]) => {
      const forwarder = await startInOutage();
      for (let outage = 0; outage < 2; outage++) {
        const held = await inTurn(numbers(200), () => sendText(forwarder, text));
        const joined = await write(forwarder, "join");
        const server = await serve(forwarder, "1");
        expect(await statuses([...held, joined])).toEqual(ALL_OK);
        await sleep(1000);
        const { length } = server.calls;
        expect(server.names()).toContain("health");
        expect(length).toBeLessThan(20);
        await sleep(600);
        expect(server.calls).toHaveLength(length);
        server.kill();
      }
    });

    test.each(["1", undefined])(
      "follows a merged ping with a real one in run %s, even if the first hangs",
      async (run) => {
        const forwarder = await Forwarder.start();
        const server = await serve(forwarder, run, hang);
        const first = await send(forwarder, "POST /health", "{}");
        await server.received(1);
        first.socket.destroy();
        server.handle = succeed;
        for (let time = 0; time < 3; time++) {
          const before = server.calls.length;
          expect(await ping(forwarder)).toBe(200);
          await soon(() => expect(server.calls.length).toBeGreaterThan(before));
        }
      },
    );

    test("passes on the response of a server that needs over a second", async () => {
      const forwarder = await Forwarder.start();
      const server = await serve(forwarder, "1", (call) => void setTimeout(() => succeed(call), 1200));
      expect((await forwarder.rest("POST /health", "{}")).status).toBe(200);
      expect(server.calls.length).toBeLessThanOrEqual(3);
    });

    test("gives a merged ping to no later run", async () => {
      const forwarder = await startInOutage();
      const [first, merged] = await inTurn(numbers(2), () => pause().then(() => send(forwarder, "POST /health", "{}")));
      expect(await merged?.status).toBe(200);
      const server = await serve(forwarder, "2");
      expect(await first?.status).toBe(503);
      await sleep(600);
      expect(server.calls).toEqual([]);
      expect(await ping(forwarder)).toBe(200);
      await server.received(1);
    });

    test("repeats a refusal for as long as it lasts, and leaves invalid pings to the server", async () => {
      const forwarder = await Forwarder.start();
      const server = await serve(forwarder, "1", ({ response }) => response.writeHead(403).end("{}"));
      for (let time = 0; time < 10; time++) expect(await ping(forwarder)).toBe(403);
      server.handle = (call) => (call.body === "{}" ? succeed(call) : call.response.writeHead(400).end());
      await soon(async () => expect(await ping(forwarder)).toBe(200));
      for (const body of ["", "5", "{"])
        expect([await ping(forwarder, body), await ping(forwarder)]).toEqual([400, 200]);
    });
  });

  test("fails held calls and merged pings after 30 seconds, and then recovers", { tags: "full" }, async () => {
    const forwarder = await startInOutage();
    const held = await inTurn(["POST /health", "POST /ready", "POST /allocate"], (route) =>
      pause().then(() => send(forwarder, route, "{}")),
    );
    const timer = setInterval(() => ping(forwarder), 100);
    onTestFinished(() => clearInterval(timer));
    expect(await statuses(held)).toEqual(new Set([503]));
    expect(await ping(forwarder)).toBe(503);
    const server = await serve(forwarder, "1");
    await soon(async () => expect(await ping(forwarder)).toBe(200));
    clearInterval(timer);
    expect(await (await write(forwarder, "next")).status).toBe(200);
    expect(new Set(server.names())).toEqual(new Set(["health", "label"]));
  });
});
