import { expect, test } from "vitest";
import { type JsonObject, parseJson, stringifyJson } from "#api/meta/json.ts";
import { initialState, restoredState, storedAsJson } from "./stored-changes.ts";

const MAX_INT64 = 2n ** 63n - 1n;
const ID = "2-0a1b2c3d";

const state = { type: "state", state: "Reserved", at: 0, serial: 1 };
const label = { type: "label", key: "map", value: "", serial: 2 };
const counter = { type: "counter", key: "kills", diff: -1n, serial: 3 };
const list = { type: "list", key: "players", add: ["ana"], remove: [], serial: 4 };
const players = { type: "players", add: [], remove: ["ben"], serial: 5 };
const CHANGES = [
  ...["RequestReady", "Allocated", "Shutdown", "Unhealthy"].map((name) => ({ ...state, state: name })),
  { ...state, at: Date.UTC(2030, 0), seenAllocation: "first", reservedForMs: 9_223_372_036_000, onlyFrom: "Reserved" },
  { ...state, onlyFrom: "Scheduled", startsMatch: true },
  label,
  { ...label, type: "annotation" },
  counter,
  { ...counter, count: 0n, capacity: 5n, ceiling: 4n, from: 3n },
  { ...counter, count: MAX_INT64, diff: -MAX_INT64 },
  list,
  { ...list, capacity: 2n, confirm: ["ana"], expire: ["hold"], release: [{ id: "hold", value: "ben" }], addedAt: 4 },
  players,
  { ...players, capacity: 8n },
];

const restore = (saved: object) => restoredState(parseJson(stringifyJson(saved as JsonObject)) as JsonObject);
const restarted = (saved: object) => restore(storedAsJson(restore(saved)));

test.each(["TestRun", "Match"])("everything in a journal survives two restarts (%s)", (launched) => {
  const content = { id: ID, changes: CHANGES, seenAllocation: "second", seenVersion: "7", run: 3, launched };
  const saved = { ...content, initial: [counter, list], serial: 5 };
  expect(restarted(saved)).toEqual({ ...saved, serial: expect.any(Number) });
});

test("an empty list of initial changes differs from none", () => {
  const saved = { id: ID, serial: 0, changes: [] };
  expect(restarted({ ...saved, initial: [] }).initial).toEqual([]);
  expect(Object.keys(restarted(saved))).toEqual(Object.keys(saved));
});

test("each restart skips the serials that a million unsaved calls may have used", () => {
  const saved = { id: ID, serial: 5, changes: [] };
  expect(restore(saved).serial).toBeGreaterThan(1_000_005);
  expect(restarted(saved).serial).toBeGreaterThan(2_000_005);
});

test("each new journal has an ID of its own", () => {
  const ids = [initialState().id, restoredState(undefined).id, restoredState({}).id];
  expect(new Set(ids).size).toBe(3);
  for (const id of ids) expect(id).toMatch(/^[0-9a-f]{8}$/);
});

test("an invalid optional field costs no pending change", () => {
  const invalid = { seenAllocation: 1, seenVersion: 1, initial: [counter, {}], run: -1, launched: "Other" };
  const saved = { id: ID, changes: [label], serial: 2 };
  expect(restore({ ...saved, ...invalid })).toEqual({ ...saved, serial: expect.any(Number) });
});

test("a journal is corrupt if any part of any change is invalid", () => {
  const changes = [
    null,
    ...[{ serial: -1 }, { serial: 1.5 }, { type: "other" }, { key: 1 }, { value: 1 }].map((bad) => ({
      ...label,
      ...bad,
    })),
    ...[
      { state: "Ready" },
      { state: "toString" },
      { at: -1 },
      { at: "1" },
      { at: 8e15 },
      { seenAllocation: 1 },
      { reservedForMs: -1 },
      { onlyFrom: "Allocated" },
    ].map((bad) => ({ ...state, ...bad })),
    ...[{ key: 1 }, { diff: undefined }, { diff: 0.5 }, { from: "1" }].map((bad) => ({ ...counter, ...bad })),
    ...[
      { key: 1 },
      { add: ["ana", 1] },
      { remove: "ana" },
      { capacity: "1" },
      { confirm: [1] },
      { expire: [1] },
      { release: {} },
      { release: [{ id: "hold", value: "ben" }, { id: "hold" }] },
      { release: [{ value: "ben" }] },
      { release: [null] },
      { addedAt: -1 },
    ].map((bad) => ({ ...list, ...bad })),
    { ...players, add: null },
  ];
  const journals = [{ id: 1 }, { serial: "5" }, { changes: {} }, ...changes.map((bad) => ({ changes: [label, bad] }))];
  for (const bad of journals)
    expect(() => restore({ id: ID, serial: 5, changes: [], ...bad }), stringifyJson(bad as JsonObject)).toThrow(
      "invalid SDK change journal",
    );
});
