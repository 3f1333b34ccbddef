import { describe, expect, test } from "vitest";
import { END_RULES } from "./end-rules.ts";
import { judge } from "./judge.ts";
import { timedHistory } from "./timed-history.ts";

const [match, server, uid] = ["duel", "a", "a/1"];
const stored = (by: string, state: string, at: number, more?: object) => ({
  ...{ type: "stored", server, by, state, request: match, uid, seats: [], values: {}, at },
  ...more,
});
const step = (type: string, at: number, more?: object) => ({ type, server, game: "1", at, ...more });
const told = (outcome: string, at: number, more?: object) => ({
  type: "told",
  match,
  server,
  uid,
  outcome,
  at,
  ...more,
});
const lost = (fault: string, at: number) => ({ type: "fault", fault, server, at });
const outage = (part: string, at: number, until: number, more?: object) => ({
  ...{ type: "fault", fault: "outage", region: "eu", impairs: [part], at, until },
  ...more,
});
const restore = (at: number) => outage("allocator", at, at + 65, { losesData: true, forgetsEnds: true });

const playing = (request?: object, followed?: object) => [
  { type: "requested", match, kind: "private", at: 0, ...request },
  stored("allocator", "Allocated", 1),
  { type: "became", server, state: "Allocated", region: "eu", at: 1 },
  { type: "followed", match, server, uid, via: "eu", transitMs: 100, at: 1.1, ...followed },
  step("joined", 2, { match }),
];
const completed = [step("quit", 19.9), stored("sidecar", "Shutdown", 20)];
const unhealthy = stored("controller", "Unhealthy", 20);
const unreadable = playing({}, { via: "us", isUnreadable: true });
const writtenBack = [restore(5), stored("cluster", "Ready", 8, { uid: undefined }), stored("sidecar", "Allocated", 12)];
const nextMatch = (at: number) => [
  stored("sidecar", "RequestReady", at, { uid: undefined }),
  stored("allocator", "Allocated", at + 0.1, { uid: `a/${at}`, request: `match-${at}` }),
];

type Histories = Record<string, unknown[]>;

