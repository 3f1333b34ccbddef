/** The tables of docs/reference/limits.md. Each number comes from the constant that enforces it. */
import { table } from "../markdown.ts";
import { ALLOCATION_LIMITS } from "./allocation.ts";
import { INPUT_LIMITS } from "./input.ts";
import { LOCAL_LIMITS } from "./local.ts";
import { SERVER_LIMITS } from "./servers.ts";

export function limitBlocks(): Map<string, string> {
  const tables = { ...ALLOCATION_LIMITS, ...SERVER_LIMITS, ...LOCAL_LIMITS, ...INPUT_LIMITS };
  return new Map(Object.entries(tables).map(([name, rows]) => [name, table(["Item", "Limit"], rows)]));
}
