import { expect, test } from "vitest";
import { toCause } from "#api/allocation/error-info.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { timed } from "#tests/controller-harness/scripted-places.ts";
import { waitForEnd } from "./wait-for-end.ts";
import { waitForStop } from "./wait-for-stop.ts";

const MISS = statusError("NotFound", "no such match", { causes: [toCause({ reason: "MATCH_NOT_FOUND" })] });
const DOWN = statusError("ServiceUnavailable", "down");
const LOST = new TransportError("connection refused");
const on = (matchUid: string, generation = 0) => ({ state: "Running", gameServerName: "s", matchUid, generation });
const ended = (matchUid: string, outcome: string) => ({ ...on(matchUid), state: "Ended", outcome, endCause: "Some" });
const REPLACED = { ...ended("a", ""), endReason: "Replaced" };

type Reply = JsonObject | Error;

test.each<[string, Reply[], Record<string, Reply>, object]>([
  ["an outcome that is not final", [on("a"), ended("a", ""), ended("a", "Disrupted")], {}, { outcome: "Disrupted" }],
  ["an outage", [on("a"), DOWN, LOST, ended("a", "Completed")], {}, { outcome: "Completed" }],
  ["a replacement", [on("a"), REPLACED, on("b", 2), ended("b", "Completed")], {}, { matchUid: "b" }],
  ["a new match with the ID", [on("a"), on("b")], { a: ended("a", "Failed") }, { matchUid: "a", outcome: "Failed" }],
  ["a restart that leaves a record", [on("a"), MISS], { a: ended("a", "Failed") }, { outcome: "Failed" }],
  ["a restart that leaves nothing", [on("a"), MISS], {}, { matchUid: "a", outcome: "Unknown" }],
  ["a match that never ran", [MISS], {}, { error: "no such match" }],
  ["a cluster that is not running", [LOST], {}, { error: "connection refused" }],
  ["a refusal", [on("a"), statusError("Forbidden", "forbidden")], {}, { error: "forbidden" }],
])("a wait through %s", async (_, byId, byUid, expected) => {
  const clock = new FakeClock();
  const getMatch = async ({ matchUid }: { matchUid?: string | undefined }): Promise<JsonObject> => {
    const reply = (matchUid ? byUid[matchUid] : byId.shift()) ?? MISS;
    return reply instanceof Error ? Promise.reject(reply) : reply;
  };
  const waiting = waitForEnd({}, { getMatch, warn: () => {}, signal: new AbortController().signal, clock });
  expect(await timed(clock, waiting)).toMatchObject(expected);
});

const stop = (stopResult: string, more = {}) => ({ ...ended("a", "Completed"), stopResult, ...more });
const STOPPING = stop("Stopping", { stopSecondsLeft: 40 });
const KILLED = stop("Failed", { stopFailure: "Killed" });

test.each<[string, JsonObject, Reply[], object]>([
  ["an outage and a replica that lags", STOPPING, [STOPPING, DOWN, LOST, on("a"), KILLED], KILLED],
  ["an outage that outlasts the stop", STOPPING, [DOWN], stop("Unknown")],
  ["a replica that never sees the exit", STOPPING, [STOPPING], stop("Unknown")],
  ["a restart that leaves nothing", STOPPING, [MISS], stop("Unknown")],
  ["a restart that loses the outcome", STOPPING, [stop("Unknown", { outcome: "Unknown" })], stop("Unknown")],
  ["a record that only the server's name finds", stop("Unknown"), [KILLED], KILLED],
])("a wait for the stop through %s", async (_, end, replies, expected) => {
  const clock = new FakeClock();
  const getMatch = async (): Promise<JsonObject> => {
    const reply = (replies.length > 1 ? replies.shift() : replies[0]) as Reply;
    return reply instanceof Error ? Promise.reject(reply) : reply;
  };
  const started = clock.now();
  const options = { getMatch, warn: () => {}, signal: new AbortController().signal, clock };
  const waiting = waitForStop("default", end, options).then((match) => ({
    ...match,
    isInTime: clock.now() - started <= 40_000,
  }));
  expect(await timed(clock, waiting)).toMatchObject({ ...expected, isInTime: true });
});
