/** The tables of docs/reference/local-cluster.md. */
import { INERT_KINDS } from "#api/core/inert-kinds.ts";
import { CONTAINER_FIELDS, type FieldRule, LAUNCH_FIELDS, POD_FIELDS } from "#local/manifest-support/field-table.ts";
import { code, table } from "./markdown.ts";

const ORDER: readonly FieldRule["support"][] = ["works", "harmless", "warning"];

function fieldTable(rules: readonly FieldRule[]): string {
  const sorted = rules.toSorted((a, b) => ORDER.indexOf(a.support) - ORDER.indexOf(b.support));
  return table(
    ["Fields", "Result", "Notes"],
    sorted.map(({ fields, support, note }) => [fields.map(code).join(", "), support, note]),
  );
}

export function localClusterBlocks(): Map<string, string> {
  const kinds = [...Map.groupBy(INERT_KINDS, ({ advice }) => advice)].map(([advice, all]) => [
    all.map(({ kind }) => kind).join(", "),
    advice,
  ]);
  return new Map([
    ["launch", fieldTable(LAUNCH_FIELDS)],
    ["pod", fieldTable(POD_FIELDS)],
    ["container", fieldTable(CONTAINER_FIELDS)],
    ["kinds", table(["Kinds", "Warning"], kinds)],
  ]);
}
