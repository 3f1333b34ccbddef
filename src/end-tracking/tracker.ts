import { FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { failedStop } from "#api/core/container-exit.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { END_REASONS, isFailedMatch, storedEndReason } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { controllerOf, isControlledBy, objectKey } from "#api/meta/object.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { timeText } from "#api/meta/time.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import {
  classifyEnding,
  hasEnded,
  isBeforeReadyCall,
  isOrderlyStop,
  type MatchEnd,
  returnReason,
  reviseReason,
  type Surroundings,
} from "#rules/endings/classify.ts";
import { type GameExit, gameExit, previousExit } from "#rules/endings/game-exit.ts";
import { deletionStart, outlastedGracePeriod } from "#rules/endings/grace-period.ts";
import { isTestServer } from "#rules/gameserver/launch.ts";
import { endedBetweenRuns, runOf } from "#rules/gameserver/reuse.ts";
import { gracePeriodMs } from "#rules/gameserver/stopping.ts";
import { recordedEnd } from "#rules/match/end-cause.ts";
import { timesOf } from "#rules/match/times.ts";
import { resetAsShutdown } from "#rules/match/transition.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import { describeEnding, describeExit, type EndingSnapshot, endingMessage, outputOf } from "./describe-ending.ts";
import { RecentMatches } from "./recent-matches.ts";
import { StateTimer, type Timing } from "./state-timer.ts";

/** How long a report waits for the game's exit, besides the grace period of a game that is being stopped. */
const EXIT_WAIT_MS = 45_000;
/** Limits how long a grace period extends that wait. */
const MAX_GRACE_MS = 86_400_000;

const MAX_POD_VERSIONS = 8;

export interface EndedServer {
  readonly namespace: string;
  readonly ending: Ending;
  /** Kept apart from `ending`, because it may hold secrets. */
  readonly output: string | undefined;
  /** Only a run has ended, and the server goes on. */
  readonly isReused?: true;
}

/** A server, run or match at the moment it ends. Its game may still be running. */
export interface ServerEnd extends Pick<MatchEnd, "before" | "after"> {
  /** What is known so far. */
  readonly current: () => MatchEnd;
  /** Resolves when that is final. */
  readonly settled: Promise<void>;
}

export interface EndingTrackerOptions {
  /** Sets, fleets, nodes and Pods only add detail, and need not have synced. */
  readonly informers: {
    readonly gameServers: Informer<GameServer>;
    readonly gameServerSets: Informer<GameServerSet>;
    readonly fleets: Informer<Fleet>;
    readonly pods: Informer<Pod>;
    readonly nodes: Informer<Node>;
  };
  /**
   * True for a process that only watches. The controller's own writes keep its caches in order, but here either watch can be far
   * behind the other, so resource versions decide whether a change of a Pod came before its server's end.
   */
  readonly isBystander?: boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

type Moment = Omit<EndingSnapshot, "reason" | "pod">;

/** Why a server ended, as one version of its Pod shows it. */
interface EndingVerdict {
  readonly ending: Ending;
  exit: GameExit | undefined;
  /** See `isOrderlyStop`. */
  readonly isOrderly: boolean;
  readonly hasPod: boolean;
}

/** A server that has not been seen to end. */
interface Living {
  /** The timing of the current run. */
  timing: Timing;
  /** The labels of the previous run. The reset removes them before that run's process can fail to stop. */
  lastLabels?: Ending["labels"];
  /** The last version of its Pod, if that has disappeared. */
  lostPod?: Pod;
  /** Once its Pod is being deleted: the latest version of the Pod before which that had certainly not begun. */
  keptUntil?: Pod;
  /** For a bystander: the versions of its Pod since that began to stop, oldest first. */
  podVersions?: readonly Pod[];
}

/** An ended server whose game may still be running. */
interface Stopping extends EndingVerdict {
  readonly before: GameServer | undefined;
  readonly server: GameServer;
  /** Decides again, with another version of the Pod. */
  readonly decide: (pod: Pod | undefined) => EndingVerdict;
  /** The Pod's deletion was seen first, but began only after the server had ended. */
  readonly wasDeletedLater: boolean;
  /** Whether the Pod's deletion, which starts its grace period, has been seen. */
  isTerminating: boolean;
  /** When that deletion began, if the Pod has shown it. */
  deletedAt?: number | undefined;
  cancelTimeout: () => void;
  readonly settle: (ending: Ending) => void;
}

/** A server whose end is still to be reported. It has both parts only if an etcd restore brings it back while it stops. */
interface TrackedServer {
  readonly living?: Living;
  readonly stopping?: Stopping;
}

/**
 * Logs each server or run that ends and passes it to the listeners, once, from the caches and without requests. The reason is
 * decided when the server ends, because the cleanup that follows destroys the evidence. A server that had already ended
 * at startup is reported too, so a report can repeat after a change of leader but is not lost.
 */
export class EndingTracker implements Runnable {
  readonly name = "ending tracker";
  readonly #options: EndingTrackerOptions;
  readonly #timer: StateTimer;
  readonly #matches: RecentMatches;
  readonly #listeners: ((ended: EndedServer) => void)[] = [];
  readonly #firstListeners: ((end: ServerEnd) => void)[] = [];
  /** The followed servers, by UID. */
  readonly #servers = new Map<string | undefined, TrackedServer>();

