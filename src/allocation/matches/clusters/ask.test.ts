import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { MatchRequestSchema } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type Script, SILENT, scriptedPlace, timed } from "#tests/controller-harness/scripted-places.ts";
import { arrivingNow, newCall } from "../../call.ts";
import { refusal } from "../service.ts";
import { askPlaces, type Send } from "./ask.ts";

const FOUND = { all: { state: "Running" } };
const SLOW = { all: { state: "Running", afterMs: 100 } };
const HANGS = { all: SILENT };
const SHARED = { all: refusal("Gone", "SERVER_SHARED", "shared") };

/** Asks about a match ID, with a deadline of ten seconds. */
function ask(scripts: Record<string, Script>, send?: Send<"getMatch">) {
  const clock = new FakeClock();
  const places = Object.entries(scripts).map(([name, script]) => scriptedPlace(name, script, clock));
  const source = { timing: arrivingNow(clock, 10_000), signal: new AbortController().signal };
  const call = { ...newCall({}, source, clock), callerName: "test" };
  const request = create(MatchRequestSchema, { matchId: "m" });
  const replies = askPlaces(places, { method: "getMatch", request, send, isFound: () => true }, call, clock);
  const summary = replies.then(({ values, errors }) => ({
    replied: values.map(({ place }) => place.cluster),
    failed: errors.map(({ place, reason }) => `${place.cluster} ${reason}`),
  }));
  return timed(clock, summary);
}

test.each<[string, Record<string, Script>, string[], string[], number]>([
  ["keeps replies in order of arrival", { a: SLOW, b: FOUND }, ["b", "a"], [], 100],
  ["takes not-found for no failure", { a: {}, b: {} }, [], [], 0],
  ["gives a sole place all the time", { a: HANGS }, [], ["a UNAVAILABLE"], 10_000],
  ["gives one of several a share", { a: HANGS, b: {} }, [], ["a UNAVAILABLE"], 8000],
  ["waits briefly after a find", { a: HANGS, b: FOUND }, ["b"], ["a UNAVAILABLE"], 2000],
  ["waits briefly after a shared server", { a: HANGS, b: SHARED }, [], ["b SERVER_SHARED", "a UNAVAILABLE"], 2000],
  ["leaves a dark place after a find", { a: { ...HANGS, lookups: "none" }, b: FOUND }, ["b"], ["a UNAVAILABLE"], 0],
])("asking %s", async (_, scripts, replied, failed, ms) => {
  expect(await ask(scripts)).toEqual({ replied, failed, ms });
});

test("a caller's function makes the calls, within the timeouts of the question's method", async () => {
  const send: Send<"getMatch"> = (place, _method, request, call) => place.serve("locateMatch", request, call);
  const scripts = { a: { locateMatch: SILENT, lookups: "cache" }, b: { getMatch: FOUND.all } } as const;
  expect(await ask(scripts, send)).toEqual({ replied: [], failed: ["a UNAVAILABLE"], ms: 500 });
});
