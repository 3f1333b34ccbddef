import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { yamlDocuments } from "./documents.ts";

const read = (text: string, maxValues = 250_000) => [...yamlDocuments(text, { version: "1.1", maxValues })];

test("parses generated documents to the same values as the yaml package", async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), fc.constantFrom("block" as const, "flow" as const), (value, collectionStyle) => {
      const text = stringify({ first: value, alias: value }, { version: "1.1", collectionStyle });
      expect(JSON.stringify(read(text))).toBe(JSON.stringify([parse(text, { version: "1.1" })]));
    }),
  );
});

test.each<[string, unknown]>([
  ["[on, 010, 12:30, 2024-01-01, ., e1, ~]", [true, 8, "12:30", "2024-01-01", ".", "e1", null]],
  ["[9007199254740993, 99999999999999999999]", [9007199254740993n, 1e20]],
  ["{99999999999999999999: a, ~: b, c}", { "99999999999999999999": "a", "": "b", c: null }],
  ["[&a 1, *a, &a [2], *a]", [1, 1, [2], [2]]],
  ["[{&k name: 1}, {*k : 2}]", [{ name: 1 }, { name: 2 }]],
  ["{a: 0, <<: [{a: 1, b: 1}, {b: 2, c: 2, d: 2}], d: 3}", { a: 0, b: 1, c: 2, d: 3 }],
  ["[!!binary aGk=, !!omap [a: 1], !unknown text]", ["hi", [{ a: 1 }], "text"]],
  ["__proto__: {a: 1}", JSON.parse('{"__proto__":{"a":1}}')],
])("reads %s", (text, value) => {
  expect(read(text)).toEqual([value]);
});

test.each([
  ["a: 1\nb: 2\na: 3", "Map keys must be unique at line 3, column 1:\n\na: 3\n^"],
  ["data: &a {b: *a}", "The alias *a is inside its own anchor at line 1, column 14"],
  ["&a 1\n---\n*a", "Unresolved alias"],
  ["image: {{ .Values.image }}", "Map keys must be scalars at line 1, column 9"],
  ["<<: 1", "Merge sources must be maps"],
  ["a: .inf", "The number .inf cannot be converted to JSON"],
  ["a: [[1,, 2]]", "Unexpected , in flow sequence at line 1, column 8"],
  ["a: 1\n]", "at line 2, column 1"],
  ["]", "at line 1, column 1"],
])("refuses %j", (text, message) => {
  expect(() => read(text)).toThrow(message);
});

test.each<[string, (depth: number) => string]>([
  ["flow", (depth) => `${"[".repeat(depth)}a${"]".repeat(depth)}`],
  ["block", (depth) => `${"- ".repeat(depth)}a`],
  ["aliased", (depth) => `- &a ${"[".repeat(200)}${"]".repeat(200)}\n${"- ".repeat(depth - 200)}*a`],
])("limits the depth of %s collections", (_, nested) => {
  expect(read(nested(256))).toHaveLength(1);
  expect(() => read(nested(257))).toThrow("nests deeper than 256 levels");
  expect(() => read(nested(1_000_000))).toThrow("nests deeper than 256 levels");
});

test("limits the expanded size of aliases, but not their number", () => {
  expect(read(`[&a x${", *a".repeat(1000)}]`)).toEqual([Array(1001).fill("x")]);
  const doubling = Array.from({ length: 40 }, (_, n) => `- &a${n + 1} [*a${n}, *a${n}]`).join("\n");
  expect(() => read(`- &a0 x\n${doubling}`, 1000)).toThrow("has more than 1000 values");
  expect(() => read(`[&a ${"x".repeat(100_000)}${", *a".repeat(200)}]`)).toThrow("more than 16777216 characters");
});

test("counts the values of all documents together", () => {
  expect(read("[1, 2]\n---\n[3]", 5)).toEqual([[1, 2], [3]]);
  expect(() => read("[1, 2]\n---\n[3]", 4)).toThrow("has more than 4 values");
});
