/** The controllers' decisions for a server in a later run. */
import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { gameServerFromSet } from "#rules/fleet/children.ts";
import { STUCK_MS, timeLeft } from "#rules/fleet/start-problems.ts";
import { FAILED_STOP, whyLastRun } from "#rules/gameserver/reuse.ts";
import { whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import { LAST_RUN_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { decideBehavior } from "./fleetautoscaler/decide-behavior.ts";
import { decideOverflow } from "./gameserverset/decide-overflow.ts";
import { StartFailures } from "./gameserverset/start-failures.ts";
import { periodOf } from "./lifetime/decide-lifetime.ts";
import { buildFleet, buildGameServer, buildSet } from "./testing/fixtures.ts";

const reuse = { maxMatches: 9 };
const NOW = Date.parse("2030-01-02T00:00:00Z");
const first = buildGameServer("a", "Allocated", { spec: { reuse, lifetime: { maxStartingSeconds: 60 } } });
const second = transition(first, { type: "Reset", now: NOW });
const template = { spec: first.spec };
const inState = (server: GameServer, state: GameServerState, annotations = {}): GameServer => ({
  ...server,
  metadata: { ...server.metadata, annotations: { ...server.metadata.annotations, ...annotations } },
  status: { state },
});

test("every run starts with the template's values of the keys that a game can set", () => {
  const [OPEN, MAP, WINNER] = ["agones.dev/sdk-open", "agones.dev/sdk-map", "agones.dev/sdk-winner"];
  const metadata = { labels: { [OPEN]: "true" }, annotations: { [MAP]: "harbor" } };
  let server = gameServerFromSet(buildSet("set", 1, undefined, { spec: { template: { ...template, metadata } } }));
  const { labels } = server.metadata;
  for (const request of [{}, { labels: { [OPEN]: "taken", [WINNER]: "none" } }, { annotations: { [MAP]: "cave" } }]) {
    const played = inState(server, "Ready", { [MAP]: "desert" });
    const byGame = { ...played.metadata, labels: { ...labels, [OPEN]: "false", [WINNER]: "ana" } };
    const { gameServer } = applyAllocation({ ...played, metadata: byGame }, { metadata: request }, NOW, featureGates());
    server = transition(gameServer, { type: "Reset", now: NOW });
    expect([server.metadata.labels, server.metadata.annotations?.[MAP]]).toEqual([labels, "harbor"]);
  }
});

test("each run has the whole of maxStartingSeconds", () => {
  expect(periodOf(second)).toMatchObject({ kind: "starting", storedStart: NOW });
  expect(periodOf(transition(second, { type: "Reset", now: NOW }))?.id).not.toBe(periodOf(second)?.id);
});

test("the time that a process may take to save does not count against the next one's start", () => {
  const saving = {
    spec: { ...first.spec, template: { spec: { containers: [], terminationGracePeriodSeconds: 300 } } },
  };
  const [fresh, next] = [inState({ ...first, ...saving }, "Scheduled"), { ...second, ...saving }];
  expect([fresh, next].map((server) => periodOf(server)?.limitMs)).toEqual([60_000, 360_000]);
  expect(timeLeft(next, { scheduledAt: () => 0, now: NOW + 300_000 })).toBe(STUCK_MS);
});

test("a server between two runs is not explained as a game that never calls Ready", () => {
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {},
    spec: { containers: [] },
    status: { phase: "Running" },
  } as const;
  expect(whyNotReady(second, pod)).toContain("still stopping");
});

test.each([
  ["a crash before Ready", inState(second, "Unhealthy"), true],
  ["a failed stop of the run before", inState(second, "Shutdown", { [LAST_RUN_ANNOTATION]: FAILED_STOP }), false],
])("whether %s is a failed start", (_, ended, isFailure) => {
  const failures = new StartFailures();
  for (const server of [first, second]) expect(failures.observe([server], NOW)).toBeUndefined();
  expect(failures.observe([ended], NOW) !== undefined).toBe(isFailure);
});

test("a server that its set no longer wants is in its last run, and is marked once", () => {
  const setOf = (replicas: number) => buildSet("old", replicas, undefined, { spec: { template } });
  expect(decideOverflow(setOf(1), [first], new Map())).toEqual([]);
  const marked = decideOverflow(setOf(0), [first], new Map());
  expect(marked.map(whyLastRun)).toEqual([expect.stringContaining("Surplus")]);
  expect(decideOverflow(setOf(0), marked, new Map())).toEqual([]);
});

test.each([
  [undefined, 5],
  [{ scaleDown: { stabilizationWindowSeconds: 0 } }, 4],
])("with the behavior %j, a fleet of 5 has %i servers just after a match has ended", (behavior, replicas) => {
  const policy = { type: "Buffer", buffer: { bufferSize: 2, maxReplicas: 20 } } as const;
  const autoscaler = { metadata: {}, spec: { fleetName: "arena", policy, behavior } } as FleetAutoscaler;
  const usage = { fleet: buildFleet(5, { spec: { template } }), inUse: () => 2, waiting: 0 };
  const evaluation = { type: "sized", size: { replicas: 4 }, policy: "Buffer" } as const;
  expect(decideBehavior(autoscaler, evaluation, usage, [{ replicas: 5, at: 0 }], 30_000).size).toEqual({ replicas });
});
