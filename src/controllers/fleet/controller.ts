import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { controllerOf, objectKey } from "#api/meta/object.ts";
import { isForbidden, isInvalid, isRejected } from "#api/meta/status.ts";
import type { EndingTracker } from "#end-tracking/tracker.ts";
import { type Controller, createController, type Outcome } from "#kube/runtime/controller.ts";
import { fastLimiter } from "#kube/runtime/rate-limiter.ts";
import { alwaysAwaitsExits } from "#rules/fleet/awaiting-exits.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import type { NodeTaints } from "#rules/gameserver/leaving-node.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import type { Logger } from "#runtime/logger.ts";
import type { WorkQueueMetrics } from "#runtime/metrics.ts";
import { decideOldServers, type OldServers, savesPersist } from "../decide-old-servers.ts";
import { BY_OWNER, fleetKeyOf } from "../informers.ts";
import { OwnWrites } from "../own-writes.ts";
import { AllocationTotals } from "./allocation-totals.ts";
import { decideGames, hasOneSave } from "./decide-alone.ts";
import { isClosed } from "./decide-closed.ts";
import { decideConditions } from "./decide-conditions.ts";
import { decideMatches } from "./decide-matches.ts";
import { decideRevision } from "./decide-revision.ts";
import { decideRollout, type RolloutPlan, withRejection } from "./decide-rollout.ts";
import { decideSets } from "./decide-sets.ts";
import { decideStatus } from "./decide-status.ts";
import type { MatchCounts } from "./decide-verdict.ts";
import { eventsFor } from "./events.ts";
import { LaunchBlame } from "./launch-blame.ts";
import { MatchEnds } from "./match-ends.ts";
import { MatchTally } from "./match-tally.ts";
import { RolloutObserver } from "./rollout-observer.ts";
import { type SetRequestOptions, SetRequests } from "./set-requests.ts";

export interface Autoscaling {
  /** One of them has `spec.behavior`. */
  readonly hasBehavior: boolean;
  /** The maximum of the policy that applies now: infinite if it states none, and 0 if no policy applies. */
  readonly maxReplicas: () => number;
}

export interface FleetOptions extends SetRequestOptions {
  readonly log: Logger;
  readonly metrics?: WorkQueueMetrics;
  readonly workers: number;
  readonly endings: Pick<EndingTracker, "onEnding" | "onFirstSeen">;
  readonly taints?: NodeTaints | undefined;
  /** The files that a game writes outlast its Pod even without a volume, as on the local cluster. */
  readonly keepsFiles?: boolean | undefined;
  /** Describes the autoscalers of a fleet; undefined if it has none. */
  readonly autoscalingOf?: (fleet: Fleet) => Autoscaling | undefined;
}

/** Rolls out each Fleet's template across its GameServerSets and updates its status. */
export function createFleetController(options: FleetOptions): Controller {
  const { informers, clock, log, metrics, workers } = options;
  // The status update of a set normally causes a pass sooner.
  const totals = new AllocationTotals(informers, (key) => controller.enqueueAfter(key, LATE_MS));
  const blame = new LaunchBlame();
  informers.gameServers.addHandler({
    add: (server) => blame.observe(server),
    update: (server, old) => blame.observe(server, old),
  });
  const ends = new MatchEnds(options.endings, blame, clock);
  ends.subscribe(({ after }) => {
    const key = fleetKeyOf(after);
    if (key) controller.enqueueAfter(key, LATE_MS);
  });
  const observer = new RolloutObserver({ ...options, blame, ends }, (key, ms) => controller.enqueueAfter(key, ms));
  const fleets = new FleetReconciler(options, totals, observer, ends);
  const controller = createController({
    name: "agones.dev.FleetController",
    logKey: "fleetKey",
    reconcile: (key) => fleets.reconcile(key),
    workers,
    limiter: fastLimiter(),
    clock,
    log,
    ...(metrics && { metrics }),
  });
  const enqueueOwner = (set: GameServerSet): void => {
    const owner = controllerOf(set);
    const fleet = owner && informers.fleets.lister.get(`${set.metadata.namespace}/${owner.name}`);
    if (fleet && fleet.metadata.uid === owner.uid) controller.enqueue(objectKey(fleet));
  };
  informers.fleets.addHandler({
    add: (fleet) => controller.enqueue(objectKey(fleet)),
    update: (fleet, old) =>
      isCountingWrite(fleet, old)
        ? controller.enqueueAfter(objectKey(fleet), LATE_MS)
        : controller.enqueue(objectKey(fleet)),
  });
  informers.gameServerSets.addHandler({ add: enqueueOwner, update: enqueueOwner, delete: enqueueOwner });
  // Recreate times an old server's stop from its deletion, which need not change the status of its set.
  informers.gameServers.addHandler({
    update: (server, old) => {
      if (!server.metadata.deletionTimestamp || old.metadata.deletionTimestamp) return;
      const key = fleetKeyOf(server) ?? "";
      const { spec, status } = informers.fleets.lister.get(key) ?? {};
      if (spec?.strategy?.type === "Recreate" && controllerOf(server)?.name !== status?.rollout?.gameServerSet)
        controller.enqueueAfter(key, LATE_MS);
    },
  });
  return controller;
}

