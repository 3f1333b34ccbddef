import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive } from "#api/agones/gameserver/predicates.ts";
import { controllerOf, objectKey } from "#api/meta/object.ts";
import type { EndingTracker } from "#end-tracking/tracker.ts";
import type { MatchEnd } from "#rules/endings/classify.ts";
import { isInCanary } from "#rules/fleet/rollout.ts";
import type { NodeTaints } from "#rules/gameserver/leaving-node.ts";
import type { Clock } from "#runtime/clock.ts";
import { BY_OWNER, type ControllerInformers } from "../informers.ts";
import { countObjects } from "../running-totals.ts";
import { CanaryCounter } from "./canary-counter.ts";
import type { Observation } from "./decide-health.ts";
import type { Revisions } from "./decide-revision.ts";
import type { MatchCounts } from "./decide-verdict.ts";
import { DrainTracker, Placements } from "./drain-tracker.ts";
import type { LaunchBlame } from "./launch-blame.ts";
import type { MatchEnds } from "./match-ends.ts";
import { NewServers } from "./new-servers.ts";
import { ProbationTracker } from "./probation-tracker.ts";
import { ReopeningCandidates } from "./reopening-candidates.ts";
import { RoomTracker } from "./room-tracker.ts";
import { StartTracker } from "./start-tracker.ts";

/** The trackers of one rollout. */
interface Watch {
  readonly revision: number | undefined;
  /** UIDs of the sets. `stable` is set only while matches are counted. */
  current?: string | undefined;
  stable?: string | undefined;
  readonly servers: NewServers;
  readonly canary: CanaryCounter;
  readonly candidates: ReopeningCandidates;
  readonly drains: DrainTracker;
  readonly probation: ProbationTracker;
  readonly room: RoomTracker;
  readonly starts: StartTracker;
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
 * Passes the informers' events to the trackers of each rollout, and combines what they have seen. It makes no requests. After
 * a restart, matches that ended meanwhile are not counted, and servers that were not available yet start their wait again.
 */
export class RolloutObserver {
  readonly #options: ObserverOptions;
  readonly #recheck: (fleetKey: string, afterMs: number) => void;
  readonly #byFleet = new Map<string, Watch>();
  readonly #bySet = new Map<string | undefined, Watch>();
  readonly #placements: Placements;

  constructor(options: ObserverOptions, recheck: (fleetKey: string, afterMs: number) => void) {
    this.#options = options;
    this.#recheck = recheck;
    const { informers, endings, ends } = options;
    this.#placements = new Placements(informers, options.taints);
    // The probation cannot wait for a game's exit, because old servers are being removed meanwhile.
    endings.onFirstSeen((end) => {
      const watch = this.#watchOfNew(end.after);
      if (!watch) return;
      const known = end.current();
      watch.candidates.noteEnd(end.after.metadata.name, known);
      if (isActive(end.before)) watch.probation.noteEnd(known);
      watch.servers.touch(end.after.metadata.name);
    });
    ends.subscribe((end) => this.#count(end));
    countObjects(informers.gameServers, (server, sign) =>
      this.#watchOfNew(server)?.servers[sign > 0 ? "add" : "delete"](server),
    );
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

    const now = this.#options.clock.monotonic();
    const watch = known && known.revision === rollout.revision ? known : this.#newWatch(rollout.revision);
    const { servers } = watch;
    if (watch.current !== current?.metadata.uid)
      servers.replace(this.#options.informers.gameServers.lister.byIndex(BY_OWNER, current?.metadata.uid ?? ""));
    watch.current = current?.metadata.uid;
    const changes = servers.takeChanges();
    const up = [...changes.values()].filter((server) => server !== undefined);
    watch.stable = isInCanary(rollout) && !rollout.abort ? fallback?.metadata.uid : undefined;
    if (watch === known) {
      const started = up.find((server) => !watch.probation.isUp(server));
      if (started) watch.starts.noteStart(started, now);
    } else watch.probation.resume(fleet, revisions, up, now);
    this.#byFleet.set(key, watch);
    for (const uid of [watch.current, watch.stable]) if (uid) this.#bySet.set(uid, watch);

    if (!watch.stable) watch.canary.clear();
    const matches = watch.canary.observe(revisions, now);
    if (watch.canary.dueAt !== undefined) this.#recheck(key, watch.canary.dueAt - now);
    return {
      ...watch.probation.observe(fleet, revisions, changes, now),
      ...watch.starts.observe(servers, now),
      ...watch.drains.observe(fleet, revisions, now),
      candidates: rollout.fromZero ? watch.candidates.observe([...servers.living()], current) : [],
      ...watch.room.observe(fleet, revisions),
      ...matches,
    };
  }

  /** Reports that the fleet's status now includes these matches. */
  counted(fleetKey: string, counts: MatchCounts): void {
    this.#byFleet.get(fleetKey)?.canary.subtract(counts);
  }

  /** The rollout whose current set has this server. */
  #watchOfNew(server: GameServer): Watch | undefined {
    const set = controllerOf(server)?.uid;
    const watch = this.#bySet.get(set);
    return set === watch?.current ? watch : undefined;
  }

  #forget(fleetKey: string): void {
    const watch = this.#byFleet.get(fleetKey);
    this.#byFleet.delete(fleetKey);
    this.#bySet.delete(watch?.current);
    this.#bySet.delete(watch?.stable);
  }

  #newWatch(revision: number | undefined): Watch {
    const { informers, clock, blame, ends } = this.#options;
    return {
      revision,
      servers: new NewServers(),
      canary: new CanaryCounter(ends, clock),
      candidates: new ReopeningCandidates(informers, clock),
      drains: new DrainTracker(informers, this.#placements),
      probation: new ProbationTracker(informers, clock, blame),
      room: new RoomTracker(informers, clock),
      starts: new StartTracker(informers, clock),
    };
  }

  /** Applies an update of a server to the rollout that watches its set. */
  #changed(before: GameServer, after: GameServer): void {
    if (this.#bySet.size === 0) return;
    const set = controllerOf(after)?.uid;
    const watch = this.#bySet.get(set);
    if (!watch) return;
    if (set === watch.stable) watch.canary.noteStableServer(after);
    if (set !== watch.current || before.status?.state === after.status?.state) return;
    if (isActive(after)) watch.probation.inheritUptime(after);
    if (before.status?.state === "Ready" && after.status?.state === "Allocated") watch.starts.noteAllocation();
  }

  /** Adds a match to its fleet's canary, if there is one. */
  #count(end: MatchEnd): void {
    const set = controllerOf(end.after)?.uid;
    const watch = this.#bySet.get(set);
    if (watch?.stable) watch.canary.add(end, set === watch.stable);
  }
}
