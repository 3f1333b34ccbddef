/**
 * Every listener drops a peer at every stage of silence, and keeps those that have a reason to be silent.
 * @module-tag slow
 */
import { once } from "node:events";
import { type ClientHttp2Session, connect } from "node:http2";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { ApiHandler, WatchFrame } from "#api/meta/exchange.ts";
import { frame } from "#net/grpc/grpc-frame.ts";
import { MAX_HEADERS } from "#net/http/http2-sessions.ts";
import type { Clock } from "#runtime/clock.ts";
import { aborted } from "#runtime/runnable.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { HeldAllocator } from "#tests/process-harness/allocator-fixtures.ts";
import { resultOf, startCall } from "#tests/process-harness/raw-grpc.ts";
import * as open from "./listeners.ts";
import {
  DATA,
  deliver,
  END_HEADERS,
  END_STREAM,
  GOAWAY,
  HEADERS,
  headerBlock,
  http2Frame,
  PING,
  PREFACE,
  pass,
  RawPeer,
  RST_STREAM,
  type Target,
} from "./raw-peer.ts";

const [GRPC, JSON_TYPE] = ["application/grpc", "application/json"];
const [ALLOCATE, REST] = ["/allocation.AllocationService/Allocate", "/gameserverallocation"];
const [BATCHES, SDK] = ["/allocation.Processor/StreamBatches", "/agones.dev.sdk.SDK"];
const EMPTY_MESSAGE = frame(Buffer.alloc(0));
/** Announces 255 bytes. */
const HALF_A_MESSAGE = Buffer.from([0, 0, 0, 0, 255, 0]);

interface Row {
  readonly open: (clock: Clock) => Promise<Target>;
  /** Paths that take a POST, for each protocol that the listener serves. */
  readonly http1?: string;
  readonly http2?: string;
  readonly grpc?: string;
  /** In seconds. */
  readonly idle: number;
  readonly firstRequest?: number;
}

const allocator = { http1: REST, http2: REST, grpc: ALLOCATE, idle: 620 };
const brief = { http1: "/", idle: 5 };
const [sdkGrpc, sdkRest] = [
  { grpc: `${SDK}/GetGameServer`, idle: 120 },
  { http1: "/ready", idle: 120 },
];

const LISTENERS: Readonly<Record<string, Row>> = {
  allocator: { open: open.allocator, ...allocator },
  "allocator with TLS": { open: (clock) => open.allocator(clock, true), ...allocator, firstRequest: 300 },
  processor: { open: open.processor, http1: "/", grpc: "/grpc.health.v1.Health/Check", idle: 620 },
  extensions: { open: open.extensions, http1: "/", http2: "/", idle: 120 },
  "local API port": { open: (clock) => open.localApi(clock, "port"), http1: "/", idle: 120 },
  "local API socket": { open: (clock) => open.localApi(clock, "socket"), http1: "/", idle: 120 },
  "node agent": { open: open.nodeAgent, ...brief },
  "local metrics": { open: open.localMetrics, ...brief },
  health: { open: open.health, ...brief },
  ping: { open: open.ping, ...brief },
  dashboard: { open: open.dashboard, ...brief },
};
const SDK_LISTENERS: Readonly<Record<string, Row>> = {
  "SDK server, gRPC": { open: (clock) => open.sdkServer(clock, "grpc"), ...sdkGrpc },
  "SDK server, REST": { open: (clock) => open.sdkServer(clock, "http"), ...sdkRest },
  "node SDK server, gRPC": { open: (clock) => open.nodeSdkServer(clock, "grpc"), ...sdkGrpc },
  "node SDK server, REST": { open: (clock) => open.nodeSdkServer(clock, "http"), ...sdkRest },
};

const head = (line: string, ...headers: string[]): string =>
  [`${line} HTTP/1.1`, "host: localhost", "authorization: Bearer token", ...headers, "\r\n"].join("\r\n");
const post = (path: string, length: number) =>
  head(`POST ${path}`, `content-type: ${JSON_TYPE}`, `content-length: ${length}`);
const begin = (path: string, type: string) =>
  Buffer.concat([PREFACE, http2Frame(HEADERS, END_HEADERS, 1, headerBlock(path, type))]);

