import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { stored } from "#api/agones/testing/gameserver-fixture.ts";
import { SelectorError } from "#api/meta/label-selector.ts";
import { titled } from "#api/meta/testing/contract-case.ts";
import { selectorMatcher } from "./selectors.ts";
import { matching } from "./testing/match-cases.ts";

const server = stored(
  {
    state: "Ready",
    players: { count: 3n, capacity: 10n },
    counters: { rooms: { count: 4n, capacity: 10n } },
    lists: { players: { capacity: 5n, values: ["ann", "bo"] } },
  },
  { labels: { mode: "ranked" } },
);

test.each(titled(matching))("%s", (_name, { selector, gates, matches: expected }) => {
  expect(selectorMatcher(selector, featureGates(gates))(server)).toBe(expected);
});

test("ignores the players selector for a server that does not track players", () => {
  const gates = featureGates({ PlayerAllocationFilter: true });
  expect(selectorMatcher({ players: { minAvailable: 8n, maxAvailable: 9n } }, gates)(stored())).toBe(true);
});

test("throws SelectorError for an invalid label selector", () => {
  const selector = { matchExpressions: [{ key: "a", operator: "Like" }] };
  expect(() => selectorMatcher(selector, featureGates())(server)).toThrow(SelectorError);
});

test("beyond its capacity, a server matches only for a value that its list has", () => {
  const closed = stored({
    counters: { rooms: { count: 3n, capacity: 0n } },
    lists: { players: { capacity: 0n, values: ["ann"] } },
  });
  const selectors = [
    { counters: { rooms: { maxCount: 5n } } },
    { lists: { players: { maxAvailable: 5n } } },
    { lists: { players: { containsValue: "ann", minAvailable: 1n } } },
    { lists: { players: { containsValue: "ann" } } },
  ];
  expect(selectors.map((each) => selectorMatcher(each, featureGates())(closed))).toEqual([false, false, false, true]);
});
