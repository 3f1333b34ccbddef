/** A fleet's rollout is blocked, or makes room, by these conditions. */
import { expect, test } from "vitest";
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { problemsInConditions } from "#rules/fleet/start-messages.ts";
import { stuckAfter } from "#rules/fleet/start-problems.ts";
import type { Obstacle } from "#rules/gameserver/why-not-ready.ts";
import { buildGameServer, buildSet } from "../testing/fixtures.ts";
import { type ConditionsSnapshot, decideConditions } from "./decide-conditions.ts";

const NOW = Date.UTC(2030, 0, 1, 12);
const aged = (state: GameServerState, seconds: number, annotations = {}) =>
  buildGameServer(`s${seconds}`, state, {
    metadata: { creationTimestamp: new Date(NOW - seconds * 1000).toISOString(), annotations },
  });
const ready = aged("Ready", 600);
const backOff = { pauseMs: 1000, cause: "exit code 1", afterReady: false };
const blocked = (name: string, reason: Obstacle["reason"]): Partial<ConditionsSnapshot> => ({
  obstacleOf: ({ metadata }) => (metadata.name === name ? { reason, detail: "in the way; for now" } : undefined),
});

const decide = (snapshot: Partial<ConditionsSnapshot>) =>
  decideConditions({
    set: buildSet("set", 2),
    servers: [],
    rejection: undefined,
    backOff: undefined,
    replacementFailure: undefined,
    scheduledAt: () => undefined,
    why: () => "it is slow",
    obstacleOf: () => undefined,
    now: NOW,
    ...snapshot,
  });
const conditions = (snapshot: Partial<ConditionsSnapshot>) => decide(snapshot).conditions;

test.each<[string, Partial<ConditionsSnapshot>, ...string[]]>([
  ["enough servers", { servers: [ready, aged("Allocated", 900)] }, "EnoughServers"],
  ["no replicas", { set: buildSet("set", 0), servers: [aged("Shutdown", 600)] }, "NoServersWanted"],
  ["no replicas but a match", { set: buildSet("set", 0), servers: [aged("Allocated", 600)] }, "EnoughServers"],
  ["no servers", {}, "ServersMissing"],
  ["a server that has shut down", { servers: [ready, aged("Shutdown", 900)] }, "ServersMissing"],
  ["a server that is starting", { servers: [ready, aged("Scheduled", 119)] }, "ServersStarting"],
  ["a server that has taken two minutes", { servers: [aged("Scheduled", 1), aged("Scheduled", 120)] }, "ServersStuck"],
  [
    "a server that has just got the node that it waited for",
    { servers: [ready, aged("Scheduled", 900)], scheduledAt: () => NOW - 119_000 },
    "ServersStarting",
  ],
  ["a server whose first Ready is late", { servers: [ready, aged("RequestReady", 120)] }, "ServersStuck"],
  [
    "an old server that returns from a match",
    { servers: [ready, aged("RequestReady", 900, { "agones.dev/last-allocated": "2030-01-01T11:50:00Z" })] },
    "EnoughServers",
  ],
  ["a rejected creation", { servers: [ready], rejection: "quota" }, "CreationRefused"],
  ["a rejected creation that it does not need", { servers: [ready, ready], rejection: "quota" }, "EnoughServers"],
  [
    "a server that fits on no node",
    { servers: [aged("Scheduled", 9), aged("Starting", 5)], ...blocked("s5", "ServersUnschedulable") },
    "ServersUnschedulable",
  ],
  [
    "a server that has fitted on no node for two minutes",
    { servers: [aged("Scheduled", 9), aged("Starting", 120)], ...blocked("s120", "ServersUnschedulable") },
    "ServersStuck",
    "NoNodeFits",
  ],
  [
    "a server that has waited two minutes for its image",
    { servers: [ready, aged("Scheduled", 120)], ...blocked("s120", "ContainersWaiting") },
    "ServersStuck",
  ],
])("the conditions of a set with %s", (_, snapshot, available, ...others) => {
  expect(conditions(snapshot).map(({ reason }) => reason)).toEqual([available, "StartsSucceed", ...others]);
});

test.each<[string, Partial<ConditionsSnapshot>, string, string]>([
  ["failed starts", { backOff }, "ServersStarting", "StartsFail"],
  ["failures after Ready", { backOff: { ...backOff, afterReady: true } }, "ServersStarting", "FailsAfterReady"],
  ["refused Pods", { backOff: { ...backOff, podRefused: true } }, "CreationRefused", "StartsFail"],
  [
    "refused Pods that it no longer needs",
    { backOff: { ...backOff, podRefused: true }, servers: [ready, ready] },
    "EnoughServers",
    "StartsFail",
  ],
])("a set backs off after %s", (_, snapshot, available, backingOff) => {
  expect(conditions({ servers: [ready, aged("Creating", 1)], ...snapshot })).toMatchObject([
    { type: "Available", reason: available },
    { type: "BackingOff", status: "True", reason: backingOff },
  ]);
});

test("Unschedulable is removed once the servers fit, and the others name the set's generation", () => {
  const before = conditions({ servers: [aged("Starting", 120)], ...blocked("s120", "ServersUnschedulable") });
  const set = buildSet("set", 1, { conditions: [...before] }, { metadata: { generation: 7 } });
  expect(conditions({ set, servers: [ready] })).toMatchObject([
    { type: "Available", observedGeneration: 7 },
    { type: "BackingOff", observedGeneration: 7 },
  ]);
});

test("a set is checked again when its next starting server would be stuck", () => {
  const others = [aged("Ready", 110), aged("Scheduled", 120)];
  const timing = { now: NOW, scheduledAt: () => undefined };
  expect(stuckAfter([...others, aged("Scheduled", 20), aged("Starting", 100)], timing)).toBe(20_000);
  expect(stuckAfter(others, timing)).toBeUndefined();
});

test.each<[string[], Partial<ConditionsSnapshot>]>([
  [[], { servers: [ready, aged("Starting", 5)] }],
  [["CreationRefused"], { rejection: "quota: 2 of 2" }],
  [["CreationRefused", "StartsFail"], { backOff: { ...backOff, podRefused: true } }],
  [["FailsAfterReady"], { backOff: { cause: "exit code 1: a; b", afterReady: true, pauseMs: 16_000 } }],
  [["ContainersWaiting"], { servers: [ready, aged("Starting", 5)], ...blocked("s5", "ContainersWaiting") }],
  [
    ["ServersUnschedulable", "StartsFail"],
    { servers: [ready, aged("Starting", 5)], backOff, ...blocked("s5", "ServersUnschedulable") },
  ],
  [["ServersStuck"], { servers: [ready, aged("Scheduled", 120)] }],
])("the start problems %j can be read from the conditions alone", (reasons, snapshot) => {
  const { conditions, startProblems = [] } = decide(snapshot);
  expect(startProblems.map(({ reason }) => reason)).toEqual(reasons);
  expect(problemsInConditions(buildSet("s", 2, { conditions: [...conditions] }))).toEqual(startProblems);
});