/** The requeue delay for a fleet whose cached state is incomplete. */
const LATE_MS = 1000;

/** The decisions that cannot be derived from the sets again. */
const decisionsIn = ({
  revision,
  stableGameServerSet,
  abort,
  canary,
  makingRoom,
  alone,
  phase,
}: RolloutStatus = {}) => ({
  revision,
  stableGameServerSet,
  abort,
  makingRoom,
  alone: alone && { isBlocked: phase === "Blocked" },
  step: canary?.step,
  promoted: canary?.promoted,
});

/** This controller's own write of new allocations. In a busy fleet, an immediate pass would find another, and write again. */
const isCountingWrite = (fleet: Fleet, old: Fleet): boolean =>
  fleet.status?.allocations !== old.status?.allocations &&
  fleet.metadata.generation === old.metadata.generation &&
  deepEqual(fleet.metadata.annotations, old.metadata.annotations) &&
  deepEqual(decisionsIn(fleet.status?.rollout), decisionsIn(old.status?.rollout));

class FleetReconciler {
  readonly #options: FleetOptions;
  readonly #totals: AllocationTotals;
  readonly #observer: RolloutObserver;
  readonly #matches: MatchTally;
  readonly #sets: SetRequests;
  readonly #own: OwnWrites<Fleet>;

  constructor(options: FleetOptions, totals: AllocationTotals, observer: RolloutObserver, ends: MatchEnds) {
    this.#options = options;
    this.#totals = totals;
    this.#observer = observer;
    this.#matches = new MatchTally(options, ends);
    this.#sets = new SetRequests(options);
    this.#own = new OwnWrites(options.informers.fleets);
  }

