import { create, type DescMethod, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import { SDK as AlphaSDK } from "#proto/gen/agones/dev/sdk/alpha/alpha_pb.ts";
import { SDK as BetaSDK, type UpdateCounterRequestSchema } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { silentLogger } from "#runtime/logger.ts";
import { exampleGameServer } from "./example-game-server.ts";
import { checkNames, RequestRecord } from "./request-record.ts";

type Fields = Record<string, unknown>;

function open() {
  const errors: string[] = [];
  const log = { ...silentLogger, error: (_fields: object, message: string) => void errors.push(message) };
  const gameServer = exampleGameServer({ uid: "42", now: 1_760_000_000_000, gates: featureGates() });
  const record = new RequestRecord({ gameServer: () => gameServer, log });
  const call = (method: DescMethod, request: Fields = {}, response: Fields | RpcError = {}) => {
    const message = create(method.input, request);
    record.called(method);
    if (response instanceof RpcError) record.refused(method, message, response);
    else record.succeeded(method, message, create(method.output, response));
  };
  /** The names in `ALL` that have been recorded. */
  const received = () => ALL.filter((name) => record.has(name));
  return { call, record, errors, received };
}

const ALL = ["ready", "setlabel", "setannotation", "setcapacitycounter", "setcountcounter", "updatecounter"];

const update = (counterUpdateRequest: MessageInitShape<typeof UpdateCounterRequestSchema>["counterUpdateRequest"]) => ({
  counterUpdateRequest,
});
const count = (found: number) =>
  new RpcError("Unknown", `out of range. Count must be within range [0,Capacity]. Found Count: ${found}, Capacity: 5`);

test("records SetLabel and SetAnnotation only with the expected creation time and UID", () => {
  const { call, received, errors } = open();
  call(SDK.method.setLabel, { key: "a", value: "1" });
  call(SDK.method.setAnnotation, { key: "a", value: "42" });
  expect(received()).toEqual(["setannotation"]);
  expect(errors).toEqual(["expected to receive '1760000000' as value for 'setlabel' request but received '1'"]);
  call(SDK.method.setLabel, { key: "a", value: "1760000000" });
  expect(received()).toEqual(["setlabel", "setannotation"]);
});

test.each([
  ["every part of a successful update", { capacity: 5n, count: 1n, countDiff: 1n }, {}, ALL.slice(3)],
  ["the parts before the invalid one", { capacity: 5n, count: 1n, countDiff: 9n }, count(10), ALL.slice(3, 5)],
  [
    "the capacity but not an invalid count",
    { capacity: 5n, count: 9n, countDiff: 1n },
    count(9),
    ["setcapacitycounter"],
  ],
  ["nothing for an unknown counter", { countDiff: 1n }, new RpcError("Unknown", "counter not found: x"), []],
  [
    "nothing after an invalid capacity",
    { capacity: -1n, count: 1n },
    new RpcError("Unknown", "Found Capacity: -1"),
    [],
  ],
])("for UpdateCounter, records %s", (_, request, response, expected) => {
  const { call, received } = open();
  call(BetaSDK.method.updateCounter, update({ name: "rooms", ...request }), response);
  expect(received()).toEqual(expected);
});

test("records PlayerConnect only for the player ID that conformance clients use", () => {
  const { call, record } = open();
  call(AlphaSDK.method.playerConnect, { playerID: "7" }, { bool: true });
  expect(record.matches([])).toBe(true);
  call(AlphaSDK.method.playerDisconnect, { playerID: "7" }, { bool: true });
  call(AlphaSDK.method.playerConnect, { playerID: "1234" }, { bool: true });
  call(AlphaSDK.method.isPlayerConnected, { playerID: "1234" }, { bool: true });
  expect(record.matches(["playerdisconnect", "playerconnect", "isplayerconnected"])).toBe(true);
});

test("compares received and expected requests as sets", () => {
  const { call, record, errors } = open();
  call(SDK.method.allocate);
  call(SDK.method.allocate);
  expect(record.matches(["allocate"])).toBe(true);
  expect(record.matches(["allocate", "ready"])).toBe(false);
  expect(record.matches([])).toBe(false);
  expect(errors).toEqual([
    "Could not find a request which was expected",
    "Testing Failed",
    "Found a request which was not expected",
    "Testing Failed",
  ]);
  record.ready();
  expect(record.matches(["allocate", "ready"])).toBe(true);
});

test("rejects unknown request names and lists the valid ones", () => {
  const conformance =
    "ready,allocate,setlabel,setannotation,gameserver,health,shutdown,watch,reserve,getcounter,updatecounter";
  const counts = "setcountcounter,setcapacitycounter,getlist,updatelist,addlistvalue,removelistvalue,getplayercapacity";
  const players =
    "setplayercapacity,playerconnect,playerdisconnect,getplayercount,isplayerconnected,getconnectedplayers";
  const names = [conformance, counts, players].join().split(",");
  checkNames(names);
  expect(() => checkNames(["ready", "redy", ""])).toThrow(
    `unknown request "redy", "" in --test; valid names are ${names.toSorted().join(", ")}`,
  );
});
