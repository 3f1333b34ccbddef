import { expect, test } from "vitest";
import { stored } from "#api/agones/testing/gameserver-fixture.ts";
import type { CounterChange } from "./decide-counter.ts";
import { applyCounts, mergeCounts } from "./decide-counts.ts";
import { decideList, type ListChange } from "./decide-list.ts";

const server = stored({
  state: "Allocated",
  counters: { rooms: { count: 5n, capacity: 10n } },
  lists: { players: { capacity: 3n, values: ["ann", "bo"] } },
});
const counter = (change: Partial<CounterChange>): CounterChange => ({
  type: "counter",
  key: "rooms",
  diff: 0n,
  ...change,
});
const list = (change: Partial<ListChange>): ListChange => ({
  type: "list",
  key: "players",
  add: [],
  remove: [],
  ...change,
});
const capacity = (to: bigint): CounterChange => counter({ capacity: to, ceiling: to });

test.each<[string, CounterChange[], bigint]>([
  ["a count after a difference", [counter({ diff: 2n }), counter({ count: 1n })], 1n],
  ["a difference after a count", [counter({ count: 1n }), counter({ diff: 2n })], 3n],
  ["a capacity that is lowered and raised again", [counter({ diff: 1n }), capacity(2n), capacity(9n)], 2n],
])("merging %s gives the same count as writing each", (_, changes, count) => {
  for (const each of [changes, [changes.reduce(mergeCounts)]])
    expect(applyCounts(server, each).status?.counters?.rooms?.count).toBe(count);
});

test("a value that is added and removed again leaves another writer's copy in the list", () => {
  const merged = mergeCounts(list({ add: ["bo"] }), list({ remove: ["bo"] }));
  expect(applyCounts(server, [merged]).status?.lists?.players?.values).toEqual(["ann", "bo"]);
});

test.each(["gone", "constructor"])("a change to the missing list %s is skipped", (key) => {
  expect(applyCounts(server, [list({ key, add: ["cy"] })])).toBe(server);
});

test("an update without a mask sets the values, keeps those that stay, and reports those that do not fit", () => {
  const request = { list: { name: "players", capacity: 0n, values: ["cy", "di", "ed", "bo"] }, mask: [] };
  expect(decideList(server, request)).toEqual({
    change: list({ isUpdate: true, remove: ["ann"], add: ["cy", "di"] }),
    roster: new Set(request.list.values),
    dropped: 1,
  });
});
