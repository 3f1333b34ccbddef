/** The parsers behind the gRPC and REST listeners. */
import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { fromBinary, fromJson, type JsonValue, toBinary } from "@bufbuild/protobuf";
import { fromRequest } from "#allocation/protocol/request.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import { defaultAllocation } from "#api/allocation/defaults.ts";
import { validateAllocation } from "#api/allocation/validate.ts";
import { FrameReader, frame } from "#net/grpc/grpc-frame.ts";
import { Router } from "#net/grpc/http-rule.ts";
import { jsonObjects } from "#net/grpc/json-sequence.ts";
import { messageFromJson, parseRequestJson } from "#net/grpc/message-json.ts";
import { checkBinaryMessage } from "#net/grpc/message-limits.ts";
import { MessageMemory } from "#net/grpc/partial-message.ts";
import { requestMessage } from "#net/grpc/rest-request.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import { type AllocationRequest, AllocationRequestSchema } from "#proto/gen/allocation/allocation_pb.ts";
import { SDK_SERVICES } from "#sdkserver/sdk-handlers.ts";
import { type Target, unlessRefused } from "./target.ts";

const RPC = ["RpcError"];
const gates = featureGates();
const router = new Router(SDK_SERVICES);
const ALLOCATION: JsonValue = {
  namespace: "default",
  gameServerSelectors: [
    { matchLabels: { a: "b" }, matchExpressions: [{ key: "c", operator: "NotIn", values: ["d"] }] },
    { gameServerState: "ALLOCATED", counters: { rooms: { minAvailable: "1" } }, lists: { a: { containsValue: "b" } } },
  ],
  metadata: { labels: { a: "b" }, annotations: { c: "d" } },
  priorities: [{ type: "List", key: "a", order: "Descending" }],
  counters: { rooms: { action: "Increment", amount: "1" } },
  lists: { a: { addValues: ["x", "y"], capacity: "2" } },
  waitSeconds: 1,
};

const validate = (request: AllocationRequest): unknown =>
  validateAllocation(defaultAllocation(fromRequest(request, gates), gates), gates);

function* chunksOf(data: Buffer, size: number): Generator<Buffer> {
  for (let at = 0; at < data.length; at += size) yield data.subarray(at, at + size);
}

function readFrames(data: Buffer, chunkSize: number): readonly Buffer[] | undefined {
  const memory = new MessageMemory();
  const reader = new FrameReader(memory, "gzip", 8192);
  const messages = unlessRefused(RPC, () =>
    [...chunksOf(data, chunkSize)].flatMap((chunk) => reader.read(chunk).map((each) => reader.open(each))),
  );
  reader.drop();
  // Throws unless the reader has returned its whole budget.
  memory.take(16 * 1024 * 1024);
  return messages;
}

async function readSequence(data: Buffer, chunkSize: number): Promise<readonly string[] | string> {
  const chunks = async function* (): AsyncGenerator<Buffer> {
    yield* chunksOf(data, chunkSize);
  };
  return Array.fromAsync(jsonObjects(chunks(), 8192, new MessageMemory())).catch((error: unknown) => {
    if (error instanceof RpcError) return error.message;
    throw error;
  });
}

export const RPC_TARGETS: Readonly<Record<string, Target>> = {
  /** The result does not depend on how the bytes are split. */
  framing: {
    seeds: [Buffer.concat([frame(Buffer.from("a")), frame(gzipSync("b")).fill(1, 0, 1)]), '{"a":"}\\""} {"b":{}}\n'],
    run: async (data) => {
      const size = 1 + ((data.at(-1) ?? 0) % 16);
      assert.deepEqual(readFrames(data, size), readFrames(data, data.length));
      assert.deepEqual(await readSequence(data, size), await readSequence(data, data.length));
    },
  },

  /** A message that passes the check decodes to no more than was counted. */
  protobuf: {
    seeds: [toBinary(AllocationRequestSchema, fromJson(AllocationRequestSchema, ALLOCATION))],
    run: (data) => {
      const request = unlessRefused([...RPC, "Error", "TypeError"], () => {
        checkBinaryMessage(AllocationRequestSchema, data, 40);
        return fromBinary(AllocationRequestSchema, data, { readUnknownFields: false });
      });
      if (!request) return;
      const selectors = [...request.gameServerSelectors, ...request.preferredGameServerSelectors];
      const conditions = selectors.flatMap((each) => [...each.matchExpressions, ...Object.keys(each.matchLabels)]);
      const listValues = Object.values(request.lists).flatMap(({ addValues }) => addValues);
      assert.ok(selectors.length + conditions.length + listValues.length + request.priorities.length <= 40);
      checkBinaryMessage(AllocationRequestSchema, toBinary(AllocationRequestSchema, request));
      validate(request);
    },
  },

  /** A verb, path, query and body, one to a line. A request becomes a message that can be encoded, or an `RpcError`. */
  rest: {
    seeds: [
      'PATCH\n/v1beta1/lists/a\nupdate_mask=values\n{"capacity":"3","values":["a"]}',
      'PATCH\n/v1beta1/counters/a\n\n{"countDiff":9007199254740993,"capacity":null}',
      'POST\n/v1beta1/lists/a:addValue\n\n{"value":"b"}',
      'PUT\n/metadata/label\n\n{"key":"a","value":"b"}',
      `POST\n/gameserverallocation\n\n${JSON.stringify(ALLOCATION)}`,
    ],
    run: (data) => {
      const [verb = "", path = "", query = "", body = ""] = data.toString().split("\n");
      const match = router.match(verb, path);
      unlessRefused(RPC, () => {
        if (match.kind !== "found")
          return validate(messageFromJson(AllocationRequestSchema, parseRequestJson(body)) as AllocationRequest);
        const { route, variables } = match;
        const message = requestMessage(route, { variables, query: new URLSearchParams(query), body });
        return toBinary(route.method.input, message);
      });
    },
  },
};