  constructor(options: EndingTrackerOptions) {
    this.#options = options;
    this.#timer = new StateTimer(options.clock);
    this.#matches = new RecentMatches(options.clock);
  }

  onEnding(listener: (ended: EndedServer) => void): void {
    this.#listeners.push(listener);
  }

  /** Unlike `onEnding`, this reports an end at once, and includes matches that return to Ready. It omits ends from before startup. */
  onFirstSeen(listener: (end: ServerEnd) => void): void {
    this.#firstListeners.push(listener);
  }

  /** What is known so far of a server that has ended and is not reported yet. */
  pending(uid: string | undefined): EndedServer | undefined {
    const stopping = this.#servers.get(uid)?.stopping;
    return stopping && reportOf(stopping, this.#podOf(stopping.server));
  }

  async run(signal: AbortSignal): Promise<void> {
    const { gameServers, pods } = this.#options.informers;
    let isNew = false;
    const removers = [
      gameServers.addHandler({
        add: (server) => this.#added(server, isNew && gameServers.synced),
        update: (server, old) => this.#changed(server, old),
        delete: (server) => this.#deleted(server),
      }),
      pods.addHandler({
        add: (pod) => this.#podChanged(pod),
        update: (pod, old) => {
          this.#keepVersion(pod, old);
          this.#podChanged(pod);
        },
        delete: (pod, resourceVersion) => this.#podDeleted(pod, resourceVersion),
      }),
    ];
    isNew = true;
    await aborted(signal);
    for (const remove of removers) remove();
    // The next leader reports those of these servers that still exist.
    for (const { stopping } of this.#servers.values()) stopping?.cancelTimeout();
  }

  #added(server: GameServer, isNew: boolean): void {
    this.#matches.observe(server);
    const { uid } = server.metadata;
    if (hasEnded(server)) this.#end(undefined, server, undefined);
    else this.#servers.set(uid, { ...this.#servers.get(uid), living: { timing: this.#timer.start(server, isNew) } });
  }

  #changed(server: GameServer, old: GameServer): void {
    this.#matches.observe(server);
    const living = this.#servers.get(server.metadata.uid)?.living;
    if (!living) return;
    if (hasEnded(server)) this.#end(old, server, living);
    else if (runOf(server) > runOf(old) && !isTestServer(server)) this.#endRun(old, server, living);
    else {
      this.#timer.changed(living.timing, old, server);
      if (old.status?.state === "Allocated" && server.status?.state !== "Allocated")
        this.#announce(old, server, () => ({ reason: returnReason(old) }));
    }
  }

