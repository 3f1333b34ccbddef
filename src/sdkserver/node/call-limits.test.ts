import { expect, test } from "vitest";
import type { BoundMethod } from "#net/grpc/handlers.ts";
import { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { limitCalls } from "./call-limits.ts";

const context = { signal: new AbortController().signal };

test("pings beyond 250 a second are refused as calls, and slowed down on a stream", async () => {
  const clock = new FakeClock();
  let received = 0;
  const health: BoundMethod = {
    kind: "client_streaming",
    call: async (pings) => {
      for await (const _ of pings) received++;
      return {} as never;
    },
  };
  const methods = limitCalls({ get: () => health }, 1, clock);
  const open = () => methods.get(SDK.method.health) as typeof health;
  for (let call = 1; call < 1250; call++) open();
  const stream = open().call(ReadableStream.from(Array(1300).fill({})), context);
  expect(open).toThrow("a game is limited to 250 health calls per second");
  await clock.advance(0);
  expect(received).toBe(1251);
  await clock.advance(200);
  await stream;
  expect(received).toBe(1300);
  expect(open).not.toThrow();
});

test("a watch that is refused or fails takes no place, and frees none of another", async () => {
  let fails = true;
  const watch: BoundMethod = {
    kind: "server_streaming",
    async *call() {
      if (fails) throw new Error("failed");
      yield {} as never;
    },
  };
  const methods = limitCalls({ get: () => watch }, 100, new FakeClock());
  const open = () =>
    (methods.get(SDK.method.watchGameServer) as typeof watch)
      .call({} as never, context)
      [Symbol.asyncIterator]()
      .next();
  await expect(open()).rejects.toThrow("failed");
  fails = false;
  for (let count = 0; count < 32; count++) await open();
  for (const _ of [1, 2]) await expect(open()).rejects.toThrow("32 open watches");
});
