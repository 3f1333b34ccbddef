import { expect, test } from "vitest";
import {
  type CollectionDecision,
  type CollectionSubject,
  decideCollection,
  type OwnerState,
} from "./decide-collection.ts";

const deleted = (propagation: "Background" | "Foreground" | "Orphan"): CollectionDecision => ({
  action: "delete",
  propagation,
});

test.each<[string, OwnerState[], Partial<CollectionSubject>, CollectionDecision]>([
  ["without owners is kept", [], {}, { action: "keep" }],
  ["whose owner exists is kept", ["present"], {}, { action: "keep" }],
  [
    "with one owner left drops the others",
    ["absent", "present", "waiting"],
    {},
    { action: "release", owners: ["0", "2"] },
  ],
  ["whose owner is gone is deleted", ["absent"], { hasDependents: true }, deleted("Background")],
  ["whose owner waits is deleted", ["waiting"], {}, deleted("Background")],
  [
    "whose owner waits also waits for its dependents",
    ["absent", "waiting"],
    { hasDependents: true },
    deleted("Foreground"),
  ],
  ["with the orphan finalizer leaves its dependents", ["absent"], { finalizers: ["orphan"] }, deleted("Orphan")],
  ["with the foreground finalizer waits", ["absent"], { finalizers: ["foregroundDeletion"] }, deleted("Foreground")],
])("an object %s", (_, states, more, verdict) => {
  const owners = states.map((state, index) => ({ uid: `${index}`, state }));
  expect(decideCollection({ owners, finalizers: [], hasDependents: false, ...more })).toEqual(verdict);
});
