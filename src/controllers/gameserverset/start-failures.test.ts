import { describe, expect, test } from "vitest";
import type { Fleet, StartProblem } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { withStreamState } from "#rules/gameserver/sdk-streams.ts";
import { PARAMETERS_ANNOTATION } from "#rules/match/keys.ts";
import { buildFleet, buildGameServer, buildSet } from "../testing/fixtures.ts";
import { neededReplicas } from "./back-off.ts";
import { StartFailures } from "./start-failures.ts";

const createdAtZero = (name: string, state: GameServerState) =>
  buildGameServer(name, state, { metadata: { name, creationTimestamp: "1970-01-01T00:00:00Z" } });

describe("StartFailures", () => {
  test("each failed round doubles the delay, and after the second only one server is tried", () => {
    const failures = new StartFailures();
    expect(failures.budget(0)).toBe(Number.POSITIVE_INFINITY);
    const delays: number[] = [];
    let now = 0;
    for (let round = 0; round < 12; round++) {
      expect(failures.observe([buildGameServer(`s${round}`, "Unhealthy")], now)).toBeDefined();
      expect(failures.budget(now)).toBe(0);
      delays.push(failures.delay(now));
      now += failures.delay(now);
      expect(failures.budget(now)).toBe(round === 0 ? Number.POSITIVE_INFINITY : 1);
    }
    expect(delays.slice(0, 10)).toEqual([1000, 2000, 4000, 8000, 16000, 32000, 64000, 128000, 256000, 512000]);
    expect(delays.at(-1)).toBe(600000);
    expect(failures.failedAttempts).toBe(12);
  });

  test("a build that players do not need is tried fewer than 20 times in an hour", () => {
    const failures = new StartFailures();
    let made = 0;
    for (let now = 0; now < 3_600_000; now += 250)
      if (failures.budget(now) > 0) failures.observe([buildGameServer(`s${made++}`, "Error")], now);
    expect(made).toBeLessThan(20);
  });

  test.each([
    ["a caller's value", "dm99", 0],
    ["the default value", "dm1", 32_000],
  ])("after six launches that crash with %s, %s, new servers wait for %i ms", (_, MAP, delayMs) => {
    const failures = new StartFailures();
    const launch = { when: "Allocated" as const, parameters: [{ name: "MAP", default: "dm1" }] };
    const annotations = { [PARAMETERS_ANNOTATION]: JSON.stringify({ MAP }) };
    for (let round = 0; round < 6; round++)
      for (const state of ["Allocated", "Unhealthy"] as const) {
        const { metadata, spec, ...server } = createdAtZero(`s${round}`, state);
        failures.observe([{ ...server, metadata: { ...metadata, annotations }, spec: { ...spec, launch } }], 0);
      }
    expect(failures.delay(0)).toBe(delayMs);
  });

  test("servers created together count as one round, however far apart they fail", () => {
    const failures = new StartFailures();
    const many = (failed: number) =>
      Array.from({ length: 50 }, (_, i) => buildGameServer(`s${i}`, i < failed ? "Unhealthy" : "Scheduled"));
    expect(failures.observe(many(0), 0)).toBeUndefined();
    expect(failures.observe(many(1), 10)).toMatchObject({ calledReady: false });
    expect(failures.observe(many(20), 5_000)).toBeUndefined();
    expect(failures.observe(many(50), 60_000)).toBeUndefined();
    expect(failures.budget(60_000)).toBe(Number.POSITIVE_INFINITY);
    expect(failures.observe([...many(50), buildGameServer("next", "Unhealthy")], 61_000)).toBeDefined();
    expect(failures.delay(61_000)).toBe(2000);
  });

  test("while starts fail, servers are created one at a time, spaced by the back-off delay", () => {
    const failures = new StartFailures();
    failures.observe([buildGameServer("a", "Error")], 0);
    failures.observe([buildGameServer("b", "Error")], 1000);
    expect(failures.budget(3000)).toBe(1);
    failures.onCreating(1, 3000);
    expect(failures.budget(4999)).toBe(0);
    expect(failures.budget(5000)).toBe(1);
  });

  test("one server that becomes Ready ends the delay", () => {
    const failures = new StartFailures();
    failures.observe([buildGameServer("a", "Unhealthy")], 0);
    failures.observe([buildGameServer("b", "Ready")], 500);
    expect(failures.delay(500)).toBe(0);
    expect(failures.budget(500)).toBe(Number.POSITIVE_INFINITY);
  });

  test.each<readonly [string, boolean, readonly (readonly [GameServerState, number])[]]>([
    [
      "ends with Shutdown before it was Ready is a failed start",
      true,
      [
        ["Scheduled", 1],
        ["Shutdown", 2],
      ],
    ],
    [
      "ends with Shutdown right after Ready is not a failed start",
      false,
      [
        ["Ready", 1],
        ["Shutdown", 2],
      ],
    ],
    [
      "ends with Shutdown right after RequestReady is not a failed start",
      false,
      [
        ["RequestReady", 1],
        ["Shutdown", 2],
      ],
    ],
    [
      "fails right after Ready is a failed start",
      true,
      [
        ["Ready", 1],
        ["Unhealthy", 2],
      ],
    ],
    [
      "fails while Allocated within 10 s of its creation is a failed start",
      true,
      [
        ["Ready", 1],
        ["Allocated", 2],
        ["Unhealthy", 9_999],
      ],
    ],
    [
      "fails 10 s after its creation is not a failed start",
      false,
      [
        ["Ready", 1],
        ["Unhealthy", 10_000],
      ],
    ],
    [
      "becomes Ready after 30 s and fails at once is not a failed start",
      false,
      [
        ["Scheduled", 1],
        ["Ready", 30_000],
        ["Unhealthy", 30_001],
      ],
    ],
    ["is first seen in Shutdown, as after a restart, is not a failed start", false, [["Shutdown", 1]]],
  ])("a server that %s", (_, counts, states) => {
    const failures = new StartFailures();
    const found = states.map(([state, age]) => failures.observe([createdAtZero("a", state)], age));
    expect(found.at(-1) !== undefined).toBe(counts);
    expect(failures.pauseMs !== undefined).toBe(counts);
  });

  test("failures just after Ready also double the delay, although each server became Ready", () => {
    const failures = new StartFailures();
    const delays: number[] = [];
    let now = 0;
    for (let round = 0; round < 6; round++) {
      const creationTimestamp = new Date(now).toISOString();
      const server = (state: GameServerState) =>
        buildGameServer(`s${round}`, state, { metadata: { name: `s${round}`, creationTimestamp } });
      expect(failures.observe([server("Ready")], now)).toBeUndefined();
      expect(failures.observe([server("Unhealthy")], now + 300)).toMatchObject({ calledReady: true });
      delays.push(failures.delay(now + 300));
      now += 300 + failures.delay(now + 300);
    }
    expect(delays).toEqual([1000, 2000, 4000, 8000, 16000, 32000]);
  });

  test("after failures following Ready, the delay resets on ten seconds of uptime or a clean Shutdown, not on Ready", () => {
    for (const proof of [
      ["Ready", 10_000],
      ["Shutdown", 5_000],
    ] as const) {
      const failures = new StartFailures();
      failures.observe([createdAtZero("a", "Ready")], 1);
      failures.observe([createdAtZero("a", "Unhealthy")], 2);
      const others = [createdAtZero("b", "Ready")];
      failures.observe(others, 3_000);
      expect(failures.pauseMs).toBe(1000);
      expect(failures.recheckAfter(others, 3_000)).toBe(7_000);
      failures.observe([createdAtZero("b", proof[0])], proof[1]);
      expect(failures.pauseMs).toBeUndefined();
      expect(failures.recheckAfter(others, 3_000)).toBeUndefined();
    }
  });

  test("long-running servers do not reset the back-off of new failures", () => {
    const failures = new StartFailures();
    const old = createdAtZero("old", "Ready");
    failures.observe([old], 1);
    const made = (state: GameServerState) =>
      buildGameServer("new", state, { metadata: { name: "new", creationTimestamp: "1970-01-01T01:00:00Z" } });
    failures.observe([old, made("Ready")], 3_600_100);
    expect(failures.observe([old, made("Unhealthy")], 3_600_400)).toMatchObject({ calledReady: true });
    failures.observe([old], 3_601_000);
    expect(failures.pauseMs).toBe(1000);
  });

  test.each<[string, [GameServerState, GameServerState]]>([
    ["hangs before Ready", ["Scheduled", "Scheduled"]],
    ["crashes long after Ready", ["Ready", "Unhealthy"]],
  ])("a server that %s neither ends a back-off nor asks for a pass", (_, states) => {
    const failures = new StartFailures();
    for (const state of ["Ready", "Unhealthy"] as const) failures.observe([createdAtZero("a", state)], 1);
    for (const [index, state] of states.entries()) failures.observe([createdAtZero("b", state)], 2 + index * 60_000);
    expect(failures.pauseMs).toBeDefined();
    expect(failures.recheckAfter([createdAtZero("b", states[1])], 60_002)).toBeUndefined();
  });

  test("a few crashes do not slow down a large scale-up", () => {
    const failures = new StartFailures();
    failures.needed = 100;
    for (const round of [0, 1, 2]) failures.observe([buildGameServer(`s${round}`, "Unhealthy")], 0);
    expect(failures.budget(failures.delay(0))).toBeGreaterThanOrEqual(100);
  });

  test("while needed servers fail, only those that are still starting count as attempts", () => {
    const failures = new StartFailures();
    failures.needed = 8;
    const [ready, deleted] = [buildGameServer("ready", "Ready"), buildGameServer("deleted", "Scheduled")];
    const batch = (state: GameServerState) => [..."abcdef"].map((name) => buildGameServer(name, state));
    failures.observe([ready, deleted, ...batch("Scheduled")], 0);
    failures.observe([ready, ...batch("Unhealthy")], 30_000);
    const free = failures.budget(31_000);
    failures.observe([ready, buildGameServer("next", "Scheduled")], 31_000);
    expect([free, failures.budget(31_000)]).toEqual([4, 3]);
  });

  test("a server that is scaled down or deleted is not a failed start", () => {
    const failures = new StartFailures();
    failures.observe([buildGameServer("a", "Scheduled"), buildGameServer("b", "Scheduled")], 0);
    failures.onScaleDown([buildGameServer("a", "Scheduled")]);
    const deletionTimestamp = "2030-01-01T00:00:00Z";
    const deleted = buildGameServer("b", "Scheduled", { metadata: { name: "b", deletionTimestamp } });
    expect(failures.observe([buildGameServer("a", "Shutdown"), deleted], 1)).toBeUndefined();
    expect(failures.observe([buildGameServer("b", "Shutdown")], 2)).toBeUndefined();
  });

  test("a server that ended for a reason other than its game is not a failed start", () => {
    const failures = new StartFailures();
    const excused = ({ metadata }: GameServer) => metadata.name === "a";
    failures.observe([createdAtZero("a", "Ready"), createdAtZero("b", "Ready")], 1);
    expect(
      failures.observe([createdAtZero("a", "Unhealthy"), createdAtZero("b", "Ready")], 2, excused),
    ).toBeUndefined();
    expect(failures.pauseMs).toBeUndefined();
    const both = [createdAtZero("a", "Unhealthy"), createdAtZero("b", "Unhealthy")];
    expect(failures.observe(both, 3, excused)).toMatchObject({ server: { metadata: { name: "b" } } });
  });

  test("a game that exits because it has lost its SDK stream is not a failed start", () => {
    const failures = new StartFailures();
    failures.observe([createdAtZero("a", "Ready")], 1);
    expect(failures.observe([withStreamState(createdAtZero("a", "Unhealthy"), "Reconnecting")], 2)).toBeUndefined();
  });

  test("changes and deletions between two observations are counted", () => {
    const failures = new StartFailures();
    failures.track([buildGameServer("a", "Creating"), buildGameServer("b", "Creating")], 0);
    failures.onChanged(buildGameServer("b", "Ready"), 0);
    failures.onDeleted(buildGameServer("b", "Shutdown"));
    expect(failures.observe([buildGameServer("a", "Creating")], 0)).toBeUndefined();
    failures.onDeleted(buildGameServer("a", "Shutdown"));
    expect(failures.observe([], 0)).toMatchObject({ calledReady: false, server: { metadata: { name: "a" } } });
  });

  test("after a rejection, one creation is retried with a back-off of up to a minute until one is accepted", () => {
    const failures = new StartFailures();
    const delays: number[] = [];
    let now = 0;
    for (let tries = 0; tries < 8; tries++) {
      failures.onRejected("exceeded quota", now);
      expect(failures.budget(now)).toBe(0);
      delays.push(failures.delay(now));
      now += failures.delay(now);
      expect(failures.budget(now)).toBe(1);
    }
    expect(delays).toEqual([1000, 2000, 4000, 8000, 16000, 32000, 60000, 60000]);
    expect(failures.rejection).toBe("exceeded quota");
    failures.onAccepted();
    expect([failures.rejection, failures.budget(now)]).toEqual([undefined, Number.POSITIVE_INFINITY]);
    expect(failures.pauseMs).toBeUndefined();
  });
});

test.each<[string, number, string, number, StartProblem["reason"]?]>([
  ["serves", 0, "old", 2],
  ["lacks room", 0, "old", 2, "ServersUnschedulable"],
  ["fails too", 3, "old", 2, "StartsFail"],
  ["has no replicas", 3, "old", 0],
  ["is this set", 3, "new", 2],
])("if the stable revision %s, players need %i of a set's 3 servers", (_, needed, stable, replicas, reason) => {
  const fleet = buildFleet(3, { status: { rollout: { stableGameServerSet: stable } } as Fleet["status"] });
  const [set, old] = [
    buildSet("new", 3),
    buildSet("old", replicas, reason && { startProblems: [{ reason, detail: "" }] }),
  ];
  expect(neededReplicas(set, fleet, [set, old])).toBe(needed);
});
