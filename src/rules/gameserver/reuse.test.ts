import { expect, test } from "vitest";
import { END_REASON_ANNOTATION, REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { applyAllocation } from "../allocation/apply.ts";
import { annotate } from "../match/edit.ts";
import { LAST_RUN_ANNOTATION, RUN_ANNOTATION } from "../match/keys.ts";
import { transition } from "../match/transition.ts";
import { currentAllocation } from "../match/write-ids.ts";
import {
  describeReuse,
  endedBetweenRuns,
  FAILED_STOP,
  lastStopMs,
  runOf,
  runStart,
  SLOW_RESTART,
  whyLastRun,
  whyNotReused,
} from "./reuse.ts";

const CREATED = "2030-01-01T00:00:00Z";
const LATER = Date.parse(CREATED) + 60_000;

const template = { spec: { containers: [] } };
const ready: GameServer = {
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { name: "a", uid: "uid", creationTimestamp: CREATED },
  spec: { reuse: { maxMatches: 3 }, template },
  status: { state: "Ready" },
};
const inState = (server: GameServer, state: GameServerState): GameServer => ({ ...server, status: { state } });
const allocate = (server: GameServer, now = 0) =>
  transition(inState(server, "Ready"), { type: "Allocate", request: {}, now });
const playing = allocate(ready);
const second = transition(playing, { type: "Reset", now: LATER });
const withoutReuse = (server: GameServer): GameServer => ({ ...server, spec: { template } });

test.each(["0", "-2", "2.5", "1e99", "two"])("a run number of %s counts as the first run", (run) => {
  expect(runOf(annotate(ready, { [RUN_ANNOTATION]: run }))).toBe(1);
});

test("a later run starts at its reset, and may have to wait for the last process", () => {
  expect([ready, second].map(runStart)).toEqual([Date.parse(CREATED), LATER]);
  expect([ready, second, withoutReuse(second)].map(lastStopMs)).toEqual([0, 30_000, 0]);
  expect(runStart({ ...ready, metadata: {} })).toBeUndefined();
});

test.each([
  ["has no reuse", withoutReuse(playing), "no spec.reuse"],
  ["is being deleted", { ...playing, metadata: { ...playing.metadata, deletionTimestamp: CREATED } }, "ending"],
  ["has been shut down", inState(playing, "Shutdown"), "ending"],
  ["is Unhealthy", inState(playing, "Unhealthy"), "ending"],
  ["has an end reason", annotate(playing, { [END_REASON_ANNOTATION]: "MaxAllocatedSeconds" }), "ending"],
  ["is in its third run of three", annotate(playing, { [RUN_ANNOTATION]: "3" }), "maxMatches"],
  ["is past a limit that was lowered", annotate(playing, { [RUN_ANNOTATION]: "4" }), "maxMatches"],
  ["restarts slowly", annotate(playing, { [LAST_RUN_ANNOTATION]: SLOW_RESTART }), "slow to restart"],
  ["is to be replaced", annotate(playing, { [REPLACE_ANNOTATION]: "MaxReadySeconds" }), "MaxReadySeconds"],
  ["belongs to an old revision", annotate(playing, { [LAST_RUN_ANNOTATION]: "Surplus" }), "Surplus"],
])("a server that %s gets no further run", (_, server, why) => {
  expect(whyLastRun(server)).toContain(why);
  expect(whyNotReused(server, undefined)).toContain(why);
});

test.each<[string, GameServer, boolean]>([
  ["its first match", playing, true],
  ["its second match", allocate(second, LATER + 1), true],
  ["a match that has asked for Ready", inState(playing, "RequestReady"), true],
  ["a first run without a match", ready, false],
  ["a second run without a match", inState(second, "Ready"), false],
  ["a restart of its container", inState(playing, "Scheduled"), false],
])("whether a server is reused after %s", (_, server, isReused) => {
  expect(whyNotReused(server, currentAllocation(server))).toBe(isReused ? undefined : "its run had no match");
});

test("a server is not reused while players are on their way to it", () => {
  const request = { lists: { players: { addValues: ["ana"], holdSeconds: 30 } } };
  const lobby = { ...ready, status: { state: "Ready" as const, lists: { players: { capacity: 4n, values: [] } } } };
  const held = applyAllocation(lobby, request, 0, featureGates()).gameServer;
  expect(whyNotReused(held, currentAllocation(held))).toContain("on their way");
  expect(whyNotReused(playing, undefined)).toContain("on their way");
});

test.each([
  [{ [LAST_RUN_ANNOTATION]: FAILED_STOP }, true],
  [{ [END_REASON_ANNOTATION]: SLOW_RESTART }, true],
  [{ [LAST_RUN_ANNOTATION]: SLOW_RESTART, [END_REASON_ANNOTATION]: "HealthTimeout" }, false],
  [{ [LAST_RUN_ANNOTATION]: "Surplus" }, false],
])("whether a server with %o has ended between two runs", (annotations, expected) => {
  expect(endedBetweenRuns(annotate(inState(second, "Shutdown"), annotations))).toBe(expected);
});

test("a server's description says whether another run follows", () => {
  expect([second, annotate(second, { [RUN_ANNOTATION]: "3" }), withoutReuse(ready)].map(describeReuse)).toEqual([
    expect.stringMatching(/^run 2 of at most 3; it is reused/),
    expect.stringMatching(/^run 3 of at most 3; it is not reused/),
    undefined,
  ]);
});
