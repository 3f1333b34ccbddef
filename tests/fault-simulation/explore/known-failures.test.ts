/** Each known failure has a history with its cause, and near misses that break the same rule without it. Times are seconds. */
import { describe, expect, test } from "vitest";
import { judge } from "../judge/judge.ts";
import { timedHistory } from "../judge/timed-history.ts";
import type { Feature } from "./features.ts";
import { KNOWN_FAILURES, knownFailureOf } from "./known-failures.ts";

const match = "duel";
const values = { rooms: "1" };
const seats = ["ann"];
const PROGRAMS = ["allocator", "controller", "sidecar"];

/** A server's name begins with its region. */
const became = (server: string, state: string, at: number, more?: object) => ({
  type: "became",
  server,
  state,
  region: server.slice(0, 2),
  at,
  ...more,
});
const stored = (server: string, by: string, state: string, at: number, more?: object) => ({
  type: "stored",
  server,
  by,
  state,
  seats: [],
  values: {},
  at,
  ...more,
});
const taken = (server: string, at: number, more?: object) => [
  stored(server, "allocator", "Allocated", at, { request: match, ...more }),
  became(server, "Allocated", at, { match }),
];
const joined = (server: string, at: number) => ({ type: "joined", match, server, game: server, at });
const playing = (server: string) => [taken(server, 1), joined(server, 2)];
const called = (call: string, since: number, at: number, more?: object) => ({
  type: "called",
  call,
  match,
  backend: "eu-1",
  since,
  at,
  ...more,
});
const asked = (call: string, key: string | undefined, since: number, at: number) => ({
  type: "asked",
  server: "eu-a",
  game: "eu-a",
  call,
  key,
  since,
  at,
});
const fault = (fault: string, region: string, impairs: string[], at: number, until = at) => ({
  type: "fault",
  fault,
  region,
  impairs,
  at,
  until,
});
const silent = (region: string, at: number, until: number) => fault("lost-responses", region, ["network"], at, until);
const outage = (region: string, at: number, until: number) => fault("api-outages", region, PROGRAMS, at, until);
const restore = (region: string, at: number) => ({
  ...fault("restore", region, PROGRAMS, at, at + 65),
  losesData: true,
});
const dead = (region: string, at: number) => fault("dead-region", region, ["network"], at, Infinity);
const ofSidecar = (name: string, at: number, until = at) => ({
  ...fault(name, "eu", ["sidecar"], at, until),
  sidecarOf: "eu-a",
});
const leaked = (server: string) => ({
  type: "settled",
  region: server.slice(0, 2),
  replicas: 1,
  servers: [{ server, state: "Allocated", build: "1" }],
  at: 500,
});

const erased = [taken("eu-a", 10, { values }), stored("eu-a", "sidecar", "Allocated", 15, { request: match })];
const keptSeat = (arrivedAt: number) => [
  taken("eu-a", 10, { seats }),
  asked("TakeSeat", "ann", 11, arrivedAt),
  asked("LeaveSeat", "ann", 15, 15.1),
  stored("eu-a", "sidecar", "Shutdown", 31, { seats }),
];
const stranded = [
  { type: "closed", server: "eu-a", game: "eu-a", at: 23 },
  taken("eu-a", 25),
  { type: "stranded", match, server: "eu-a", since: 24.9, at: 35 },
];
/** A report of eu-a's crash, which begins at 20 s. */
const report = (backend: string, server: string, at: number) => [
  taken(server, at - 0.1),
  called("replace", 20, at, { backend, server, replaces: ["eu-a"] }),
];
/** The players follow the report that has avoided the lost server's region. */
const splitByFailure = (region: string, failedAt: number) => [
  [playing("eu-a"), became("eu-a", "Unhealthy", 17), silent(region, failedAt, failedAt + 1)],
  [report("eu-1", "us-b", 20.2), report("us-1", "eu-b", 20.3), joined("us-b", 21)],
];
const repeat = (call = "repeat") => [taken("eu-b", 21), called(call, 20, 22, { server: "eu-b" })];

