import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import {
  type ConditionReasons,
  FLEET_CONDITIONS,
  GAMESERVERSET_CONDITIONS,
} from "../../src/api/agones/fleet/condition-types.ts";
import { FLEETAUTOSCALER_CONDITIONS } from "../../src/api/autoscaling/fleetautoscaler.ts";
import { plain, rowsWith } from "./markdown.ts";

const page = readFileSync(new URL("../../docs/reference/conditions.md", import.meta.url), "utf8");
const sections = new Map(
  page
    .split(/^## /m)
    .slice(1)
    .map((section) => [section.slice(0, section.indexOf("\n")), section]),
);

test("conditions.md has one section for each kind with conditions", () => {
  const withTables = [...sections].filter(([, section]) => section.includes("| Reasons if True |"));
  expect(withTables.map(([heading]) => heading)).toEqual(["Fleet", "GameServerSet", "FleetAutoscaler"]);
});

const kinds: readonly (readonly [string, ConditionReasons])[] = [
  ["Fleet", FLEET_CONDITIONS],
  ["GameServerSet", GAMESERVERSET_CONDITIONS],
  ["FleetAutoscaler", FLEETAUTOSCALER_CONDITIONS],
];

test.each(kinds)("conditions.md lists exactly the conditions and reasons of a %s", (kind, conditions) => {
  const listed = rowsWith(sections.get(kind) ?? "", "Type").flatMap((row) => {
    const reasons = `${row["Reasons if True"]} ${row["Reasons if False"]}`.match(/\w+/g) ?? [];
    return reasons.map((reason) => `${plain(row.Type ?? "")} ${reason}`);
  });
  const known = Object.entries(conditions).flatMap(([type, reasons]) => reasons.map((reason) => `${type} ${reason}`));
  expect(listed.toSorted()).toEqual(known.toSorted());
});
