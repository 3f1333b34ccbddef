import { randomUUID } from "node:crypto";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { AllocationDemand } from "#api/allocation/coordination.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { isControlledBy, objectKey } from "#api/meta/object.ts";
import { isConflict, isNotFound, isRejected } from "#api/meta/status.ts";
import type { NodeCounts } from "#kube/caches/node-counts.ts";
import type { Client } from "#kube/client.ts";
import { type Controller, createController, ExpectedRetry, type Outcome } from "#kube/runtime/controller.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { fastLimiter } from "#kube/runtime/rate-limiter.ts";
import { actingAutoscaler, activeEntry } from "#rules/fleet/acting-autoscaler.ts";
import { eligibilityOf } from "#rules/gameserver/eligibility.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { WorkQueueMetrics } from "#runtime/metrics.ts";
import type { Autoscaling } from "../fleet/controller.ts";
import type { ControllerInformers } from "../informers.ts";
import { OwnWrites } from "../own-writes.ts";
import type { AdaptiveDecision } from "./adaptive-buffer.ts";
import type { FleetView } from "./decide-avoided.ts";
import {
  boundsOf,
  decideBehavior,
  effectivePolicy,
  FAST_SYNC_MS,
  type FleetUsage,
  maxReplicas,
  syncIntervalMs,
} from "./decide-behavior.ts";
import { decideObstacle } from "./decide-obstacle.ts";
import { decideStatus, type Evaluation, type Finding } from "./decide-status.ts";
import { evaluate } from "./evaluate.ts";
import { FleetActivity } from "./fleet-activity.ts";
import { FleetCapacities } from "./fleet-capacities.ts";
import { type PendingResult, PolicyState, type ReviewerPorts } from "./policy-state.ts";
import { scaleFleet } from "./scale-fleet.ts";
import type { NodeAvailabilities } from "./server-groups.ts";
import { WaitingDemand } from "./waiting-demand.ts";

export interface FleetAutoscalerOptions {
  readonly client: Client;
  readonly informers: Pick<ControllerInformers, "fleets" | "gameServerSets" | "gameServers">;
  /** Must not be running yet, because the controller adds an index by fleet. */
  readonly autoscalers: Informer<FleetAutoscaler>;
  readonly nodeCounts: Pick<NodeCounts, "counts"> & NodeAvailabilities;
  /** Pass it to share it with `autoscalingOf`. */
  readonly capacities?: FleetCapacities;
  readonly gates: FeatureGates;
  readonly reviewers: ReviewerPorts;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: WorkQueueMetrics;
  readonly workers: number;
  /** Generates a review's UID. Default: a random UUID. */
  readonly uid?: () => string;
}

/** Indexes FleetAutoscalers by the `namespace/name` of their target Fleet. */
const BY_FLEET = "fleet";

/** Describes a fleet's autoscalers; undefined if it has none. Valid once the controller has been created. */
export function autoscalingOf(
  informer: Informer<FleetAutoscaler>,
  fleet: Fleet,
  now: number,
  capacities?: FleetCapacities,
): Autoscaling | undefined {
  const autoscalers = informer.lister.byIndex(BY_FLEET, objectKey(fleet));
  if (autoscalers.length === 0) return undefined;
  return {
    hasBehavior: autoscalers.some(({ spec }) => spec.behavior),
    maxReplicas: () => {
      const acting = actingAutoscaler(autoscalers, now);
      const entry = acting && activeEntry(acting, now);
      if (!entry) return 0;
      const policy = effectivePolicy(acting, "id" in entry ? entry.id : "");
      return maxReplicas(policy, capacities?.reported(fleet) ?? fleet) ?? Infinity;
    },
  };
}

/**
 * Scales Fleets according to their FleetAutoscalers, each at its own interval. Policies are evaluated in the
 * background, so an unresponsive webhook delays only its own autoscaler, which sends one request at a time.
 */
export function createFleetAutoscalerController(
  options: FleetAutoscalerOptions,
): Controller & { readonly demands: Informer<AllocationDemand> } {
  const { autoscalers, informers, clock, log, metrics, workers } = options;
  autoscalers.addIndex(BY_FLEET, (autoscaler) => [fleetKey(autoscaler)]);
  const reconciler = new FleetAutoscalerReconciler(options, (key) => controller.enqueue(key));
  const controller = createController({
    name: "autoscaling.agones.dev.FleetAutoscalerController",
    logKey: "fasKey",
    reconcile: (key) => reconciler.reconcile(key),
    workers,
    limiter: fastLimiter(),
    clock,
    log,
    ...(metrics && { metrics }),
  });
  autoscalers.addHandler({
    add: (autoscaler) => controller.enqueue(objectKey(autoscaler)),
    update: (autoscaler, old) => {
      if (autoscaler.metadata.generation !== old.metadata.generation) controller.enqueue(objectKey(autoscaler));
      if (fleetKey(autoscaler) !== fleetKey(old)) reconciler.leaveFleet(old);
    },
    delete: (old) => {
      reconciler.forget(objectKey(old));
      reconciler.leaveFleet(old);
    },
  });
  informers.fleets.addHandler({ add: (fleet) => reconciler.wake(objectKey(fleet)) });
  return {
    name: controller.name,
    demands: reconciler.demand.informer,
    enqueue: (key) => controller.enqueue(key),
    enqueueAfter: (key, ms) => controller.enqueueAfter(key, ms),
    healthy: () => controller.healthy(),
    run: async (signal) => {
      try {
        // Autoscaling does not wait for this cache, so it works even if the AllocationDemand kind is not installed.
        await Promise.all([controller.run(signal), reconciler.demand.informer.run(signal)]);
      } finally {
        reconciler.close();
      }
    },
  };
}

