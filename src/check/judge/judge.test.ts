import { expect, test } from "vitest";
import type { History, Observation } from "./history.ts";
import { judge, type Rule, storyOf } from "./judge.ts";

const [match, server, game] = ["duel", "a", "1"];
const requested = { type: "requested", match, kind: "private", settings: { MAP: "dunes" } } as const;
const became = { type: "became", server, state: "Allocated", match, region: "eu" } as const;
const began = { type: "began", server, game, match, state: "Allocated", allocation: "first" } as const;
const joined = { type: "joined", match, server, game, build: "1", settings: { MAP: "dunes" } } as const;
const cut = { type: "cut", match, server } as const;
const crash = { type: "fault", fault: "crash", server } as const;
const outage = { type: "fault", fault: "outage" } as const;
const called = { type: "called", call: "get", match, backend: "1", since: 0 } as const;
const idle = { server: "b", state: "Ready", build: "1" };
const settled = { type: "settled", region: "eu", replicas: 1, build: "1", servers: [idle] } as const;
const updated = { type: "updated", kind: "Fleet", lost: [] } as const;
const PLAYING: Observation[] = [{ type: "became", server: "b", state: "Ready" }, requested, became, began, joined];

/** The entries are five seconds apart, and each call takes one second. */
const historyOf = (observations: readonly Observation[]): History =>
  observations.map((each, index) => ({
    ...each,
    at: index * 5000,
    ...("since" in each && { since: index * 5000 - 1000 }),
  }));

const broken = (...observations: Observation[]): Rule[] => judge(historyOf(observations)).map(({ rule }) => rule);

/** Each follows `PLAYING`. An excuse comes just before the last entry. */
const CASES: Record<Rule, { readonly wrong: Observation[]; readonly excuses?: Observation[] }> = {
  "no match is cut short": { wrong: [outage, cut], excuses: [crash, { ...called, call: "end" }] },
  "players reach the game that they were given": {
    wrong: [{ type: "stranded", match, server, since: 0 }],
    excuses: [crash, outage],
  },
  "no game serves two matches": {
    wrong: [{ ...joined, match: "other" }],
    excuses: [{ ...requested, match: "other", kind: "backfill" }],
  },
  "players get the settings that they asked for": { wrong: [{ ...joined, settings: { MAP: "harbor" } }] },
  "no player gets a build that is held back": {
    wrong: [{ type: "operated", change: "pauses", held: "1" }, joined],
    excuses: [{ type: "operated", change: "resumes", allowed: "1" }],
  },
  "all players of a match meet on one server": {
    wrong: [outage, { ...called, call: "repeat", server: "b" }],
    excuses: [
      { ...cut, type: "finished" },
      { ...outage, losesData: true },
    ],
  },
  "a running match is not reported as over": {
    wrong: [outage, { ...called, call: "end", result: "Ended" }],
    excuses: [{ ...became, state: "Shutdown" }],
  },
  "a caller finds the match that it has made": {
    wrong: [
      { ...cut, type: "finished" },
      { ...called, call: "allocate", server },
      outage,
      { ...called, error: "MatchNotFoundError" },
    ],
    excuses: [{ type: "became", server, state: "Shutdown" }],
  },
  "a match ID finds no other match": {
    wrong: [{ ...called, match: "earlier", server, result: "Running" }],
    excuses: [outage],
  },
  "a game that is reported as loaded has loaded": {
    wrong: [{ ...called, call: "allocate", server, result: "Loaded" }],
    excuses: [{ type: "loaded", server, game }],
  },
  "no request is refused while a server is Ready": {
    wrong: [{ ...called, call: "replace", reason: "NO_SERVER" }],
    excuses: [outage, { ...became, server: "b", match: "other" }, { ...crash, server: "b" }],
  },
  "a valid request is not called invalid": { wrong: [{ ...called, error: "InvalidRequestError" }] },
  "a world has one game at a time": {
    wrong: [
      { ...began, server: "b", world: "north" },
      { ...began, server: "c", world: "north" },
    ],
    excuses: [{ type: "closed", server: "b", game }],
  },
  "a game inherits nothing from the last match": {
    wrong: [{ ...began, allocation: "second", isConfirmed: true }],
    excuses: [{ ...called, call: "confirm" }],
  },
  "one process sees each allocation": { wrong: [{ ...began, game: "2" }] },
  "a working game is not called Unhealthy": { wrong: [outage, { ...became, state: "Unhealthy" }], excuses: [crash] },
  "an idle server is not replaced without a reason": {
    wrong: [{ type: "became", server: "b", state: "Shutdown" }],
    excuses: [{ type: "operated", change: "scales" }],
  },
  "an Update changes only what its author changed": { wrong: [{ ...updated, lost: ["spec.paused"] }] },
  "an Update that adds an annotation is accepted": { wrong: [{ ...updated, error: "Invalid" }] },
  "no server leaks": { wrong: [{ ...settled, servers: [{ ...idle, state: "Allocated" }] }] },
  "each fleet refills": { wrong: [{ ...settled, servers: [{ ...idle, state: "Scheduled" }] }] },
  "a release finishes": { wrong: [{ ...settled, build: "2" }] },
  "a drain finishes": { wrong: [{ ...settled, servers: [{ ...idle, isOnDrainedNode: true }] }] },
  "each request is served once the faults have stopped": { wrong: [settled, { ...requested, match: "other" }] },
};

