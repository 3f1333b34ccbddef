/** The bad days, for the benchmark and for its tests on a fake clock. Times are in seconds from the start of a day. */
import type { JsonObject } from "#api/meta/json.ts";
import { SPOT_TAINT } from "#tests/controller-harness/node-changes.ts";

export type Build = "old" | "new";

/** A game fails if it meets every condition at the moment when it would call Ready. */
export interface Failure {
  readonly from?: number;
  readonly until?: number;
  readonly build?: Build;
  /** The indexes of the nodes on which it fails. */
  readonly nodes?: readonly number[];
  readonly probability?: number;
  /** The game does call Ready, and crashes this much later. */
  readonly afterReady?: number;
  /** The game keeps running, but never calls Ready. By default it crashes. */
  readonly hangs?: boolean;
}

/** The actions of one incident share a node. It is the undisturbed one with the most matches at the time of the first action. */
export type NodeAction = { readonly incident?: number } & (
  | { readonly type: "cordon" | "powerOff" | "deleteNode" }
  | { readonly type: "taint"; readonly key: string }
  /** Games crash at their start from now on. This action takes the undisturbed node that last started a game instead. */
  | { readonly type: "crashStarts" }
  /** The node cannot reach the API server, but players still reach its games. */
  | { readonly type: "partition"; readonly seconds: number }
);

export type Action =
  /** One update of the Fleet. */
  | { readonly type: "update"; readonly build?: Build; readonly replicas?: number }
  | { readonly type: "addNode" }
  | NodeAction
  /** Asks for a Ready server. */
  | { readonly type: "match"; readonly build?: Build; readonly endless?: boolean }
  /** Asks for a lobby that has room, or for the one that lists the player. Both fall back on a Ready server. */
  | { readonly type: "join" | "rejoin"; readonly player: string };

export type Step = Action & { readonly at: number };

export interface Day {
  readonly name: string;
  /** The number of Pods that fit on each node. An added node is like the first. */
  readonly nodes: readonly number[];
  /** Fields of the Fleet's spec. Without `replicas`, it gets an autoscaler. */
  readonly fleet: JsonObject & { readonly replicas?: number };
  /** With `Counter` and `List`, a server has one room, which its match takes. */
  readonly policy: "Buffer" | "BufferPercent" | "Counter" | "List";
  /** The Ready servers that the autoscaler keeps under steady demand. */
  readonly buffer: number;
  readonly maxReplicas: number;
  /** Gives the Fleet the annotation that turns Stadion's safeguards off. */
  readonly withoutSafeguards?: boolean;
  readonly matchSeconds: number;
  readonly startSeconds: number;
  readonly stopSeconds: number;
  readonly failures?: readonly Failure[];
  /** A game calls Ready only once all earlier Pods are gone. */
  readonly hasLock?: boolean;
  readonly events: readonly Step[];
  readonly requests: readonly Step[];
  /** Earlier requests are sent, but not counted. */
  readonly countFrom: number;
  /** A counted match on any other build has the wrong one. */
  readonly requiredBuild?: Build;
  /** The fewest matches that Stadion should play with its safeguards. It allows for the timing of a run. */
  readonly target?: number;
  /** The most Pods that it should start. */
  readonly maxPods?: number;
}

export const REQUEST_SECONDS = 5;
/** A game leaves 10 s after it gets this label. */
export const OVERFLOW_LABEL = "outdated";

/** One request every `REQUEST_SECONDS`. */
export const steady = (from: number, until: number, more: { build?: Build; endless?: boolean } = {}): readonly Step[] =>
  Array.from({ length: Math.ceil((until - from) / REQUEST_SECONDS) }, (_, index) => ({
    at: from + REQUEST_SECONDS * index,
    type: "match",
    ...more,
  }));

const USUAL = {
  nodes: [12, 12],
  fleet: {},
  policy: "Buffer",
  buffer: 4,
  maxReplicas: 20,
  matchSeconds: 20,
  startSeconds: 6,
  stopSeconds: 0,
  events: [],
  requests: steady(0, 300),
  countFrom: 0,
} satisfies Partial<Day>;

const RELEASE: readonly Step[] = [{ at: 60, type: "update", build: "new" }];
const SLOW_STOP = { ...USUAL, nodes: [40, 40], stopSeconds: 120, events: RELEASE };
/** Matches outlast the day, so the fleet must grow during the release. */
const RISING = {
  ...USUAL,
  nodes: [30, 30],
  maxReplicas: 50,
  events: RELEASE,
  requests: steady(0, 300, { endless: true }).filter(({ at }) => at % 10 === 0),
  target: 27,
};
const LOBBY = { ...USUAL, fleet: { replicas: 4 }, countFrom: 100, target: 1 };
const THREE_PLAYERS = ["a", "b", "c"].map((player, index): Step => ({ at: 10 * index, type: "join", player }));

