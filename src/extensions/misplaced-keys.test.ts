import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { misplacedKeyWarnings, USER_KEYS } from "./misplaced-keys.ts";

const FLEET_PLACES = ["", "spec.template.", "spec.template.spec.template."].flatMap((path) => [
  `${path}metadata.annotations`,
  `${path}metadata.labels`,
]);

const objectWith = (place: string, name: string) =>
  [...place.split("."), name].reduceRight<object | string>((inner, field) => ({ [field]: inner }), "true") as never;

test.each([
  ["stadion.dev/safeguards", "metadata.annotations"],
  ["stadion.dev/merge-allocations", "spec.template.metadata.annotations"],
  ["stadion.dev/enforce-memory-limit", "spec.template.spec.template.metadata.annotations"],
])("in a Fleet, %s belongs in %s, and nowhere else", (name, right) => {
  for (const place of FLEET_PLACES)
    expect(misplacedKeyWarnings("Fleet", objectWith(place, name))).toEqual(
      place === right ? [] : [`${place}[${name}]: has no effect here; put it in ${right}`],
    );
});

test("a set reads the safeguards, and a single server does not", () => {
  const object = objectWith("metadata.annotations", "stadion.dev/safeguards");
  expect(misplacedKeyWarnings("GameServerSet", object)).toEqual([]);
  expect(misplacedKeyWarnings("GameServer", object)).toEqual([expect.stringContaining("put it in a Fleet's")]);
});

test("the table has every label and annotation of Stadion's that the manual lets a user set", () => {
  const page = readFileSync(new URL("../../docs/reference/labels-and-annotations.md", import.meta.url), "utf8");
  const rows = page
    .split("\n")
    .filter((row) => /\| ([^|]*, )?you(, [^|]*)? \|/.test(row) && !row.includes("| taint |"));
  const names = rows.flatMap((row) => /^\| `(stadion\.dev\/[^`]+)`/.exec(row)?.[1] ?? []);
  expect(names.toSorted()).toEqual(Object.keys(USER_KEYS).toSorted());
});
