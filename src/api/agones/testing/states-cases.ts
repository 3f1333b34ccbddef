/** Cases for state predicates and for ordering servers by priority. */
import type { ContractCase } from "../../meta/testing/contract-case.ts";
import type { Priority } from "../common.ts";
import type { GameServer, GameServerState } from "../gameserver/gameserver.ts";
import {
  isActive,
  isBeforePod,
  isBeforeReady,
  isBeingDeleted,
  isDeletable,
  isTerminal,
} from "../gameserver/predicates.ts";

interface StatesCase extends ContractCase {
  readonly predicate: (server: GameServer) => boolean;
  /** The only states for which the predicate is true. */
  readonly states: readonly GameServerState[];
}

const beforePod = ["PortAllocation", "Creating", "Starting"] as const;

export const states: readonly StatesCase[] = [
  { name: "isBeforeReady", predicate: isBeforeReady, states: [...beforePod, "Scheduled", "RequestReady"] },
  { name: "isBeforePod", predicate: isBeforePod, states: beforePod },
  { name: "isActive", predicate: isActive, states: ["Ready", "Reserved", "Allocated"] },
  { name: "isTerminal", predicate: isTerminal, states: ["Shutdown", "Error", "Unhealthy"] },
  { name: "isBeingDeleted", predicate: isBeingDeleted, states: ["Shutdown"] },
  {
    name: "!isDeletable",
    predicate: (server) => !isDeletable(server),
    states: ["Reserved", "Allocated"],
  },
];

/** The count of a counter with capacity 10, and the free slots of a list. Either may be absent. */
export interface CapacityFixture {
  readonly counter?: bigint;
  readonly list?: bigint;
}

interface PriorityCase extends ContractCase {
  readonly priorities: readonly Priority[];
  readonly a: CapacityFixture;
  readonly b: CapacityFixture;
  /** Which comes first. */
  readonly first: "a" | "b" | "neither";
}

const counter = (order?: Priority["order"]): Priority => ({ type: "Counter", key: "rooms", order });
const list = (order?: Priority["order"]): Priority => ({ type: "List", key: "rooms", order });
const row = (
  name: string,
  priorities: readonly Priority[],
  [a, b]: readonly [CapacityFixture, CapacityFixture],
  first: PriorityCase["first"],
): PriorityCase => ({ name, priorities, a, b, first });
const counted: readonly [CapacityFixture, CapacityFixture] = [{ counter: 9n }, { counter: 1n }];

export const priorities: readonly PriorityCase[] = [
  row("Ascending puts less available capacity first", [counter("Ascending")], counted, "a"),
  row("Descending puts more available capacity first", [counter("Descending")], counted, "b"),
  row(
    "a list's available capacity is its capacity minus its length",
    [list("Ascending")],
    [{ list: 1n }, { list: 2n }],
    "a",
  ),
  row("the default order is Ascending", [counter()], counted, "a"),
  row("a server without the counter is last when Ascending", [counter("Ascending")], [{}, { counter: 1n }], "b"),
  row("a server without the counter is last when Descending", [counter("Descending")], [{}, { counter: 1n }], "b"),
  row("two servers without the counter are equal", [counter("Descending")], [{}, { list: 3n }], "neither"),
  row(
    "a Counter priority ignores a list with the same key",
    [counter("Ascending")],
    [{ list: 1n }, { counter: 1n }],
    "b",
  ),
  row("servers are equal without priorities", [], counted, "neither"),
  row(
    "the second priority breaks a tie",
    [counter("Ascending"), list("Descending")],
    [
      { counter: 5n, list: 1n },
      { counter: 5n, list: 2n },
    ],
    "b",
  ),
  row(
    "the second priority is ignored when the first decides",
    [counter("Ascending"), list("Descending")],
    counted,
    "a",
  ),
];
