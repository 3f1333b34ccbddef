/** For tests of the judge: hand-made histories, whose times are seconds. */
import type { History } from "./history.ts";

/** The entries may be nested and in any order. `false` stands for no entry. */
export function timedHistory(entries: readonly unknown[]): History {
  const inMs = (entry: object) =>
    Object.entries(entry).map(([key, value]) => [key, ["at", "since", "until"].includes(key) ? 1000 * value : value]);
  return (entries.flat(3).filter(Boolean) as object[])
    .map((entry) => Object.fromEntries(inMs(entry)))
    .sort((a, b) => a.at - b.at);
}