interface Silence {
  readonly name: string;
  readonly seconds: number;
  /** Called after each step. Returns whether the listener has given up. */
  readonly isOver: () => boolean;
}

/** Opens one connection for each stage of silence that the listener's protocols have. */
async function silences({ http1, http2, grpc, idle, firstRequest = 10 }: Row, target: Target): Promise<Silence[]> {
  const all: Silence[] = [];
  const closes = (name: string, seconds: number, peer: RawPeer, trickle?: string) =>
    all.push({ name, seconds, isOver: () => (trickle ? peer.send(trickle) : peer).hasEnded });
  closes("nothing", 10, await RawPeer.open(target));
  if (target.ca) closes("trickled handshake", 10, (await RawPeer.open(target)).send("\x16\x03\x01\x02\x00"), "\x01");
  if (http1) {
    const dial = () => RawPeer.open(target, "http/1.1");
    const afterRequest = async () => {
      const peer = (await dial()).send(post(http1, 2), "{}");
      await once(peer.socket, "data");
      return peer;
    };
    closes("HTTP/1.1: no request", firstRequest, await dial());
    closes("HTTP/1.1: half the headers", 10, (await dial()).send("POST / HTTP/1.1\r\nhost: a"));
    closes("HTTP/1.1: trickled headers", 10, (await dial()).send("POST / HTTP/1.1\r\nhost: a"), "a");
    closes("HTTP/1.1: half a body", 30, (await dial()).send(post(http1, 999), "{"));
    closes("HTTP/1.1: trickled body", 30, (await dial()).send(post(http1, 999), "{"), " ");
    closes("HTTP/1.1: idle", idle, await afterRequest());
    closes("HTTP/1.1: half a second request", 10, (await afterRequest()).send("POST / HT"));
  }
  for (const [label, path, type, body] of [
    ["HTTP/2", http2, JSON_TYPE, Buffer.from("{}")],
    ["gRPC", grpc, GRPC, EMPTY_MESSAGE],
  ] as const) {
    if (!path) continue;
    const dial = () => RawPeer.open(target, "h2");
    closes(`${label}: half the preface`, 10, (await dial()).send(PREFACE.subarray(0, 10)));
    closes(
      `${label}: half the headers`,
      10,
      (await dial()).send(PREFACE, http2Frame(HEADERS, 0, 1, headerBlock(path, type))),
    );
    for (const trickle of [[], [http2Frame(DATA, 0, 1, Buffer.from(" "))]]) {
      const peer = (await dial()).send(begin(path, type), http2Frame(DATA, 0, 1, HALF_A_MESSAGE));
      const name = `${label}: ${trickle.length > 0 ? "trickled" : "half a"} body`;
      all.push({ name, seconds: 30, isOver: () => peer.send(...trickle).hasFrame(RST_STREAM) });
    }
    const unused = (await dial()).send(PREFACE);
    const used = (await dial()).send(begin(path, type), http2Frame(DATA, END_STREAM, 1, body));
    const ping = http2Frame(PING, 0, 0, Buffer.alloc(8));
    for (const [name, peer] of Object.entries({ "no request": unused, idle: used })) {
      all.push({
        name: `${label}: ${name}, until GOAWAY`,
        seconds: idle,
        isOver: () => peer.send(ping).hasFrame(GOAWAY),
      });
      // Only a write shows that the listener has released the socket.
      all.push({
        name: `${label}: ${name}, ignoring GOAWAY`,
        seconds: idle + 10,
        isOver: () => peer.send(ping).socket.destroyed,
      });
    }
  }
  return all;
}

async function expectLimits(clock: FakeClock, all: readonly Silence[]): Promise<void> {
  const ended = new Map<string, number>();
  await pass(clock, Math.max(...all.map(({ seconds }) => seconds)) + 15, (passed) => {
    for (const { name, isOver } of all) if (!ended.has(name) && isOver()) ended.set(name, passed);
  });
  const results = all.map(({ name, seconds }) => ({
    name,
    seconds,
    after: ended.get(name) ?? Number.POSITIVE_INFINITY,
  }));
  expect(results.filter(({ seconds, after }) => after < seconds || after > seconds + 15)).toEqual([]);
}

async function session({ address }: Target): Promise<ClientHttp2Session> {
  const client = connect(`http://127.0.0.1:${address}`);
  onTestFinished(() => client.destroy());
  await once(client, "remoteSettings");
  return client;
}

