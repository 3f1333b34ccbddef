/** The annotation in which the wrapper declares its verdict. An image keeps its wrapper, so keep the format. */
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { WrapperVerdict } from "#api/core/wrapper-verdict.ts";
import type { Entries } from "./edit.ts";
import { RUN_ANNOTATION, WRAPPER_VERDICT_ANNOTATION } from "./keys.ts";

const runIn = (annotations: Entries): number => Number(annotations[RUN_ANNOTATION] ?? 1);

/** Silence belongs to a game's process. Emptiness also belongs to one allocation. */
export function verdictText(
  { limit, seconds }: WrapperVerdict,
  annotations: Entries,
  run = runIn(annotations),
): string {
  return [limit, seconds, run, ...(limit === "Empty" ? [annotations[LAST_ALLOCATED_ANNOTATION]] : [])].join();
}

/** Undefined unless the verdict is about this run and its latest allocation. */
export function verdictIn(annotations: Entries = {}, run = runIn(annotations)): WrapperVerdict | undefined {
  const text = annotations[WRAPPER_VERDICT_ANNOTATION] ?? "";
  const [, limit, seconds] = /^(Empty|Silent),(\d{1,9}),/.exec(text) ?? [];
  const verdict = { limit, seconds: Number(seconds) } as WrapperVerdict;
  return limit && text === verdictText(verdict, annotations, run) ? verdict : undefined;
}
