/**
 * The forwarder in front of a scripted SDK server, which can die at an exact moment.
 *
 * @module-tag slow
 */
import { once } from "node:events";
import { request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { canRun } from "../games/runner-pod.ts";
import { Forwarder, framed, useForwarder } from "./forwarder.ts";
import { type Call, hang, pause, refuse, STOPPING, serve, soon, succeed } from "./scripted-server.ts";

const [OK, RESOURCE_EXHAUSTED, UNAVAILABLE] = [0, 8, 14];

describe.runIf(canRun)("the forwarder", () => {
  useForwarder();

  test("holds a call until the SDK server is back, unless its caller has gone", async () => {
    const forwarder = await Forwarder.start();
    const dead = await forwarder.connect();
    dead.write("POST /shutdown HTTP/1.1\r\nHost: localhost\r\n\r\n", () => dead.destroy());
    const canceled = forwarder.grpc("Shutdown", "");
    const held = [forwarder.rest("POST /ready").then(({ status }) => status), forwarder.grpc("Ready", "").status];
    expect((await forwarder.rest("POST /allocate", "{}", { "grpc-timeout": "50m" })).status).toBe(504);
    canceled.stream.destroy();
    await pause();
    const server = await serve(forwarder, "1");
    expect(await Promise.all(held)).toEqual([200, OK]);
    await pause();
    expect(server.names()).toEqual(["Ready", "ready"]);
    forwarder.signal("SIGTERM");
    expect((await forwarder.ended).code).toBe(0);
  });

  test("delivers the last call of a game that does not wait for the response, and then disconnects", async () => {
    const forwarder = await Forwarder.start();
    const server = await serve(forwarder, "1", hang);
    const game = await forwarder.connect();
    game.write("POST /shutdown HTTP/1.1\r\nHost: localhost\r\n\r\n", () => game.destroy());
    await server.received(1);
    await soon(() => expect(server.sockets.map(({ destroyed }) => destroyed)).toEqual([true]));
  });

  test.for(["localhost", "http://localhost:9358"])(
    "delivers a departed game's pipelined calls to %s, in order",
    async (host) => {
      const forwarder = await Forwarder.start();
      const server = await serve(forwarder, "1");
      const game = await forwarder.connect();
      const bodies = Array.from({ length: 50 }, (_, at) => `{\n"value": "Host: ${at}"}`);
      const requests = bodies.map(
        (body) => `PUT /metadata/label HTTP/1.1\r\nHost: ${host}\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
      );
      game.write(requests.join(""), () => game.destroy());
      await soon(() => expect(server.calls.map(({ body }) => body)).toEqual(bodies));
      await soon(() => expect(server.sockets.map(({ destroyed }) => destroyed)).toEqual([true]));
    },
  );

  test("keeps the empty query of an idle runner's report", async () => {
    const forwarder = await Forwarder.start();
    const server = await serve(forwarder, "1");
    const runner = await forwarder.connect();
    runner.write("POST /stadion/runner? HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n");
    await soon(() => expect(server.calls.map(({ name }) => name)).toEqual(["runner?"]));
  });

  test("repeats the reads that a crash has cut, and fails the writes", async () => {
    const forwarder = await Forwarder.start();
    const first = await serve(forwarder, "1", hang);
    const rest = ["GET /gameserver", "POST /ready", "PUT /metadata/label"].map(
      async (route) => (await forwarder.rest(route, undefined, { "idempotency-key": "1" })).status,
    );
    const grpc = ["GetGameServer", "Ready"].map((method) => forwarder.grpc(method, "").status);
    await first.received(5);
    first.kill();
    const second = await serve(forwarder, "1");
    expect(await Promise.all([...rest, ...grpc])).toEqual([200, 503, 503, OK, UNAVAILABLE]);
    expect(second.names()).toEqual(["GetGameServer", "gameserver"]);
  });

  test("keeps the order of calls that a stopping server refused, that waited, and that came later", async () => {
    const forwarder = await Forwarder.start();
    const first = await serve(forwarder, "1", refuse);
    const values = Array.from({ length: 90 }, (_, at) => `${at}`);
    const send = (from: number) =>
      values.slice(from, from + 30).map((value) => forwarder.grpc("SetLabel", value).status);
    const refused = send(0);
    await soon(() => expect(first.calls.length).toBeGreaterThan(1));
    // The forwarder leaves a stopping server, so no call is in flight then.
    await soon(() => {
      expect(first.sockets.every(({ destroyed }) => destroyed)).toBe(true);
      first.kill();
    });
    const held = send(30);
    await pause();
    const second = await serve(forwarder, "1");
    expect(new Set(await Promise.all([...refused, ...held, ...send(60)]))).toEqual(new Set([OK]));
    expect(second.calls.map(({ body }) => body.slice(5))).toEqual(values);
  });

  test("passes on only whole messages of a watch, and none twice", async () => {
    const forwarder = await Forwarder.start();
    const sends = (messages: string[], cut?: number) => (call: Call) =>
      call.response.write(
        Buffer.concat(messages.map((each) => (call.isGrpc ? framed(each) : Buffer.from(`${each}\n`)))).subarray(0, cut),
      );
    const first = await serve(forwarder, "1", sends(["Ready", "Reserved"], -3));
    const grpc = forwarder.grpc("WatchGameServer", "");
    const rest = await forwarder.rest("GET /watch/gameserver");
    await soon(() => expect(grpc.received()).toContain("Ready"));
    first.kill();
    const second = await serve(forwarder, "1", sends(["Ready", "Allocated"]));
    await second.received(2);
    await pause();
    second.kill();
    await serve(forwarder, "2");
    expect([await grpc.status, await rest.text()]).toEqual([OK, "Ready\nAllocated\n"]);
    expect(grpc.received()).toBe(`${framed("Ready")}${framed("Allocated")}`);
  });

  test.each(["gRPC", "REST"])("reopens a %s health stream, and makes up no ping", async (protocol) => {
    const forwarder = await Forwarder.start();
    const ping = protocol === "gRPC" ? `${framed()}` : "{}";
    const rest = () => request(`http://127.0.0.1:${forwarder.httpPort}/health`, { method: "POST" }).on("error", hang);
    const stream = protocol === "gRPC" ? forwarder.grpc("Health").stream : rest();
    let server = await serve(forwarder, "1");
    stream.write(ping);
    await soon(() => expect(server.calls).toMatchObject([{ body: ping, wasPinged: false }]));
    server.kill();
    // The next server does not recognize the Pod at first.
    const confused = await serve(forwarder, "none");
    await soon(() => expect(confused.sockets.length).toBeGreaterThan(1));
    confused.kill();
    server = await serve(forwarder, "1");
    await server.received(1);
    await pause();
    expect(server.calls).toMatchObject([{ body: "", wasPinged: true }]);
    await once(stream.end(ping), "response");
    expect(server.calls).toMatchObject([{ body: ping }]);
  });

  test.each(["2", undefined])("gives no call or stream of run 1 to a server that names run %s", async (run) => {
    const forwarder = await Forwarder.start();
    const first = await serve(forwarder, "1");
    const health = forwarder.grpc("Health");
    await first.received(1);
    first.kill();
    await pause();
    const held = [forwarder.grpc("Shutdown", "").status, forwarder.rest("POST /shutdown").then(({ status }) => status)];
    await sleep(200);
    const second = await serve(forwarder, run);
    expect(await Promise.all([health.status, ...held])).toEqual([UNAVAILABLE, UNAVAILABLE, 503]);
    expect(await forwarder.grpc("Ready", "").status).toBe(OK);
    expect(second.names()).toEqual(["Ready"]);
  });

  test("ends streams and passes on refusals if the server names no run", async () => {
    const forwarder = await Forwarder.start();
    const server = await serve(forwarder, undefined, (call) =>
      call.name === "ready" ? refuse(call) : call.response.write(framed("Ready")),
    );
    const streams = [
      forwarder.grpc("WatchGameServer", ""),
      forwarder.grpc("WatchGameServer", ""),
      forwarder.grpc("Health"),
    ];
    await server.received(3);
    expect(await (await forwarder.rest("POST /ready")).json()).toMatchObject({ message: STOPPING });
    succeed(server.calls.find(({ name }) => name === "WatchGameServer")!);
    await streams[0]?.status;
    server.kill();
    expect(await Promise.all(streams.map(({ status }) => status))).toEqual([OK, UNAVAILABLE, UNAVAILABLE]);
  });

  test("passes a call to a server that no longer knows the Pod, so that it is refused at once", async () => {
    const forwarder = await Forwarder.start();
    for (const [run, status] of [
      ["1", 200],
      ["none", 403],
    ] as const) {
      const server = await serve(forwarder, run, ({ response }) => response.writeHead(status).end());
      expect((await forwarder.rest("GET /gameserver")).status).toBe(status);
      server.kill();
    }
  });

  test("keeps few connections to the server for a game that leaks its own", async () => {
    const forwarder = await Forwarder.start();
    const { sockets } = await serve(forwarder, "1");
    for (let leaked = 0; leaked < 40; leaked++) {
      const game = await forwarder.connect();
      game.write("GET /gameserver HTTP/1.1\r\nHost: localhost\r\n\r\n");
      await once(game, "data");
    }
    await soon(() => expect(sockets.filter(({ destroyed }) => !destroyed).length).toBeLessThanOrEqual(16));
  });

  test("refuses what exceeds its limits, and keeps serving", async () => {
    const forwarder = await Forwarder.start();
    for (let leaked = 0; leaked < 200; leaked++) await forwarder.connect();
    expect(await forwarder.grpc("SetAnnotation", "x".repeat(4 << 20)).status).toBe(RESOURCE_EXHAUSTED);
    expect(await forwarder.grpc("Health", "x".repeat(5000)).status).toBe(RESOURCE_EXHAUSTED);
    const held = [
      ...Array.from({ length: 70 }, () => forwarder.grpc("Ready", "").status),
      ...Array.from({ length: 70 }, async () => (await forwarder.rest("POST /ready")).status),
    ];
    expect([RESOURCE_EXHAUSTED, 429]).toContain(await Promise.race(held));
    const large = "x".repeat(1.3 * 2 ** 20);
    await serve(forwarder, "1", (call) => (call.name === "echo" ? call.response.end(call.body) : succeed(call)));
    expect((await Promise.all(held)).filter((status) => status === OK || status === 200).length).toBeGreaterThanOrEqual(
      128,
    );
    for (let time = 0; time < 3; time++)
      expect(await (await forwarder.rest("POST /echo", large)).text()).toHaveLength(large.length);
  });
});