test.each(Object.entries(LISTENERS))("%s drops a peer at each stage of silence", async (_, row) => {
  const clock = new FakeClock();
  await expectLimits(clock, await silences(row, await row.open(clock)));
});

describe.each(Object.entries(SDK_LISTENERS))("%s", (_, row) => {
  test("waits for hours for a game that is idle, or paused at any stage", async () => {
    const clock = new FakeClock();
    const all = await silences(row, await row.open(clock));
    await deliver();
    await clock.advance(3 * 3_600_000);
    await deliver();
    expect(all.filter(({ isOver }) => isOver()).map(({ name }) => name)).toEqual([]);
  });

  test("drops the silent connections of a game that leaks them, but not its health streams and watches", async () => {
    const clock = new FakeClock();
    const target = await row.open(clock);
    const upgrade = [
      "connection: upgrade",
      "upgrade: websocket",
      "sec-websocket-version: 13",
      `sec-websocket-key: ${btoa("0123456789abcdef")}`,
    ];
    const requests = row.grpc
      ? [
          [begin(`${SDK}/Health`, GRPC), http2Frame(DATA, 0, 1, EMPTY_MESSAGE)],
          [begin(`${SDK}/WatchGameServer`, GRPC), http2Frame(DATA, END_STREAM, 1, EMPTY_MESSAGE)],
        ]
      : [
          [head("POST /health", "transfer-encoding: chunked"), "2\r\n{}\r\n"],
          [head("GET /watch/gameserver")],
          [head("GET /watch/gameserver", ...upgrade)],
        ];
    const streams: RawPeer[] = [];
    for (let round = 0; round < 9; round++)
      for (const request of requests) streams.push((await RawPeer.open(target)).send(...request));
    await expectLimits(clock, await silences(row, target));
    await pass(clock, 600);
    expect(streams.filter((peer) => peer.hasEnded || (row.grpc && peer.hasFrame(RST_STREAM)))).toHaveLength(0);
  });
});

test("a node SDK server with a low connection limit closes leaked connections before it is reached", async () => {
  const clock = new FakeClock();
  const target = await open.nodeSdkServer(clock, "http", 8);
  const leaked = await Promise.all([1, 2, 3].map(() => RawPeer.open(target)));
  await expectLimits(clock, [{ name: "unused", seconds: 10, isOver: () => leaked.every((peer) => peer.hasEnded) }]);
});

test.each(["h2", "http/1.1"] as const)("%s: a request whose body timed out is not handled", async (protocol) => {
  const clock = new FakeClock();
  const handler = vi.fn<ApiHandler>();
  const peer = await RawPeer.open(await open.extensions(clock, handler), protocol);
  if (protocol === "h2") peer.send(begin("/", JSON_TYPE), http2Frame(DATA, 0, 1, Buffer.from("{}")));
  else peer.send(post("/", 9), "{}");
  await pass(clock, 40);
  if (protocol === "h2") expect(peer.hasFrame(RST_STREAM)).toBe(true);
  else expect(peer.received.toString()).toMatch(/^HTTP\/1.1 408 .*timed out reading the request/s);
  expect(handler).not.toHaveBeenCalled();
});

test("an HTTP/2 request with too many headers is not taken for an unfinished one", async () => {
  const clock = new FakeClock();
  const peer = await RawPeer.open(await open.extensions(clock), "h2");
  peer.socket.on("data", (chunk: Buffer) => {
    if (chunk[3] === PING) peer.send(http2Frame(PING, 1, 0, chunk.subarray(9, 17)));
  });
  const headers = Buffer.concat([headerBlock("/", JSON_TYPE), Buffer.from("\0\x01a\x01b".repeat(MAX_HEADERS + 1))]);
  peer.send(PREFACE, http2Frame(HEADERS, END_HEADERS, 1, headers));
  await pass(clock, 60);
  expect([peer.hasFrame(RST_STREAM), peer.hasEnded]).toEqual([true, false]);
});

