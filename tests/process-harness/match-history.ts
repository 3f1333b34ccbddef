/** What the history of matches does on every kind of cluster, with `talking-game.mjs`. */
import { expect } from "vitest";
import type { Running } from "#tests/cli-harness/command-line.ts";
import { MatchTools, soon } from "./match-logs.ts";

type Start = (words: string[]) => Running;

const ENDS = [
  { matchId: "@everyone won", outcome: "Completed", endCause: "Completed", stopResult: "Clean" },
  { matchId: "crashed", outcome: "Failed", endCause: "Crashed", stopResult: "None" },
  { matchId: "ended", outcome: "Completed", endCause: "MatchEnded", stopResult: "Clean" },
];

async function json(start: Start, ...words: string[]) {
  const { out, err } = await start([...words, "-o", "json"]).ended;
  expect(out, err).not.toBe("");
  return JSON.parse(out);
}

export const endedIn = (start: Start, fleet: string, ...flags: string[]) =>
  json(start, "match", "list", fleet, "--ended", ...flags);

/** Plays three matches on a fleet with one server. */
export async function playThreeEnds(start: Start, fleet: string): Promise<void> {
  const tools = new MatchTools(start, fleet);
  await (await tools.play("@everyone won"))("shutdown");
  await (await tools.play("crashed"))("a secret", "crash");
  await tools.play("ended");
  await tools.end("ended");
  await soon(async () => expect((await endedIn(start, fleet)).matches).toMatchObject(ENDS));
}

/** The list, the match service and `why` agree about those matches. */
export async function expectThreeEnds(start: Start, fleet: string): Promise<void> {
  const { matches, totals } = await endedIn(start, fleet);
  expect(matches).toMatchObject(ENDS.map((end) => ({ ...end, revision: 1, durationSeconds: expect.any(Number) })));
  expect(totals).toMatchObject({ matches: 3, atLeast: true, outcomes: { Completed: 2, Failed: 1 } });
  expect(totals.wait).toMatchObject({ matches: 3, atLeast: false });
  for (const { matchId, gameServerName, matchUid, outcome, endCause, stopResult, times } of matches) {
    const named = ["--server", gameServerName, "--uid", matchUid];
    await soon(async () =>
      expect(await json(start, "match", "get", ...named)).toMatchObject({ outcome, endCause, stopResult, times }),
    );
    const why = await json(start, "why", "--match-id", matchId);
    expect(why).toMatchObject({ matchUid, outcome, stopResult, times });
    const stepsOf = ({ timeline }: { timeline: { step?: string }[] }) => timeline.filter(({ step }) => step);
    const steps = ["Requested", "Allocated", "Ended", ...(stopResult === "Clean" ? ["Stopped"] : [])];
    expect(stepsOf(why)).toMatchObject(steps.map((step) => ({ step })));
    await soon(async () => expect(stepsOf(await json(start, "why", gameServerName))).toEqual(stepsOf(why)));
  }
}
