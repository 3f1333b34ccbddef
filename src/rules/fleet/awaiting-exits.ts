/** A fleet's declaration that Recreate must wait for its old games, as when they save to a database while they stop. */
import { key } from "#api/meta/field.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { quoted } from "#api/meta/quote.ts";

const ANNOTATION = "stadion.dev/always-wait-for-exit";

export const alwaysAwaitsExits = ({ metadata }: KubeObject): boolean => metadata.annotations?.[ANNOTATION] === "true";

/** Admission warnings for a Fleet. */
export function awaitExitWarnings({ metadata }: KubeObject): string[] {
  const value = metadata.annotations?.[ANNOTATION];
  if (value === undefined || value === "true" || value === "false") return [];
  return [
    `${key("metadata.annotations", ANNOTATION)}: must be "true" or "false", but is ${quoted(value)}, so it is ignored`,
  ];
}
