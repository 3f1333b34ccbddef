import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { requestedSince } from "../match/requested.ts";
import { transition } from "../match/transition.ts";
import { applyAllocation } from "./apply.ts";
import { pluginInput, readPluginResult } from "./plugin-exchange.ts";

const gates = featureGates();
const ready = serverOf(
  "a",
  {
    counters: { rooms: { count: 2n, capacity: 4n }, large: { count: 2n ** 62n + 1n, capacity: 2n ** 63n - 1n } },
    lists: { players: { capacity: 3n }, free: { capacity: 2n, values: ["1", "2"] } },
  },
  { "agones.dev/fleet": "arena", mode: "duel" },
);
const server = applyAllocation(
  { ...ready, metadata: { ...ready.metadata, finalizers: ["f"] }, spec: { ...ready.spec, reuse: { maxMatches: 5 } } },
  { lists: { players: { addValues: ["ann"], holdSeconds: 30 } } },
  0,
  gates,
).gameServer;

/** The server after a plugin that sets these paths, or removes those with an undefined value. */
function after(changes: Readonly<Record<string, unknown>>): GameServer {
  const exact = (_: string, value: unknown, { source = "" } = {}) =>
    typeof value === "number" ? JSON.rawJSON(source) : value;
  const json = JSON.parse(pluginInput(server), exact) as object;
  for (const [path, value] of Object.entries(changes)) {
    const names = path.split(" ");
    Reflect.set(names.slice(0, -1).reduce(Reflect.get as never, json), names.at(-1) ?? "", value);
  }
  const result = readPluginResult(server, JSON.stringify(json), { gates });
  return transition(server, { type: "ApplyPlugin", changes: result });
}

test.for<[string, Record<string, unknown>]>([
  ["nothing", {}],
  ["the identity and the state", { "metadata name": "b", "metadata uid": "c", "status state": "Ready" }],
  ["the time of the allocation", { "metadata annotations agones.dev/last-allocated": undefined }],
  ["what Agones' types lack", { "spec reuse": undefined, "status other": 1, other: 1 }],
  ["zero values", { "status addresses": [], "status eviction": {}, "spec health": { disabled: false } }],
])("a plugin that changes %s has no effect", ([, changes]) => expect(after(changes)).toEqual(server));

test("a plugin's changes are ordered against the game's calls, and a reset undoes them", () => {
  const changed = after({
    "metadata labels mode": undefined,
    "metadata labels agones.dev/sdk-lock": "on",
    "metadata annotations session": "1",
    "status lists free values": ["2"],
    "status counters rooms": { count: 1, capacity: 1 },
  });
  expect(changed.metadata).toMatchObject({ annotations: { session: "1" } });
  expect(changed.metadata.labels).toEqual({ "agones.dev/fleet": "arena", "agones.dev/sdk-lock": "on" });
  expect(changed.status).toMatchObject({
    counters: { rooms: { count: 1n, capacity: 1n }, large: { count: 2n ** 62n + 1n } },
    lists: { free: { values: ["2"] }, players: { values: ["ann"] } },
  });
  expect(requestedSince(changed).map((entry) => entry.slice(1).join(" "))).toEqual([
    "counter rooms",
    "deleted free 1",
    "label agones.dev/sdk-lock",
  ]);
  const { labels, annotations } = transition(changed, { type: "Reset", now: 0 }).metadata;
  expect([labels, annotations?.session]).toEqual([ready.metadata.labels, undefined]);
});

test.for<[Record<string, unknown>, string]>([
  [{ metadata: {} }, "did not return a GameServer"],
  [{ spec: undefined }, "spec.template: a plugin may change only"],
  [{ "status ports 0 port": 1 }, "status.ports[0].port: a plugin may change only"],
  [{ "metadata finalizers": [] }, "metadata.finalizers: a plugin may change only"],
  [{ "metadata labels agones.dev/fleet": undefined }, "metadata.labels[agones.dev/fleet]: Stadion owns"],
  [{ "metadata annotations stadion.dev/held-seats": "[]" }, "Stadion owns"],
  [{ "metadata annotations agones.dev/sdk-loaded": "true" }, "Stadion owns"],
  [{ "metadata labels match": "m", "metadata annotations match": "m" }, "may not change the match ID"],
  [{ "metadata labels mode": "a b" }, 'metadata.labels: Invalid value: "a b"'],
  [{ "metadata labels mode": 1 }, "expected string"],
  [{ "status lists players values": [] }, 'the seat "ann" is held'],
  [{ "status lists players": undefined }, 'the seat "ann" is held'],
  [{ "status lists players capacity": 0 }, "status.lists[players]: the capacity 0"],
  [{ "status lists free capacity": 1001 }, "to 1000"],
  [{ "status lists free values": ["1", "1"] }, "must not repeat"],
  [{ "status counters rooms count": 5 }, "the count 5 must be from 0 to the capacity 4"],
  [{ "status counters rooms count": -1 }, "the count -1"],
  [{ "status counters rooms count": 1.5 }, "expected integer"],
])("refuses %j", ([changes, message]) => expect(() => after(changes)).toThrow(message));

test.for(["", "null", "[]", "not JSON"])("refuses the output %j", (output) =>
  expect(() => readPluginResult(server, output, { gates })).toThrow("did not return a GameServer"),
);
