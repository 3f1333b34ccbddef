/** @module-tag extra */
import { EventEmitter, once } from "node:events";
import { connect } from "node:http2";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { AllocationRequestSchema, AllocationService } from "#proto/gen/allocation/allocation_pb.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { cancelCalls, resultOf, startCall } from "#tests/process-harness/raw-grpc.ts";
import { frame } from "../grpc/grpc-frame.ts";
import { MessageMemory } from "../grpc/partial-message.ts";
import { checkedMessages } from "./checked-messages.ts";
import { openDualProtocolServer } from "./dual-protocol-server.ts";
import { grpcHandler } from "./grpc-handler.ts";

const PATH = "/allocation.AllocationService/Allocate";
const selectors = (count: number) => Buffer.alloc(2 * count, "4200", "hex");

async function serve() {
  const seen: number[] = [];
  const handler = grpcHandler(
    (router) =>
      router.service(AllocationService, {
        allocate: ({ gameServerSelectors }) => {
          seen.push(gameServerSelectors.length);
          return {};
        },
      }),
    1000,
    100,
  );
  const server = await openDualProtocolServer(handler, { host: "127.0.0.1", port: 0, clock: new FakeClock() });
  const session = connect(`http://127.0.0.1:${server.port}`);
  onTestFinished(async () => {
    session.destroy();
    await server.close(0);
  });
  await once(session, "connect");
  return { session, seen };
}

test("a burst of cancellations does not affect other calls on the connection", async () => {
  const { session } = await serve();
  const other = startCall(session, PATH);
  const result = resultOf(other);
  await cancelCalls(session, PATH, 1200);
  other.end(frame(selectors(1)));
  expect(await result).toMatchObject({ code: 0 });
});

test.each([
  ["protobuf", {}, (count: number) => frame(selectors(count))],
  ["gzip", { "grpc-encoding": "gzip" }, (count: number) => frame(gzipSync(selectors(count))).fill(1, 0, 1)],
  [
    "JSON",
    { "content-type": "application/grpc+json" },
    (count: number) => frame(Buffer.from(JSON.stringify({ gameServerSelectors: Array(count).fill({}) }))),
  ],
])("limits the values in a %s message", { tags: "main" }, async (_, headers, encode) => {
  const { session, seen } = await serve();
  const call = (count: number) => resultOf(startCall(session, PATH, headers).end(encode(count)));
  expect(await call(101)).toEqual({ code: 3, message: "the request has more than 100 values" });
  expect(await call(98)).toMatchObject({ code: 0 });
  expect(seen).toEqual([98]);
});

test("refuses a truncated message, and one that decompresses beyond the size limit", { tags: "main" }, async () => {
  const { session, seen } = await serve();
  expect(await resultOf(startCall(session, PATH).end(frame(selectors(2)).subarray(0, 7)))).toMatchObject({ code: 3 });
  const compressed = frame(gzipSync(selectors(501))).fill(1, 0, 1);
  expect(await resultOf(startCall(session, PATH, { "grpc-encoding": "gzip" }).end(compressed))).toEqual({
    code: 8,
    message: expect.stringContaining("1000 bytes"),
  });
  expect(seen).toEqual([]);
});

test("a call that closes releases its incomplete message, even if nothing reads further", {
  tags: "main",
}, async () => {
  const [memory, response] = [new MessageMemory(100), new EventEmitter()];
  const body = Readable.from([Buffer.concat([frame(selectors(1)), frame(selectors(40)).subarray(0, 60)])]);
  const limits = { memory, maxBytes: 1000, maxValues: 100 };
  await checkedMessages({ body, headers: new Headers(), response }, AllocationRequestSchema, limits).next();
  expect(() => memory.take(100)).toThrow("buffer limit of 100 bytes");
  response.emit("close");
  expect(() => memory.take(100)).not.toThrow();
});