  #announce(
    before: GameServer,
    after: GameServer,
    known: () => Pick<Ending, "reason" | "exitCode">,
    settled: Promise<void> = Promise.resolve(),
  ): void {
    const current = (): MatchEnd => {
      const { reason, exitCode } = known();
      return { before, after, reason, exitCode };
    };
    for (const listener of this.#firstListeners) listener({ before, after, current, settled });
  }

  #endRun(last: GameServer, next: GameServer, living: Living): void {
    const ended = resetAsShutdown(last, next);
    // A game may call Shutdown because its Pod is being deleted, before the SDK server knows that. No run follows then.
    if (this.#wasPodStopping(next, living)) {
      this.#end(last, ended, living);
      return;
    }
    const reason = storedEndReason(ended) ?? returnReason(last);
    const ending = describeEnding({ ...this.#momentOf(last, ended, living), reason, pod: undefined });
    living.timing = this.#timer.start(next, true);
    living.lastLabels = ending.labels;
    this.#options.log.info({ gsKey: objectKey(last), ending }, "GameServer run ended");
    this.#announce(last, ended, () => ending);
    for (const listener of this.#listeners)
      listener({ namespace: last.metadata.namespace ?? "", ending, output: undefined, isReused: true });
  }

  #wasPodStopping(server: GameServer, living: Living): boolean {
    const { podVersions = [], lostPod } = living;
    // After a gap in the watch, the next run may be well under way.
    if (!isBeforeReadyCall(server) || outlasted(living, server)) return false;
    return [...podVersions, this.#podOf(server) ?? lostPod].some(
      (pod) => pod?.metadata.deletionTimestamp && !(this.#options.isBystander && isNewerVersion(pod, server)),
    );
  }

  #momentOf(before: GameServer | undefined, server: GameServer, living: Living | undefined): Moment {
    const { informers, clock } = this.#options;
    const { namespace, labels } = server.metadata;
    return {
      before,
      server,
      set: informers.gameServerSets.lister.get(`${namespace}/${labels?.[GAMESERVERSET_LABEL]}`),
      fleet: informers.fleets.lister.get(`${namespace}/${labels?.[FLEET_LABEL]}`),
      stateSeconds: before && living && this.#timer.stop(living.timing, before),
      runLabels: endedBetweenRuns(server) ? living?.lastLabels : undefined,
      now: clock.now(),
    };
  }

  #deleted(server: GameServer): void {
    this.#matches.observe(server, true);
    const { uid } = server.metadata;
    const living = this.#servers.get(uid)?.living;
    if (living) this.#end(server, server, living);
    // The Pod's last status comes through another watch, and may still be on its way.
    if (!this.#podOf(server)) this.#report(uid, undefined);
  }

  #end(before: GameServer | undefined, server: GameServer, living: Living | undefined): void {
    const { informers, isBystander } = this.#options;
    const { uid } = server.metadata;
    const cachedPod = this.#podOf(server);
    const pod = cachedPod ?? living?.lostPod;
    const node = informers.nodes.synced ? informers.nodes.lister.get(server.status?.nodeName ?? "") : "unknown";
    const moment = this.#momentOf(before, server, living);
    // A deletion that followed the ending did not cause it.
    const wasDeletedLater = outlasted(living, server);
    const decide = (seen: Pod | undefined): EndingVerdict => {
      if (wasDeletedLater) return verdictOf(moment, { node, pod: undisturbed(seen) });
      const isLater = isBystander && seen && isNewerVersion(seen, server);
      return verdictOf(moment, { node, pod: isLater ? withDeletion(seen, undefined) : seen });
    };
    const versions = pod && isBystander ? [...(living?.podVersions ?? []), pod] : [];
    const verdict = decide(versions.findLast((each) => !isNewerVersion(each, server)) ?? pod);
    // The liveness probe stops a frozen game, even if nothing deletes its Pod.
    const isFrozen = verdict.ending.reason === "HealthTimeout";
    const cancelTimeout = this.#reportAfter(isFrozen ? stopWaitMs(server) : EXIT_WAIT_MS, server);
    const { promise, resolve } = Promise.withResolvers<void>();
    let final: Ending | undefined;
    const settle = (ending: Ending): void => {
      final = ending;
      resolve();
    };
    const stopping = {
      ...verdict,
      before,
      server,
      decide,
      wasDeletedLater,
      isTerminating: false,
      cancelTimeout,
      settle,
    };
    this.#servers.set(uid, { stopping });
    if (before) this.#announce(before, server, () => final ?? reportOf(stopping, this.#podOf(server)).ending, promise);
    // A lost node reports no exit.
    if (cachedPod && verdict.ending.reason !== "NodeLost") this.#podChanged(cachedPod);
    else if (informers.pods.synced) this.#report(uid, pod);
  }

  #reportAfter(ms: number, server: GameServer): () => void {
    return this.#options.clock.after(ms, () => this.#report(server.metadata.uid, this.#podOf(server)));
  }

  /** The Pod watch may be ahead, and then the cache no longer has the version from when the server ended. */
  #keepVersion(pod: Pod, old: Pod): void {
    const living = this.#servers.get(controllerOf(pod)?.uid)?.living;
    if (living && pod.metadata.deletionTimestamp && !old.metadata.deletionTimestamp)
      living.keptUntil = this.#options.informers.pods.isStale ? old : pod;
    if (!this.#options.isBystander) return;
    const hasExit = pod.status?.containerStatuses?.some(({ state }) => state?.terminated);
    if (!living || !(pod.metadata.deletionTimestamp || hasExit)) return;
    living.podVersions = [...(living.podVersions ?? [old]), pod].slice(-MAX_POD_VERSIONS);
  }

  #podChanged(pod: Pod): void {
    const uid = controllerOf(pod)?.uid;
    const stopping = this.#servers.get(uid)?.stopping;
    if (!stopping) return;
    if (this.#isLateEvidence(stopping, pod)) Object.assign(stopping, stopping.decide(pod));
    stopping.exit ??= gameExit(stopping.server, pod);
    if (!stopping.isTerminating && pod.metadata.deletionTimestamp) {
      stopping.isTerminating = true;
      stopping.deletedAt = deletionStart(pod);
      stopping.cancelTimeout();
      stopping.cancelTimeout = this.#reportAfter(stopWaitMs(stopping.server), stopping.server);
    }
    // The Pod's final status can still revise other reasons.
    const isSettled = stopping.exit && END_REASONS[stopping.ending.reason].group === "Failed";
    if (isSettled || pod.status?.phase === "Failed" || pod.status?.phase === "Succeeded") this.#report(uid, pod);
  }

