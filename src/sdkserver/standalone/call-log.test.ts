import { create, type DescMethod } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { type BoundMethods, bindService, boundMethods, type ServiceHandlers } from "#net/grpc/handlers.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import { SDK as BetaSDK } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { callLog } from "./call-log.ts";
import { observedMethods } from "./observed-methods.ts";
import { readableLog } from "./readable-log.ts";

const signal = new AbortController().signal;

function open() {
  const lines: string[] = [];
  const log = readableLog({ clock: new FakeClock(), write: (line) => lines.push(line.replace(/^[\d:]{8} /, "")) });
  const refuse = () => {
    throw new RpcError("InvalidArgument", "invalid label");
  };
  const methods = boundMethods(
    undefined,
    bindService(SDK, {
      getGameServer: () => ({ objectMeta: { name: "a" }, status: { state: "Ready" } }),
      setLabel: refuse,
      reserve: () => ({}),
      health: async (pings: AsyncIterable<unknown>) => {
        for await (const _ of pings);
        return {};
      },
      watchGameServer: async function* () {
        yield { objectMeta: { name: "a" }, status: { state: "Allocated" } };
      },
    } as unknown as ServiceHandlers<typeof SDK>),
    bindService(BetaSDK, {
      updateCounter: () => ({ name: "rooms", count: 0n, capacity: 10n }),
    } as unknown as ServiceHandlers<typeof BetaSDK>),
  );
  return { lines, methods: observedMethods(methods, [callLog(log)]) };
}

async function call(
  methods: BoundMethods,
  method: DescMethod,
  request: Record<string, unknown> = {},
): Promise<unknown> {
  const bound = methods.get(method);
  if (bound?.kind === "unary") return bound.call(create(method.input, request), { signal });
  if (bound?.kind === "server_streaming") return Array.fromAsync(bound.call(create(method.input), { signal }));
  const pings = async function* () {
    yield create(method.input);
    yield create(method.input);
  };
  return bound?.call(pings(), { signal });
}

test("logs a call as one line with its request and response", async () => {
  const { lines, methods } = open();
  await call(methods, SDK.method.reserve, { seconds: 5n });
  await call(methods, SDK.method.getGameServer);
  await call(methods, BetaSDK.method.updateCounter, {
    counterUpdateRequest: { name: "rooms", count: 0n, countDiff: -1n },
  });
  expect(lines).toEqual([
    "Reserve seconds=5",
    "GetGameServer → name=a state=Ready",
    "UpdateCounter name=rooms count=0 countDiff=-1 → name=rooms count=0 capacity=10",
  ]);
});

test("logs an error and rethrows it", async () => {
  const { lines, methods } = open();
  await expect(call(methods, SDK.method.setLabel, { key: "a b", value: "" })).rejects.toThrow("invalid label");
  expect(lines).toEqual(['WARN SetLabel key="a b" failed: invalid label code=InvalidArgument']);
});

test("logs the first ping and the start of a watch at info level, and the rest at debug", async () => {
  const { lines, methods } = open();
  await call(methods, SDK.method.health);
  await call(methods, SDK.method.watchGameServer);
  expect(lines).toEqual([
    "DEBUG Health started",
    "Health: first ping received; later pings are logged at debug level",
    "DEBUG Health",
    "DEBUG Health ended",
    "WatchGameServer",
    "DEBUG WatchGameServer → name=a state=Allocated",
    "DEBUG WatchGameServer ended",
  ]);
});

test("an unbound method stays unbound", () => {
  expect(observedMethods({ get: () => undefined }, []).get(SDK.method.ready)).toBeUndefined();
});
