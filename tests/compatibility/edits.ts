/** Edits to the previous release's tests. An edited test still runs, so one difference cannot hide another. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Clients, isFromRelease, type Part } from "./tree.ts";

const REASONS = ["corrected result", "addition", "text for people", "upgrade step"] as const;

export interface Edit {
  readonly why: string;
  readonly file: string;
  /** It must occur exactly once in the release's file. */
  readonly from: string;
  readonly to: string;
  /** Set if the edit applies only with the old clients, or only with the new. */
  readonly clients?: Clients;
}

export interface Difference extends Edit {
  readonly reason: (typeof REASONS)[number];
}

export function checkReason({ file, reason }: Difference): void {
  if (!REASONS.includes(reason))
    throw new Error(`${file}: reason must be one of ${REASONS.join(", ")}; got ${JSON.stringify(reason)}`);
}

/** Does nothing if the edit is for another part's tree. */
export function applyEdit(tree: string, part: Part, { file, from, to, clients }: Edit): void {
  const path = join(tree, file);
  const isInTree = isFromRelease(file, part);
  if (!isFromRelease(file, "properties") || (isInTree && !existsSync(path)))
    throw new Error(`${file} cannot be edited, because it is not part of the release's tests`);
  if (!isInTree || (clients ?? part) !== part) return;
  const parts = readFileSync(path, "utf8").split(from);
  if (parts.length !== 2) throw new Error(`${file} must contain ${JSON.stringify(from)} once, got ${parts.length - 1}`);
  writeFileSync(path, parts.join(to));
}
