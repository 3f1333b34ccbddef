/** @module-tag extra */
import { once } from "node:events";
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type OutgoingHttpHeaders,
} from "node:http2";
import { connect as connectSocket } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { cancelCalls, headersOf, resultOf, startCall } from "#tests/process-harness/raw-grpc.ts";
import { frame } from "./grpc-frame.ts";
import { bindService, boundMethods, type ServiceHandlers } from "./handlers.ts";
import { GrpcListeners } from "./service.ts";

type Handlers = ServiceHandlers<typeof SDK>;

const EMPTY = Buffer.alloc(5);

async function serve(handlers: Partial<Handlers>): Promise<{ clock: FakeClock; session: ClientHttp2Session }> {
  const clock = new FakeClock();
  const methods = boundMethods(undefined, bindService(SDK, handlers as Handlers));
  const listener = await new GrpcListeners([SDK], clock).open({ host: "127.0.0.1", port: 0, methods });
  const session = connect(`http://127.0.0.1:${listener.port}`);
  onTestFinished(async () => {
    session.destroy();
    await listener.close();
  });
  await once(session, "connect");
  return { clock, session };
}

const request = (session: ClientHttp2Session, name: string, headers: OutgoingHttpHeaders = {}): ClientHttp2Stream =>
  startCall(session, `/agones.dev.sdk.SDK/${name}`, headers);

const statusOf = async (stream: ClientHttp2Stream): Promise<string | undefined> =>
  (await headersOf(stream))["grpc-status"] as string | undefined;

it("returns 405 or 415 for a non-gRPC request, and Unimplemented for an unknown method", { tags: "main" }, async () => {
  const { session } = await serve({});
  const send = (name: string, headers: OutgoingHttpHeaders) => headersOf(request(session, name, headers).end());
  expect(await send("Ready", { ":method": "GET" })).toMatchObject({ ":status": 405 });
  expect(await send("Ready", { "content-type": "application/json" })).toMatchObject({ ":status": 415 });
  expect(await send("Dance", {})).toMatchObject({
    ":status": 200,
    "grpc-status": "12",
    "grpc-message": "The server does not implement the method /agones.dev.sdk.SDK/Dance",
  });
});

it("accepts exactly one well-formed message in a unary call", { tags: "main" }, async () => {
  const { session } = await serve({ ready: () => ({}) });
  const ready = (bytes: Buffer) => statusOf(request(session, "Ready").end(bytes));
  expect(await ready(EMPTY)).toBe("0");
  expect(await ready(Buffer.alloc(0))).toBe("12");
  expect(await ready(Buffer.concat([EMPTY, EMPTY]))).toBe("12");
  expect(await ready(Buffer.from([0, 0, 0, 0, 1, 0xff]))).toBe("13");
  expect(await ready(Buffer.from([0, 0xff, 0xff, 0xff, 0xff]))).toBe("8");
});

it("ends a call at its deadline and aborts the handler with DeadlineExceeded", { tags: "main" }, async () => {
  const reasons: unknown[] = [];
  const late = Promise.withResolvers<void>();
  const { clock, session } = await serve({
    ready: (_request, { signal }) =>
      new Promise((_resolve, reject) => {
        signal.addEventListener("abort", () => {
          reasons.push(signal.reason);
          reject(signal.reason);
        });
      }),
    allocate: () => ({}),
    shutdown: async (_request, context) => {
      await late.promise;
      reasons.push(context.signal.reason);
      return {};
    },
  });
  const call = request(session, "Ready", { "grpc-timeout": "2S" }).end(EMPTY);
  const status = statusOf(call);
  expect(await statusOf(request(session, "Allocate", { "grpc-timeout": "2S" }).end(EMPTY))).toBe("0");
  const shutdown = statusOf(request(session, "Shutdown", { "grpc-timeout": "2000m" }).end(EMPTY));
  await expect.poll(() => clock.pending).toBe(2);
  await clock.advance(2000);
  expect([await status, await shutdown]).toEqual(["4", "4"]);
  late.resolve();
  await expect.poll(() => reasons).toMatchObject([{ code: "DeadlineExceeded" }, { code: "DeadlineExceeded" }]);
  expect(await statusOf(request(session, "Allocate", { "grpc-timeout": "soon" }).end(EMPTY))).toBe("13");
  expect(clock.pending).toBe(0);
});