  async reconcile(key: string): Promise<Outcome> {
    const { clock, autoscalingOf, keepsFiles } = this.#options;
    let fleet = this.#own.get(key);
    if (!fleet || fleet.metadata.deletionTimestamp) return;
    const sets = await this.#sets.setsOf(fleet);
    const autoscaling = autoscalingOf?.(fleet);
    const isOneSave = hasOneSave(fleet, keepsFiles, autoscaling?.maxReplicas);
    const roles = decideRevision(fleet, sets, clock.now(), isOneSave);
    const revisions = { ...roles, rollout: decideMatches(roles, (set, stored) => this.#matches.totalOf(set, stored)) };
    const observation = this.#observer.observe(fleet, revisions);
    const stopping = this.#oldServersOf(fleet, revisions.old, autoscaling);
    const plan = decideRollout({
      fleet,
      revisions,
      observation,
      isAutoscaled: autoscaling !== undefined,
      hasBehavior: !!autoscaling?.hasBehavior,
      occupied: stopping.awaited.filter(waitsForPlayers).length,
      surges: this.#surges(fleet),
      games: isOneSave && roles.old.length > 0 ? decideGames(fleet, sets, this.#serversOf) : undefined,
      now: clock.now(),
    });
    let uncounted = observation?.ended;

    // A decision is stored before it takes effect, so it survives a crash, and a controller with a stale fleet makes none.
    if (revisions.old.length > 0 && !deepEqual(decisionsIn(fleet.status?.rollout), decisionsIn(plan.rollout))) {
      fleet = await this.#writeStatus(fleet, plan, uncounted);
      uncounted = undefined;
    }
    // Autoscalers read the status, so it is updated even if a set could not be.
    const [outcome] = await Promise.allSettled([this.#carryOut(fleet, plan, sets, stopping.awaited.length)]);
    const error: unknown = outcome.status === "rejected" ? outcome.reason : undefined;
    const rejection = isForbidden(error) || isInvalid(error) ? error.message : undefined;
    await this.#writeStatus(fleet, withRejection(plan, rejection), uncounted);
    if (outcome.status === "rejected") throw error;

    const waits = [
      outcome.value ? undefined : LATE_MS,
      plan.recheckAfterMs,
      stopping.recheckAfterMs,
      this.#sets.recheckAfter(fleet),
    ];
    const waitMs = Math.min(...waits.map((ms) => ms ?? Infinity));
    if (waitMs < Infinity) return { requeueAfterMs: waitMs };
  }

  readonly #serversOf = ({ metadata }: GameServerSet): readonly GameServer[] =>
    this.#options.informers.gameServers.lister.byIndex(BY_OWNER, metadata.uid ?? "");

  /** A second game beside the match of a fleet of one would load an older save. */
  #surges(fleet: Fleet): boolean {
    const { gates, keepsFiles } = this.#options;
    if (!gates.RollingUpdateSurge || fleet.spec.strategy?.type === "Recreate") return false;
    return fleet.spec.replicas !== 1 || !savesPersist(fleet, keepsFiles);
  }

  /** The servers of the sets `old` that Recreate waits for. */
  #oldServersOf(fleet: Fleet, old: readonly GameServerSet[], autoscaling: Autoscaling | undefined): OldServers {
    const { clock, keepsFiles } = this.#options;
    const awaited = fleet.spec.strategy?.type === "Recreate" ? old : [];
    const mayOverlap = awaited.length > 0 && !keepsFiles && !alwaysAwaitsExits(fleet);
    const { awaitsExits } = safeguardsOf(fleet);
    const maxReplicas = (mayOverlap && (awaitsExits ? autoscaling?.maxReplicas() : Infinity)) || 0;
    return decideOldServers(
      awaited.flatMap(this.#serversOf),
      Math.max(0, maxReplicas - (fleet.spec.replicas ?? 0)),
      clock.now(),
    );
  }

  /** Returns false if the fleet must be polled, because servers that never reach the cache produce no events. */
  async #carryOut(fleet: Fleet, plan: RolloutPlan, known: readonly GameServerSet[], awaited: number): Promise<boolean> {
    const { current, old, change, rejected, weight } = plan;
    const { sizes, remove } = decideSets(fleet, plan, this.#options.gates.RollingUpdateFix, awaited);
    for (const set of old) {
      const replicas = sizes.old.get(set) ?? set.spec.replicas;
      const share = { weight: rejected.includes(set) ? 0 : undefined, isClosed: isClosed(plan, set, replicas) };
      await this.#sets.scale(fleet, set, replicas, share);
    }
    const share = { weight, isClosed: current && isClosed(plan, current, sizes.current) };
    if (current) await this.#sets.follow(fleet, current, sizes.current, share);
    else if (change !== "Held") await this.#sets.create(fleet, known, sizes.current, share);
    let isRemoved = true;
    for (const set of remove) if (!(await this.#sets.remove(fleet, set))) isRemoved = false;
    return isRemoved;
  }

  /** Returns the stored fleet. `uncounted` are the matches that this status adds. */
  async #writeStatus(fleet: Fleet, plan: RolloutPlan, uncounted: MatchCounts | undefined): Promise<Fleet> {
    const { client, clock, gates, recorder } = this.#options;
    const { current, old, rollout } = plan;
    const status = {
      ...decideStatus(fleet, [...(current ? [current] : []), ...old], gates),
      allocations: this.#totals.totalOf(fleet),
      conditions: decideConditions({ fleet, plan, now: clock.now() }),
      rollout,
    };
    if (fleet.status && deepEqual(fleet.status, status)) return fleet;
    const counted = (): void => uncounted && this.#observer.counted(objectKey(fleet), uncounted);
    const written = await client.updateStatus(FLEETS, { ...fleet, status }).catch((error: unknown) => {
      // If the outcome is unknown, it is better to miss a few matches than to count them twice.
      if (!isRejected(error)) counted();
      throw error;
    });
    counted();
    for (const { type, reason, message } of eventsFor(fleet.status, status))
      recorder.event(fleet, type, reason, message);
    return this.#own.wrote(written);
  }
}