describe("a peer that does not read", () => {
  const chunk = Buffer.alloc(1024 * 1024);
  /** Yields without end, and notes when its reader has gone. */
  function endless<T>(item: T): { items: AsyncIterable<T>; isOver: () => boolean } {
    let isOver = false;
    async function* generate(): AsyncGenerator<T> {
      try {
        for (;;) yield item;
      } finally {
        isOver = true;
      }
    }
    return { items: generate(), isOver: () => isOver };
  }
  const stopReading = async (target: Target, line: string) => {
    const peer = (await RawPeer.open(target, "http/1.1")).send(head(line));
    await once(peer.socket, "data");
    return peer.socket.pause();
  };

  test.each(["port", "socket"] as const)("loses its watch on the local API's %s", async (on) => {
    const clock = new FakeClock();
    const { items: events, isOver } = endless([{ parts: () => [chunk] } as unknown as WatchFrame]);
    await stopReading(await open.localApi(clock, on, async () => ({ type: "watch", status: 200, events })), "GET /");
    await expectLimits(clock, [{ name: "watch", seconds: 120, isOver }]);
  });

  test("loses its HTTP/2 response, and then its connection", async () => {
    const clock = new FakeClock();
    const target = await open.extensions(clock, async () => ({
      type: "bytes",
      status: 200,
      contentType: "a/b",
      body: chunk,
    }));
    const peer = (await RawPeer.open(target, "h2")).send(begin("/", JSON_TYPE), http2Frame(DATA, END_STREAM, 1));
    await expectLimits(clock, [
      { name: "response", seconds: 120, isOver: () => peer.hasFrame(RST_STREAM) },
      { name: "connection", seconds: 250, isOver: () => peer.hasEnded },
    ]);
  });

  test("keeps its log streams", async () => {
    const clock = new FakeClock();
    const [api, agent] = [endless(chunk), endless({ bytes: chunk, next: "" })];
    const handler: ApiHandler = async () => ({
      type: "bytes",
      status: 200,
      contentType: "text/plain",
      body: api.items,
    });
    await stopReading(await open.localApi(clock, "port", handler), "GET /");
    await stopReading(await open.nodeAgent(clock, { openLog: async () => agent.items }), "GET /logs");
    await pass(clock, 600);
    expect([api.isOver(), agent.isOver()]).toEqual([false, false]);
  });
});

describe("a long silence is allowed", () => {
  test("in a watch", async () => {
    const clock = new FakeClock();
    const target = await open.localApi(clock, "port", async ({ signal }) => {
      async function* events(): AsyncGenerator<WatchFrame[]> {
        await aborted(signal);
        yield [];
      }
      return { type: "watch", status: 200, events: events() };
    });
    const peer = (await RawPeer.open(target, "http/1.1")).send(head("GET /"));
    await pass(clock, 600);
    expect(peer.received.toString()).toContain("200 OK");
    expect(peer.hasEnded).toBe(false);
  });

  test("while an allocation waits", async () => {
    const [clock, held] = [new FakeClock(), new HeldAllocator()];
    const port = Number((await open.allocator(clock, false, held.allocate)).address);
    using client = new GrpcClient(port);
    const results = Promise.all([client.allocate(), postAllocation(port, {}).then(({ body }) => body)]);
    await held.call(1);
    await pass(clock, 60);
    for (const call of held.calls) call.succeed("a");
    expect(await results).toMatchObject([{ gameServerName: "a" }, { gameServerName: "a" }]);
  });

  test("between the messages of the processor's stream, but not inside one", async () => {
    const clock = new FakeClock();
    const client = await session(await open.processor(clock));
    const [quiet, stuck, busy] = [startCall(client, BATCHES), startCall(client, BATCHES), startCall(client, BATCHES)];
    const results = Promise.all([resultOf(quiet), resultOf(busy)]);
    quiet.write(EMPTY_MESSAGE);
    stuck.resume().write(HALF_A_MESSAGE);
    // Every check finds this stream in the middle of a message, but never of the same one.
    const [start, rest] = [EMPTY_MESSAGE.subarray(0, 2), EMPTY_MESSAGE.subarray(2)];
    busy.write(start);
    await pass(clock, 600, (passed) => {
      busy.write(Buffer.concat([rest, start]));
      if (passed === 25 || passed === 40) expect(stuck.closed).toBe(passed === 40);
    });
    quiet.end();
    busy.end(rest);
    expect(await results).toMatchObject([{ code: 0 }, { code: 0 }]);
  });
});
