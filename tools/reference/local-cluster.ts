/** The tables of docs/reference/local-cluster.md. */
import { INERT_KINDS } from "#api/core/inert-kinds.ts";
import { CONTAINER_FIELDS, type FieldRule, LAUNCH_FIELDS, POD_FIELDS } from "#local/manifest-support/field-table.ts";
import { code, table } from "./markdown.ts";

const HEADINGS: readonly (readonly [FieldRule["support"], string])[] = [
  ["works", "Supported"],
  ["harmless", "Accepted without a warning"],
  ["warning", "Can cause a warning"],
];

/** One table for each level of support, in which fields with the same note share a row. */
function fieldTables(rules: readonly FieldRule[]): string {
  return HEADINGS.flatMap(([level, heading]) => {
    const own = rules.filter(({ support }) => support === level);
    const rows = [...Map.groupBy(own, ({ note }) => note)].map(([note, all]) => [
      all.flatMap(({ fields }) => fields.map(code)).join(", "),
      note,
    ]);
    return rows.length === 0 ? [] : [table([heading, "Notes"], rows)];
  }).join("\n\n");
}

/** The page describes these once, for the Pod. */
const isAboutUser = ({ fields }: FieldRule): boolean =>
  fields.every((field) => field.startsWith("securityContext.runAs"));

export function localClusterBlocks(): Map<string, string> {
  const kinds = [...Map.groupBy(INERT_KINDS, ({ advice }) => advice)].map(([advice, all]) => [
    all.map(({ kind }) => kind).join(", "),
    advice,
  ]);
  return new Map([
    ["launch", fieldTables(LAUNCH_FIELDS)],
    ["pod", fieldTables(POD_FIELDS)],
    ["container", fieldTables(CONTAINER_FIELDS.filter((rule) => !isAboutUser(rule)))],
    ["kinds", table(["Kinds", "Warning"], kinds)],
  ]);
}
