import * as fc from "fast-check";
import { expect, it } from "vitest";
import { duplicateMembers, mayHaveDuplicateKeys } from "./json-text.ts";

it.each([
  ['{"a":1,"b":{"a":2}}', []],
  ['{"a":1,"a":2,"a":3}', ["a"]],
  ['{"spec":{"foo":1,"bar":{},"foo":{}}}', ["spec.foo"]],
  ['{"items":[{"n":1},{"n":1,"n":2},[{"x":1,"x":2}]]}', ["items[1].n", "items[2][0].x"]],
  ['{"a":"b","b":"a","c":["a","a"]}', []],
  ['{"a\\u0062":1,"ab":2}', ["ab"]],
  ['{"k":"{\\"a\\":1,\\"a\\":2}"}', []],
  ["[]", []],
])("finds the duplicate keys in %s", (text, paths) => {
  expect(duplicateMembers(text)).toEqual(paths);
  expect(mayHaveDuplicateKeys(text, JSON.parse(text))).toBe(paths.length > 0);
});

it("finds no duplicates in JSON.stringify output, and one after a key is appended again", async () => {
  await fc.assert(
    fc.property(fc.dictionary(fc.string(), fc.jsonValue(), { minKeys: 1 }), (object) => {
      for (const text of [JSON.stringify(object), JSON.stringify(object, undefined, "\t")]) {
        expect(duplicateMembers(text)).toEqual([]);
        expect(mayHaveDuplicateKeys(text, JSON.parse(text))).toBe(false);
        const [name = ""] = Object.keys(object);
        const twice = `${text.slice(0, -1)},${JSON.stringify(name)} :0}`;
        expect(duplicateMembers(twice)).toEqual([name]);
        expect(mayHaveDuplicateKeys(twice, JSON.parse(twice))).toBe(true);
      }
    }),
  );
});
