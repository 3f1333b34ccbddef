/** The tables of maintainers/internal-local-fields.md. */
import { INERT_KINDS } from "#api/core/inert-kinds.ts";
import { CONTAINER_FIELDS, type FieldRule, LAUNCH_FIELDS, POD_FIELDS } from "#local/manifest-support/field-table.ts";
import { code, table } from "./markdown.ts";

const HEADINGS: readonly (readonly [FieldRule["support"], string])[] = [
  ["works", "Supported"],
  ["harmless", "Accepted without a warning"],
];

/** Fields with the same note share a row. Those that warn are only named, because the warning prints the note. */
function fieldTables(rules: readonly FieldRule[]): string {
  const tables = HEADINGS.flatMap(([level, heading]) => {
    const own = rules.filter(({ support }) => support === level);
    const rows = [...Map.groupBy(own, ({ note }) => note)].map(([note, all]) => [
      all.flatMap(({ fields }) => fields.map(code)).join(", "),
      note.replaceAll("](#", "](local-cluster.md#").replaceAll("](", "](../docs/reference/"),
    ]);
    return rows.length === 0 ? [] : [table([heading, "Notes"], rows)];
  });
  const warning = new Set(rules.flatMap(({ support, fields }) => (support === "warning" ? fields : [])));
  return [...tables, `These can cause a warning: ${[...warning].sort().map(code).join(", ")}.`].join("\n\n");
}

/** The page describes these once, for the Pod. */
const isAboutUser = ({ fields }: FieldRule): boolean =>
  fields.every((field) => field.startsWith("securityContext.runAs"));

export function localClusterBlocks(): Map<string, string> {
  return new Map([
    ["launch", fieldTables(LAUNCH_FIELDS)],
    ["pod", fieldTables(POD_FIELDS)],
    ["container", fieldTables(CONTAINER_FIELDS.filter((rule) => !isAboutUser(rule)))],
    ["kinds", `${INERT_KINDS.map(({ kind }) => kind).join(", ")}.`],
  ]);
}
