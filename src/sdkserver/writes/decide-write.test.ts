import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { stored } from "#api/agones/testing/gameserver-fixture.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { ANNOTATIONS_MAX_BYTES } from "#api/meta/object.ts";
import { applyJsonPatch } from "#api/meta/patch/json-patch.ts";
import { SDK_ALLOCATION_ANNOTATION } from "#rules/match/keys.ts";
import type { Change, StateChange } from "./decide-types.ts";
import { decideWrite } from "./decide-write.ts";

const allocated = (annotations: Record<string, string> = {}): GameServer =>
  stored({ state: "Allocated" }, { resourceVersion: "1", annotations });
const asking = (state: StateChange["state"]): Change => ({ type: "state", state, at: 0 });
const decide = (server: GameServer, ...changes: Change[]) =>
  decideWrite(server, changes, { mark: "m", now: 0, force: false });

function written(server: GameServer, change: Change): GameServer {
  const operations = decide(server, change)?.operations ?? [];
  return applyJsonPatch(server as unknown as JsonValue, operations) as unknown as GameServer;
}

test.each([
  ["Unhealthy", "HealthTimeout"],
  ["Shutdown", undefined],
] as const)("a change to %s stores the end reason %s", (state, reason) => {
  expect(storedEndReason(written(allocated(), asking(state)))).toBe(reason);
});

test("a server whose annotations are almost full becomes Unhealthy without an end reason", () => {
  const after = written(allocated({ big: "x".repeat(ANNOTATIONS_MAX_BYTES - 500) }), asking("Unhealthy"));
  expect([after.status?.state, storedEndReason(after)]).toEqual(["Unhealthy", undefined]);
});

test("Ready() after the game's own allocation removes that allocation's mark, and keeps other annotations", () => {
  const own = written(
    stored({ state: "Ready" }, { resourceVersion: "1", annotations: { map: "dust" } }),
    asking("Allocated"),
  );
  expect(own.metadata.annotations).toHaveProperty([SDK_ALLOCATION_ANNOTATION]);
  const { metadata, status } = written(own, asking("RequestReady"));
  expect([status?.state, metadata.annotations?.map]).toEqual(["RequestReady", "dust"]);
  expect(metadata.annotations).not.toHaveProperty([SDK_ALLOCATION_ANNOTATION]);
});

test.each([
  ["RequestReady", "Ready()"],
  ["Reserved", "Reserve()"],
] as const)("a change to %s that lost to an allocation is left out of the write, and reported", (state, call) => {
  const write = decide(allocated(), { type: "label", key: "map", value: "dust" }, asking(state));
  expect(write?.state).toBeUndefined();
  expect(write?.events).toMatchObject([{ type: "Warning", message: expect.stringContaining(call) }]);
});

test("a write names the state that it sets", () => {
  expect(decide(allocated(), asking("Shutdown"))?.state).toBe("Shutdown");
});
