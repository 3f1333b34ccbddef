import { expect, test } from "vitest";
import type { StateChange } from "./decide-types.ts";
import { type PendingChange, PendingChanges } from "./pending-changes.ts";

const add = (serial: number, diff: bigint): PendingChange => ({ type: "counter", key: "kills", diff, serial });
const label = (serial: number, key = "map"): PendingChange => ({ type: "label", key, value: "", serial });
const state = (serial: number, name: StateChange["state"], more = {}): PendingChange => ({
  type: "state",
  state: name,
  at: serial,
  serial,
  ...more,
});

function after(...changes: PendingChange[]) {
  const pending = new PendingChanges([]);
  for (const change of changes) pending.put(pending.merged(change));
  return pending;
}

const serials = ({ all }: PendingChanges) => all.map(({ serial }) => serial);

test("a label, an annotation, a counter and a list with the same key do not replace each other", () => {
  const pending = after(
    label(1, "kills"),
    { type: "annotation", key: "kills", value: "", serial: 2 },
    add(3, 1n),
    { type: "list", key: "kills", add: [], remove: [], serial: 4 },
    { type: "players", add: [], remove: [], serial: 5 },
    label(6),
    label(7, "kills"),
  );
  expect(serials(pending)).toEqual([2, 3, 4, 5, 6, 7]);
});

test("a write seals only the counts up to its own serial", () => {
  const pending = after(label(1), add(2, 1n));
  pending.seal(1);
  expect(pending.hasSealed).toBe(false);
  pending.seal(2);
  expect(pending.hasSealed).toBe(true);
  pending.put(pending.merged(add(3, 10n)));
  pending.forget(2);
  expect(pending.all).toEqual([add(3, 10n)]);
});

test("restored changes to one counter are merged in their order once no write is in doubt", () => {
  const pending = new PendingChanges([add(1, 1n), { ...add(2, 0n), count: 50n } as PendingChange, add(3, 2n)]);
  expect([pending.isEmpty, serials(pending)]).toEqual([false, [1, 2, 3]]);
  pending.put(pending.merged(add(4, 3n)));
  pending.unseal();
  expect(pending.all).toMatchObject([{ count: 50n, diff: 5n, serial: 4 }]);
});

test("changes that are rewritten for an allocation stay sealed or unsealed", () => {
  const pending = new PendingChanges([add(1, 1n), add(2, 1n), label(3)]);
  pending.put(add(4, 1n));
  pending.replaceAll([undefined, add(2, 20n), undefined, add(4, 400n)]);
  pending.put(pending.merged(add(5, 1n)));
  expect(pending.all).toMatchObject([add(2, 20n), add(5, 401n)]);
});

test.each([
  [["Allocated", "Allocated"], undefined],
  [["RequestReady", "Allocated"], true],
  [["Reserved", "Allocated", "Allocated"], true],
  [["Allocated", "RequestReady"], undefined],
] as const)("%j starts another match: %s", (names, startsMatch) => {
  const pending = after(...names.map((name, at) => state(at + 1, name)));
  expect([pending.state?.state, pending.state?.startsMatch]).toEqual([names.at(-1), startsMatch]);
});

test.each([
  ["Shutdown", "Shutdown", "first"],
  ["RequestReady", "Shutdown", "second"],
  ["Shutdown", "Unhealthy", "second"],
] as const)("%s and then %s counts as having seen the %s allocation", (older, newer, seenAllocation) => {
  const pending = after(state(1, older, { seenAllocation: "first" }), state(2, newer, { seenAllocation: "second" }));
  expect(pending.state).toMatchObject({ state: newer, serial: 2, seenAllocation });
});

test("the last change before a Shutdown is known, so that it can have a write of its own", () => {
  expect(after(label(1), add(2, 1n), state(3, "Shutdown"), label(4, "late")).lastBeforeShutdown).toBe(2);
  expect(after(state(1, "Shutdown"), label(2)).lastBeforeShutdown).toBeUndefined();
  expect(after(label(1), state(2, "RequestReady")).lastBeforeShutdown).toBeUndefined();
});
