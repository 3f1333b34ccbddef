import { expect, test } from "vitest";
import type { END_RULES } from "./end-rules.ts";
import type { History, Observation } from "./history.ts";
import type { JOIN_RULES } from "./join-rules.ts";
import { judge, type Rule, storyOf } from "./judge.ts";

const [match, server, game] = ["duel", "a", "1"];
const requested = { type: "requested", match, kind: "private", settings: { MAP: "dunes" } } as const;
const became = { type: "became", server, state: "Allocated", match, region: "eu" } as const;
const began = { type: "began", server, game, match, state: "Allocated", allocation: "first" } as const;
const joined = { type: "joined", match, server, game, build: "1", settings: { MAP: "dunes" } } as const;
const cut = { type: "cut", match, server } as const;
const crash = { type: "fault", fault: "crash", server } as const;
const outage = { type: "fault", fault: "outage", region: "eu", impairs: ["allocator", "sidecar"] } as const;
const called = { type: "called", call: "get", match, backend: "1", since: 0 } as const;
const idle = { server: "b", state: "Ready", build: "1" };
const settled = { type: "settled", region: "eu", replicas: 1, build: "1", servers: [idle] } as const;
const updated = { type: "updated", kind: "Fleet", lost: [] } as const;
const finished = { ...cut, type: "finished" } as const;
const quit = { type: "quit", server, game } as const;
const started = { type: "started", server, game, number: 1 } as const;
const asked = { type: "asked", server, game, since: 0 } as const;
const ready = { type: "stored", server, by: "controller", state: "Ready", seats: [], values: {} } as const;
const party = {
  type: "requested",
  match: "party",
  kind: "private",
  seats: ["ann"],
  holdMs: 18_000,
  values: { rooms: "1" },
} as const;
const taken = {
  ...ready,
  by: "allocator",
  state: "Allocated",
  request: "party",
  seats: ["ann"],
  values: { rooms: "1" },
} as const;
const written = { ...taken, by: "sidecar" } as const;
const report = { ...called, call: "replace", server: "c", replaces: [server] } as const;
const PLAYING: Observation[] = [
  { type: "became", server: "b", state: "Ready", region: "eu" },
  requested,
  became,
  began,
  joined,
];

/** The entries are five seconds apart, and each call takes one second. A `since` other than 0 is the length of a longer call. */
const historyOf = (observations: readonly Observation[]): History =>
  observations.map((each, index) => ({
    ...each,
    at: index * 5000,
    ...("since" in each && { since: index * 5000 - (each.since || 1000) }),
  }));

const broken = (...observations: Observation[]): Rule[] => judge(historyOf(observations)).map(({ rule }) => rule);

/** Each follows `PLAYING`. An excuse comes just before the last entry. Ends and joins have tests of their own. */
const CASES: Record<
  Exclude<Rule, keyof typeof END_RULES | keyof typeof JOIN_RULES>,
  { readonly wrong: Observation[]; readonly excuses?: Observation[] }