const EXAMPLES: Record<keyof typeof END_RULES, { readonly wrong: Histories; readonly right: Histories }> = {
  "a backend is not told of an end before it": {
    wrong: {
      "a running match": [playing(), told("Unknown", 10)],
      "a game that has only decided to quit": [playing(), completed, told("Completed", 19.95), told("Completed", 20.5)],
      "an outage": [playing(), outage("allocator", 5, 15), told("Unknown", 10)],
      "a server that was only replaced": [
        playing(),
        { type: "called", call: "replace", match, server: "b", replaces: [server], since: 5, at: 6 },
        told("Unknown", 10),
      ],
      "a match that comes back after a restore": [
        [playing(), restore(5), stored("cluster", "Ready", 8, { uid: undefined })],
        [told("Unknown", 10), stored("sidecar", "Allocated", 12)],
      ],
    },
    right: {
      "a match that a restore could not recover": [
        [playing(), restore(5), stored("cluster", "Ready", 8, { uid: undefined })],
        told("Unknown", 70),
      ],
      "an SDK server that is silent for longer than the pause": [
        [playing(), restore(5), outage("sidecar", 5, 140, { sidecarOf: server, losesData: true })],
        [stored("cluster", "Ready", 8, { uid: undefined }), told("Unknown", 70), stored("sidecar", "Allocated", 140)],
      ],
    },
  },
  "a backend is told of each end": {
    wrong: {
      "an outage that has ended": [playing(), completed, outage("network", 15, 30)],
      "another region that is dead": [playing(), completed, outage("network", 15, Infinity, { region: "us" })],
      "a server that has gone on to another match": [playing(), step("quit", 19.9), nextMatch(20)],
      "the end of another result": [playing(), completed, told("Completed", 20.5, { match: undefined })],
    },
    right: {
      "a running match": [playing()],
      "a dead region": [playing(), completed, outage("network", 15, Infinity)],
      "a dead endpoint": [playing({}, { via: "us" }), completed, outage("network", 15, Infinity, { region: "us" })],
      "a missing permission": [playing({}, { isUnreadable: true }), completed],
    },
  },
  "a backend is told of an end within a second": {
    wrong: {
      "a long wait for the controller": [playing(), completed, outage("controller", 19, 30), told("Completed", 26.5)],
      "no fault": [playing(), completed, told("Completed", 21.2)],
      "another region's outage": [
        playing(),
        completed,
        outage("network", 19, 30, { region: "us" }),
        told("Completed", 30),
      ],
      "an outage that began later": [playing(), completed, outage("network", 22, 30), told("Completed", 30)],
      "an endpoint that may read, and dies later": [
        [playing({}, { via: "us" }), completed],
        [outage("network", 25, Infinity, { region: "us" }), told("Completed", 25.5)],
      ],
      "an endpoint that may not read, and has not failed yet": [
        [unreadable, completed, told("Completed", 25.5)],
        [outage("network", 24, 25), outage("network", 26, Infinity, { region: "us" })],
      ],
    },
    right: {
      "five seconds for the controller": [playing(), completed, outage("controller", 19, 30), told("Completed", 26)],
      "a prompt end that repeats": [playing(), completed, told("Completed", 21), told("Completed", 22)],
      "an endpoint that may not read, and dies later": [
        [unreadable, completed],
        [outage("network", 25, Infinity, { region: "us" }), told("Completed", 25.5)],
      ],
      "a result that was stored late": [playing({}, { at: 25 }), completed, told("Completed", 25.5)],
      "a backend's restart": [
        playing(),
        completed,
        outage("backend", 19, 30, { region: undefined }),
        told("Completed", 30),
      ],
    },
  },
  "an outcome is true or Unknown": {
    wrong: {
      "a crash as Completed": [playing(), lost("crash", 19), unhealthy, told("Completed", 20.5)],
      "a crash as Disrupted": [playing(), lost("crash", 19), unhealthy, told("Disrupted", 20.5)],
      "a lost node as Failed": [playing(), lost("node-1 is lost", 19), unhealthy, told("Failed", 20.5)],
      "a completed match as Cancelled": [playing(), completed, told("Cancelled", 20.5)],
      "a crash after the match": [playing(), completed, lost("crash", 20.1), told("Failed", 20.5)],
      "a crash after a dropped Ready()": [
        [playing(), step("quit", 10), step("joined", 11, { match: "guests" })],
        [lost("crash", 19), unhealthy, told("Completed", 20.5)],
      ],
      "a crash before a restore as Completed": [
        [playing(), lost("crash", 7), writtenBack],
        [unhealthy, told("Completed", 70)],
      ],
      "the last match's crash, after a restore": [
        [stored("allocator", "Allocated", 0.1, { uid: "a/0", request: "earlier" }), lost("crash", 0.2)],
        [stored("sidecar", "Scheduled", 0.3, { uid: undefined }), playing(), writtenBack],
        [completed, told("Failed", 70)],
      ],
      "a confirmed match as Cancelled": [
        [playing({ claimMs: 15_000 }), stored("allocator", "Allocated", 3, { values: { claimed: "true" } })],
        [completed, told("Cancelled", 20.5)],
      ],
    },
    right: {
      "a crash": [playing(), lost("crash", 19), unhealthy, told("Failed", 20.5)],
      "a lost node": [playing(), lost("node-1 is lost", 19), unhealthy, told("Disrupted", 20.5)],
      "a claim timeout": [playing({ claimMs: 19_000 }), stored("controller", "Shutdown", 20), told("Cancelled", 20.5)],
      "a load timeout": [playing({ loadMs: 19_000 }), stored("controller", "Shutdown", 20), told("Failed", 20.5)],
      endMatch: [
        [playing(), { type: "called", call: "end", match, since: 19.9, at: 20.1 }],
        [stored("allocator", "Shutdown", 20), told("Completed", 20.5)],
      ],
      "a game that quit before its match was written back": [
        [playing(), step("quit", 7), writtenBack],
        [stored("sidecar", "Shutdown", 13), told("Completed", 70)],
      ],
      "an end that a restore has undone": [
        [playing(), completed, restore(20.2), stored("cluster", "Allocated", 23)],
        [stored("controller", "Unhealthy", 90), told("Disrupted", 90.5)],
      ],
    },
  },
  "an outcome is Unknown only if no replica can know it": {
    wrong: {
      "a crash after the server was Ready again": [
        [playing(), stored("sidecar", "RequestReady", 19.9), stored("controller", "Ready", 19.95)],
        [unhealthy, told("Unknown", 20.5)],
      ],
      "lost responses": [playing(), completed, outage("network", 19, 25), told("Unknown", 25)],
      "an earlier restart": [
        playing(),
        completed,
        outage("network", 5, 5, { forgetsEnds: true }),
        told("Unknown", 20.5),
      ],
    },
    right: {
      "a crash just after Ready()": [
        playing(),
        stored("sidecar", "RequestReady", 19.9),
        unhealthy,
        told("Unknown", 20.5),
      ],
      "a restart": [playing(), completed, outage("network", 20.1, 20.1, { forgetsEnds: true }), told("Unknown", 22)],
      "eight later ends on its server": [
        [playing(), outage("backend", 19, 30), told("Unknown", 30)],
        [20, 21, 22, 23, 24, 25, 26, 27, 28].map(nextMatch),
      ],
    },
  },
};

const broken = (entries: unknown[]): string[] =>
  judge(timedHistory(entries)).flatMap(({ rule }) => (rule in END_RULES ? rule : []));

describe.for(Object.entries(EXAMPLES))("%s", ([rule, { wrong, right }]) => {
  test.for(Object.entries(wrong))("is broken by %s", ([, entries]) => expect(broken(entries)).toEqual([rule]));
  test.for(Object.entries(right))("allows %s", ([, entries]) => expect(broken(entries)).toEqual([]));
});
