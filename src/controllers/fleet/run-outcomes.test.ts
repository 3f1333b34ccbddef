/** What a rollout learns from the runs of reused and launched servers. */
import { describe, expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { EndReason } from "#api/endings/end-reason.ts";
import type { EndedServer, ServerEnd } from "#end-tracking/tracker.ts";
import type { MatchEnd } from "#rules/endings/classify.ts";
import { annotate } from "#rules/match/edit.ts";
import { LOADED_ANNOTATION, PARAMETERS_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import type { ControllerInformers } from "../informers.ts";
import { buildFleet, buildGameServer, buildSet, IN_SET } from "../testing/fixtures.ts";
import { healthCheckMs } from "./decide-health.ts";
import type { Revisions } from "./decide-revision.ts";
import { LaunchBlame } from "./launch-blame.ts";
import { MatchEnds } from "./match-ends.ts";
import { MatchTally } from "./match-tally.ts";
import { NewServers } from "./new-servers.ts";
import { ProbationTracker } from "./probation-tracker.ts";
import { ReopeningCandidates } from "./reopening-candidates.ts";
import { StartTracker } from "./start-tracker.ts";

const reuse = { maxMatches: 9 };
const launch = { when: "Allocated" as const, parameters: [{ name: "MAP", default: "harbor" }] };
const set = buildSet("set", 1);
const informers = {
  pods: { lister: { get: () => undefined } },
  gameServerSets: { lister: { get: (key: string) => (key === "default/set" ? set : undefined) }, addHandler: () => {} },
} as unknown as ControllerInformers;

const inState = (server: GameServer, state: GameServerState): GameServer => ({ ...server, status: { state } });
const playing = (spec: object = { reuse }) => buildGameServer("a", "Allocated", { metadata: IN_SET, spec });
const launching = (MAP: string, fleet = "arena", uid = "uid-set") => {
  const ownerReferences = IN_SET.ownerReferences?.map((owner) => ({ ...owner, uid }));
  const annotations = { [PARAMETERS_ANNOTATION]: JSON.stringify({ MAP }) };
  const metadata = { ownerReferences, annotations, labels: { "agones.dev/fleet": fleet } };
  return buildGameServer("a", "Allocated", { metadata, spec: { launch } });
};
const loaded = (server: GameServer) => annotate(server, { [LOADED_ANNOTATION]: "true" });
const endOf = (before: GameServer, reason: EndReason, state: GameServerState = "Shutdown"): MatchEnd => ({
  before,
  after: inState(before, state),
  reason,
});

test("a launched game's probation lasts one health check longer", () => {
  const withLaunch = buildSet("set", 1, undefined, { spec: { template: { spec: playing({ launch }).spec } } });
  expect([set, withLaunch].map(healthCheckMs)).toEqual([30_000, 35_000]);
});

describe("a failed launch", () => {
  test("with a value that only loaded in another fleet, or has not loaded yet, is the caller's fault", () => {
    const blame = new LaunchBlame();
    blame.observe(loaded(launching("dunes", "duel")));
    blame.observe(launching("dunes"));
    expect(blame.isCallersFault(launching("dunes"))).toBe(true);
  });

  test("with a value that an earlier revision has loaded counts against the build", () => {
    const blame = new LaunchBlame();
    const earlier = launching("dunes", "arena", "uid-old");
    blame.observe(loaded(earlier), earlier);
    expect(blame.isCallersFault(launching("dunes"))).toBe(false);
  });

  test("is judged by its own build's failures only", () => {
    const blame = new LaunchBlame();
    const verdicts = (uid: string) => ["a", "b", "c"].map((map) => blame.isCallersFault(launching(map, "arena", uid)));
    for (const uid of ["uid-old", "uid-new"]) expect(verdicts(uid)).toEqual([true, true, false]);
  });
});

describe("the probation", () => {
  function open(server: GameServer) {
    const clock = new FakeClock();
    const tracker = new ProbationTracker(informers, clock, new LaunchBlame());
    const observe = (up?: GameServer) =>
      tracker.observe(
        buildFleet(1),
        { current: set } as Revisions,
        new Map([[server.metadata.name, up]]),
        clock.monotonic(),
      );
    observe(server);
    return { clock, tracker, observe };
  }

  test.each([
    ["with the defaults", "harbor", "before it had loaded"],
    ["with a caller's value", "typo", undefined],
  ])("fails on a launch that quits only if it is the build's fault: %s", (_, map, failure) => {
    const { tracker, observe } = open(launching(map));
    tracker.noteEnd(endOf(launching(map), "LaunchFailed"));
    expect(observe().earlyFailure).toEqual(failure && expect.stringContaining(failure));
  });

  test.each<[string, GameServerState, number]>([
    ["a new process starts again", "Shutdown", 0],
    ["the same process goes on", "Ready", 20_000],
  ])("counts a match on a reused server, and its uptime with %s", async (_, state, upMs) => {
    const { clock, tracker, observe } = open(playing());
    await clock.advance(20_000);
    tracker.noteEnd(endOf(playing(), "Completed", state));
    expect(observe(inState(playing(), "Ready"))).toMatchObject({
      uptimes: [{ ms: upMs, ready: 1, busy: 0 }],
      completed: 1,
      hasSurvived: false,
    });
  });

  test("starts a reused server's uptime again after a match whose caller had left", async () => {
    const { clock, tracker, observe } = open(playing());
    await clock.advance(20_000);
    tracker.noteEnd(endOf(playing(), "Abandoned"));
    expect(observe(inState(playing(), "Ready"))).toMatchObject({ uptimes: [{ ms: 0 }], completed: 0 });
  });

  test.each([
    [false, true],
    [true, false],
  ])("passes with runs that are all shorter than it (one crashes: %s)", async (crashes, hasSurvived) => {
    const { clock, tracker, observe } = open(playing());
    const results: boolean[] = [];
    for (const run of [1, 2, 3, 4, 5, 6]) {
      await clock.advance(5000);
      tracker.noteEnd(crashes && run === 2 ? endOf(playing(), "Crashed", "Unhealthy") : endOf(playing(), "Completed"));
      results.push(observe(playing()).hasSurvived);
    }
    expect([results.slice(-2), observe().completed]).toEqual([[false, hasSurvived], 0]);
  });
});

describe("the count of matches", () => {
  function open() {
    const clock = new FakeClock();
    const [firstSeen, reported] = [[] as ((end: ServerEnd) => void)[], [] as ((ended: EndedServer) => void)[]];
    const ends = new MatchEnds({ onFirstSeen: (listener) => firstSeen.push(listener) }, new LaunchBlame(), clock);
    const tally = new MatchTally(
      { informers, endings: { onEnding: (listener) => reported.push(listener) }, clock },
      ends,
    );
    const total = () => tally.totalOf(set, undefined);
    total();
    const end = async (match: MatchEnd, settled = Promise.resolve()) => {
      for (const listener of firstSeen) listener({ ...match, current: () => match, settled });
      await clock.advance(0);
    };
    const report = (ending: object) => {
      const ended = { namespace: "default", ending: { gameServerSetName: "set", ...ending } } as EndedServer;
      for (const listener of reported) listener(ended);
    };
    return { clock, total, end, report };
  }

  test("has each run of a server, and neither a test server nor a caller's bad value", async () => {
    const { total, end } = open();
    for (const _ of [1, 2]) await end(endOf(playing(), "Completed"));
    await end(endOf(inState(launching("harbor"), "RequestReady"), "Crashed", "Unhealthy"));
    await end(endOf(launching("typo"), "LaunchFailed"));
    expect(total()).toMatchObject({ completed: 2, failed: 0, waiting: 0 });
    await end(endOf(launching("harbor"), "LaunchFailed"));
    expect(total().failed).toBe(1);
  });

  test("has a run whose process is slow to exit once, after ten seconds", async () => {
    const { total, end, clock } = open();
    const exited = Promise.withResolvers<void>();
    await end(endOf(playing(), "Completed"), exited.promise);
    await end(endOf(playing(), "Completed"));
    await clock.advance(9999);
    expect(total()).toMatchObject({ completed: 1, waiting: 1 });
    await clock.advance(1);
    expect(total()).toMatchObject({ completed: 2, waiting: 0 });
    exited.resolve();
    await end(endOf(playing(), "Completed"));
    expect(total().completed).toBe(3);
  });

  test.each([
    ["after its match", { inMatch: true, lastState: "Allocated" }, 1],
    ["after the reset", { run: 2, lastState: "Scheduled" }, 1],
    ["in a later run without a match", { run: 2, lastState: "Ready" }, 0],
    ["before its first Ready", { lastState: "Scheduled" }, 0],
    ["before this controller started", { run: 2, inMatch: true }, 0],
    ["after a scale-down", { run: 2, lastState: "Scheduled", reason: "ScaledDown" }, 0],
  ])("has a failed stop only if a match's process crashed: %s", (_, ending, failedStops) => {
    const { total, report } = open();
    report({ reason: "Completed", stopFailure: "Crashed", ...ending });
    expect(total().failedStops).toBe(failedStops);
  });
});

describe("a later run", () => {
  async function open() {
    const clock = new FakeClock();
    await clock.advance(3_600_000);
    const second = transition(playing(), { type: "Reset", now: clock.now() });
    await clock.advance(2000);
    return { clock, second };
  }

  test("has taken only the time since its reset to start", async () => {
    const { clock, second } = await open();
    const starts = new StartTracker(informers, clock);
    starts.noteStart(second, clock.monotonic());
    starts.noteAllocation();
    const replacingAfter = (ms: number) => starts.observe(new NewServers(), clock.monotonic() + ms).replacing;
    expect([replacingAfter(1999), replacingAfter(2000)]).toEqual([1, 0]);
  });

  test("is a new candidate in a fleet that reopens, and a test server that has loaded is up", async () => {
    const { clock, second } = await open();
    const candidates = new ReopeningCandidates(informers, clock);
    expect(candidates.observe([inState(launching("harbor"), "RequestReady")], set)).toMatchObject([{ state: "Up" }]);
    candidates.noteEnd("a", endOf(inState(launching("harbor"), "RequestReady"), "TestPassed"));
    expect(candidates.observe([], set)).toEqual([]);
    expect(candidates.observe([second], set)).toMatchObject([{ ageMs: 2000 }]);
  });
});
