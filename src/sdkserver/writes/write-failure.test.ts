import { expect, test } from "vitest";
import { invalidObject, statusError } from "#api/meta/status.ts";
import type { Change } from "./decide-types.ts";
import { slotOf } from "./pending-changes.ts";
import { classifyFailure } from "./write-failure.ts";

const CHANGES: readonly Change[] = [
  { type: "state", state: "Shutdown", at: 0 },
  { type: "label", key: "map", value: "dust" },
  { type: "annotation", key: "result", value: "3:1" },
  { type: "counter", key: "kill", diff: 1n },
  { type: "counter", key: "kills", diff: 1n },
  { type: "list", key: "team", add: ["ana"], remove: [] },
  { type: "list", key: "teams", add: ["red"], remove: [] },
  { type: "players", add: ["ana"], remove: [] },
];
const ALL = CHANGES.map(slotOf);

const invalid = (...fields: string[]) =>
  invalidObject(
    "agones.dev",
    "GameServer",
    "game",
    fields.map((field) => ({ field, reason: "FieldValueInvalid", body: "invalid" }) as never),
  );

function dropped(error: unknown, changes = CHANGES) {
  const failure = classifyFailure(error, changes);
  return failure.type === "rejected" ? failure.dropped.map(slotOf) : failure.type;
}

test.each([
  ["InternalError", "unknown"],
  ["Timeout", "unknown"],
  ["ServiceUnavailable", "unknown"],
  ["Unauthorized", "failed"],
  ["Forbidden", "failed"],
  ["TooManyRequests", "failed"],
  ["NotFound", "failed"],
  ["Conflict", "conflict"],
  ["Invalid", "conflict"],
] as const)("%s drops nothing, and its outcome is: %s", (reason, type) => {
  expect(dropped(statusError(reason, "message"))).toBe(type);
});

test.each([
  [["status.state"], ["state"]],
  [["status.reservedUntil"], ["state"]],
  [["metadata.labels"], ["label map"]],
  [["metadata.annotations[result]"], ["annotation result"]],
  [["status.counters.kills.count"], ["counter kills"]],
  [["status.counters[kill].count"], ["counter kill"]],
  [["status.lists.teams.values[0]"], ["list teams"]],
  [["status.lists[team]"], ["list team"]],
  [
    ["spec.ports", "status.players.ids", "metadata.labels"],
    ["label map", "players"],
  ],
  [["spec.ports"], ALL],
  [[""], "conflict"],
])("an error in %j drops %j", (fields, slots) => {
  expect(dropped(invalid(...fields))).toEqual(slots);
});

test("a request that is too large keeps its state change, unless there is nothing else to drop", () => {
  const error = statusError("RequestEntityTooLarge", "too large");
  expect(dropped(error)).toContain("annotation result");
  expect(dropped(error)).not.toContain("state");
  expect(dropped(error, CHANGES.slice(0, 1))).toEqual(["state"]);
});

test("a bad request drops all of its changes", () => {
  expect(dropped(statusError("BadRequest", "bad"))).toEqual(ALL);
});
