/** What one pass of a set does about its test servers. `test-runs.test.ts` has whole releases. */
import { describe, expect, test } from "vitest";
import type { Fleet, GameServerSetStatus } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerSpec, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { SLOW_RESTART } from "#rules/gameserver/reuse.ts";
import {
  LAST_RUN_ANNOTATION,
  RESTART_TEST_ANNOTATION,
  TEST_PINGED_ANNOTATION,
  TEST_RUN_ANNOTATION,
  TEST_SERVER_ANNOTATION,
} from "#rules/match/keys.ts";
import { buildFleet, buildGameServer, buildSet } from "../testing/fixtures.ts";
import { TestRuns } from "./test-runs.ts";

/** With the default health checks. */
const PROBATION_MS = 35_000;
const FIRST = { [TEST_SERVER_ANNOTATION]: "true", [TEST_RUN_ANNOTATION]: "35" };
const SECOND = { [TEST_SERVER_ANNOTATION]: "true", [RESTART_TEST_ANNOTATION]: "10" };
const REUSE = { reuse: { maxMatches: 9 } };
const SERVING = { replicas: 1, readyReplicas: 1 };
const NO_ROOM = { startProblems: [{ reason: "ServersUnschedulable" }] };

interface Situation {
  readonly spec?: Partial<GameServerSpec>;
  readonly rollout?: object;
  readonly stable?: object;
  readonly minReadySeconds?: number;
}

/** The set `new`, in a release that replaces the set `old`. */
function open({
  spec: more,
  rollout = { stableGameServerSet: "old" },
  stable = SERVING,
  minReadySeconds,
}: Situation = {}) {
  const health = { initialDelaySeconds: 5, periodSeconds: 5, failureThreshold: 3 };
  const spec = { ...buildGameServer("", "Ready").spec, health, launch: { when: "Allocated" as const }, ...more };
  const set = buildSet("new", 3, undefined, { spec: { template: { spec } } });
  const fleet = buildFleet(3, { spec: { minReadySeconds }, status: { rollout } as Fleet["status"] });
  const fleetSets = [set, buildSet("old", 3, stable as GameServerSetStatus)];
  const runs = new TestRuns();
  const server = (name: string, state: GameServerState, annotations: Record<string, string> = FIRST) =>
    buildGameServer(name, state, { spec, metadata: { annotations } });
  /** Every server got its node at the time 0. One whose name starts with `stuck` is stuck. */
  const plan = (now: number, servers: GameServer[], hasFleet = true) => {
    const isStuck = ({ metadata }: GameServer) => metadata.name?.startsWith("stuck") ?? false;
    return runs.plan({ set, fleet: hasFleet ? fleet : undefined, fleetSets, servers, isStuck, ageMs: () => now, now });
  };
  return { server, plan };
}

describe("the first start", () => {
  const PINGED = { ...FIRST, [TEST_PINGED_ANNOTATION]: "true" };
  const withProbe = (livenessProbe: object) => ({
    template: { spec: { containers: [{ name: "game", image: "game:1", livenessProbe }] } },
  });

  test.each<[string, Situation, Record<string, string>, number]>([
    ["while the old build serves", {}, PINGED, PROBATION_MS],
    ["with minReadySeconds", { minReadySeconds: 300 }, PINGED, 300_000],
    [
      "while the old build serves, and lacks room to grow",
      { stable: { ...SERVING, ...NO_ROOM } },
      PINGED,
      PROBATION_MS,
    ],
    ["while the old build's servers are starting", { stable: { replicas: 1 } }, PINGED, PROBATION_MS],
    ["in the old build's only place", { stable: NO_ROOM }, PINGED, 5000],
    ["in an undo", { rollout: { stableGameServerSet: "old", restoredRevision: 1 } }, PINGED, 5000],
    ["in a new fleet", { rollout: {}, minReadySeconds: 300 }, PINGED, 5000],
    ["in a new fleet, if it has not pinged", { rollout: {}, minReadySeconds: 300 }, FIRST, PROBATION_MS],
    [
      "in a new fleet without health checks",
      { rollout: {}, spec: { health: { disabled: true, periodSeconds: 1 } } },
      FIRST,
      5000,
    ],
    ["in a new fleet with its own probe", { rollout: {}, spec: withProbe({ tcpSocket: { port: 7000 } }) }, FIRST, 5000],
    [
      "in a new fleet whose checks begin late",
      { rollout: {}, spec: { health: { initialDelaySeconds: 600 } } },
      FIRST,
      5000,
    ],
  ])("passes after its time from Ready() %s", (_, situation, annotations, ms) => {
    const { server, plan } = open(situation);
    const loaded = server("a", "RequestReady", annotations);
    expect(plan(0, [server("a", "Scheduled")])).toMatchObject({ budget: 0, recheckAfterMs: undefined });
    expect(plan(900_000, [loaded])).toMatchObject({ budget: 0, finished: [], recheckAfterMs: 5000 });
    expect(plan(900_000 + ms - 0.5, [loaded])).toMatchObject({ budget: 0, finished: [], recheckAfterMs: 1 });
    expect(plan(900_000 + ms, [loaded])).toEqual({ budget: Infinity, finished: [loaded] });
  });

  test("is timed again on the next server after a crash, and after a restart of its container", () => {
    const { server, plan } = open();
    plan(0, [server("a", "RequestReady")]);
    expect(plan(PROBATION_MS, [server("a", "Unhealthy")])).toMatchObject({ seconds: 35, budget: 1, finished: [] });
    plan(40_000, [server("b", "RequestReady")]);
    plan(50_000, [server("b", "Scheduled")]);
    expect(plan(80_000, [server("b", "RequestReady")])).toMatchObject({ budget: 0, finished: [] });
  });

  test("does not pass on a server that is being deleted", () => {
    const { server, plan } = open();
    const loaded = server("a", "RequestReady");
    plan(0, [loaded]);
    const deleted = { ...loaded, metadata: { ...loaded.metadata, deletionTimestamp: "2030-01-01T00:00:00Z" } };
    expect(plan(PROBATION_MS, [deleted])).toMatchObject({ seconds: 35, budget: 1 });
  });

  test("gets one more server only while all others are stuck, and removes them all once one passes", () => {
    const { server, plan } = open();
    const [stuck, loaded] = [server("stuck", "Starting"), server("b", "RequestReady")];
    expect([plan(0, [stuck]).budget, plan(0, [stuck, loaded]).budget]).toEqual([1, 0]);
    expect(plan(PROBATION_MS, [stuck, loaded]).finished).toEqual([stuck, loaded]);
  });

  test("is not repeated after its server is gone", () => {
    const { server, plan } = open();
    for (const now of [0, PROBATION_MS]) plan(now, [server("a", "RequestReady")]);
    expect(plan(PROBATION_MS, [])).toEqual({ budget: Infinity, finished: [] });
  });
});

