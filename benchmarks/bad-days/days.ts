/** The bad days, for the benchmark and for its tests on a fake clock. Times are in seconds from the start of a day. */
import type { JsonObject } from "#api/meta/json.ts";

export type Build = "old" | "new";

/** A game crashes if it meets every condition at the moment when it would call Ready. */
export interface Crashes {
  readonly from?: number;
  readonly until?: number;
  readonly build?: Build;
  /** The index of its node. */
  readonly node?: number;
  readonly probability?: number;
  /** The game does call Ready, and crashes this much later. */
  readonly afterReady?: number;
}

export type Action =
  /** One update of the Fleet. */
  | { readonly type: "update"; readonly build?: Build; readonly replicas?: number }
  | { readonly type: "addNode" }
  /** These act on the node that has the most matches at the time of the first one. */
  | { readonly type: "cordon" | "powerOff" | "deleteNode" }
  | { readonly type: "taint"; readonly key: string }
  /** Asks for a Ready server. */
  | { readonly type: "match"; readonly build?: Build; readonly endless?: boolean }
  /** Asks for a lobby that has room, or for the one that lists the player. Both fall back on a Ready server. */
  | { readonly type: "join" | "rejoin"; readonly player: string };

export type Step = Action & { readonly at: number };

export interface Day {
  readonly name: string;
  /** The number of Pods that fit on each node. */
  readonly nodes: readonly number[];
  /** Fields of the Fleet's spec. Without `replicas`, it gets a Buffer autoscaler. */
  readonly fleet: JsonObject & { readonly replicas?: number };
  readonly maxReplicas: number;
  readonly startSeconds: number;
  readonly stopSeconds: number;
  readonly crashes?: Crashes;
  /** A game calls Ready only once all earlier Pods are gone. */
  readonly hasLock?: boolean;
  readonly events: readonly Step[];
  readonly requests: readonly Step[];
  /** Earlier requests are sent, but not counted. */
  readonly countFrom: number;
  /** A counted match on any other build has the wrong one. */
  readonly requiredBuild?: Build;
  /** Recorded on Agones 1.61-dev; see docs/performance.md. */
  readonly agones?: { readonly played: number; readonly pods?: number };
  /** The fewest matches that Stadion should play. */
  readonly target: number;
}

export const BUFFER = 4;
export const MATCH_SECONDS = 20;
export const NODE_PODS = 12;
/** A game leaves 10 s after it gets this label. */
export const OVERFLOW_LABEL = "outdated";

/** One request every 5 s. */
const steady = (from: number, until: number, more: { build?: Build; endless?: boolean } = {}): readonly Step[] =>
  Array.from({ length: Math.ceil((until - from) / 5) }, (_, index) => ({
    at: from + 5 * index,
    type: "match",
    ...more,
  }));

const USUAL = {
  nodes: [NODE_PODS, NODE_PODS],
  fleet: {},
  maxReplicas: 20,
  startSeconds: 6,
  stopSeconds: 0,
  events: [],
  requests: steady(0, 300),
  countFrom: 0,
} satisfies Partial<Day>;

/** How many matches the timing of a run can cost under steady demand. */
const NOISE = 3;
const levelWith = (played: number, noise = NOISE) => ({ agones: { played }, target: played - noise });
/** Stadion keeps the lead that 0.5.0 had. A lead of up to four is a tie. */
const aheadOf = (played: number, stadion: number) => ({
  agones: { played },
  target: Math.max(played + 5, stadion - NOISE),
});

const RELEASE: readonly Step[] = [{ at: 60, type: "update", build: "new" }];
const SLOW_STOP = { ...USUAL, nodes: [40, 40], stopSeconds: 120, events: RELEASE };
const LOBBY = { ...USUAL, fleet: { replicas: 4 }, countFrom: 100, ...levelWith(1, 0) };
const THREE_PLAYERS = ["a", "b", "c"].map((player, index): Step => ({ at: 10 * index, type: "join", player }));

/** The games' backend is down, so they crash before Ready. Agones has no back-off, so every length has the same target. */
export const outage = (seconds: number): Day => ({
  ...USUAL,
  name: `outage-${seconds}s`,
  crashes: { from: 10, until: 10 + seconds },
  requests: [...steady(0, 10 + seconds), ...steady(10 + seconds, 110 + seconds)],
  countFrom: 10 + seconds,
  target: 19 - NOISE,
});

export const DAYS: readonly Day[] = [
  { ...USUAL, name: "calm", ...levelWith(58) },
  { ...USUAL, name: "broken-build", events: RELEASE, crashes: { build: "new" }, ...aheadOf(52, 60) },
  {
    ...USUAL,
    name: "new-build-only",
    events: RELEASE,
    requests: [...steady(0, 60), ...steady(60, 300, { build: "new" })],
    ...aheadOf(52, 58),
  },
  { ...USUAL, name: "power-loss", events: [{ at: 60, type: "powerOff" }], ...aheadOf(23, 44) },
  { ...USUAL, name: "flaky-starts", crashes: { from: 0, probability: 1 / 3 }, ...levelWith(56) },
  {
    ...USUAL,
    name: "spot-notice",
    events: [
      { at: 60, type: "taint", key: "aws-node-termination-handler/spot-itn" },
      { at: 90, type: "deleteNode" },
    ],
    ...levelWith(58),
  },
  { ...SLOW_STOP, name: "slow-stop", ...levelWith(58) },
  {
    ...USUAL,
    name: "bad-node",
    fleet: { scheduling: "Distributed" },
    events: [{ at: 30, type: "addNode" }],
    crashes: { node: 2 },
    ...levelWith(45, 2 * NOISE),
  },
  {
    ...USUAL,
    name: "crash-after-ready",
    crashes: { from: 10, until: 215, afterReady: 2 },
    countFrom: 215,
    ...levelWith(16),
  },
  // With a single length, a retry that comes just after the repair would hide a long back-off.
  outage(47),
  outage(118),
  { ...outage(190), agones: { played: 19, pods: 110 } },
  outage(254),
  // Stopping servers would fill the usual maximum.
  { ...SLOW_STOP, name: "recreate", fleet: { strategy: { type: "Recreate" } }, maxReplicas: 60, ...levelWith(57) },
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
    ...levelWith(35),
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
    ...levelWith(4, 0),
  },
  {
    ...USUAL,
    name: "lock",
    fleet: { replicas: 1 },
    hasLock: true,
    events: RELEASE,
    requests: [{ at: 295, type: "match", build: "new" }],
    agones: { played: 1 },
    // Stadion cannot tell the successor from a build that hangs. Such a fleet needs `Recreate`.
    target: 0,
  },
];