/** The games' backend is down, so they crash before Ready. Agones has no back-off, so every length has the same target. */
export const outage = (seconds: number): Day => ({
  ...USUAL,
  name: `outage-${seconds}s`,
  failures: [{ from: 10, until: 10 + seconds }],
  requests: [...steady(0, 10 + seconds), ...steady(10 + seconds, 110 + seconds)],
  countFrom: 10 + seconds,
  target: 16,
});

/** Long matches load the good nodes, so the bad ones that then join are always the emptiest. */
const loaded = (name: string, badNodes: readonly number[]): Day => ({
  ...USUAL,
  name,
  nodes: [20, 20],
  fleet: { scheduling: "Distributed" },
  maxReplicas: 40,
  events: badNodes.map(() => ({ at: 90, type: "addNode" })),
  failures: [{ nodes: badNodes }],
  requests: [...steady(0, 80, { endless: true }), ...steady(90, 390)],
  countFrom: 90,
  target: 55,
});

/** The control of each batch. */
export const CALM: Day = { ...USUAL, name: "calm", target: 59 };

export const DAYS: readonly Day[] = [
  CALM,
  { ...USUAL, name: "broken-build", events: RELEASE, failures: [{ build: "new" }], target: 57 },
  { ...RISING, name: "broken-rising", failures: [{ build: "new" }] },
  { ...RISING, name: "hung-rising", failures: [{ build: "new", hangs: true }] },
  { ...USUAL, name: "dies-after-ready", events: RELEASE, failures: [{ build: "new", afterReady: 8 }], target: 54 },
  {
    ...USUAL,
    name: "new-build-only",
    events: RELEASE,
    requests: [...steady(0, 60), ...steady(60, 300, { build: "new" })],
    target: 57,
  },
  { ...USUAL, name: "power-loss", events: [{ at: 60, type: "powerOff" }], target: 41 },
  { ...USUAL, name: "flaky-starts", failures: [{ from: 0, probability: 1 / 3 }], target: 53 },
  {
    ...USUAL,
    name: "spot-notice",
    events: [
      { at: 60, type: "taint", key: SPOT_TAINT },
      { at: 90, type: "deleteNode" },
    ],
    target: 55,
  },
  { ...SLOW_STOP, name: "slow-stop", target: 55 },
  {
    ...USUAL,
    name: "bad-node",
    fleet: { scheduling: "Distributed" },
    events: [{ at: 30, type: "addNode" }],
    failures: [{ nodes: [2] }],
    target: 55,
  },
  loaded("bad-node-loaded", [2]),
  loaded("two-bad-nodes", [2, 3]),
  {
    ...USUAL,
    name: "crash-after-ready",
    failures: [{ from: 10, until: 215, afterReady: 2 }],
    countFrom: 215,
    target: 13,
  },
  // With a single length, a retry that comes just after the repair would hide a long back-off.
  outage(47),
  outage(118),
  { ...outage(190), maxPods: 110 },
  outage(254),
  // Stopping servers would fill the usual maximum.
  { ...SLOW_STOP, name: "recreate", fleet: { strategy: { type: "Recreate" } }, maxReplicas: 60, target: 54 },
  {
    ...USUAL,
    name: "maintenance",
    fleet: { replicas: 10 },
    startSeconds: 20,
    events: [
      { at: 20, type: "update", replicas: 0 },
      { at: 100, type: "update", replicas: 10, build: "new" },
    ],
    countFrom: 100,
    requiredBuild: "new",
    target: 32,
  },
  {
    ...LOBBY,
    name: "cordoned-lobby",
    events: [{ at: 60, type: "cordon" }],
    requests: [...THREE_PLAYERS, { at: 100, type: "join", player: "d" }],
  },
  {
    ...LOBBY,
    name: "reconnect",
    events: [{ at: 60, type: "taint", key: "aws-node-termination-handler/asg-lifecycle-termination" }],
    requests: [...THREE_PLAYERS, { at: 100, type: "rejoin", player: "a" }],
  },
  {
    ...USUAL,
    name: "overflow",
    nodes: [2, 2],
    fleet: { replicas: 4, allocationOverflow: { labels: { [OVERFLOW_LABEL]: "true" } } },
    events: RELEASE,
    requests: [...steady(0, 20, { endless: true }), ...steady(280, 300, { build: "new" })],
    countFrom: 280,
    target: 4,
  },
  {
    ...USUAL,
    name: "lock",
    fleet: { replicas: 1 },
    hasLock: true,
    events: RELEASE,
    requests: [{ at: 295, type: "match", build: "new" }],
    // Stadion cannot tell the successor from a build that hangs. Such a fleet needs `Recreate`.
    target: 0,
  },
];
