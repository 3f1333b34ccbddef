import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isInSet } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { controllerOf, isControlledBy, objectKey } from "#api/meta/object.ts";
import { isForbidden, isInvalid } from "#api/meta/status.ts";
import type { Outcome } from "#kube/runtime/controller.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import { type PodEvidence, podEvidence, stuckAfter, timeLeft } from "#rules/fleet/start-problems.ts";
import { allowedPlayerWait, type PlayerWait } from "#rules/gameserver/player-wait.ts";
import { restartsSlowly, runStart, SLOW_RESTART } from "#rules/gameserver/reuse.ts";
import { endedWithNode } from "#rules/gameserver/why-not-ready.ts";
import { LAST_RUN_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { mayAvoidNodes } from "#rules/pod/avoided-nodes.ts";
import { decidePredecessors, type OldServers } from "../decide-old-servers.ts";
import { forEachConcurrently } from "../for-each-concurrently.ts";
import { BY_FLEET, BY_OWNER } from "../informers.ts";
import { OwnWrites } from "../own-writes.ts";
import { hasLostOwner } from "../server-owners.ts";
import { neededReplicas, SHORT_DELAY_MS } from "./back-off.ts";
import { decideOverflow, mayOverflow } from "./decide-overflow.ts";
import { decideUnlinks, isReplacement, replacementSurge } from "./decide-replacements.ts";
import { decideScale, isInRollout, type ScaleDecision } from "./decide-scale.ts";
import { makesRoom } from "./making-room.ts";
import { DEFAULT_LIMITS, type GameServerSetOptions } from "./options.ts";
import type { Steady } from "./roster.ts";
import { isRegular, SetMemory } from "./set-memory.ts";
import type { StartFailure } from "./start-failures.ts";
import { hasFailedRestart, type TestPlan } from "./test-runs.ts";
import { writeStatus } from "./write-status.ts";

/** What one pass has observed, before its first write. */
interface Pass {
  readonly set: GameServerSet;
  readonly fleet: Fleet | undefined;
  readonly fleetSets: readonly GameServerSet[];
  /** All but the steady ones. */
  readonly servers: readonly GameServer[];
  readonly steady: Steady;
  readonly why: PodEvidence;
  readonly memory: SetMemory;
  readonly test: TestPlan;
  readonly now: number;
}

interface Plan {
  readonly scale: ScaleDecision;
  /** Updates that mark surplus Allocated servers. */
  readonly overflow: readonly GameServer[];
  readonly predecessors: OldServers;
  readonly isMakingRoom: boolean;
}

/** Its replacement belongs on a node that is in use. Steering it could open another one instead. */
const isConsolidated = (marked: GameServer | undefined): boolean =>
  marked?.metadata.annotations?.[REPLACE_ANNOTATION] === "Consolidation";

const causeOf = ({ server, calledReady }: StartFailure, { why }: PodEvidence): string =>
  calledReady && server.status?.state === "Shutdown"
    ? "the game keeps exiting or calling Shutdown without a match"
    : why(server);

/**
 * Brings one set at a time to its replicas. It owns each set's `SetMemory`, and the writes that the caches do not show yet.
 * Each read of the roster includes the writes before it, so a pass reads the servers again after a step that writes.
 * If creations, removals or updates of servers fail while a plan is applied, the pass still writes the status, and then
 * rejects so that it is retried.
 */
export class SetReconciler {
  readonly #options: GameServerSetOptions;
  readonly #own: OwnWrites<GameServerSet>;
  readonly #servers: OwnWrites<GameServer>;
  /** By the UID of the set. */
  readonly #memory = new Map<string | undefined, SetMemory>();

  constructor(options: GameServerSetOptions) {
    this.#options = options;
    this.#own = new OwnWrites(options.informers.gameServerSets);
    this.#servers = new OwnWrites(options.informers.gameServers);
  }

  forget(set: GameServerSet): void {
    this.#servers.forget(set);
    this.#memory.get(set.metadata.uid)?.requests.close(set);
    this.#memory.delete(set.metadata.uid);
  }

  /** Returns how long the pass for a change should wait. */
  changed(set: GameServerSet, minDelayMs: number): number {
    return this.#memory.get(set.metadata.uid)?.pacer.changed(minDelayMs) ?? minDelayMs;
  }

  /** Takes every event of the watch. `server` is undefined for a deletion, and `old` for an addition. */
  serverChanged(server: GameServer | undefined, old: GameServer | undefined): void {
    const [from, to] = [this.#memoryOf(old), this.#memoryOf(server)];
    if (old) from?.roster.delete(old);
    if (server) to?.roster.add(server);
    if (server && old) to?.failuresOf(server).onChanged(server, this.#options.clock.now());
    else if (old) from?.failuresOf(old).onDeleted(old);
  }

  async reconcile(key: string): Promise<Outcome> {
    const set = this.#own.get(key);
    if (!set) return;
    const memory = this.#memory.getOrInsertComputed(
      set.metadata.uid,
      () => new SetMemory(set, this.#options, this.#servers),
    );
    await memory.requests.settle(set);
    const pass = this.#observe(set, memory);
    if (pass.test.finished.some(hasFailedRestart) && !restartsSlowly(set)) return this.#stopReuse(set);
    const isTesting = pass.test.finished.length > 0 || pass.test.restart;
    if (isTesting) await this.#advanceTest(set, pass.test, memory);
    const plan = this.#plan(isTesting ? { ...pass, ...memory.roster.read() } : pass);
    await this.#apply(pass, plan);
    return this.#requeue(pass, plan);
  }

  /** Reads the caches, and tells the set's trackers what has happened since the last pass. */
  #observe(set: GameServerSet, memory: SetMemory): Pass {
    const { informers, clock, portSetting } = this.#options;
    const { failures, replacementFailures, pacer } = memory;
    const now = clock.now();
    memory.roster.setSteadyAside();
    const { servers, steady } = memory.roster.read();
    pacer.passed();
    memory.badNodes.isPacked = set.spec.scheduling !== "Distributed";

    const podOf = (server: GameServer): Pod | undefined => informers.pods.lister.get(objectKey(server));
    const why = podEvidence(podOf, portSetting);
    const isExempt = (server: GameServer): boolean => endedWithNode(server, podOf(server));
    const failedReplacement = replacementFailures.observe(servers.filter(isReplacement), now, isExempt);
    if (failedReplacement) memory.replacementFailure = causeOf(failedReplacement, why);
    const fleet = this.#fleetOf(set);
    const fleetSets = informers.gameServerSets.lister.byIndex(BY_OWNER, fleet?.metadata.uid ?? "");
    failures.needed = neededReplicas(set, fleet, fleetSets);
    failures.backsOff = safeguardsOf(fleet ?? set).backsOff;
    const failure = failures.observe(servers.filter(isRegular), now, isExempt);
    if (failure) {
      const { server, calledReady } = failure;
      memory.failure = {
        cause: causeOf(failure, why),
        afterReady: calledReady,
        podRefused: server.status?.state === "Error",
      };
    }
    const isStuck = (server: GameServer): boolean => timeLeft(server, { ...why, now }) <= 0;
    const ageMs = (server: GameServer): number => now - (why.scheduledAt(server) ?? runStart(server) ?? now);
    const test = memory.tests.plan({
      set,
      fleet,
      fleetSets,
      servers,
      steadyCount: steady.count,
      isStuck,
      ageMs,
      now: clock.monotonic(),
    });
    return { set, fleet, fleetSets, servers, steady, why, memory, test, now };
  }

  /** Chooses the servers to create, replace and remove. It makes no API call. */
  #plan({ set, fleet, fleetSets, servers, steady, why, memory, test, now }: Pass): Plan {
    const { nodeCounts, clock, taints, limits = DEFAULT_LIMITS } = this.#options;
    const { failures, replacementFailures } = memory;
    const isMakingRoom = makesRoom(set, fleet, fleetSets);
    const availabilityOf = nodeCounts.availabilityOf.bind(nodeCounts);
    const isHeld =
      isMakingRoom && memory.hold.isHeld([...steady.ready(), ...servers], availabilityOf, clock.monotonic());
    const predecessors = this.#predecessorsOf(set, fleet, now);
    const waitOf = (server: GameServer): PlayerWait =>
      allowedPlayerWait(server, { node: this.#nodeOf(server), taints, since: now });
    const fitsNowhere = (server: GameServer): boolean => why.obstacleOf(server)?.reason === "ServersUnschedulable";
    const starting = servers.filter((server) => server.status?.state === "Starting" && !isBeingDeleted(server));
    const scale = decideScale({
      set,
      servers,
      steady,
      nodes: nodeCounts.counts,
      limits,
      now,
      creationBudget: predecessors.awaited.length > 0 ? 0 : Math.min(failures.budget(now), test.budget),
      surge: isHeld ? 0 : replacementSurge(set, fleet, fleetSets),
      isMakingRoom,
      isInRollout: () => isInRollout(set, fleet, fleetSets),
      availabilityOf,
      needsRoom: (server) => fleet?.spec.strategy?.type === "Recreate" && fitsNowhere(server),
      withdrawn: memory.badNodes.withdraw(starting.filter(fitsNowhere)),
      replacementBudget: replacementFailures.budget(now),
      waitOf: safeguardsOf(fleet ?? set).awaitsPlayers ? waitOf : undefined,
    });
    const holdsRoom = ({ status }: GameServer): boolean =>
      isMakingRoom && availabilityOf(status?.nodeName ?? "") === "Available";
    const allocated = steady.totals.allocated + servers.filter(({ status }) => status?.state === "Allocated").length;
    const overflow = mayOverflow(set, allocated)
      ? decideOverflow(set, this.#servers.ownedBy(set), nodeCounts.counts, holdsRoom)
      : [];
    return { scale, overflow, predecessors, isMakingRoom };
  }

  #predecessorsOf(set: GameServerSet, fleet: Fleet | undefined, now: number): OldServers {
    const { informers, keepsFiles, maxReplicasOf } = this.#options;
    const inOtherSets = (): readonly GameServer[] =>
      informers.gameServers.lister
        .byIndex(BY_FLEET, fleetKey(set))
        .filter((server) => isInSet(server) && !isControlledBy(server, set))
        .map((server) => this.#servers.newest(server));
    return decidePredecessors({
      fleet,
      servers: () => [...this.#servers.ownedBy(set), ...inOtherSets()],
      hasLostOwner: (server) => hasLostOwner(server, informers),
      nodeOf: (server) => this.#nodeOf(server),
      keepsFiles,
      maxReplicasOf,
      now,
    });
  }

  #nodeOf({ status }: GameServer): Node | undefined {
    return this.#options.informers.nodes.lister.get(status?.nodeName ?? "");
  }

  async #apply({ set, why, memory, test, now }: Pass, { scale, overflow, predecessors }: Plan): Promise<void> {
    const { limits = DEFAULT_LIMITS } = this.#options;
    const { requests, failures, replacementFailures } = memory;
    const failed: unknown[] = [];
    await this.#create(set, memory, Array.from<undefined>({ length: scale.create }), test.seconds, failed);
    await this.#create(set, memory, scale.replace, test.seconds, failed);
    for (const each of [failures, replacementFailures]) each.onScaleDown(scale.remove);
    memory.badNodes.onScaleDown(scale.remove, now);
    await forEachConcurrently(
      limits.deletionParallelism,
      scale.remove,
      (server) => requests.remove(set, server),
      failed,
    );
    const update = (server: GameServer) =>
      this.#servers.update(server, () => this.#options.client.update(GAMESERVERS, server));
    await forEachConcurrently(limits.deletionParallelism, scale.waits, update, failed);
    await forEachConcurrently(1, [...decideUnlinks(memory.roster.read().servers), ...overflow], update, failed);
    // Update the status even after a failure, including the servers just created.
    await writeStatus(this.#options, this.#own, { set, memory, why, predecessors: predecessors.awaited });
    if (failed.length > 0) throw failed[0];
  }

  /** Asks for the next pass when the first of the set's timers is due. */
  #requeue({ set, servers, why, memory, test, now }: Pass, { scale, predecessors, isMakingRoom }: Plan): Outcome {
    const { failures, replacementFailures } = memory;
    if (scale.again) return { requeueAfterMs: 0 };
    const waits = [
      scale.recheckAfterMs,
      test.recheckAfterMs,
      predecessors.recheckAfterMs,
      // These depend on the fleet's other sets, whose changes cause no pass of this one.
      isMakingRoom || failures.delay(now) > 0 ? SHORT_DELAY_MS : undefined,
      failures.retryAfter(now),
      failures.recheckAfter(servers.filter(isRegular), now),
      replacementFailures.delay(now) || undefined,
      replacementFailures.recheckAfter(servers.filter(isReplacement), now),
      stuckAfter(servers, { ...why, now }),
      this.#servers.recheckAfter(set, this.#options.clock.monotonic()),
    ];
    const known = waits.filter((ms) => ms !== undefined);
    if (known.length > 0) return { requeueAfterMs: Math.min(...known) };
  }

  async #advanceTest(set: GameServerSet, { finished, restart }: TestPlan, memory: SetMemory): Promise<void> {
    const { client, clock } = this.#options;
    for (const server of finished) {
      memory.failuresOf(server).onTestPassed(server);
      const reason = server.status?.state === "RequestReady" ? "TestPassed" : undefined;
      await memory.requests.remove(set, server, hasFailedRestart(server) ? SLOW_RESTART : reason);
    }
    if (!restart) return;
    const next = transition(restart.server, { type: "TestRestart", seconds: restart.seconds, now: clock.now() });
    await this.#servers.update(restart.server, () => client.update(GAMESERVERS, next));
  }

  /** The set keeps the result, because it must outlast the servers and this controller. */
  async #stopReuse(set: GameServerSet): Promise<Outcome> {
    const { client, recorder } = this.#options;
    const annotations = { ...set.metadata.annotations, [LAST_RUN_ANNOTATION]: SLOW_RESTART };
    this.#own.wrote(await client.update(GAMESERVERSETS, { ...set, metadata: { ...set.metadata, annotations } }));
    const message = "The game did not start a second time on its test server, so each match gets a new Pod";
    recorder.event(set, "Warning", SLOW_RESTART, message);
    return { requeueAfterMs: 0 };
  }

  /** Creates one server for each item: either all to replace the given servers, or none. Errors are added to `failed`. */
  async #create(
    set: GameServerSet,
    memory: SetMemory,
    items: readonly (GameServer | undefined)[],
    testSeconds: number | undefined,
    failed: unknown[],
  ): Promise<void> {
    if (items.length === 0) return;
    const { clock, creationMetrics, addressGaps, limits = DEFAULT_LIMITS } = this.#options;
    const [failures, isTracked] = items[0] ? [memory.replacementFailures, isReplacement] : [memory.failures, isRegular];
    const [now, began] = [clock.now(), clock.monotonic()];
    const errors: unknown[] = [];
    const avoided = this.#avoidsBadNodes(set) ? memory.badNodes.forBatch(items.length, now, addressGaps.nodes) : [];
    failures.onCreating(items.length, now);
    await forEachConcurrently(
      limits.creationParallelism,
      [...items.entries()],
      ([position, marked]) =>
        memory.requests.create(set, testSeconds, marked, isConsolidated(marked) ? [] : (avoided[position] ?? [])),
      errors,
    );
    failures.track(memory.roster.read().servers.filter(isTracked), now);
    creationMetrics?.batch(items.length, errors.length > 0, (clock.monotonic() - began) / 1000);
    const rejection = errors.find((error) => isForbidden(error) || isInvalid(error));
    if (rejection instanceof Error) failures.onRejected(rejection.message, now);
    else if (errors.length === 0) failures.onAccepted();
    failed.push(...errors);
  }

  #avoidsBadNodes(set: GameServerSet): boolean {
    // On a full cluster there is no choice.
    if (this.#options.product?.limitsNodeAffinity || lacksNodes(set)) return false;
    return safeguardsOf(this.#fleetOf(set) ?? set).avoidsBadNodes && mayAvoidNodes(set);
  }

  #fleetOf(set: GameServerSet): Fleet | undefined {
    const owner = controllerOf(set);
    return owner && this.#options.informers.fleets.lister.get(`${set.metadata.namespace}/${owner.name}`);
  }

  #memoryOf(server: GameServer | undefined): SetMemory | undefined {
    return this.#memory.get(server && controllerOf(server)?.uid);
  }
}
