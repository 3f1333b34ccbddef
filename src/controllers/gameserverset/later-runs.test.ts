/** How a set treats the starts that need no new Pod, and those of test servers. */
import { expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { whyLastRun } from "#rules/gameserver/reuse.ts";
import { TEST_SERVER_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { buildGameServer, buildSet } from "../testing/fixtures.ts";
import type { BadNodes } from "./bad-nodes.ts";
import { decideOverflow } from "./decide-overflow.ts";
import { decideScale } from "./decide-scale.ts";
import { FailureStreaks } from "./failure-streaks.ts";
import { StartFailures } from "./start-failures.ts";

const NOW = Date.parse("2030-01-02T00:00:00Z");
const first = buildGameServer("a", "Allocated", { spec: { reuse: { maxMatches: 9 } }, status: { nodeName: "node-1" } });
const second = transition(first, { type: "Reset", now: NOW });
const inState = (server: GameServer, state: GameServerState): GameServer => ({
  ...server,
  status: { ...server.status, state },
});
const testServer = (name: string, state: GameServerState) =>
  buildGameServer(name, state, {
    metadata: { annotations: { [TEST_SERVER_ANNOTATION]: "true" }, creationTimestamp: new Date(NOW).toISOString() },
  });

test("servers between two runs do not count against the limit of pending Pods", () => {
  const created = (server: GameServer) =>
    decideScale({
      set: buildSet("set", 5),
      servers: [server],
      nodes: new Map(),
      availabilityOf: () => "Available",
      needsRoom: () => false,
      limits: { maxCreations: 64, maxDeletions: 64, maxPending: 2 },
      now: NOW,
      creationBudget: Infinity,
      surge: 1,
      replacementBudget: 1,
    }).create;
  expect([inState(first, "Scheduled"), second].map(created)).toEqual([1, 2]);
});

test("a crash just after a later run's Ready is a failed start, however old its server is", () => {
  const failures = new StartFailures();
  for (const server of [first, second, inState(second, "Ready")]) failures.observe([server], NOW);
  expect(failures.observe([inState(second, "Unhealthy")], NOW + 1000)).toMatchObject({ calledReady: true });
});

test("an old match that ends does not end a back-off, and its server's next start can fail", () => {
  const failures = new StartFailures();
  failures.observe([first, buildGameServer("b", "Unhealthy")], NOW);
  failures.observe([second], NOW);
  expect(failures.budget(NOW)).toBe(0);
  expect(failures.observe([inState(second, "Unhealthy")], NOW + 1000)).toMatchObject({ calledReady: false });
});

test("a run that ends normally ends the set's back-off", () => {
  const failures = new StartFailures();
  const young = { ...first, metadata: { ...first.metadata, creationTimestamp: new Date(NOW).toISOString() } };
  const other = { ...young, metadata: { ...young.metadata, name: "b" } };
  failures.observe([young, other], NOW);
  failures.observe([young, inState(other, "Unhealthy")], NOW);
  expect(failures.budget(NOW)).toBe(0);
  failures.observe([transition(young, { type: "Reset", now: NOW })], NOW);
  expect(failures.budget(NOW)).toBe(Infinity);
});

test("a later run says nothing about its node's ability to start Pods", () => {
  const cleared: GameServer[] = [];
  const failures = new StartFailures({ onScheduled() {}, onReady: (server) => void cleared.push(server) } as Pick<
    BadNodes,
    "onScheduled" | "onReady"
  > as BadNodes);
  for (const server of [first, second, inState(second, "Ready")]) failures.observe([server], NOW);
  expect(cleared).toEqual([first]);
  const streaks = new FailureStreaks();
  streaks.onScheduled(first, NOW);
  expect(streaks.onFailed(second, NOW)).toBe(0);
});

test("the back-off ends when a test has passed, and not when its game calls Ready", () => {
  const failures = new StartFailures();
  failures.observe([testServer("a", "Unhealthy")], NOW);
  failures.observe([testServer("b", "RequestReady")], NOW);
  expect(failures.budget(NOW)).toBe(0);
  failures.onTestPassed(testServer("b", "RequestReady"));
  expect([failures.observe([testServer("b", "Shutdown")], NOW), failures.budget(NOW)]).toEqual([undefined, Infinity]);
});

test("a surplus server gets the fleet's overflow metadata together with its last run", () => {
  const allocationOverflow = { labels: { old: "yes" }, annotations: { note: "finish soon" } };
  const set = buildSet("old", 0, undefined, { spec: { template: { spec: first.spec }, allocationOverflow } });
  const marked = decideOverflow(set, [first], new Map());
  expect([marked, marked.map(whyLastRun)]).toMatchObject([
    [{ metadata: allocationOverflow }],
    [expect.stringContaining("Surplus")],
  ]);
});