interface Example {
  /** With its defaults, the history has the cause. It may be nested, and `false` stands for no entry. */
  history(conditions: Record<string, never>): unknown[];
  /** Each changes one condition. */
  readonly misses: readonly object[];
}

const EXAMPLES: Record<string, Example> = {
  "initial values that a launched game sets after Ready() erase its allocation's": {
    history: ({ setAt = 14, key = "rooms" }) => [
      erased,
      asked("Ready", undefined, 12, 12.1),
      asked("Set", key, setAt, setAt + 0.1),
    ],
    misses: [{ setAt: 11 }, { key: "teams" }],
  },
  "a launched game's initial values erase its allocation's if its sidecar was killed before the server was Ready": {
    history: ({ killedAt = 1, isSet = true, key = "rooms" }) => [
      ofSidecar("sidecar-kills", killedAt),
      stored("eu-a", "sidecar", "RequestReady", 2),
      erased,
      isSet && asked("Set", key, 14, 15.1),
    ],
    misses: [{ killedAt: 5 }, { isSet: false }, { key: "teams" }],
  },
  "a seat stays held if its player comes and goes before the sidecar sees the hold": {
    history: ({ cutAt = 9 }) => [ofSidecar("partition", cutAt, 30), keptSeat(11.1)],
    misses: [{ cutAt: 12 }],
  },
  "a seat stays held if its player comes before the sidecar sees the hold, and goes during an API outage": {
    history: ({ arrivedAt = 13, outageEnd = 30 }) => [outage("eu", 10.5, outageEnd), keptSeat(arrivedAt)],
    misses: [{ arrivedAt: 11.1 }, { outageEnd: 14 }],
  },
  "a server whose game has exited is allocated until a controller leads again after an API outage": {
    history: ({ outageAt = 2, hasLeader = false }) => [
      outage("eu", outageAt, 12),
      stranded,
      hasLeader && [stored("eu-b", "controller", "Ready", 24), became("eu-b", "Ready", 24)],
    ],
    misses: [{ outageAt: 10 }, { hasLeader: true }],
  },
  "a server whose game has exited is allocated until a lost leader's lease expires": {
    history: ({ lostAt = 20, region = "eu" }) => [fault("leader-changes", region, ["controller"], lostAt), stranded],
    misses: [{ lostAt: 1 }, { region: "us" }],
  },
  "a match is Completed if the controller sees its Shutdown() before its Pod's deletion": {
    history: ({ shutdownAt = 20.5 }) => [
      playing("eu-a"),
      { type: "fault", fault: "eviction", server: "eu-a", match, at: 20 },
      stored("eu-a", "sidecar", "Shutdown", shutdownAt),
      called("get", 30, 31, { server: "eu-a", result: "Ended", reason: "Completed" }),
    ],
    misses: [{ shutdownAt: 25 }],
  },
  "a match is Completed if a restore undoes its Pod's deletion before its Shutdown() is stored": {
    history: ({ restoredAt = 19, region = "eu" }) => [
      playing("eu-a"),
      restore(region, restoredAt),
      { type: "fault", fault: "eviction", server: "eu-a", match, at: 20 },
      stored("eu-a", "sidecar", "Shutdown", 27),
      called("get", 90, 91, { server: "eu-a", result: "Ended", reason: "Completed" }),
    ],
    misses: [{ restoredAt: 16 }, { restoredAt: 21 }, { region: "us" }],
  },
  "an outcome is Unknown if a restarted replica in front of the processor has had no match call before the end": {
    history: ({ killedAt = 11, downUntil = 21, region = "eu", forgetsEnds = true }) => [
      taken("eu-a", 1, { uid: "a/1" }),
      { type: "fault", fault: "backend-restarts", impairs: ["backend"], at: 10, until: downUntil },
      { ...fault("allocator-kills", region, ["network"], killedAt), forgetsEnds },
      stored("eu-a", "sidecar", "Shutdown", 20, { uid: "a/1" }),
      { type: "told", match, server: "eu-a", uid: "a/1", outcome: "Unknown", at: 21.1 },
    ],
    misses: [{ killedAt: 7 }, { downUntil: 19 }, { region: "us" }, { forgetsEnds: false }],
  },
  "two reports of a crash through two regions get two servers if a full region gains a server meanwhile": {
    history: ({ readyAt = 20.2, backend = "us-1" }) => [
      report("eu-1", "eu-b", 21),
      became("us-b", "Ready", readyAt),
      report(backend, "us-b", 22),
    ],
    misses: [{ readyAt: 5 }, { backend: "eu-2" }],
  },
  "two reports of a crash through two regions leak a server if a response between the regions is lost": {
    history: ({ lostAt = 19, other = "us-b" }) => [
      silent("us", lostAt, lostAt + 2),
      report("eu-1", "eu-b", 21),
      report("us-1", other, 22),
      leaked("eu-b"),
    ],
    misses: [{ lostAt: 5 }, { other: "eu-c" }],
  },
  "two reports of a crash wait with different keys if both have tried a dead region": {
    history: ({ isDead = true, readyAt = 24 }) => [
      isDead && dead("us", 10),
      [became("eu-b", "Ready", readyAt), report("eu-1", "eu-b", 25)],
      [became("eu-c", "Ready", 25.2), taken("eu-c", 25.3)],
      called("replace", 20, 25.4, { backend: "eu-2", server: "eu-c", replaces: ["eu-a"], isRerouted: true }),
    ],
    misses: [{ isDead: false }, { readyAt: 5 }],
  },
  "two reports of a match's second crash get two servers if a replica knows none of the lost servers": {
    history: ({ name = "relists", from = 0.5, until = 16, replaces = ["eu-a", "eu-b"] }) => [
      [taken("eu-a", 1), became("eu-a", "Unhealthy", 5), taken("eu-b", 10), became("eu-b", "Unhealthy", 15)],
      { ...fault(name, "eu", ["allocator"], from, until), forgetsEnds: true },
      [taken("eu-c", 20.1), called("replace", 20, 20.2, { server: "eu-c", replaces })],
      [taken("eu-d", 20.3), called("replace", 20, 20.4, { server: "eu-d", replaces })],
    ],
    misses: [{ from: 2 }, { until: 6 }, { name: "allocator-kills", from: 12, until: 12 }, { replaces: ["eu-a"] }],
  },
  "two reports of a crash get servers in separate clusters if the lost server's cluster is full at first": {
    history: ({ readyAt = 25, isSilent = true }) => [
      became("eu-a", "Unhealthy", 19),
      isSilent && silent("us", 20, 21),
      [report("us-1", "us-b", 21), joined("us-b", 22)],
      [became("eu-b", "Ready", readyAt), report("eu-1", "eu-b", 26)],
      called("get", 40, 41, { server: "eu-b", result: "Running" }),
    ],
    misses: [{ readyAt: 5 }, { isSilent: false }],
  },
  "two reports of a crash get servers in separate clusters if one of them skips a failing cluster": {
    history: ({ until = 19, backend = "eu-1" }) => [
      [playing("eu-a"), fault("slow-api", "us", PROGRAMS, 3, until)],
      [report(backend, "eu-b", 20.2), report("us-1", "us-b", 20.3), joined("eu-b", 21)],
      called("repeat", 40, 40.1, { server: "us-b" }),
    ],
    misses: [{ until: 5 }, { backend: "us-2" }],
  },
  "two reports of a crash get servers in separate clusters if the match had a second server before": {
    history: ({ spare = "us-a", hasEnded = true }) => [
      [playing("eu-a"), became("eu-a", "Unhealthy", 19)],
      [taken(spare, 3), hasEnded && became(spare, "Shutdown", 10)],
      report("eu-1", "eu-b", 21),
      report("us-1", "us-b", 22),
    ],
    misses: [{ spare: "eu-c" }, { hasEnded: false }],
  },
  "two reports of a crash get servers in separate clusters if the lost server's cluster gains a server between them": {
    history: ({ readyAt = 20.1, hasSpare = false }) => [
      [playing("eu-a"), became("eu-a", "Unhealthy", 17), hasSpare && became("eu-c", "Ready", 5)],
      [
        became("eu-b", "Ready", readyAt),
        report("us-1", "eu-b", 20.3),
        report("eu-1", "us-b", 20.4),
        joined("eu-b", 21),
      ],
      called("repeat", 40, 40.1, { server: "us-b" }),
    ],
    misses: [{ readyAt: 5 }, { hasSpare: true }],
  },
  "two reports of a crash get servers in separate clusters if the lost server's cluster has just failed": {
    history: ({ region = "eu", failedAt = 18 }) => [
      ...splitByFailure(region, failedAt),
      called("repeat", 40, 40.1, { server: "eu-b" }),
    ],
    misses: [{ region: "us" }, { failedAt: 3 }],
  },
  "a call by ID confirms the second server that a report of a crash took when the reports split": {
    history: ({ failedAt = 18, server = undefined }) => [
      ...splitByFailure("eu", failedAt),
      called("confirm", 22, 23, { server }),
      leaked("eu-b"),
    ],
    misses: [{ failedAt: 3 }, { server: "us-b" }],
  },
  "a rejoin confirms the empty match that a repeat started after the end": {
    history: ({ finishedAt = 20.5, endedAt = 20, rejoined = "eu-b" }) => [
      [playing("eu-a"), { type: "finished", match, server: "eu-a", at: finishedAt }],
      [called("end", endedAt, finishedAt, { result: "Ended" }), repeat()],
      called("rejoin", 19, 31, { server: rejoined }),
      leaked("eu-b"),
    ],
    misses: [{ finishedAt: 25 }, { endedAt: 20.2 }, { rejoined: "eu-a" }],
  },
  "a repeat is told that there is no server while the match's region is silent": {
    history: ({ region = "us", via = undefined }) => [
      playing("us-a"),
      silent(region, 19, 30),
      called("repeat", 20, 22, { via, error: "NoServerError", reason: "NO_SERVER" }),
    ],
    misses: [{ region: "eu" }, { via: "us" }],
  },
  "a repeat takes a second server during an API outage, if its match was replaced or has failed over": {
    history: ({ first = "replace", region = "us" }) => [
      [playing("us-a"), called(first, 0.5, 1.5, { backend: "us-1", server: "us-a" })],
      outage(region, 19, 30),
      repeat(),
    ],
    misses: [{ first: "allocate" }, { region: "eu" }],
  },
  "a repeat takes a second server if a cache in the match's region lacks the match": {
    history: ({ name = "stalls", region = "us", from = 0.5, until = 25, spare = "eu-b" }) => [
      [playing("us-a"), fault(name, region, ["allocator"], from, until)],
      [taken(spare, 21), called("repeat", 20, 22, { server: spare })],
      called("get", 40, 41, { server: spare, result: "Running" }),
    ],
    misses: [{ from: 1.5 }, { until: 19 }, { region: "eu" }, { name: "rejected-writes" }, { spare: "us-b" }],
  },
  "a repeat takes a second server if its client has not checked the match's region since an outage": {
    history: ({
      region = "us",
      backend = "eu-1",
      error = "OutcomeUnknownError",
      hasChecked = false,
      spare = "eu-b",
    }) => [
      [playing("us-a"), silent(region, 3, 10)],
      called("allocate", 4, 12, { match: "other", backend, error }),
      hasChecked && called("allocate", 16, 16.1, { match: "third" }),
      [taken(spare, 21), called("repeat", 20, 22, { server: spare })],
    ],
    misses: [
      { region: "eu" },
      { backend: "eu-2" },
      { error: "NoServerError" },
      { hasChecked: true },
      { spare: "us-b" },
    ],
  },
  "a lookup returns a leaked server while the match's region is silent": {
    history: ({ region = "us", spare = "eu-b" }) => [
      [taken(spare, 0.5), playing("us-a"), called("allocate", 0, 1.5, { server: "us-a" })],
      silent(region, 19, 30),
      called("get", 20, 22, { server: spare, result: "Running" }),
    ],
    misses: [{ region: "eu" }, { spare: "us-b" }],
  },
  "a rejoin confirms the second server that a repeat took while the match's region was silent": {
    history: ({ silentAt = 19, rejoined = "eu-b" }) => [
      [playing("us-a"), silent("us", silentAt, 40), repeat()],
      called("rejoin", 30, 31, { server: rejoined }),
      leaked("eu-b"),
    ],
    misses: [{ silentAt: 29 }, { rejoined: "us-a" }],
  },
  "a rejoin confirms the server that a failover left, if the match's region is silent": {
    history: ({ silentUntil = 40, rejoined = "eu-b", takenAt = 0.5 }) => [
      [taken("eu-b", takenAt), playing("us-a"), called("allocate", 0, 1.5, { server: "us-a" })],
      silent("us", 19, silentUntil),
      called("rejoin", 30, 31, { server: rejoined }),
      leaked("eu-b"),
    ],
    misses: [{ silentUntil: 20 }, { rejoined: "us-a" }, { takenAt: 15 }],
  },
  "a cluster is still skipped for a while after its second outage": {
    history: ({ hasRelapsed = true, since = 30, region = "eu" }) => [
      [became("eu-a", "Ready", 1), outage(region, 5, 8), hasRelapsed && outage(region, 14, 18)],
      called("allocate", since, since + 1, { via: "eu", error: "NoServerError", reason: "NO_SERVER" }),
    ],
    misses: [{ hasRelapsed: false }, { since: 50 }, { region: "us" }],
  },
  "a call that gives up on a slow cluster is routed there again, and leaks a server": {
    history: ({ isRerouted = true, region = "eu" }) => [
      fault("slow-api", region, PROGRAMS, 19, 30),
      [taken("eu-a", 22.5), taken("eu-b", 22.6)],
      called("allocate", 20, 23, { server: "eu-b", isRerouted }),
    ],
    misses: [{ isRerouted: false }, { region: "us" }],
  },
  "a claim never times out if its sidecar writes back long after a restore": {
    history: ({ losesData = true, hasPlayers = false }) => [
      [taken("eu-a", 1), hasPlayers && joined("eu-a", 2)],
      [restore("eu", 10), { ...ofSidecar("partition", 10, 140), losesData }],
      leaked("eu-a"),
    ],
    misses: [{ losesData: false }, { hasPlayers: true }],
  },
  "the pause after a restore is prolonged when the controller changes": {
    history: ({ changedAt = 30, since = 90, message = "etcd was restored" }) => [
      restore("eu", 10),
      fault("leader-changes", "eu", ["controller"], changedAt),
      { type: "settled", region: "eu", replicas: 0, servers: [], at: since - 1 },
      { type: "requested", match: "last", kind: "private", at: since },
      called("allocate", since, since + 1, { match: "last", error: "UnavailableError", message }),
    ],
    misses: [{ changedAt: 5 }, { since: 200 }, { message: "no healthy upstream" }],
  },
  "a list lacks a region whose pause after a restore is prolonged": {
    history: ({ region = "us", since = 90, lacked = "us" }) => [
      [restore("us", 10), outage(region, 30, 50)],
      called("list", since, since + 1, {
        error: "UnavailableError",
        message: `http://eu.invalid: the list lacks the matches of cluster ${lacked}`,
      }),
    ],
    misses: [{ region: "eu" }, { since: 200 }, { lacked: "eu" }],
  },
  "an end is reported late if the pause after a restore is prolonged": {
    history: ({ changedAt = 30, endedAt = 100, toldAt = 107 }) => [
      [taken("eu-a", 1, { uid: "a/1" }), restore("eu", 10), fault("leader-changes", "eu", ["controller"], changedAt)],
      { type: "followed", match, server: "eu-a", uid: "a/1", via: "eu", transitMs: 100, at: 2 },
      [stored("eu-a", "controller", "Unhealthy", endedAt), became("eu-a", "Unhealthy", endedAt)],
      { type: "told", match, server: "eu-a", uid: "a/1", outcome: "Failed", at: toldAt },
    ],
    misses: [{ changedAt: 5 }, { toldAt: 200 }, { endedAt: 3 }],
  },
  "an outcome is Unknown if the pause after a restore is prolonged": {
    history: ({ outageAt = 14, server = "eu-a", takenAt = 37, toldAt = 100 }) => [
      [restore("eu", 10), outage("eu", outageAt, outageAt + 4), taken(server, takenAt, { uid: "a/1" })],
      [stored(server, "controller", "Shutdown", 94), became(server, "Shutdown", 94)],
      { type: "told", match, server, uid: "a/1", outcome: "Unknown", at: toldAt },
    ],
    misses: [{ outageAt: 2 }, { server: "us-a" }, { takenAt: 90 }, { toldAt: 200 }],
  },
  "a confirmation by ID waits for a silent URL, and reports that outage if its match ends meanwhile": {
    history: ({ hasFinished = true, message = "http://us.invalid: no response" }) => [
      [playing("eu-a"), dead("us", 5)],
      [hasFinished && { type: "finished", match, server: "eu-a", at: 21 }, became("eu-a", "Shutdown", 21.5)],
      called("confirm", 20, 24, { error: "UnavailableError", message }),
    ],
    misses: [{ hasFinished: false }, { message: "http://eu.invalid: no response" }],
  },
  "a join by ID holds seats on both servers if a repeat takes a second one while the match's region is slow": {
    history: ({ by = "id", region = "us", call = "repeat" }) => [
      [playing("us-a"), fault("slow-api", region, PROGRAMS, 19, 30), repeat(call)],
      { type: "requested", match: "friends", kind: "guests", host: { match, by }, seats: ["cat"], at: 19.5 },
      stored("us-a", "allocator", "Allocated", 20.5, { request: match, seats: ["cat"] }),
      stored("eu-b", "allocator", "Allocated", 22.5, { request: match, seats: ["cat"] }),
      called("join", 19.5, 23, { server: "eu-b", party: "friends" }),
    ],
    misses: [{ by: "result" }, { region: "eu" }, { call: "allocate" }],
  },
};

