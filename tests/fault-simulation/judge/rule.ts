/** The form of a rule. Its excuses are separate from its test, so that a run can report how much they cover. */
import type { Facts } from "./facts.ts";
import { type Entry, type EntryOf, select } from "./history.ts";

/** One occasion on which a rule could have been broken. */
export interface Case {
  readonly entry: Entry;
  readonly isWrong: boolean;
  /** Something that Stadion cannot prevent would explain a failure. */
  readonly isExcused: boolean;
}

export type Check = (facts: Facts) => Case[];

/** Whether an entry is wrong and whether it is excused, as truthy values. Undefined if the rule does not apply to it. */
export type Finding = { readonly wrong: unknown; readonly excused?: unknown } | undefined;

/** A rule about each entry of these types. */
export const each =
  <T extends Entry["type"]>(types: T | T[], examine: (entry: EntryOf<T>, facts: Facts) => Finding): Check =>
  (facts) =>
    (Array.isArray(types) ? types : [types])
      .flatMap((type) => select(facts.history, type))
      .flatMap((entry) => {
        const finding = examine(entry, facts);
        return finding ? { entry, isWrong: Boolean(finding.wrong), isExcused: Boolean(finding.excused) } : [];
      });
