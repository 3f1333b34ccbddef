import { expect, test } from "vitest";
import { ALLOCATIONDEMANDS, type AllocationDemand, KEPT_REFUSALS } from "#api/allocation/coordination.ts";
import { MATCHHISTORIES } from "#api/endings/history.ts";
import { timeText } from "#api/meta/time.ts";
import { storedIdOf } from "#rules/match/history.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";

const NOW = Date.now();
const ago = (minutes: number): string => new Date(NOW - minutes * 60_000).toISOString();
const shown = (minutes: number): string => timeText(Date.parse(ago(minutes)));
const refusal = (matchId: string, minutes: number) => ({
  matchId,
  fleet: "arena",
  cause: "NO_SERVER",
  time: ago(minutes),
  waitMs: 5000,
});

async function open(...reports: Omit<AllocationDemand["spec"], "requests">[]) {
  const commandLine = await openCommandLine();
  const { client } = commandLine;
  const named = (kind: string, name: string) => ({
    apiVersion: "stadion.dev/v1",
    kind,
    metadata: { namespace: "default", name },
  });
  for (const [at, spec] of reports.entries())
    await client.create(ALLOCATIONDEMANDS, { ...named("AllocationDemand", `r${at}`), spec: { requests: [], ...spec } });
  const played = { matchUid: "uid/1", server: "a", fleet: "arena", match: "played", cause: "Completed", stop: "Clean" };
  await client.create(MATCHHISTORIES, {
    ...named("MatchHistory", "1"),
    spec: { since: ago(300), until: ago(1), ends: [{ ...played, startedAt: ago(50), endedAt: ago(40) }] },
  });
  return (...words: string[]) => commandLine.start(words).ended;
}

test("why explains the latest refusal of an ID, also beside an earlier match", async () => {
  const long = "x".repeat(200);
  const latest = { ...refusal("m", 5), cause: "OVERLOADED", traceId: "4bf92f35" };
  const run = await open(
    { refusals: [refusal("m", 9), refusal("played", 8)] },
    { refusals: [refusal(storedIdOf(long), 7), latest] },
  );
  const { code, out } = await run("why", "--match-id", "m");
  expect(code).toBe(1);
  for (const fact of ["OVERLOADED", "5.0s", shown(5), "4bf92f35"]) expect(out).toContain(fact);
  const json = async (id: string) => JSON.parse((await run("why", "--match-id", id, "-o", "json")).out);
  expect(await json("m")).toMatchObject({ kind: "Refusal", ...latest });
  expect(await json(long)).toMatchObject({ kind: "Refusal", matchId: long });
  expect(await json("played")).toMatchObject({ kind: "Match", outcome: "Completed", refusal: refusal("played", 8) });
  expect(await run("logs", "--match-id", "m")).toMatchObject({ code: 1, err: expect.stringContaining("OVERLOADED") });
  expect(await run("why", "--match-id", "m", "--fleet", "duel")).toMatchObject({ code: 1, out: "" });
});

test("for an unknown ID, why says how far back it could look", async () => {
  const full = Array.from({ length: KEPT_REFUSALS.count }, (_, at) => refusal(`m${at}`, 120 - at));
  const run = await open({ refusals: full }, { refusals: [refusal("older", 600)] }, { recent: [] });
  const { code, err } = await run("why", "--match-id", "typo");
  expect(code).toBe(1);
  for (const fact of [shown(300), shown(120), "not upgraded"]) expect(err).toContain(fact);
});