const request = { type: "requested", match, kind: "private", values, seats, holdMs: 20_000, at: 0 };

describe.for(KNOWN_FAILURES.map((each) => [each.name, each] as const))("%s", ([name, { rules, features, isById }]) => {
  const { history: entriesOf, misses } = EXAMPLES[name] ?? { history: () => [], misses: [] };

  /** What the violations of its rules are taken for. An empty set means that the history breaks none. */
  function verdicts(change: object, ...more: Feature[]) {
    const history = timedHistory([request, ...entriesOf({ ...change })]);
    const violations = judge(history).filter(({ rule }) => rules.includes(rule));
    return new Set(violations.map((violation) => knownFailureOf(violation, history, [...features, ...more]) ?? "new"));
  }

  test("is recognized by its cause", () => {
    expect(verdicts({})).toEqual(new Set([name]));
  });

  test("excuses callers who store their results only if it needs no match ID", () => {
    expect(verdicts({}, "stored-results")).toEqual(new Set([isById ? "new" : name]));
  });

  test("does not excuse a near miss", () => {
    expect(misses).not.toEqual([]);
    for (const miss of misses) expect(verdicts(miss), JSON.stringify(miss)).toEqual(new Set(["new"]));
  });
});

test("short outages cost a leader its lease only if they overlap", () => {
  const name = "a server whose game has exited is allocated until a controller leads again after an API outage";
  const verdicts = (firstAt: number, secondAt: number) => {
    const history = timedHistory([request, outage("eu", firstAt, 9), outage("eu", secondAt, 12), stranded]);
    const { rules, features } = KNOWN_FAILURES.find((each) => each.name === name) ?? expect.unreachable();
    const violations = judge(history).filter(({ rule }) => rules.includes(rule));
    return new Set(violations.map((violation) => knownFailureOf(violation, history, features) ?? "new"));
  };
  expect(verdicts(2, 8)).toEqual(new Set([name]));
  expect(verdicts(7, 8)).toEqual(new Set(["new"]));
  expect(verdicts(2, 10)).toEqual(new Set(["new"]));
});

