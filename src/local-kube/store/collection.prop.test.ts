import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Collection } from "./collection.ts";
import { stamped } from "./stored-object.ts";

/** More labels than the collection indexes at once. */
const LABELS = ["fleet", "constructor", ...Array.from({ length: 9 }, (_, at) => `label-${at}`)];
const label = fc.oneof(fc.constant("fleet"), fc.constantFrom(...LABELS));
const value = fc.constantFrom("", "a", "b");
const key = fc.constantFrom("a-b/x", "a/z", "a/x", "a/y", "b/x");
const step = fc.oneof(
  fc.record({ key, labels: fc.option(fc.dictionary(label, value), { nil: undefined }) }),
  fc.record({ key, isDeleted: fc.constant(true) }),
  fc.record({ namespace: fc.constantFrom(undefined, "a"), by: fc.array(fc.record({ key: label, value })) }),
);

test("a list by label is the whole list without the other objects", () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: "max" }), (steps) => {
      const collection = new Collection(4, 0);
      for (const [at, each] of steps.entries()) {
        if ("by" in each) {
          for (const by of each.by) {
            const expected = collection
              .list(each.namespace)
              .filter(({ object }) => labelsOf(object)[by.key] === by.value);
            expect(collection.list(each.namespace, by)).toEqual(expected);
          }
          continue;
        }
        const previous = collection.get(each.key);
        if ("labels" in each) {
          const stored = stamped({ metadata: each.labels ? { labels: each.labels } : {} }, at + 1);
          collection.apply(each.key, { type: previous ? "MODIFIED" : "ADDED", stored, previous });
        } else if (previous)
          collection.apply(each.key, { type: "DELETED", stored: stamped(previous.object, at + 1), previous });
      }
    }),
  );
});

const labelsOf = (object: object) =>
  (object as { metadata: { labels?: Record<string, string> } }).metadata.labels ?? {};