class FleetAutoscalerReconciler {
  readonly demand: WaitingDemand;
  readonly #activity: FleetActivity;
  readonly #capacities: FleetCapacities;
  readonly #options: FleetAutoscalerOptions;
  readonly #enqueue: (key: string) => void;
  readonly #own: OwnWrites<FleetAutoscaler>;
  readonly #ownFleets: OwnWrites<Fleet>;
  /** By key of the autoscaler. */
  readonly #states = new Map<string, PolicyState>();
  /** The retry back-off for failed policies. */
  readonly #retries = fastLimiter();

  constructor(options: FleetAutoscalerOptions, enqueue: (key: string) => void) {
    this.#options = options;
    this.#enqueue = enqueue;
    this.#activity = new FleetActivity(options, (key) => this.#hurry(key));
    this.#capacities = options.capacities ?? new FleetCapacities(options.informers, options.nodeCounts);
    this.demand = new WaitingDemand(
      { ...options, capacities: this.#capacities },
      (fleet) => this.wake(fleet),
      (fleet, demand) => this.#activity.refused(fleet, demand),
    );
    this.#own = new OwnWrites(options.autoscalers);
    this.#ownFleets = new OwnWrites(options.informers.fleets);
  }

  /** Syncs a fleet's autoscalers immediately. */
  wake(fleet: string): void {
    for (const autoscaler of this.#options.autoscalers.lister.byIndex(BY_FLEET, fleet)) {
      const key = objectKey(autoscaler);
      const state = this.#states.get(key);
      if (state) state.dueAt = 0;
      this.#enqueue(key);
    }
  }

  /** The autoscaler no longer targets the fleet that it did, so another one may take over. */
  leaveFleet(old: FleetAutoscaler): void {
    this.#activity.forget(objectKey(old), fleetKey(old));
    this.wake(fleetKey(old));
  }

  /** Brings the next sync forward, to the shortest interval after the last one. */
  #hurry(key: string): void {
    const state = this.#states.get(key);
    if (!state || state.dueAt <= state.syncedAt + FAST_SYNC_MS) return;
    state.dueAt = state.syncedAt + FAST_SYNC_MS;
    this.#enqueue(key);
  }

  forget(key: string): void {
    this.#states.get(key)?.close();
    this.#states.delete(key);
    this.#retries.forget(key);
  }

  close(): void {
    for (const key of [...this.#states.keys()]) this.forget(key);
  }

  async reconcile(key: string): Promise<Outcome> {
    const { clock, autoscalers } = this.#options;
    const autoscaler = this.#own.get(key);
    if (!autoscaler || autoscaler.metadata.deletionTimestamp) return this.forget(key);
    const state = this.#stateOf(key, autoscaler);
    if (state.asking) return;
    const now = clock.monotonic();
    if (state.pending && now >= state.pending.freshUntil) state.pending = undefined;
    if (!state.pending) {
      if (now < state.dueAt) return { requeueAfterMs: state.dueAt - now };
      state.syncedAt = now;
      state.dueAt = now + syncIntervalMs(autoscaler);
    }
    const fleet = this.#ownFleets.get(fleetKey(autoscaler));
    const rivals = autoscalers.lister.byIndex(BY_FLEET, fleetKey(autoscaler));
    const obstacle = decideObstacle(autoscaler, fleet, rivals, clock.now());
    if (obstacle) await this.#leave(autoscaler, state, obstacle);
    else if (!fleet) return;
    else if (state.pending) await this.#act(autoscaler, fleet, state, state.pending);
    else return void this.#ask(key, autoscaler, fleet, state);
    return { requeueAfterMs: Math.max(0, state.dueAt - clock.monotonic()) };
  }

  #stateOf(key: string, autoscaler: FleetAutoscaler): PolicyState {
    const known = this.#states.get(key);
    if (known?.isOf(autoscaler)) return known;
    this.forget(key);
    const state = new PolicyState(autoscaler, this.#options.reviewers);
    this.#states.set(key, state);
    return state;
  }

  /** Reports the finding and requeues for the next interval, or immediately if reporting fails. */
  async #leave(autoscaler: FleetAutoscaler, state: PolicyState, obstacle: Finding): Promise<void> {
    state.pending = undefined;
    try {
      await this.#report(autoscaler, obstacle);
    } catch (error) {
      state.dueAt = 0;
      throw error;
    }
  }

  /** Evaluates the policy in the background, and requeues the key when the result is ready. */
  async #ask(key: string, autoscaler: FleetAutoscaler, fleet: Fleet, state: PolicyState): Promise<void> {
    const { gates, clock, uid = randomUUID } = this.#options;
    state.asking = true;
    const usage = this.demand.usageOf(fleet);
    if (usage.waiting > 0) state.dueAt = Math.min(state.dueAt, clock.monotonic() + FAST_SYNC_MS);
    const adaptive = this.#activity.decide(autoscaler, fleet, usage.demand);
    const evaluation = await evaluate(autoscaler.spec.policy, {
      view: this.#viewOf(fleet),
      gates,
      now: clock.now(),
      bounds: boundsOf(autoscaler, adaptive?.size),
      reviewers: state,
      latestFleet: () => this.#ownFleets.get(objectKey(fleet)),
      waiting: usage.demand,
      uid,
      signal: state.signal,
    });
    state.asking = false;
    if (state.signal.aborted) return;
    if (adaptive && evaluation.type === "sized") this.#activity.applied(fleet, adaptive, evaluation.size.buffer);
    state.pending = {
      evaluation: this.#adjust(autoscaler, evaluation, usage, state, adaptive),
      currentReplicas: fleet.status?.replicas ?? 0,
      freshUntil: clock.monotonic() + syncIntervalMs(autoscaler),
    };
    this.#enqueue(key);
  }

