/** Generates a fleet and the things that happen to it, for `release-scenario.ts`. */
import * as fc from "fast-check";
import type { RolloutRequest } from "#rules/fleet/rollout.ts";

export type Step =
  | { readonly type: "release"; readonly version: string }
  | { readonly type: "ask"; readonly request: RolloutRequest }
  | { readonly type: "run" | "idle"; readonly seconds: number }
  | { readonly type: "crash" | "kill"; readonly which: number }
  | { readonly type: "resize"; readonly size: number }
  /** Takes the node with the most Ready servers out of service, or all nodes. */
  | { readonly type: "cordon" | "spot"; readonly all: boolean }
  /** `hang`: the next server to start never calls Ready. `restore`: lifts cordons, and replaces spot nodes. */
  | { readonly type: "undo" | "hang" | "restore" | "restart" | "togglePause" };

const weighted = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });
const size = fc.integer({ min: 1, max: 8 });
const good = fc.constantFrom("good", "good2", "good3", "good4");
const version = fc.oneof(good, fc.constantFrom("hangs", "exits", "dies", "flaky"));
const release = fc.record({ type: fc.constant("release"), version });
const drain = fc.record({ type: fc.constantFrom("cordon", "spot"), all: fc.boolean() });
const wait = (min: number, max: number): fc.Arbitrary<Step> =>
  fc.record({ type: fc.constantFrom("run", "idle"), seconds: fc.integer({ min, max }) });

const action: fc.Arbitrary<Step> = fc.oneof(
  weighted(8, release),
  weighted(5, fc.record({ type: fc.constant("ask"), request: fc.constantFrom("promote", "promote-full", "abort") })),
  weighted(3, fc.record({ type: fc.constant("undo") })),
  weighted(4, drain),
  weighted(3, fc.record({ type: fc.constant("restore") })),
  weighted(2, fc.record({ type: fc.constantFrom("crash", "kill"), which: fc.nat(8) })),
  weighted(3, fc.record({ type: fc.constantFrom("restart", "hang", "togglePause") })),
  weighted(1, fc.record({ type: fc.constant("resize"), size })),
);

const oneOf = (...steps: Step[]): fc.Arbitrary<Step> => fc.constantFrom(...steps);
const goodRelease = fc.record({ type: fc.constant("release"), version: good });
const promotion = oneOf({ type: "ask", request: "promote-full" });
const rejection = oneOf({ type: "undo" }, { type: "ask", request: "abort" });
const recovery = [oneOf({ type: "restore" }), oneOf({ type: "idle", seconds: 35 })];
const minutes = fc.record({ type: fc.constant("idle"), seconds: fc.integer({ min: 60, max: 300 }) });

/** Independent steps would rarely form the longer sequences. */
const episode: fc.Arbitrary<readonly Step[]> = fc.oneof(
  weighted(4, fc.tuple(action)),
  weighted(20, fc.tuple(action, wait(1, 35))),
  // A release is rejected while players keep arriving.
  weighted(3, fc.tuple(release, wait(8, 25), rejection, oneOf({ type: "run", seconds: 12 }))),
  // The next release follows a leader change, or a rollout in which a server hangs.
  weighted(2, fc.tuple(goodRelease, wait(10, 20), promotion, wait(3, 10), oneOf({ type: "restart" }), release)),
  weighted(2, fc.tuple(goodRelease, wait(6, 12), oneOf({ type: "hang" }), promotion, wait(10, 20), release)),
  // Nodes leave during a release.
  weighted(3, fc.tuple(release, wait(10, 20), drain, wait(10, 35), oneOf({ type: "restore" }))),
  // No node has room for minutes.
  weighted(
    2,
    fc.tuple(oneOf({ type: "cordon", all: true }), oneOf({ type: "run", seconds: 10 }), minutes, ...recovery),
  ),
);

const limit = (seconds: number) => fc.constantFrom(undefined, seconds);

export const releaseScenarios = (maxEpisodes: number) =>
  fc.record({
    seed: fc.nat(),
    faultRate: fc.constantFrom(0, 0, 0, 0.05, 0.2),
    /** The autoscaler's buffer, or half the replicas of a fixed fleet. */
    size,
    scaling: fc.constantFrom("Fixed", "Buffer", "Buffer", "Counter"),
    /** Each server hosts several matches. A Counter policy implies that. */
    isShared: fc.boolean(),
    maxSurge: fc.constantFrom<string | number>("25%", 1, "99%"),
    maxUnavailable: fc.constantFrom<string | number>("25%", 1, "99%"),
    minReadySeconds: fc.constantFrom(0, 0, 5),
    /** The last step waits to be promoted. */
    canary: fc.constantFrom(undefined, [{ weight: 30, minSeconds: 5 }, { weight: 60 }]),
    lifetime: fc.record(
      { maxStartingSeconds: limit(15), maxReadySeconds: limit(45), maxAllocatedSeconds: limit(40) },
      { noNullPrototype: true },
    ),
    reuse: fc.constantFrom(undefined, undefined, { maxMatches: 3 }, { maxMatches: 1000 }),
    restartsAtOnce: fc.boolean(),
    startMs: fc.constantFrom(1000, 4000),
    matchMs: fc.constantFrom(10_000, 30_000),
    steps: fc.array(episode, { minLength: 2, maxLength: maxEpisodes, size: "max" }).map((all) => all.flat()),
  });

export type ReleaseScenario = ReturnType<typeof releaseScenarios> extends fc.Arbitrary<infer T> ? T : never;
