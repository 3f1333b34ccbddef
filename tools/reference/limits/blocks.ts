/** The tables of docs/reference/limits.md and maintainers/internal-limits.md. Each number comes from the constant that enforces it. */
import { table } from "../markdown.ts";
import { ALLOCATION_LIMITS } from "./allocation.ts";
import { INPUT_LIMITS } from "./input.ts";
import { LOCAL_LIMITS } from "./local.ts";
import { SERVER_LIMITS } from "./servers.ts";

/** The tables that ordinary use does not reach. */
const INTERNAL = new Set([
  "allocator internals",
  "sdk internals",
  "records",
  "events",
  "trust",
  "local internals",
  "simulator",
  "dashboard",
  "structure",
  "peers",
]);

export function limitBlocks({ internal }: { readonly internal: boolean }): Map<string, string> {
  const tables = Object.entries({ ...ALLOCATION_LIMITS, ...SERVER_LIMITS, ...LOCAL_LIMITS, ...INPUT_LIMITS });
  const own = tables.filter(([name]) => INTERNAL.has(name) === internal);
  return new Map(own.map(([name, rows]) => [name, table(["Item", "Limit"], rows)]));
}
