/** Writes from Allocated to Allocated that start a new match, and so must not inherit the time of the last one. */
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { buildGameServer } from "#controllers/testing/fixtures.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { readMatch } from "#rules/match/read.ts";
import { transition } from "#rules/match/transition.ts";
import { currentAllocation } from "#rules/match/write-ids.ts";
import type { StateChange } from "#sdkserver/writes/decide-types.ts";
import { decideWrite, stateEvents } from "#sdkserver/writes/decide-write.ts";
import { PendingChanges } from "#sdkserver/writes/pending-changes.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";

const first = applyAllocation(buildGameServer("a", "Ready"), {}, 1000, gates).gameServer;
const annotated = (annotations: Readonly<Record<string, string>>): GameServer => ({
  ...first,
  metadata: { ...first.metadata, annotations: { ...first.metadata.annotations, ...annotations } },
});

test.each<[StateChange["state"][], number]>([
  [["Allocated", "Allocated"], 1000],
  [["RequestReady", "Allocated"], 9000],
  [["Reserved", "Allocated", "Allocated"], 9000],
])("after pending SDK state changes %j, the match start is %i", (states, start) => {
  const pending = new PendingChanges([]);
  for (const [serial, state] of states.entries())
    pending.put(pending.merged({ type: "state", state, at: 9000, serial }));
  expect(readMatch(stateEvents(pending.state).reduce(transition, first)).startedAt).toBe(start);
});

test("an abandoned server's match starts with its next allocation", () => {
  const starts = [first, transition(first, { type: "SetAbandoned", abandoned: true })].map(
    (each) => applyAllocation(each, {}, 9000, gates).gameServer,
  );
  expect(starts.map((server) => readMatch(server).startedAt)).toEqual([1000, 9000]);
});

test("the start is unknown if a direct update started the server's next match", () => {
  expect(readMatch(transition(first, { type: "MarkReady", now: 5000 })).startedAt).toBeUndefined();
});

test.each<[Partial<StateChange>, boolean]>([
  [{ state: "RequestReady" }, true],
  [{ state: "Reserved" }, true],
  [{ state: "Allocated", startsMatch: true }, true],
  [{ state: "Allocated", startsMatch: true, seenAllocation: "before the last player joined" }, false],
  [{ state: "Allocated" }, false],
  [{ state: "Shutdown" }, false],
])("the SDK state change %j frees a world's key: %s", (fields, frees) => {
  const host = applyAllocation(first, { exclusiveKey: "castle" }, 2000, gates).gameServer;
  const change = { type: "state", at: 9000, seenAllocation: currentAllocation(host), ...fields } as StateChange;
  const operations = decideWrite(host, [change], { mark: "m", now: 9000, force: false })?.operations ?? [];
  expect(operations.some(({ op, path }) => op === "remove" && path.endsWith("exclusive-key"))).toBe(frees);
});

test.each<[string, Partial<StateChange>, boolean]>([
  ["Allocated", { state: "Allocated" }, true],
  ["Allocated", { state: "RequestReady" }, true],
  ["Allocated", { state: "Allocated", startsMatch: true }, false],
  ["Ready", { state: "Allocated" }, false],
])("from %s, the SDK state change %j keeps the match ID: %s", (state, fields, keeps) => {
  const metadata = { labels: { match: "m-1" }, annotations: { match: "m-1" } };
  const host = { ...applyAllocation(first, { metadata }, 2000, gates).gameServer, status: { state } } as GameServer;
  const change = { type: "state", at: 9000, seenAllocation: currentAllocation(host), ...fields } as StateChange;
  const operations = decideWrite(host, [change], { mark: "m", now: 9000, force: false })?.operations ?? [];
  expect(operations.filter(({ op, path }) => op === "remove" && path.endsWith("/match"))).toHaveLength(keeps ? 0 : 2);
});

test("loaded is written even if the cached server still has it from its last match", () => {
  const [key, value] = ["agones.dev/sdk-loaded", "true"];
  const context = { mark: "m", now: 9000, force: false };
  expect(decideWrite(annotated({ [key]: value }), [{ type: "annotation", key, value }], context)).toBeDefined();
});