> = {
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
  "a launched process gets no second allocation": {
    wrong: [started, { ...began, allocation: "second" }, { ...began, allocation: "third" }],
    excuses: [started],
  },
  "a game is stopped only when its run is over": {
    wrong: [started, outage, { ...quit, type: "signalled" }],
    excuses: [quit, { ...became, state: "Scheduled" }],
  },
  "a game that is stopped has time to save": { wrong: [outage, { ...quit, type: "unsaved" }], excuses: [crash] },
  "a returning player is not told that there is no server": {
    wrong: [outage, { ...called, call: "rejoin", reason: "NO_SERVER" }],
    excuses: [finished],
  },
  "a server that was reported as lost is not returned": { wrong: [{ ...report, server }] },
  "two reports of one crash get one server": {
    wrong: [{ ...became, server: "c", region: "us" }, updated, report, { ...report, server: "b", since: 11_000 }],
    excuses: [outage],
  },
  "an evicted match is not reported as completed": {
    wrong: [{ ...crash, fault: "eviction", match }, cut, { ...called, server, result: "Ended", reason: "Completed" }],
  },
  "a caller gets a server that was allocated to its match": {
    wrong: [taken, outage, { ...called, call: "allocate", server }],
    excuses: [{ ...taken, request: match }],
  },
  "a refused request takes no server": {
    wrong: [{ ...called, call: "allocate", error: "NoServerError", since: 25_000 }],
    excuses: [{ ...became, state: "Shutdown" }],
  },
  "a request takes at most one server in a cluster": {
    wrong: [outage, { ...became, server: "b" }, { ...called, call: "allocate", server, since: 35_000 }],
    excuses: [{ ...became, server: "b", state: "Shutdown" }],
  },
  "a call fails only because of a fault": {
    wrong: [{ ...called, call: "confirm", error: "UnavailableError" }],
    excuses: [outage],
  },
  "a server that is ending never comes back": {
    wrong: [{ ...ready, state: "Shutdown" }, ready],
    excuses: [{ ...outage, losesData: true }],
  },
  "a server in use is not removed": {
    wrong: [taken, outage, { ...ready, state: "Shutdown" }],
    excuses: [
      crash,
      quit,
      { type: "operated", change: "limits", maxAllocatedMs: 10_000 },
      { ...party, claimMs: 10_000 },
    ],
  },
  "only a game that has seen an allocation undoes it": {
    wrong: [{ ...asked, call: "Ready" }, taken, quit, { ...written, state: "RequestReady" }],
    excuses: [{ ...asked, call: "Ready" }],
  },
  "a server is not given to two callers": { wrong: [taken, { ...taken, request: match, allocation: "second" }] },
  "an allocation sets its seats, counters, lists and labels once": { wrong: [party, ready, { ...taken, seats: [] }] },
  "a match keeps what its allocation has set": { wrong: [party, taken, { ...written, values: {} }], excuses: [quit] },
  "a player keeps a seat that is held or taken": {
    wrong: [party, taken, { ...asked, call: "TakeSeat", key: "ann" }, outage, outage, { ...written, seats: [] }],
    excuses: [{ ...asked, call: "LeaveSeat", key: "ann" }],
  },
  "a seat that nobody takes becomes free": {
    wrong: [{ ...party, holdMs: 2000 }, ready, taken, updated],
    excuses: [outage, { ...written, seats: [] }],
  },
  "a counter stays exact": {
    wrong: [taken, { ...written, values: { score: "1" } }],
    excuses: [{ ...asked, call: "Increment", key: "score", value: "1" }],
  },
  "a run starts with the template's values": {
    wrong: [
      { ...ready, state: "Scheduled" },
      { ...ready, seats: ["ann"] },
    ],
  },
  "an acknowledged SDK call is stored": {
    wrong: [
      taken,
      outage,
      { ...asked, call: "Set", key: "result", value: "won" },
      quit,
      { ...written, state: "Shutdown" },
    ],
    excuses: [{ ...written, values: { result: "won" } }],
  },
  "Allocate() and Reserve() succeed only on a server that stays": {
    wrong: [
      { ...ready, state: "Shutdown" },
      { ...asked, call: "Allocate" },
    ],
    excuses: [outage],
  },
  "Shutdown() is final": {
    wrong: [taken, quit, { ...asked, call: "Shutdown" }, { ...written, state: "RequestReady" }],
  },
  "an SDK call during a match succeeds": { wrong: [{ ...asked, call: "TakeSeat", error: "full" }], excuses: [outage] },
  "a rejected build is a last resort": {
    wrong: [
      { ...taken, build: "2" },
      { type: "operated", change: "undoes", region: "eu", rejected: "2" },
      party,
      { ...called, call: "allocate", match: "party", server, since: 5000 },
    ],
  },
  "a complete release gives no new match the old build": {
    wrong: [
      { type: "rolled", region: "eu", complete: "2" },
      { ...ready, server: "b" },
      party,
      { ...taken, server: "b", build: "1" },
    ],
    excuses: [outage],
  },
  "a broken release leaves the stable revision running": {
    wrong: [{ type: "operated", change: "notices", stableReplicas: 0 }],
  },
  "each fleet removes its surplus": { wrong: [{ ...settled, maxReady: 0 }] },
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
  const partition = { ...outage, impairs: ["network"], until: 30_000 } as const;
  const split = ["all players of a match meet on one server"];
  expect(broken(...PLAYING, partition, far, repeat)).toEqual([]);
  for (const fault of [outage, { ...partition, region: "us" }, { ...partition, until: 25_000 }])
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

test("a match must be found until its game's Ready() is stored", () => {
  const own = { ...taken, request: match };
  const made: Observation[] = [requested, own, became, { ...called, call: "allocate", server }];
  const ending: Observation[] = [...made, quit, { ...asked, call: "Ready" }];
  const released = { ...own, by: "sidecar", state: "RequestReady" } as const;
  const missed = { ...called, error: "MatchNotFoundError" };
  expect(broken(...ending, released, missed)).toEqual([]);
  expect(broken(...ending, missed, released)).toEqual(["a caller finds the match that it has made"]);
});

test("a game may first see an allocation as Shutdown only if it is its own", () => {
  const own = { ...taken, request: match, allocation: "first" };
  const ending: Observation[] = [requested, ready, own, { ...called, call: "end" }];
  const reset = { ...ready, by: "allocator", state: "Scheduled", allocation: "first" } as const;
  const ended = { ...own, state: "Shutdown" };
  const late = { ...began, game: "2", state: "Shutdown" };
  const inherited = ["a game inherits nothing from the last match"];
  expect(broken(...ending, ended, late)).toEqual([]);
  expect(broken(...ending, reset, ended, late)).toEqual(inherited);
  expect(broken(...ending, began, ended, late)).toEqual(inherited);
  expect(broken(...ending, late)).toEqual(inherited);
  expect(broken(...ending, ended, { ...late, state: "Ready" })).toEqual(inherited);
  expect(broken(...ending, ended, { ...late, isConfirmed: true })).toEqual(inherited);
  // `stadion check` records no stored versions.
  expect(broken(requested, began)).toEqual([]);
  expect(broken(requested, late)).toEqual(inherited);
});

test.for(["Scheduled", "RequestReady"])("a new server in %s may have the name of one that is gone", (state) => {
  const gone = { ...ready, state: "Deleted" };
  const next = { ...ready, state, build: "1" };
  const revived = ["a server that is ending never comes back"];
  expect(broken(gone, next)).toEqual([]);
  expect(broken({ ...gone, build: "1" }, next)).toEqual(revived);
  expect(broken(gone, { ...next, allocation: "first" })).toEqual(revived);
});

test("an unlock may erase an allocation's lock only if it overlaps or follows it, in a game that already ran", () => {
  const values = { locked: "true" };
  const violations = (since: number, at: number, isLaunched = false) =>
    judge([
      { ...party, values, at: 0 },
      { ...taken, values, at: 1000 },
      ...(isLaunched ? [{ ...started, at: 1001 }] : []),
      { ...asked, call: "Set", key: "locked", since, at },
      { ...written, values: {}, at: 1020 },
    ]).length;
  expect([violations(990, 1010), violations(990, 1000), violations(100, 1010)]).toEqual([0, 1, 1]);
  expect([violations(1005, 1010), violations(1005, 1010, true)]).toEqual([0, 1]);
});

test("a claim may end a match only until it is confirmed", () => {
  const claimed = [{ ...requested, claimMs: 20_000 }, became, joined];
  expect(broken(...claimed, outage, { ...called, call: "confirm", error: "UnavailableError" }, cut)).toEqual([]);
  expect(broken(...claimed, { ...called, call: "confirm" }, cut)).toEqual(["no match is cut short"]);
});

test("a fault excuses only what it could have caused, in its region and at its time", () => {
  const isExcused = (...past: Observation[]): boolean =>
    broken(...PLAYING, ...past, { type: "stranded", match, server, since: 0 }).length === 0;
  expect(isExcused({ ...outage, sidecarOf: server })).toBe(true);
  expect(isExcused({ ...outage, sidecarOf: "b" })).toBe(false);
  expect(isExcused({ ...outage, region: "us" })).toBe(false);
  expect(isExcused({ ...outage, impairs: ["controller"] })).toBe(false);
  expect(isExcused(outage, updated, updated)).toBe(false);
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

test("a call for a world may time out only if a game that it waited for has failed", () => {
  const world = { type: "requested", match: "party", kind: "world", world: "north", loadMs: 6000 } as const;
  const freeze = { ...crash, fault: "freeze" };
  const timeout = { ...called, call: "allocate", match: "party", error: "OutcomeUnknownError", since: 12_000 } as const;
  const failed = ["a call fails only because of a fault"];
  expect(broken(world, taken, freeze, timeout)).toEqual([]);
  expect(broken(world, taken, { ...freeze, server: "b" }, timeout)).toEqual(failed);
  expect(broken(world, { ...taken, request: "other" }, freeze, timeout)).toEqual(failed);
  expect(broken(world, taken, freeze, { ...timeout, since: 7000 })).toEqual(failed);
  expect(broken({ ...world, loadMs: undefined }, taken, freeze, timeout)).toEqual(failed);
});

test("a running match is a better choice than a rejected build, unless it is a world", () => {
  const undo = { type: "operated", change: "undoes", region: "eu", rejected: "2" } as const;
  const preview = { ...called, call: "preview", match: "", server } as const;
  const rejected: Observation[] = [{ ...taken, request: match, build: "2" }, became, undo, preview];
  const running: Observation[] = [
    { ...taken, server: "b", build: "1" },
    { ...became, server: "b", match: undefined },
  ];
  const world = { ...party, kind: "world", world: "north" } as const;
  expect(broken(party, ...running, ...rejected)).toEqual(["a rejected build is a last resort"]);
  expect(broken(world, ...running, ...rejected)).toEqual([]);
  const closed: Observation[] = [
    { ...ready, server: "b", request: "party" },
    { type: "became", server: "b", state: "Ready", region: "eu" },
  ];
  expect(broken(world, ...running, ...closed, ...rejected)).toContain("a rejected build is a last resort");
});

test("a blocked release has settled only if no server is starting, and must then serve requests", () => {
  const blocked = { ...settled, build: undefined };
  const starting = { server: "c", state: "Scheduled", build: "2" };
  expect(broken(blocked)).toEqual([]);
  expect(broken({ ...blocked, servers: [idle, starting] })).toEqual(["a release finishes"]);
  expect(broken(blocked, requested, { ...called, call: "allocate", error: "NoServerError" })).toEqual([
    "each request is served once the faults have stopped",
  ]);
});

test("a game that begins again finds its confirmation only if its server has stayed Allocated", () => {
  const own = { ...taken, request: match, allocation: "first" };
  const join = { ...own, allocation: "second" };
  const again = { ...began, game: "2", allocation: "second", isConfirmed: true };
  const ending: Observation[] = [requested, own, began, quit, { ...asked, call: "Ready" }];
  expect(broken(...ending, join, again)).toEqual([]);
  expect(broken(...ending, { ...ready, by: "sidecar" }, join, again)).toEqual([
    "a game inherits nothing from the last match",
  ]);
});

test("a Ready() outlasts a join, but no other allocation", () => {
  const rule = "only a game that has seen an allocation undoes it";
  const [first, second] = [
    { ...taken, allocation: "first" },
    { ...taken, allocation: "second" },
  ];
  const after = (call: "join" | "repeat"): Rule[] =>
    broken(
      ...[party, ready, first, quit, { ...asked, call: "Ready" } as const, second],
      { ...called, call, match: "party", server, since: 6000 },
      { ...second, by: "sidecar", state: "RequestReady" },
    );
  expect(after("join")).not.toContain(rule);
  expect(after("repeat")).toContain(rule);
});

test("a game may free a seat while its own call to take that seat is still being written", () => {
  const [take, leave] = [
    { ...asked, call: "TakeSeat", key: "ann" },
    { ...asked, call: "LeaveSeat", key: "ann" },
  ] as const;
  const empty = { ...written, seats: [] };
  const rule = "a player keeps a seat that is held or taken";
  const afterExpiry = [party, taken, updated, updated, updated, empty];
  // The call to take it lasts 12 s, so it began before the other.
  expect(broken(...afterExpiry, leave, written, { ...take, since: 12_000 }, empty)).not.toContain(rule);
  expect(broken(...afterExpiry, leave, take, written, empty)).toContain(rule);
});
