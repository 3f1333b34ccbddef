import { REPLACES_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted, isTerminal } from "#api/agones/gameserver/predicates.ts";
import type { Pod } from "#api/core/pod.ts";
import { END_REASONS } from "#api/endings/end-reason.ts";
import { controllerOf, objectKey } from "#api/meta/object.ts";
import { byAge } from "#api/meta/object-order.ts";
import type { EndingTracker } from "#kube/caches/endings/tracker.ts";
import { type MatchEnd, matchOutcome } from "#rules/endings/classify.ts";
import { isInCanary } from "#rules/fleet/rollout.ts";
import { podEvidence, startingServers, timeLeft } from "#rules/fleet/start-problems.ts";
import type { NodeTaints } from "#rules/gameserver/leaving-node.ts";
import { runStart } from "#rules/gameserver/reuse.ts";
import { whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import type { Clock } from "#runtime/clock.ts";
import { BY_OWNER, type ControllerInformers } from "../informers.ts";
import { CanaryCounter } from "./canary-counter.ts";
import { healthCheckMs, MIN_PROBATION_MS, minReadyMs, type Observation, probationMs } from "./decide-health.ts";
import type { Revisions } from "./decide-revision.ts";
import type { MatchCounts } from "./decide-verdict.ts";
import { DrainTracker } from "./drain-tracker.ts";
import type { LaunchBlame } from "./launch-blame.ts";
import type { MatchEnds } from "./match-ends.ts";
import { ReopeningCandidates } from "./reopening-candidates.ts";
import { RoomTracker } from "./room-tracker.ts";

/** The parts of a rollout's observation other than its servers' uptime and probation. */
interface Trackers {
  readonly canary: CanaryCounter;
  readonly candidates: ReopeningCandidates;
  readonly drains: DrainTracker;
  readonly room: RoomTracker;
}

/** What is known of one rollout. Times are monotonic. */
interface Watch extends Trackers {
  readonly revision: number | undefined;
  /** UIDs of the sets. `stable` is set only while matches are counted. */
  current: string | undefined;
  stable: string | undefined;
  probationMs: number;
  healthCheckMs: number;
  /** By name, when each server of the current set, or the one that it replaced, was first seen Ready or in use. */
  upSince: Map<string | undefined, number>;
  /** When a server was last seen to become Ready. */
  lastStart: number;
  /** How long that server took. */
  startMs: number;
  /** When servers were allocated during the last `startMs`. */
  allocatedAt: number[];
  completed: number;
  /** When the server of the first completed match became Ready. */
  servingSince: number;
  /** A match was completed on a server that had outlived its health check. */
  hasOutlived: boolean;
  earlyFailure: string | undefined;
}

interface ObserverOptions {
  readonly informers: ControllerInformers;
  readonly clock: Clock;
  readonly blame: LaunchBlame;
  readonly endings: Pick<EndingTracker, "onFirstSeen">;
  readonly ends: MatchEnds;
  readonly taints?: NodeTaints | undefined;
}

/**
 * Follows the servers of fleets that are rolling out, from the informers' events and without requests of its own. After
 * a restart, matches that ended meanwhile are not counted, and servers that were not available yet start their wait again.
 */
export class RolloutObserver {
  readonly #informers: ControllerInformers;
  readonly #clock: Clock;
  readonly #blame: LaunchBlame;
  readonly #ends: MatchEnds;
  readonly #taints: NodeTaints | undefined;
  readonly #recheck: (fleetKey: string, afterMs: number) => void;
  readonly #byFleet = new Map<string, Watch>();
  readonly #bySet = new Map<string | undefined, Watch>();

  constructor(
    { informers, clock, taints, blame, endings, ends }: ObserverOptions,
    recheck: (fleetKey: string, afterMs: number) => void,
  ) {
    this.#informers = informers;
    this.#clock = clock;
    this.#blame = blame;
    this.#taints = taints;
    this.#recheck = recheck;
    this.#ends = ends;
    // The probation cannot wait for a game's exit, because old servers are being removed meanwhile.
    endings.onFirstSeen((end) => {
      const set = controllerOf(end.after)?.uid;
      const watch = this.#bySet.get(set);
      if (!watch || set !== watch.current) return;
      const known = end.current();
      watch.candidates.noteEnd(end.after.metadata.name, known);
      if (isActive(end.before)) this.#noteEnd(watch, known);
    });
    ends.subscribe((end) => this.#count(end));
    informers.gameServers.addHandler({ update: (server, old) => this.#changed(old, server) });
    informers.fleets.addHandler({ delete: (fleet) => this.#forget(objectKey(fleet)) });
  }

  /** Starts, continues or stops watching a fleet. Returns undefined if it has nothing to watch. */
  observe(fleet: Fleet, revisions: Revisions): Observation | undefined {
    const { current, fallback, rollout } = revisions;
    const key = objectKey(fleet);
    const known = this.#byFleet.get(key);
    this.#forget(key);
    if (!fallback && rollout.phase === "Complete") return undefined;

    const now = this.#clock.monotonic();
    const living = this.#informers.gameServers.lister
      .byIndex(BY_OWNER, current?.metadata.uid ?? "")
      .filter((server) => !isTerminal(server) && !isBeingDeleted(server));
    const servers = living.filter(isActive);
    const watch =
      known && known.revision === rollout.revision
        ? known
        : newWatch(fleet, revisions, servers, now, this.#newTrackers());
    watch.current = current?.metadata.uid;
    watch.stable = isInCanary(rollout) && !rollout.abort ? fallback?.metadata.uid : undefined;
    watch.probationMs = probationMs(fleet, current);
    watch.healthCheckMs = healthCheckMs(current);
    const started = watch === known && servers.find(({ metadata }) => !watch.upSince.has(metadata.name));
    if (started) {
      watch.lastStart = now;
      watch.startMs = this.#clock.now() - (runStart(started) ?? Number.NaN);
    }
    watch.allocatedAt = watch.allocatedAt.filter((time) => now - time < watch.startMs);
    watch.upSince = new Map(servers.map(({ metadata: { name } }) => [name, watch.upSince.get(name) ?? now]));
    this.#byFleet.set(key, watch);
    for (const uid of [watch.current, watch.stable]) if (uid) this.#bySet.set(uid, watch);

    if (!watch.stable) watch.canary.clear();
    const matches = watch.canary.observe(revisions, now);
    if (watch.canary.dueAt !== undefined) this.#recheck(key, watch.canary.dueAt - now);
    const upFor = (isReady: boolean): number[] =>
      servers
        .filter(({ status }) => (status?.state === "Ready") === isReady)
        .map(({ metadata }) => now - (watch.upSince.get(metadata.name) ?? now));
    const { completed, earlyFailure } = watch;
    const podOf = (server: GameServer): Pod | undefined => this.#informers.pods.lister.get(objectKey(server));
    const timing = { ...podEvidence(podOf), now: this.#clock.now() };
    return {
      readyFor: upFor(true),
      busyFor: upFor(false),
      completed,
      hasSurvived: hasSurvived(watch, now),
      replacing: watch.allocatedAt.length,
      stuck: startingServers(living).filter((server) => timeLeft(server, timing) <= 0).length,
      sinceLastStart: now - watch.lastStart,
      ...watch.drains.observe(fleet, revisions, now),
      earlyFailure,
      candidates: rollout.fromZero ? watch.candidates.observe(living, current) : [],
      ...watch.room.observe(fleet, revisions),
      isPlaced: living.some((server) => podOf(server)?.spec.nodeName),
      ...matches,
    };
  }

  /** Reports that the fleet's status now includes these matches. */
  counted(fleetKey: string, counts: MatchCounts): void {
    this.#byFleet.get(fleetKey)?.canary.subtract(counts);
  }

  #forget(fleetKey: string): void {
    const watch = this.#byFleet.get(fleetKey);
    this.#byFleet.delete(fleetKey);
    this.#bySet.delete(watch?.current);
    this.#bySet.delete(watch?.stable);
  }

  #newTrackers(): Trackers {
    return {
      canary: new CanaryCounter(this.#ends, this.#clock),
      candidates: new ReopeningCandidates(this.#informers, this.#clock),
      drains: new DrainTracker(this.#informers, this.#taints),
      room: new RoomTracker(this.#informers, this.#clock),
    };
  }

  /** Applies an update of a server to the rollout that watches its set. */
  #changed(before: GameServer, after: GameServer): void {
    if (this.#bySet.size === 0) return;
    const set = controllerOf(after)?.uid;
    const watch = this.#bySet.get(set);
    if (!watch) return;
    const { name, annotations } = after.metadata;
    if (set === watch.stable) watch.canary.noteStableServer(after);
    if (before.status?.state === after.status?.state) return;
    // A replacement inherits its predecessor's uptime, or none would grow older than `lifetime.maxReadySeconds`.
    const inherited = isActive(after) ? watch.upSince.get(annotations?.[REPLACES_ANNOTATION]) : undefined;
    if (inherited !== undefined) watch.upSince.getOrInsert(name, inherited);
    if (set === watch.current && before.status?.state === "Ready" && after.status?.state === "Allocated")
      watch.allocatedAt.push(this.#clock.monotonic());
  }

  /** Applies the end of a match or a server of the current revision to its probation. */
  #noteEnd(watch: Watch, end: MatchEnd): void {
    const { after } = end;
    const outcome = matchOutcome(end);
    if (outcome === "Failed" && this.#blame.isCallersFault(after)) return;
    const now = this.#clock.monotonic();
    const upMs = now - (watch.upSince.get(after.metadata.name) ?? now);
    if (outcome === "Completed") {
      if (upMs >= MIN_PROBATION_MS) watch.completed++;
      watch.hasOutlived ||= upMs >= watch.healthCheckMs;
      watch.servingSince = Math.min(watch.servingSince, now - upMs);
    }
    const failure = upMs < watch.probationMs && whyFailed(end, this.#informers.pods.lister.get(objectKey(after)));
    if (failure) watch.earlyFailure = `${failure}; servers are failing shortly after becoming Ready`;
    // Reset a reused server's uptime now, because its next run may be Ready before the fleet's next pass.
    if (after.spec.reuse && outcome && isTerminal(after)) watch.upSince.delete(after.metadata.name);
  }

  /** Adds a match to its fleet's canary, if there is one. */
  #count(end: MatchEnd): void {
    const set = controllerOf(end.after)?.uid;
    const watch = this.#bySet.get(set);
    if (watch?.stable) watch.canary.add(end, set === watch.stable);
  }
}

/** Describes why a server failed. Returns undefined unless the game is at fault. */
function whyFailed({ after, reason }: MatchEnd, pod: Pod | undefined): string | undefined {
  if (reason === "SdkStreamLost") return undefined;
  if (after.status?.state === "Unhealthy")
    return END_REASONS[reason].outcome === "Disrupted" ? undefined : whyNotReady(after, pod);
  return reason === "LaunchFailed" ? "a game that an allocation started ended before it had loaded" : undefined;
}

/** True if the current revision has stayed up for long enough to pass its probation. */
function hasSurvived({ probationMs, servingSince, earlyFailure, hasOutlived, upSince }: Watch, now: number): boolean {
  const before = now - probationMs;
  // If matches are short, no server may live that long.
  const hasServed = servingSince <= before && earlyFailure === undefined;
  return hasOutlived || hasServed || upSince.values().some((since) => since <= before);
}

/** Starts a rollout's record. The oldest servers stay available, up to the count in the stored status. */
function newWatch(
  fleet: Fleet,
  { current, rollout }: Revisions,
  servers: readonly GameServer[],
  now: number,
  trackers: Trackers,
): Watch {
  const available = servers.toSorted(byAge).slice(0, rollout.availableReplicas ?? 0);
  const since = now - (rollout.phase === "Blocked" ? probationMs(fleet, current) : minReadyMs(fleet));
  return {
    revision: rollout.revision,
    current: undefined,
    stable: undefined,
    probationMs: 0,
    healthCheckMs: 0,
    upSince: new Map(available.map(({ metadata }) => [metadata.name, since])),
    lastStart: -Infinity,
    startMs: 0,
    allocatedAt: [],
    completed: 0,
    servingSince: Infinity,
    hasOutlived: false,
    earlyFailure: undefined,
    ...trackers,
  };
}