test("an outage before a restore prolongs its pause only by an election", () => {
  const verdicts = ({ region = "eu", from = 10, until = 43, since = 105 }) => {
    const history = timedHistory([
      [outage(region, from, until), restore("eu", 36)],
      { type: "settled", region: "eu", replicas: 0, servers: [], at: since - 1 },
      { ...request, at: since },
      called("allocate", since, since + 0.1, { error: "UnavailableError", message: "etcd was restored" }),
    ]);
    return new Set(judge(history).map((violation) => knownFailureOf(violation, history, ["restore"]) ?? "new"));
  };
  expect(verdicts({})).toEqual(new Set(["the pause after a restore is prolonged when the controller changes"]));
  for (const miss of [{ region: "us" }, { from: 32, until: 37 }, { from: 1, until: 15 }, { since: 125 }])
    expect(verdicts(miss), JSON.stringify(miss)).toEqual(new Set(["new"]));
});

test("only a read or a join may be refused for a tie, and only if it names two running servers of its match", () => {
  const isBroken = ({ call = "get", message = "eu-b and us-a", hasEnded = false }) =>
    judge(
      timedHistory([
        [request, playing("us-a"), taken("eu-b", 10), hasEnded && became("eu-b", "Shutdown", 12)],
        called(call, 30, 31, { error: "InvalidRequestError", reason: "INVALID_REQUEST", message }),
      ]),
    ).some(({ rule }) => rule === "a valid request is not called invalid");
  expect([{}, { call: "join" }].map(isBroken)).toEqual([false, false]);
  expect([{ call: "confirm" }, { message: "eu-c and us-a" }, { hasEnded: true }].map(isBroken)).toEqual([
    true,
    true,
    true,
  ]);
});

describe("while a match's region is silent", () => {
  const brokenRules = (...entries: unknown[]) =>
    judge(timedHistory([{ ...request, hasId: true }, ...entries])).map(({ rule }) => rule);

  test("only a call by ID may hear from a second server that the match has ended", () => {
    const split = [playing("us-a"), silent("us", 19, 40), repeat()];
    const rule = "a running match is not reported as over";
    expect(brokenRules(split, called("end", 30, 31, { result: "AlreadyEnded" }))).not.toContain(rule);
    expect(brokenRules(split, called("end", 30, 31, { result: "AlreadyEnded", server: "us-a" }))).toContain(rule);
  });

  test("a replacement there can leave the lost server open to a join with its stored result", () => {
    const replaced = [taken("eu-a", 1), report("us-1", "us-b", 21), called("join", 30, 31, { server: "eu-a" })];
    const rule = "a server that was reported as lost is not returned";
    expect(brokenRules(replaced, silent("eu", 19, 22))).not.toContain(rule);
    expect(brokenRules(replaced)).toContain(rule);
  });
});
