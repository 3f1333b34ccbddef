import { describe, expect, test } from "vitest";
import type { Priority } from "#api/agones/common.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { stored } from "#api/agones/testing/gameserver-fixture.ts";
import { type CapacityFixture, priorities } from "#api/agones/testing/states-cases.ts";
import { titled } from "#api/meta/testing/contract-case.ts";
import { availableCapacity, comparePriorities } from "../gameserver/priorities.ts";
import { deletionOrder, type NodeServerCounts } from "./deletion-order.ts";

const server = (name: string, nodeName: string, state: GameServerState = "Ready", used?: bigint, createdAt?: string) =>
  stored(
    { state, nodeName, counters: used === undefined ? null : { rooms: { count: used, capacity: 10n } } },
    { name, creationTimestamp: createdAt },
  );
const names = (servers: readonly GameServer[]) => servers.map(({ metadata }) => metadata.name);
const counts = new Map<string, NodeServerCounts>([
  ["busy", { ready: 3, allocated: 4 }],
  ["calm", { ready: 1, allocated: 1 }],
  ["cool", { ready: 2, allocated: 0 }],
]);
const rooms = (order?: Priority["order"]): Priority[] => [{ type: "Counter", key: "rooms", order }];

describe("priorities", () => {
  const serverWith = ({ counter, list }: CapacityFixture) =>
    stored({
      counters: counter === undefined ? null : { rooms: { count: counter, capacity: 10n } },
      lists: list === undefined ? null : { rooms: { capacity: list + 1n, values: ["a"] } },
    });

  test.each(titled(priorities))("%s", (_name, { priorities, a, b, first }) => {
    const order = { a: -1, b: 1, neither: 0 }[first];
    expect(comparePriorities(priorities, serverWith(a), serverWith(b))).toBe(order);
    expect(comparePriorities(priorities, serverWith(b), serverWith(a))).toBe(order === 0 ? 0 : -order);
  });

  test("available capacity is the capacity minus the count or the number of values", () => {
    const gameServer = stored({
      counters: { rooms: { count: 3n, capacity: 2n ** 63n - 1n } },
      lists: { players: { capacity: 5n, values: ["a", "b"] } },
    });
    expect(availableCapacity(gameServer, { type: "Counter", key: "rooms" })).toBe(2n ** 63n - 4n);
    expect(availableCapacity(gameServer, { type: "List", key: "players" })).toBe(3n);
    expect(availableCapacity(gameServer, { type: "List", key: "rooms" })).toBeUndefined();
    expect(availableCapacity(gameServer, { key: "rooms" })).toBeUndefined();
  });
});

describe("deletion order, Packed", () => {
  const packed = (priorities: readonly Priority[], ...servers: GameServer[]) =>
    names(deletionOrder("Packed", priorities, servers, counts));

  test("servers without a node or on an unknown node are deleted first", () => {
    expect(packed([], server("a", "calm"), server("b", "gone"), server("c", ""))).toEqual(["b", "c", "a"]);
  });

  test("the node with the fewest Ready and Allocated servers is emptied first", () => {
    expect(packed([], server("a", "busy"), server("b", "calm"))).toEqual(["b", "a"]);
  });

  test("nodes with equal server counts are emptied one at a time, in name order", () => {
    const servers = [server("a", "cool"), server("b", "calm"), server("c", "cool"), server("d", "calm")];
    expect(packed([], ...servers)).toEqual(["b", "d", "a", "c"]);
  });

  test("on one node, deletes servers that are not Ready first, then orders by priorities and name", () => {
    const servers = [
      server("a", "busy", "Ready", 1n),
      server("b", "busy", "Ready", 9n),
      server("c", "busy", "Ready", 9n),
      server("d", "busy", "Scheduled", 0n),
    ];
    expect(packed(rooms("Ascending"), ...servers)).toEqual(["d", "b", "c", "a"]);
  });

  test("defaults to Packed and does not mutate its input", () => {
    const servers = Object.freeze([server("a", "busy"), server("b", "calm")]);
    expect(names(deletionOrder(undefined, [], servers, counts))).toEqual(["b", "a"]);
  });
});

describe("deletion order, Distributed", () => {
  test("deletes servers that are not Ready first, then orders by priorities, age and name", () => {
    const servers = [
      server("starting", "busy", "Scheduled", 5n, "2030-01-04T00:00:00Z"),
      server("young", "busy", "Ready", 5n, "2030-01-02T00:00:00Z"),
      server("old", "calm", "Ready", 5n, "2030-01-01T00:00:00Z"),
      server("full", "calm", "Ready", 9n, "2030-01-03T00:00:00Z"),
      server("also-old", "busy", "Ready", 5n, "2030-01-01T00:00:00Z"),
    ];
    expect(names(deletionOrder("Distributed", rooms("Ascending"), servers, counts))).toEqual([
      "starting",
      "full",
      "also-old",
      "old",
      "young",
    ]);
  });
});

test.each(["Packed", "Distributed"] as const)(
  "%s deletes unscheduled servers first, then servers on an avoided node",
  (strategy) => {
    const leaving = new Map([...counts, ["busy", { ready: 3, allocated: 4, avoided: true }]]);
    const servers = [
      server("a", "calm"),
      server("b", "calm", "Scheduled"),
      server("c", "busy"),
      server("d", "", "Starting"),
    ];
    expect(names(deletionOrder(strategy, [], servers, leaving))).toEqual(["d", "c", "b", "a"]);
  },
);
