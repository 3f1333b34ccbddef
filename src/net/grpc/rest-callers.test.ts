/**
 * Tests of the REST listener with unusual or misbehaving clients.
 * @module-tag extra
 */
import { once } from "node:events";
import { type IncomingMessage, type OutgoingHttpHeaders, request } from "node:http";
import { connect, createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { bindService, boundMethods, type ServiceHandlers } from "./handlers.ts";
import { jsonObjects } from "./json-sequence.ts";
import { MAX_CONNECTIONS, openServer } from "./listener.ts";
import { MessageMemory } from "./partial-message.ts";
import { RestListeners } from "./rest.ts";

type Handlers = ServiceHandlers<typeof SDK>;

async function serve(handlers: Partial<Handlers>) {
  const clock = new FakeClock();
  const methods = boundMethods(undefined, bindService(SDK, handlers as Handlers));
  const listener = await new RestListeners([SDK], clock).open({ host: "127.0.0.1", port: 0, methods });
  onTestFinished(async () => {
    const closed = listener.close();
    await clock.advance(100);
    await closed;
  });
  const call = (path: string, options: { method?: string; headers?: OutgoingHttpHeaders } = {}) =>
    request({ port: listener.port, host: "127.0.0.1", path, ...options }).on("error", () => {});
  const send = async (path: string, method = "GET"): Promise<IncomingMessage> => {
    const [response] = (await once(call(path, { method }).end(), "response")) as [IncomingMessage];
    return response.resume();
  };
  return { clock, call, send, port: listener.port };
}

it("ends a streaming /health handler at its deadline or when the client disconnects", { tags: "main" }, async () => {
  let open = 0;
  const { clock, call } = await serve({
    health: async (pings) => {
      open++;
      try {
        for await (const _ of pings);
      } finally {
        open--;
      }
      return {};
    },
  });
  const begin = (headers: OutgoingHttpHeaders) => {
    const pings = call("/health", { method: "POST", headers });
    pings.write("{}");
    return pings;
  };
  begin({ "Grpc-Timeout": "5S" });
  const gone = begin({});
  await expect.poll(() => open).toBe(2);
  gone.destroy();
  await expect.poll(() => open).toBe(1);
  await clock.advance(5000);
  await expect.poll(() => open).toBe(0);
});

it("keeps the connection alive after an unknown path or method", { tags: "main" }, async () => {
  const { send } = await serve({});
  const { statusCode, headers } = await send("/nothing");
  expect([statusCode, headers.connection]).toEqual([404, "keep-alive"]);
  const { statusCode: wrong, headers: kept } = await send("/ready");
  expect([wrong, kept.connection]).toEqual([501, "keep-alive"]);
});

it("returns 400 for a malformed Grpc-Timeout", { tags: "main" }, async () => {
  const { call, clock } = await serve({ ready: () => ({}) });
  const status = async (timeout: string) => {
    const ready = call("/ready", { method: "POST", headers: { "Grpc-Timeout": timeout } }).end();
    const [response] = (await once(ready, "response")) as [IncomingMessage];
    response.resume();
    return response.statusCode;
  };
  expect([await status("soon"), await status("5"), await status("5S")]).toEqual([400, 400, 200]);
  await expect.poll(() => clock.pending).toBe(0);
});

it("accepts an absolute URL as the request target", { tags: "main" }, async () => {
  const { send } = await serve({ getGameServer: () => ({}) });
  expect((await send("http://localhost/gameserver?x=http://y/z")).statusCode).toBe(200);
  expect((await send("http://localhost")).statusCode).toBe(404);
});

it("limits the memory of incomplete bodies, and frees it when their clients disconnect", async () => {
  const { call, send } = await serve({ ready: () => ({}) });
  const begin = () => {
    const body = call("/ready", { method: "POST", headers: { "content-length": 4_000_000 } });
    body.write(Buffer.alloc(3_900_000, " "));
    return body;
  };
  // The response status, or "cut" if the connection was reset because of unread data.
  const ends: unknown[] = [];
  const bodies = Array.from({ length: 8 }, () =>
    begin()
      .on("response", (response) => ends.push(response.resume().statusCode))
      .on("error", () => ends.push("cut")),
  );
  await expect.poll(() => ends.length).toBeGreaterThanOrEqual(4);
  expect(ends.filter((end) => end !== 429 && end !== "cut")).toEqual([]);
  expect((await send("/ready", "POST")).statusCode).toBe(200);
  for (const body of bodies) body.destroy();
  const again = () =>
    new Promise((resolve) => {
      const body = begin().on("error", resolve);
      body.on("response", (response) => resolve(response.resume().statusCode));
      body.end(Buffer.alloc(100_000, " "));
    });
  await expect.poll(again).toBe(200);
});

it("reassembles JSON objects from tiny chunks", async () => {
  const text = JSON.stringify({ a: "}{".repeat(20_000) });
  async function* pieces() {
    for (const piece of text.match(/.{1,3}/g) ?? []) yield Buffer.from(piece);
    yield Buffer.from(text);
  }
  const read: string[] = [];
  for await (const object of jsonObjects(pieces(), text.length, new MessageMemory())) read.push(object);
  expect(read).toEqual([text, text]);
});

it("keeps listening after an accept error", async () => {
  const server = createServer();
  onTestFinished(() => void server.close());
  await openServer(server, { host: "127.0.0.1", port: 0 });
  // Node.js emits this when the process has too many open files.
  expect(server.emit("error", Object.assign(new Error("accept EMFILE"), { code: "EMFILE" }))).toBe(true);
  expect(server.listening).toBe(true);
});

it("closes idle connections at the connection limit and keeps active ones", async () => {
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  let waits = false;
  const { call, port } = await serve({
    getGameServer: async () => {
      waits = true;
      await released;
      return {};
    },
    health: async (pings) => {
      for await (const _ of pings);
      return {};
    },
  });
  const slow = once(call("/gameserver").end(), "response") as Promise<[IncomingMessage]>;
  await expect.poll(() => waits).toBe(true);
  let closed = 0;
  const leak = () => {
    const socket = connect(port, "127.0.0.1").on("error", () => {});
    onTestFinished(() => void socket.destroy());
    return socket.resume().on("close", () => closed++);
  };
  // Each connection serves one request and then stays idle.
  for (let count = 1; count < MAX_CONNECTIONS; count++) {
    const socket = leak();
    socket.write("POST /health HTTP/1.1\r\nhost: game\r\ncontent-length: 2\r\n\r\n{}");
    await once(socket, "data");
  }
  await once(leak(), "close");
  await expect.poll(() => closed).toBe(MAX_CONNECTIONS);
  release();
  const [response] = await slow;
  expect(response.resume().statusCode).toBe(200);
});
