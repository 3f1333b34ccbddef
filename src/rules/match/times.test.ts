import { expect, test } from "vitest";
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { stored } from "#api/agones/testing/gameserver-fixture.ts";
import { annotate, type Entries } from "./edit.ts";
import { annotationsForGame } from "./game-view.ts";
import { CLAIMED_ANNOTATION, LOADED_ANNOTATION, MATCH_TIMES_ANNOTATION, TRACEPARENT_ANNOTATION } from "./keys.ts";
import { type Origin, timesOf } from "./times.ts";
import { type MatchEvent, transition } from "./transition.ts";

const START = Date.UTC(2030, 0, 1);
const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
const traceparent = `00-${traceId}-00f067aa0ba902b7-01`;
const LOADED = { [LOADED_ANNOTATION]: "true" };
const UNLOADED = { [LOADED_ANNOTATION]: "false" };
const ready: GameServer = stored({ state: "Ready" }, {}, { reuse: { maxMatches: 10 } });

const allocated = (server: GameServer, origin: Origin, now = START): GameServer =>
  transition(server, { type: "Allocate", request: {}, now, ...origin });
const match = allocated(ready, { waitMs: 9700, traceparent });

/** An SDK server's write, `ms` after the allocation. */
const written = (before: GameServer, annotations: Entries, ms: number): GameServer =>
  transition(transition(before, { type: "SetMetadata", labels: {}, annotations }), {
    type: "MarkTimes",
    before,
    now: START + ms,
  });

test("a match keeps the times of its first load and confirmation through joins and further maps", () => {
  let server = transition(written(match, LOADED, 8100), { type: "Confirm", now: START + 8400 });
  server = allocated(server, { waitMs: 1, waitInexact: true }, START + 20_000);
  server = transition(server, { type: "AddPlayers", holdSeconds: 30, now: START + 30_000 });
  server = written(written(server, UNLOADED, 60_000), { ...LOADED, [CLAIMED_ANNOTATION]: "true" }, 70_000);
  expect(timesOf(server)).toEqual({ waitMs: 9700, loadMs: 8100, confirmMs: 8400, traceId });
  expect(annotationsForGame(server)[TRACEPARENT_ANNOTATION]).toBe(traceparent);
});

test("a second map is not taken for the load of a game that had loaded before its allocation", () => {
  const early = allocated(annotate(ready, LOADED), { waitMs: 5, waitInexact: true });
  const later = written(written(early, UNLOADED, 60_000), LOADED, 70_000);
  expect(timesOf(later)).toEqual({ waitMs: 5, waitInexact: true });
});

test("a load by a clock that is behind the allocator's is not known", () => {
  expect(timesOf(written(match, LOADED, -3000))).toEqual({ waitMs: 9700, traceId });
});

test.for<MatchEvent>([
  { type: "End", state: "Ready" },
  { type: "End", state: "Reserved" },
  { type: "Reset", now: START + 1000 },
])("after $type, the next match has nothing of the last", (end) => {
  const idle = transition(written(match, LOADED, 500), end);
  const next = [
    allocated(idle, { waitMs: 3 }, START + 2000),
    transition(idle, { type: "AllocateByGame", now: START + 2000 }),
  ];
  expect(next.map(timesOf)).toEqual([{ waitMs: 3 }, undefined]);
  for (const server of [idle, ...next]) expect(annotationsForGame(server)).not.toHaveProperty([TRACEPARENT_ANNOTATION]);
});

test("an allocation replaces what an SDK server of 0.13.0 has left behind", () => {
  const next = allocated({ ...match, status: { state: "Ready" } }, { waitMs: 3 }, START + 2000);
  expect(timesOf(next)).toEqual({ waitMs: 3 });
  expect(annotationsForGame(next)).not.toHaveProperty([TRACEPARENT_ANNOTATION]);
});

test("a match from an allocator of 0.13.0 has a load, but neither the last match's wait nor its trace", () => {
  const next = annotate(match, { [LAST_ALLOCATED_ANNOTATION]: new Date(START + 2000).toISOString() });
  expect(timesOf(next)).toBeUndefined();
  expect(timesOf(written(next, LOADED, 2500))).toEqual({ loadMs: 500 });
});

test("a request cannot set the times or the trace through its metadata", () => {
  const annotations = { [MATCH_TIMES_ANNOTATION]: `${START},1`, [TRACEPARENT_ANNOTATION]: traceparent };
  const server = transition(ready, { type: "Allocate", request: { metadata: { annotations } }, now: START, waitMs: 7 });
  expect(timesOf(server)).toEqual({ waitMs: 7 });
});

test("a number that the history could not store is left out", () => {
  expect(timesOf(annotate(match, { [MATCH_TIMES_ANNOTATION]: `${START},9999999999,1e3,12` }))).toEqual({
    confirmMs: 12,
    traceId,
  });
});
