/**
 * Cases for allocating the Ready server `duel-1` at noon on 2030-01-01. It has the label `mode: ranked`, the
 * annotation `owner: x`, a counter `rooms` at 4 of 10, and a list `players` with `ann` and `bo` and a capacity of 3.
 */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { CounterAction, GameServerAllocationSpec, ListAction } from "#api/allocation/gameserverallocation.ts";
import type { ContractCase, Members } from "#api/meta/testing/contract-case.ts";

interface EffectCase extends ContractCase {
  readonly spec: GameServerAllocationSpec;
  readonly gates?: Partial<FeatureGates>;
  /** Expected fields of the server after the allocation. */
  readonly expectedFields: Members;
  /** Expected messages of the actions that fail. */
  readonly errors?: readonly string[];
}

const INT64_MAX = 2n ** 63n - 1n;
const stamp = { "agones.dev/last-allocated": "2030-01-01T12:00:00.123Z" };
const untouched = {
  "status.counters": { rooms: { count: 4n, capacity: 10n } },
  "status.lists": { players: { capacity: 3n, values: ["ann", "bo"] } },
};

const counterCase = (name: string, rooms: CounterAction, count: bigint, capacity = 10n): EffectCase => ({
  name,
  spec: { counters: { rooms } },
  expectedFields: { ...untouched, "status.counters": { rooms: { count, capacity } } },
});
const listCase = (name: string, players: ListAction, values: readonly string[], capacity = 3n): EffectCase => ({
  name,
  spec: { lists: { players } },
  expectedFields: { ...untouched, "status.lists": { players: { capacity, values } } },
});
const failed = (name: string, spec: GameServerAllocationSpec, ...errors: readonly string[]): EffectCase => ({
  name,
  spec,
  expectedFields: { ...untouched, "status.state": "Allocated" },
  errors,
});

