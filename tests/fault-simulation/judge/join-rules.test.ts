import { describe, expect, test } from "vitest";
import { JOIN_RULES } from "./join-rules.ts";
import { judge } from "./judge.ts";
import { timedHistory } from "./timed-history.ts";

const [match, party, server, uid] = ["duel", "friends", "a", "a/1"];
const [hosts, friends] = [
  ["ann", "ben"],
  ["cat", "dan"],
];
const stored = (by: string, state: string, at: number, more?: object) => ({
  ...{ type: "stored", server, by, state, request: match, uid, seats: hosts, values: {}, at },
  ...more,
});
const running = (request?: object, version?: object) => [
  { type: "requested", match, kind: "private", seats: hosts, at: 0, ...request },
  stored("allocator", "Allocated", 1, version),
];
/** It is asked for at 10 s. */
const wish = (by = "result", more?: object) => ({
  ...{
    type: "requested",
    match: party,
    kind: "guests",
    host: { match, by, uid },
    seats: friends,
    holdMs: 12_000,
    at: 10,
  },
  ...more,
});
const seated = (more?: object) => stored("allocator", "Allocated", 10.1, { seats: [...hosts, ...friends], ...more });
const called = (more?: object) => ({ type: "called", call: "join", match, party, since: 10, at: 10.2, ...more });
const success = (more?: object) => called({ server, uid, ...more });
const full = called({ error: "NoServerError", reason: "MATCH_FULL" });
const unavailable = called({ error: "NoServerError", reason: "MATCH_UNAVAILABLE" });
const ended = called({ error: "ServerEndedError" });
const joined = [wish(), seated(), success()];
const expired = stored("sidecar", "Allocated", 22.2);
const arrival = { type: "joined", match: party, server, game: "1", at: 11 };
const later = { type: "updated", lost: [], at: 100 };
const report = { type: "called", call: "replace", match, server: "b", replaces: [server], since: 9, at: 9.5 };
const impaired = (part: string) => ({ type: "fault", fault: "outage", impairs: [part], at: 15, until: 30 });
const timeout = (at: number) => stored("controller", "Shutdown", at);
const recovered = [
  stored("cluster", "Ready", 10.02, { seats: [], uid: undefined }),
  stored("sidecar", "Allocated", 10.04),
];
const next = { request: "other", uid: "a/2" };
const nextMatch = (request?: object) => [
  { type: "requested", match: "other", kind: "private", at: 4, ...request },
  stored("sidecar", "RequestReady", 5, { seats: [], uid: undefined }),
  stored("allocator", "Allocated", 6, { ...next, seats: [] }),
];
/** Another request that has been given the running match's server. */
const sharer = (name: string, hasId: boolean, at: number) => [
  { type: "requested", match: name, kind: "backfill", hasId, at },
  stored("allocator", "Allocated", at + 0.1, { request: name }),
];
/** The running match has been given the server of an earlier request. */
const hostedByOther = (hasId = true, request?: object) => [
  { type: "requested", match: "other", kind: "private", hasId, at: 0 },
  stored("allocator", "Allocated", 0.5, { request: "other", seats: [] }),
  ...running({ kind: "backfill", ...request }),
];
const otherReport = { ...report, match: "other" };
const north = { kind: "world", world: "north" };
const claim = { claimMs: 15_000 };
const load = { loadMs: 15_000 };
const loaded = { values: { loaded: "true" } };

type Histories = Record<string, unknown[]>;

