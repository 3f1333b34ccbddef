import { expect, test } from "vitest";
import { decideRange, type TimedBoundary } from "./decide-log-range.ts";

/** Each entry is `KIND RUN [MATCH] [later|shared]`. Its time is its position, from 1. */
const boundariesOf = (text: string): TimedBoundary[] =>
  text.split(", ").map((entry, at) => {
    const [kind, run, matchUid, note] = entry.split(" ");
    const flags = { isFirstOfRun: note !== "later", sharesOutput: note === "shared" };
    return { boundary: kind as TimedBoundary["boundary"], run: Number(run), matchUid, time: at + 1, ...flags };
  });

test.each([
  ["MatchSeen 1 m", { since: 0, until: undefined, isOver: false }],
  ["RunStarted 2, MatchSeen 2 m, RunExited 2, RunStarted 3", { since: 1, until: 4, isOver: true }],
  ["MatchSeen 2 m, RunStarted 2, RunExited 2", { since: 2, until: undefined, isOver: true }],
  ["MatchSeen 2 m, RunExited 2, MatchSeen 3 next, RunStarted 3", { since: 1, until: 3 }],
  ["MatchSeen 1 m later, MatchSeen 1 m later, MatchLeft 1, MatchSeen 1 next", { since: 1, until: 3 }],
  ["MatchSeen 1 last, MatchLeft 1, MatchSeen 1 m", { since: 3 }],
])("the range of m in %s", (text, expected) => expect(decideRange(boundariesOf(text), "m")).toMatchObject(expected));

test.each([
  ["MatchSeen 1 other", "unknown"],
  ["MatchSeen 1 m, MatchSeen 1", "unknown"],
  ["MatchSeen 1 m, MatchSeen 2 next", "unknown"],
  ["MatchSeen 1 m, RunExited 2", "unknown"],
  ["MatchSeen 1 m, RunStarted 3", "unknown"],
  ["MatchSeen 1 m, MatchSeen 1 m shared, MatchLeft 1", "shared"],
])("m has no range in %s", (text, expected) => expect(decideRange(boundariesOf(text), "m")).toBe(expected));