export const effects: readonly EffectCase[] = [
  {
    name: "merges labels and annotations over the server's",
    spec: { metadata: { labels: { mode: "cup", match: "m-77" }, annotations: { map: "harbour" } } },
    expectedFields: {
      "metadata.labels": { mode: "cup", match: "m-77" },
      "metadata.annotations.owner": "x",
      "metadata.annotations.map": "harbour",
    },
  },
  {
    name: "sets last-allocated, overriding the request's value",
    spec: { metadata: { annotations: { "agones.dev/last-allocated": "mine" } } },
    expectedFields: { "metadata.annotations": { "agones.dev/sdk-version": "1.0.0", owner: "x", ...stamp } },
  },
  {
    name: "sets the state to Allocated and keeps the rest of the status",
    spec: {},
    expectedFields: { "status.state": "Allocated", "status.address": "203.0.113.7", ...untouched },
  },
  counterCase("increments a counter", { action: "Increment", amount: 3n }, 7n),
  counterCase("clamps an increment to the capacity", { action: "Increment", amount: 7n }, 10n),
  counterCase("clamps an increment by the largest int64", { action: "Increment", amount: INT64_MAX }, 10n),
  counterCase("decrements a counter", { action: "Decrement", amount: 1n }, 3n),
  counterCase("clamps a decrement to 0", { action: "Decrement", amount: 5n }, 0n),
  counterCase("lowers the count to a smaller capacity", { capacity: 2n }, 2n, 2n),
  counterCase("accepts the largest int64 as a counter capacity", { capacity: INT64_MAX }, 4n, INT64_MAX),
  counterCase(
    "sets a counter's capacity before its count",
    { action: "Increment", amount: 9n, capacity: 12n },
    12n,
    12n,
  ),
  listCase("appends list values", { addValues: ["cy"] }, ["ann", "bo", "cy"]),
  listCase("does not duplicate list values", { addValues: ["bo", "cy", "cy"] }, ["ann", "bo", "cy"]),
  listCase("drops list values beyond the capacity", { addValues: ["cy", "di"] }, ["ann", "bo", "cy"]),
  listCase("deletes list values and ignores unknown ones", { deleteValues: ["ann", "zoe"] }, ["bo"]),
  listCase("truncates a list to a smaller capacity", { capacity: 1n }, ["ann"], 1n),
  listCase("empties a list at a capacity of 0", { capacity: 0n }, [], 0n),
  listCase("accepts a list capacity of 1000", { capacity: 1000n }, ["ann", "bo"], 1000n),
  listCase(
    "sets a list's capacity, then adds values, then deletes values",
    { capacity: 3n, addValues: ["cy", "di"], deleteValues: ["ann"] },
    ["bo", "cy"],
  ),
  failed(
    "allocates and reports an unknown counter action",
    { counters: { rooms: { action: "Double", amount: 1n } } },
    "unable to UpdateCount with Name rooms, Action Double, Amount 1. Allocation action must be one of Increment or Decrement",
  ),
  failed(
    "allocates and reports a missing counter",
    { counters: { nope: { action: "Increment", amount: 1n, capacity: 2n } } },
    "unable to UpdateCounterCapacity: Name nope, Capacity 2. Counter not found in GameServer duel-1",
    "unable to UpdateCount with Name nope, Action Increment, Amount 1. Counter not found in GameServer duel-1",
  ),
  failed(
    "allocates and reports a list capacity above 1000",
    { lists: { players: { capacity: 1001n } } },
    "unable to UpdateListCapacity: Name players, Capacity 1001. Capacity must be between 0 and 1000, inclusive",
  ),
  failed(
    "allocates and reports a missing list",
    { lists: { nope: { capacity: 1n, addValues: ["a", "b"], deleteValues: ["a"] } } },
    "unable to UpdateListCapacity: Name nope, Capacity 1. List not found in GameServer duel-1",
    "unable to AppendListValues: Name nope, Values [a b]. List not found in GameServer duel-1",
    "unable to DeleteListValues: Name nope, Values [a]. List not found in GameServer duel-1",
  ),
  {
    name: "applies the other actions when one fails",
    spec: {
      counters: { rooms: { capacity: 5n, action: "Double", amount: 1n } },
      lists: { players: { capacity: 1001n, addValues: ["cy"] } },
    },
    expectedFields: {
      "status.state": "Allocated",
      "status.counters": { rooms: { count: 4n, capacity: 5n } },
      "status.lists": { players: { capacity: 3n, values: ["ann", "bo", "cy"] } },
    },
    errors: [
      "unable to UpdateCount with Name rooms, Action Double, Amount 1. Allocation action must be one of Increment or Decrement",
      "unable to UpdateListCapacity: Name players, Capacity 1001. Capacity must be between 0 and 1000, inclusive",
    ],
  },
  {
    name: "skips actions when CountsAndLists is off",
    spec: { counters: { kills: { capacity: 1n } }, lists: { players: { capacity: 1n } } },
    gates: { CountsAndLists: false },
    expectedFields: untouched,
  },
];

interface ResponseCase extends ContractCase {
  readonly gates?: Partial<FeatureGates>;
  /** The response state when no server is allocated. */
  readonly state?: "UnAllocated" | "Contention";
  /** Expected fields of the response to a Packed request in the namespace `games`. */
  readonly expectedFields: Members;
}

export const responses: readonly ResponseCase[] = [
  {
    name: "describes the allocated server and its address",
    expectedFields: {
      "metadata.name": "duel-1",
      "metadata.namespace": "games",
      "spec.scheduling": "Packed",
      "status.state": "Allocated",
      "status.gameServerName": "duel-1",
      "status.ports": [{ name: "play", port: 7012 }],
      "status.address": "203.0.113.7",
      "status.addresses": undefined,
      "status.nodeName": "node-a",
      "status.source": "local",
      "status.metadata.labels": { mode: "ranked" },
      "status.metadata.annotations": { "agones.dev/sdk-version": "1.0.0", owner: "x", ...stamp },
      ...untouched,
    },
  },
  {
    name: "omits counters and lists when CountsAndLists is off",
    gates: { CountsAndLists: false },
    expectedFields: { "status.gameServerName": "duel-1", "status.counters": undefined, "status.lists": undefined },
  },
  ...(["UnAllocated", "Contention"] as const).map((state) => ({
    name: `has no server name when the state is ${state}`,
    state,
    expectedFields: { "metadata.name": undefined, status: { state, gameServerName: "", source: "" } },
  })),
];