  #viewOf(fleet: Fleet): FleetView {
    const { nodeCounts } = this.#options;
    const servers = this.#capacities.serversOf(fleet);
    const setOf = (server: GameServer) => servers.sets?.find((set) => isControlledBy(server, set));
    return {
      ...servers,
      nodes: nodeCounts.counts,
      eligibilityOf: (server) =>
        eligibilityOf(server, nodeCounts.availabilityOf(server.status?.nodeName ?? ""), setOf(server)),
    };
  }

  #adjust(
    autoscaler: FleetAutoscaler,
    evaluation: Evaluation,
    usage: FleetUsage,
    state: PolicyState,
    adaptive: AdaptiveDecision | undefined,
  ): Evaluation {
    if (evaluation.type !== "sized") return evaluation;
    const now = this.#options.clock.monotonic();
    const { size, history } = decideBehavior(autoscaler, evaluation, usage, state.history, now);
    state.history = history;
    const adaptiveBuffer = adaptive && { size: evaluation.size.buffer ?? adaptive.size, ...adaptive.inputs };
    return { ...evaluation, size, ...(adaptiveBuffer && { adaptiveBuffer }) };
  }

  /** If the writes fail, the result is kept for a retry until the next evaluation is due. */
  async #act(autoscaler: FleetAutoscaler, fleet: Fleet, state: PolicyState, pending: PendingResult): Promise<void> {
    const { clock } = this.#options;
    const key = objectKey(autoscaler);
    let { scaledAt } = pending;
    const { evaluation, currentReplicas } = pending;
    if (evaluation.type === "sized" && evaluation.size.replicas !== (fleet.spec.replicas ?? 0)) {
      await this.#scale(autoscaler, fleet, evaluation.size.replicas);
      scaledAt = clock.now();
      state.pending = { ...pending, scaledAt };
    }
    await this.#report(autoscaler, {
      ...evaluation,
      currentReplicas,
      ...(scaledAt !== undefined && { scaledAt }),
    });
    state.pending = undefined;
    if (evaluation.type === "failed" && !evaluation.onlyInactive) {
      state.dueAt = Math.min(state.dueAt, clock.monotonic() + this.#retries.delayOf(key));
    } else this.#retries.forget(key);
  }

  async #scale(autoscaler: FleetAutoscaler, fleet: Fleet, replicas: number): Promise<void> {
    const { client, recorder } = this.#options;
    const { name } = fleet.metadata;
    const from = fleet.spec.replicas ?? 0;
    try {
      this.#ownFleets.wrote(await scaleFleet(client, fleet, replicas));
    } catch (error) {
      if (isNotFound(error)) throw new ExpectedRetry("the fleet no longer exists", { cause: error });
      if (!isConflict(error) && isRejected(error)) {
        await this.#report(autoscaler, { type: "notWritable", from, to: replicas, message: error.message });
      }
      throw error;
    }
    recorder.event(autoscaler, "Normal", "AutoScalingFleet", `Scaling fleet ${name} from ${from} to ${replicas}`);
  }

  /** Updates the status if the finding changes it, then records any new events. */
  async #report(autoscaler: FleetAutoscaler, finding: Finding): Promise<void> {
    const { client, recorder, clock, log } = this.#options;
    const { status, events } = decideStatus(autoscaler, finding, clock.now());
    if (status === autoscaler.status || !status) return;
    if (finding.type === "failed")
      log.warn({ fasKey: objectKey(autoscaler), error: finding.cause }, "failed to calculate desired replicas");
    this.#own.wrote(await client.updateStatus(FLEETAUTOSCALERS, { ...autoscaler, status }));
    for (const { type, reason, message } of events) recorder.event(autoscaler, type, reason, message);
  }
}

const fleetKey = ({ metadata, spec }: FleetAutoscaler): string => `${metadata.namespace}/${spec.fleetName}`;