test("a good match breaks no rule", () => {
  expect(
    broken(...PLAYING, { ...called, server, result: "Running" }, updated, { ...cut, type: "finished" }, settled),
  ).toEqual([]);
});

test.for(Object.entries(CASES))("%s", ([rule, { wrong, excuses = [] }]) => {
  expect(broken(...PLAYING, ...wrong)).toEqual([rule]);
  for (const excuse of excuses) expect(broken(...PLAYING, ...wrong.toSpliced(-1, 0, excuse))).toEqual([]);
});

test("a match may get a second server only from a repeat that cannot reach its cluster", () => {
  const far = { ...became, server: "c", region: "us" };
  const repeat = { ...called, call: "repeat", server: "c" } as const;
  const partition = { ...outage, cutsOff: became.region };
  const split = ["all players of a match meet on one server"];
  expect(broken(...PLAYING, partition, far, repeat)).toEqual([]);
  for (const fault of [outage, { ...outage, cutsOff: "us" }])
    expect(broken(...PLAYING, fault, far, repeat)).toEqual(split);
  expect(broken(...PLAYING, partition, far, { ...called, server: "c" })).toEqual(split);
});

test("a match that a new call restarts and a backend confirms is no leak", () => {
  const restarted: Observation[] = [
    ...PLAYING,
    { ...cut, type: "finished" },
    { ...called, call: "end", result: "Ended" },
    { ...became, server: "b" },
    { ...called, call: "repeat", server: "b" },
    { ...called, call: "confirm" },
    { ...settled, servers: [{ ...idle, state: "Allocated" }] },
  ];
  expect(broken(...restarted)).toEqual([]);
  expect(broken(...restarted.toSpliced(-2, 1))).toEqual(["no server leaks"]);
  const retried = historyOf(restarted).map((each) =>
    each.type === "called" && each.call === "repeat" ? { ...each, since: 0 } : each,
  );
  expect(judge(retried).map(({ rule }) => rule)).toEqual(["no server leaks"]);
});

test("a claim may end a match only until it is confirmed", () => {
  const claimed = [{ ...requested, hasClaim: true }, became, joined];
  expect(broken(...claimed, { ...called, call: "confirm", error: "UnavailableError" }, cut)).toEqual([]);
  expect(broken(...claimed, { ...called, call: "confirm" }, cut)).toEqual(["no match is cut short"]);
});

test("the end of a server's earlier match does not excuse the end of this one", () => {
  expect(broken(...PLAYING, { ...called, call: "end", match: "earlier", server }, cut)).toEqual([
    "no match is cut short",
  ]);
});

test("the end of a match ends its guests' too, unless they have an ID of their own", () => {
  const withGuest = (hasId: boolean): Rule[] =>
    broken(
      ...PLAYING,
      { ...requested, match: "guest", kind: "backfill", hasId },
      { ...joined, match: "guest" },
      { ...called, call: "end" },
      { ...cut, match: "guest" },
    );
  expect(withGuest(false)).toEqual([]);
  expect(withGuest(true)).toEqual(["no match is cut short"]);
});

test("what players saw is enough for a verdict, and its story leaves other matches out", () => {
  const history = historyOf([{ type: "joined", match, server, game }, { ...joined, match: "other", server: "b" }, cut]);
  expect(judge(history).map((violation) => storyOf(violation, history))).toEqual([
    ["   0.000s joined    duel a game=1", "  10.000s cut       duel a"],
  ]);
});

test("only a recent launch that hung in the same region excuses the replacement of a used server", () => {
  const change = (state: string) => ({ type: "became", server: "b", state, region: "eu" }) as const;
  const used = [change("Allocated"), change("Ready")];
  const hangs = [
    { type: "started", server, game, number: 2, isTestRun: false },
    { type: "hung", server, game },
  ] as const;
  const isExcused = (...past: Observation[]) => broken(...past, change("Shutdown")).length === 0;
  expect(isExcused(...used, became, ...hangs)).toBe(true);
  expect(isExcused(change("Ready"), became, ...hangs)).toBe(false);
  expect(isExcused(...used, { ...became, state: "Scheduled" }, ...hangs)).toBe(false);
  expect(isExcused(...used, { ...became, region: "us" }, ...hangs)).toBe(false);
  expect(isExcused(...used, became, ...hangs, ...Array(20).fill(updated))).toBe(false);
});