it("truncates grpc-message to 4096 bytes and keeps the connection usable", { tags: "main" }, async () => {
  let text = "";
  const { session } = await serve({ ready: () => Promise.reject(new Error(text)), allocate: () => ({}) });
  for (const part of ["x", "ü", "€", "😀", "%"]) {
    for (const shift of ["", "-", "--"]) {
      text = shift + part.repeat(100_000);
      const { "grpc-status": status, "grpc-message": message } = await headersOf(request(session, "Ready").end(EMPTY));
      expect(status).toBe("2");
      expect(String(message).length).toBeGreaterThan(4000);
      expect(String(message).length).toBeLessThanOrEqual(4096);
      expect(text.startsWith(decodeURIComponent(String(message)))).toBe(true);
    }
  }
  expect(await statusOf(request(session, "Allocate").end(EMPTY))).toBe("0");
});

it("frees incomplete messages when their calls end, and limits concurrent streams", async () => {
  const { session } = await serve({ ready: () => ({}), health: async () => ({}) });
  // Unknown fields of 64 bytes each, up to the size limit.
  const complete = frame(Buffer.alloc(4 * 1024 * 1024, Buffer.from([0x2a, 62, ...Buffer.alloc(62)])));
  const partial = complete.subarray(0, -1);
  for (let n = 0; n < 3; n++) {
    const gone = request(session, "Ready").on("error", () => {});
    await new Promise((resolve) => void gone.write(partial, resolve));
    gone.close(constants.NGHTTP2_CANCEL);
    await once(gone, "close");
    expect(await statusOf(request(session, "Health").end(partial))).toBe("0");
  }
  expect(await statusOf(request(session, "Ready").end(complete))).toBe("0");
  expect(session.remoteSettings.maxConcurrentStreams).toBe(10_000);
});

it("returns 415 for a content type that only starts with application/grpc", async () => {
  const { session } = await serve({ ready: () => ({}) });
  const send = (type: string) => headersOf(request(session, "Ready", { "content-type": type }).end(EMPTY));
  for (const type of ["application/grpc+proto", "application/grpc;x=y", "Application/GRPC"])
    expect(await send(type)).toMatchObject({ "grpc-status": "0" });
  for (const type of ["application/grpc-web", "application/grpcs", ""])
    expect(await send(type)).toMatchObject({ ":status": 415 });
});

it("ends a streaming handler at the deadline even if the client is not reading", async () => {
  let ended = false;
  const { clock, session } = await serve({
    watchGameServer: async function* () {
      try {
        for (;;) yield { objectMeta: { name: "x".repeat(64 * 1024) } };
      } finally {
        ended = true;
      }
    },
  });
  const call = request(session, "WatchGameServer", { "grpc-timeout": "5S" }).on("error", () => {});
  call.end(EMPTY);
  await once(call, "response");
  await settled(session);
  expect(ended).toBe(false);
  await clock.advance(5000);
  await expect.poll(() => ended).toBe(true);
  expect(await statusOf(call)).toBe("4");
});

it("percent-encodes arbitrary text in grpc-message", async () => {
  const text = "50 % of ‘ü’\n\ud800!";
  const { session } = await serve({ ready: () => Promise.reject(new Error(text)) });
  const { "grpc-message": message } = await headersOf(request(session, "Ready").end(EMPTY));
  expect(message).toMatch(/^[\x20-\x7e]+$/);
  expect(decodeURIComponent(String(message))).toBe(text.toWellFormed());
});

