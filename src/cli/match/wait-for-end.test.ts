import { expect, test } from "vitest";
import { toCause } from "#api/allocation/error-info.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { timed } from "#tests/controller-harness/scripted-places.ts";
import { waitForEnd } from "./wait-for-end.ts";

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
  ["an earlier release", [on("a"), { ...on("a"), state: "Ended", endReason: "Completed" }], {}, { outcome: "Unknown" }],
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