describe("a controller that has restarted", () => {
  test.each<[string, Situation, GameServerState, Record<string, string>, boolean]>([
    ["an ordinary server", {}, "Starting", {}, true],
    ["a set that has become stable", { rollout: { stableGameServerSet: "new" } }, "Scheduled", FIRST, true],
    ["a test server that has crashed", {}, "Unhealthy", FIRST, false],
    ["a test server that has crashed in its second start", { spec: REUSE }, "Unhealthy", SECOND, false],
    ["a Ready server in its test run", {}, "Ready", { [TEST_RUN_ANNOTATION]: "35" }, false],
  ])("knows from %s whether the test has passed", (_, situation, state, annotations, hasPassed) => {
    const { server, plan } = open(situation);
    const { budget, finished } = plan(0, [server("a", state, annotations), server("b", "Scheduled")]);
    expect([budget, finished.length > 0]).toEqual(hasPassed ? [Infinity, true] : [0, false]);
  });
});

describe("the second start", () => {
  test.each([
    [1000, 10],
    [20_100, 31],
  ])("follows a first one of %i ms, and has %i s", (loadMs, seconds) => {
    const { server, plan } = open({ spec: REUSE });
    const loaded = server("a", "RequestReady");
    plan(loadMs, [loaded]);
    // The second pass stands for one after a failed write.
    for (const now of [loadMs + PROBATION_MS, loadMs + 2 * PROBATION_MS])
      expect(plan(now, [loaded])).toEqual({ budget: 0, finished: [], restart: { server: loaded, seconds } });
  });

  test.each<[string, GameServerState, Record<string, string>, boolean]>([
    ["is loading", "Scheduled", SECOND, false],
    ["has loaded", "RequestReady", SECOND, true],
    ["has failed", "Scheduled", { ...SECOND, [LAST_RUN_ANNOTATION]: SLOW_RESTART }, true],
    [
      "is not reached, in a set that is known to fail it",
      "Scheduled",
      { ...FIRST, [LAST_RUN_ANNOTATION]: SLOW_RESTART },
      false,
    ],
  ])("holds up the set only until it has a result: it %s", (_, state, annotations, isFinished) => {
    const { server, plan } = open({ spec: REUSE });
    const tested = server("a", state, annotations);
    const { budget, finished, restart } = plan(0, [tested]);
    expect([budget, finished, restart]).toEqual(isFinished ? [Infinity, [tested], undefined] : [0, [], undefined]);
  });
});

test("a set that has no fleet, or starts its games with their Pods, has no test", () => {
  const { server, plan } = open();
  const [tested, playing] = [server("a", "Scheduled"), server("b", "Allocated")];
  expect(plan(0, [tested, playing], false)).toEqual({ budget: Infinity, finished: [tested] });
  expect(open({ spec: { launch: {} } }).plan(0, [])).toEqual({ budget: Infinity, finished: [] });
});