it("can finish a client stream before the client does, and keeps the connection usable", async () => {
  const over = Promise.withResolvers<void>();
  const { session } = await serve({
    health: async () => {
      await over.promise;
      return {};
    },
  });
  const calls = Array.from({ length: 20 }, async () => {
    const call = request(session, "Health");
    // Enough messages to trigger backpressure.
    call.write(Buffer.alloc(5 * 64));
    const status = statusOf(call);
    await once(call, "trailers");
    call.end(EMPTY);
    expect(await status).toBe("0");
  });
  await settled(session);
  over.resolve();
  await Promise.all(calls);
  expect(await statusOf(request(session, "Health").end())).toBe("0");
});

it("applies backpressure until the handler reads, then delivers every message", async () => {
  const begin = Promise.withResolvers<void>();
  let read = 0;
  const { session } = await serve({
    health: async (pings) => {
      await begin.promise;
      for await (const _ of pings) read++;
      return {};
    },
  });
  const call = request(session, "Health");
  const messages = 4000;
  let sent = 0;
  let isHeld = false;
  for (; !isHeld && sent < 100 * messages; sent += messages) {
    isHeld = true;
    call.write(Buffer.alloc(5 * messages), () => {
      isHeld = false;
    });
    await settled(session, () => !isHeld);
  }
  expect(isHeld).toBe(true);
  begin.resolve();
  call.end();
  expect(await statusOf(call)).toBe("0");
  expect(read).toBe(sent);
});

/** Waits for several ping round trips, so that the server has read as much as it is going to. */
async function settled(session: ClientHttp2Session, isEnough = () => false): Promise<void> {
  for (let n = 0; n < 20 && !isEnough(); n++) await new Promise((resolve) => void session.ping(resolve));
}

it("ends a streaming handler when the client cancels without reading", async () => {
  let ended = false;
  const { session } = await serve({
    watchGameServer: async function* () {
      try {
        for (;;) yield { objectMeta: { name: "x".repeat(64 * 1024) } };
      } finally {
        ended = true;
      }
    },
  });
  const call = request(session, "WatchGameServer").on("error", () => {});
  call.end(EMPTY);
  await once(call, "response");
  await settled(session);
  expect(ended).toBe(false);
  call.close(constants.NGHTTP2_CANCEL);
  await expect.poll(() => ended).toBe(true);
});

it("keeps serving after clients cancel, reset the connection or send HTTP/1.1", async () => {
  let started = 0;
  let ended = 0;
  const { session } = await serve({
    ready: () => ({}),
    watchGameServer: async function* (_request, { signal }) {
      started++;
      try {
        yield {};
        if (!signal.aborted) await once(signal, "abort");
      } finally {
        ended++;
      }
    },
  });
  for (let n = 0; n < 20; n++) {
    const call = request(session, "WatchGameServer").on("error", () => {});
    call.end(EMPTY);
    if (n % 2) await once(call, "data");
    call.close(constants.NGHTTP2_CANCEL);
    await once(call, "close");
  }
  const port = Number(session.socket.remotePort);
  const cut = connectSocket(port, "127.0.0.1");
  const other = connect("http://localhost", { createConnection: () => cut });
  const call = request(other, "WatchGameServer").on("error", () => {});
  call.end(EMPTY);
  await once(call, "data");
  other.on("error", () => {});
  cut.resetAndDestroy();
  const http1Client = connectSocket(port, "127.0.0.1");
  http1Client.end("GET / HTTP/1.1\r\n\r\n");
  await once(http1Client.resume(), "close");
  expect(await statusOf(request(session, "Ready").end(EMPTY))).toBe("0");
  await expect.poll(() => ended).toBe(started);
  expect(started).toBeGreaterThan(10);
});

it("keeps the connection through a burst of cancellations", async () => {
  const { session } = await serve({ ready: () => ({}) });
  const other = request(session, "Ready");
  const status = statusOf(other);
  await cancelCalls(session, "/agones.dev.sdk.SDK/Ready", 1200);
  other.end(EMPTY);
  expect(await status).toBe("0");
});

it("refuses a message with too many fields before it is decoded", async () => {
  const { session } = await serve({ ready: () => ({}) });
  expect(await resultOf(request(session, "Ready").end(frame(Buffer.alloc(200_002, "0800", "hex"))))).toEqual({
    code: 3,
    message: "the request has more than 100000 values",
  });
});
