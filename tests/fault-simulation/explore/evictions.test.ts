import { expect, test } from "vitest";
import { judge } from "../judge/judge.ts";
import { timedHistory } from "../judge/timed-history.ts";
import { evictionDeadline } from "./evictions.ts";

const eviction = { type: "fault", fault: "eviction", server: "a", at: 10 };

function deadlineOf(entries: object[], leaked = ["a"], replicas = 1): number {
  const servers = leaked.map((server) => ({ server, state: "Allocated", build: "1" }));
  const history = timedHistory([...entries, { type: "settled", region: "eu", replicas, servers, at: 500 }]);
  const violations = judge(history);
  expect(violations.map(({ rule }) => rule)).toContain("no server leaks");
  return evictionDeadline(violations, history, 600_000);
}

test("a fleet has until a minute after an evicted game's grace period to recover", () => {
  expect(deadlineOf([eviction])).toBe(670_000);
});

test("no other failure gets more time", () => {
  expect(deadlineOf([{ ...eviction, fault: "freeze" }])).toBe(0);
  expect(deadlineOf([eviction, { type: "closed", server: "a", game: "1.1", at: 11 }])).toBe(0);
  expect(deadlineOf([eviction], ["a", "b"])).toBe(0);
  expect(deadlineOf([eviction], ["a"], 2)).toBe(0);
});