const EXAMPLES: Record<keyof typeof JOIN_RULES, { readonly wrong: Histories; readonly right: Histories }> = {
  "a join holds all of its seats or none": {
    wrong: {
      "one of two seats": [running(), wish(), seated({ seats: [...hosts, "cat"] })],
      "a seat twice": [running(), wish(), seated({ seats: [...hosts, ...friends, "cat"] })],
      "more seats than there are": [running(), wish(), seated({ seats: [...hosts, ...friends, "1", "2", "3"] })],
    },
    right: { "both seats": [running(), joined] },
  },
  "a join reaches its match and no other": {
    wrong: {
      "the next match, by a result": [running(), nextMatch(), wish(), seated({ ...next, seats: friends })],
      "the next match, by an ID": [running(), nextMatch(), wish("id"), seated({ ...next, seats: friends })],
      "a next match that has kept the UID and the caller's annotations": [
        [running(), stored("sidecar", "RequestReady", 5), stored("sidecar", "Allocated", 6)],
        [wish(), seated()],
      ],
      "a Ready server": [running(), stored("controller", "Ready", 5), wish("id"), seated()],
      "another world": [
        running(north),
        nextMatch({ ...north, world: "south" }),
        wish("world"),
        seated({ ...next, seats: friends }),
      ],
    },
    right: {
      "the ID's replacement": [
        running(),
        stored("allocator", "Allocated", 9.2, { server: "b", uid: "b/1" }),
        wish("id"),
        seated({ server: "b", uid: "b/1" }),
      ],
      "a world that has opened again": [
        running(north),
        nextMatch(north),
        wish("world"),
        seated({ ...next, seats: friends }),
      ],
      "a match whose allocation was merged with another": [
        running({}, { request: "other" }),
        wish("id"),
        seated({ request: "other" }),
      ],
    },
  },
  "a join changes only the seats": {
    wrong: {
      "a confirmation": [running(), wish(), seated({ values: { claimed: "true" } })],
      "a new UID": [running(), wish(), seated({ uid: "a/2" })],
    },
    right: {
      "a match that is confirmed": [
        running({}, { values: { claimed: "true" } }),
        wish(),
        seated({ values: { claimed: "true" } }),
      ],
    },
  },
  "a join waits for its match's load": {
    wrong: { "seats during the load": [running(load), joined] },
    right: {
      "seats after the load": [running(load), stored("sidecar", "Allocated", 10.05, loaded), wish(), seated(loaded)],
      "a limit that a selector has cancelled": [
        running(load),
        { type: "called", call: "rejoin", match, since: 5, at: 6 },
        joined,
      ],
    },
  },
  "a join confirms no claim": {
    wrong: {
      "a server that nobody reaches and that stays": [running(claim), joined, expired, later],
      "one that stays long after an outage": [running(claim), joined, expired, impaired("controller"), later],
    },
    right: {
      "a timeout after the hold": [running(claim), joined, timeout(23), later],
      "guests who arrive": [running(claim), joined, arrival, later],
      "a controller's outage": [running(claim), joined, expired, impaired("controller"), timeout(65), later],
    },
  },
  "a claim covers a join's seats, and does not start again": {
    wrong: {
      "a timeout during the hold": [running(claim), joined, timeout(16)],
      "a timeout after a backfill": [
        [running(claim), stored("allocator", "Allocated", 5, { request: "backfill" })],
        [wish(), seated({ request: "backfill" }), timeout(23)],
      ],
    },
    right: { "a crash": [running(claim), joined, { type: "fault", fault: "crash", server, at: 15 }, timeout(16)] },
  },
  "a join's seat that nobody takes becomes free": {
    wrong: { "a seat that stays": [running(), joined, later] },
    right: {
      "a seat that expires": [running(), joined, expired, later],
      "a sidecar's outage": [running(), joined, impaired("sidecar"), later],
    },
  },
  "a join that succeeds has its seats": {
    wrong: {
      "no write": [running(), wish(), success()],
      "a match that had ended": [running(), wish("result", { seats: ["ann"] }), timeout(5), success()],
      "no write after a restore": [running(), wish(), recovered, success()],
    },
    right: {
      "a player who is still listed": [running(), wish("result", { seats: ["ann"] }), success()],
      "a match that was recovered meanwhile": [running(), wish(), recovered, seated(), success()],
    },
  },
  "a refused join holds no seat": {
    wrong: {
      "an outage": [running(), wish(), seated(), called({ error: "UnavailableError" })],
      "a write that arrives late": [running(), wish(), called({ error: "OverloadedError" }), seated({ at: 10.4 })],
    },
    right: {
      "an unknown outcome": [running(), wish(), seated(), called({ error: "OutcomeUnknownError" })],
      "a match that has ended meanwhile": [running(), wish(), seated(), timeout(10.15), ended],
      "the write of a repeat": [
        running(),
        wish(),
        called({ error: "UnavailableError", at: 10.05 }),
        seated(),
        success({ since: 10.05 }),
      ],
    },
  },
  "a join holds seats on one server": {
    wrong: {
      "two servers of one ID": [
        running(),
        stored("allocator", "Allocated", 2, { server: "b" }),
        wish("id"),
        seated(),
        seated({ server: "b" }),
        success(),
      ],
    },
    right: {
      "a replacement": [
        running(),
        stored("allocator", "Allocated", 9.2, { server: "b" }),
        report,
        wish("id"),
        seated(),
        seated({ server: "b" }),
        success(),
      ],
    },
  },
  "a join is refused only for a true reason": {
    wrong: {
      "a match with room as full": [running(), wish(), full],
      "a full match for a player who is listed": [
        running({}, { seats: [...hosts, "1", "2", "3", "4"] }),
        wish("id", { seats: ["ann"] }),
        full,
      ],
      "an ended match as full": [running(), timeout(5), wish(), full],
      "a working match as unavailable": [running(), wish(), unavailable],
      "a running match as ended": [running(), wish(), ended],
      "a shared server that nobody has reported": [hostedByOther(), wish(), ended],
      "a report by a party without an ID": [hostedByOther(false), otherReport, wish(), ended],
      "a report by only one of two rooms": [hostedByOther(), sharer("third", true, 4), otherReport, wish(), ended],
      "a report by an ID that came later": [running(), sharer("other", true, 3), otherReport, wish(), ended],
      "another room's report, for a match with an ID": [
        hostedByOther(true, { hasId: true }),
        otherReport,
        wish(),
        ended,
      ],
    },
    right: {
      "one free seat for two": [running({}, { seats: [...hosts, "1", "2", "3"] }), wish(), full],
      "a match that is still loading": [running(load), wish(), unavailable],
      "a server that was replaced": [running(), report, wish(), ended],
      "a party without an ID whose server's only ID has moved": [hostedByOther(), otherReport, wish(), ended],
    },
  },
};

const broken = (entries: unknown[]): string[] =>
  judge(timedHistory(entries)).flatMap(({ rule }) => (rule in JOIN_RULES ? rule : []));

describe.for(Object.entries(EXAMPLES))("%s", ([rule, { wrong, right }]) => {
  test.for(Object.entries(wrong))("is broken by %s", ([, entries]) => expect(broken(entries)).toEqual([rule]));
  test.for(Object.entries(right))("allows %s", ([, entries]) => expect(broken(entries)).toEqual([]));
});