  #podDeleted(pod: Pod, resourceVersion = pod.metadata.resourceVersion): void {
    const uid = controllerOf(pod)?.uid;
    const lost = withDeletion(pod, pod.metadata.deletionTimestamp ?? timeText(this.#options.clock.now()));
    const { living, stopping } = this.#servers.get(uid) ?? {};
    if (stopping && this.#isLateEvidence(stopping, pod)) Object.assign(stopping, stopping.decide(lost));
    this.#report(uid, pod);
    if (!living) return;
    living.lostPod = lost;
    if (!pod.metadata.deletionTimestamp) living.keptUntil = { ...pod, metadata: { ...pod.metadata, resourceVersion } };
  }

  #isLateEvidence({ server, hasPod }: Stopping, pod: Pod): boolean {
    return !!this.#options.isBystander && (!hasPod || !isNewerVersion(pod, server));
  }

  #report(uid: string | undefined, pod: Pod | undefined): void {
    const { living, stopping } = this.#servers.get(uid) ?? {};
    if (!stopping) return;
    if (living) this.#servers.set(uid, { living });
    else this.#servers.delete(uid);
    stopping.cancelTimeout();
    const report = reportOf(stopping, pod);
    stopping.settle(report.ending);
    const recentMatches = isFailedMatch(report.ending) && this.#matches.failed(stopping.server);
    const ended = recentMatches ? { ...report, ending: { ...report.ending, recentMatches } } : report;
    const traceId = ended.ending.inMatch ? timesOf(stopping.before ?? stopping.server)?.traceId : undefined;
    this.#options.log.info({ gsKey: objectKey(stopping.server), ending: ended.ending, traceId }, "GameServer ended");
    for (const listener of this.#listeners) listener(ended);
  }

  #podOf(server: GameServer): Pod | undefined {
    const pod = this.#options.informers.pods.lister.get(objectKey(server));
    return pod && isControlledBy(pod, server) ? pod : undefined;
  }
}

const stopWaitMs = (server: GameServer): number => EXIT_WAIT_MS + Math.min(gracePeriodMs(server), MAX_GRACE_MS);

const withDeletion = (pod: Pod, deletionTimestamp: string | undefined): Pod => ({
  ...pod,
  metadata: { ...pod.metadata, deletionTimestamp },
});

/** Whether the Pod's deletion began after this version of its server. The watch of servers pauses after an etcd restore, so it can be far behind. */
const outlasted = (living: Living | undefined, server: GameServer): boolean =>
  living?.keptUntil !== undefined && isNewerVersion(living.keptUntil, server);

/** The Pod without its deletion, and without the condition that gives the reason for it. */
function undisturbed(pod: Pod | undefined): Pod | undefined {
  const conditions = pod?.status?.conditions?.filter(({ type }) => type !== "DisruptionTarget");
  return pod && { ...withDeletion(pod, undefined), status: { ...pod.status, conditions } };
}

function verdictOf(moment: Moment, around: Surroundings): EndingVerdict {
  const { before, server } = moment;
  const { pod } = around;
  const reason = classifyEnding(before, server, around);
  const hasCrashed = reason === "Crashed" || reason === "OutOfMemory" || reason === "ExitCodeLost";
  return {
    ending: describeEnding({ ...moment, reason, pod }),
    exit: gameExit(server, pod) ?? (hasCrashed ? previousExit(server, pod) : undefined),
    isOrderly: endedBetweenRuns(server) || isOrderlyStop(reason, before ?? server, server),
    hasPod: pod !== undefined,
  };
}

/** Adds what the Pod's latest status shows. */
function reportOf(stopping: Stopping, pod: Pod | undefined): EndedServer {
  const { before, server, isOrderly } = stopping;
  const exit = stopping.exit ?? gameExit(server, pod);
  const reason = reviseReason(stopping.ending.reason, server, stopping.wasDeletedLater ? undisturbed(pod) : pod);
  const revised = reason !== stopping.ending.reason && { reason, message: endingMessage(server, pod) };
  const stopFailure = isOrderly && isOrderlyStop(reason, server) && exit && failedStop(exit);
  const gracePeriodEnded =
    stopFailure === "Killed" ? outlastedGracePeriod(server, stopping.deletedAt, exit) : undefined;
  const stop = stopFailure && { stopFailure, ...(gracePeriodEnded !== undefined && { gracePeriodEnded }) };
  const ending = { ...stopping.ending, ...revised, ...describeExit(exit), ...stop };
  return {
    namespace: server.metadata.namespace ?? "",
    ending: { ...ending, ...recordedEnd(before, server, ending) },
    output: outputOf(server, exit),
  };
}
