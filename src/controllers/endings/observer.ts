import { FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { failedStop } from "#api/core/container-exit.ts";
import type { Pod } from "#api/core/pod.ts";
import { END_REASONS } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { controllerOf, isControlledBy, objectKey } from "#api/meta/object.ts";
import { timeText } from "#api/meta/time.ts";
import { classifyEnding, hasEnded, isOrderlyStop, reviseReason } from "#rules/endings/classify.ts";
import { type GameExit, gameExit, previousExit } from "#rules/endings/game-exit.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import type { ControllerInformers } from "../informers.ts";
import { describeEnding, describeExit, endingMessage, outputOf } from "./describe-ending.ts";
import { StateTimer, type Timing } from "./state-timer.ts";

/** How long a report waits for the game's exit. It exceeds a Pod's default grace period of 30 s. */
const EXIT_WAIT_MS = 45_000;
/** Limits how long a Pod's own grace period extends that wait. */
const MAX_GRACE_SECONDS = 86_400;

export interface EndedServer {
  readonly namespace: string;
  readonly ending: Ending;
  /** Kept apart from `ending`, because it may hold secrets. */
  readonly output: string | undefined;
}

export interface EndingObserverOptions {
  readonly informers: ControllerInformers;
  readonly clock: Clock;
  readonly log: Logger;
}

/** An ended server whose game may still be running. */
interface Stopping {
  readonly server: GameServer;
  readonly ending: Ending;
  exit: GameExit | undefined;
  /** See `isOrderlyStop`. */
  readonly isOrderly: boolean;
  /** Whether the Pod's deletion, which starts its grace period, has been seen. */
  isTerminating: boolean;
  cancelTimeout: () => void;
}

/**
 * Logs each server that ends and passes it to the listeners, once, from the caches and without requests. The reason is
 * decided when the server ends, because the cleanup that follows destroys the evidence. A server that had already ended
 * at startup is reported too, so a report can repeat after a change of leader but is not lost.
 */
export class EndingObserver implements Runnable {
  readonly name = "ending observer";
  readonly #options: EndingObserverOptions;
  readonly #timer: StateTimer;
  readonly #listeners: ((ended: EndedServer) => void)[] = [];
  /** The maps are keyed by the server's UID. */
  readonly #timings = new Map<string | undefined, Timing | "ended">();
  readonly #stopping = new Map<string | undefined, Stopping>();
  /** The last version of each Pod that disappeared before its server ended. */
  readonly #lostPods = new Map<string | undefined, Pod>();

  constructor(options: EndingObserverOptions) {
    this.#options = options;
    this.#timer = new StateTimer(options.clock);
  }

  onEnding(listener: (ended: EndedServer) => void): void {
    this.#listeners.push(listener);
  }

  /** All caches must have synced. */
  async run(signal: AbortSignal): Promise<void> {
    const { gameServers, pods } = this.#options.informers;
    let isNew = false;
    const removers = [
      gameServers.addHandler({
        add: (server) => this.#added(server, isNew),
        update: (server, old) => this.#changed(server, old),
        delete: (server) => this.#deleted(server),
      }),
      pods.addHandler({ update: (pod) => this.#podChanged(pod), delete: (pod) => this.#podDeleted(pod) }),
    ];
    isNew = true;
    await aborted(signal);
    for (const remove of removers) remove();
    // The next leader reports those of these servers that still exist.
    for (const { cancelTimeout } of this.#stopping.values()) cancelTimeout();
  }

  #added(server: GameServer, isNew: boolean): void {
    if (hasEnded(server)) this.#end(undefined, server, undefined);
    else this.#timings.set(server.metadata.uid, this.#timer.start(server, isNew));
  }

  #changed(server: GameServer, old: GameServer): void {
    const timing = this.#timings.get(server.metadata.uid);
    if (!timing || timing === "ended") return;
    if (hasEnded(server)) this.#end(old, server, timing);
    else this.#timer.changed(timing, old, server);
  }

  #deleted(server: GameServer): void {
    const { uid } = server.metadata;
    const timing = this.#timings.get(uid);
    if (timing && timing !== "ended") this.#end(server, server, timing);
    // The Pod's last status comes through another watch, and may still be on its way.
    if (!this.#podOf(server)) this.#report(uid, undefined);
    this.#timings.delete(uid);
  }

  #end(before: GameServer | undefined, server: GameServer, timing: Timing | undefined): void {
    const { informers, clock } = this.#options;
    const { uid, namespace, labels } = server.metadata;
    const cachedPod = this.#podOf(server);
    const pod = cachedPod ?? this.#lostPods.get(uid);
    this.#lostPods.delete(uid);
    this.#timings.set(uid, "ended");
    const node = informers.nodes.lister.get(server.status?.nodeName ?? "");
    const reason = classifyEnding(before, server, { pod, node });
    const ending = describeEnding({
      reason,
      before,
      server,
      pod,
      set: informers.gameServerSets.lister.get(`${namespace}/${labels?.[GAMESERVERSET_LABEL]}`),
      fleet: informers.fleets.lister.get(`${namespace}/${labels?.[FLEET_LABEL]}`),
      stateSeconds: before && timing && this.#timer.stop(timing, before),
      now: clock.now(),
    });
    const hasCrashed = reason === "Crashed" || reason === "OutOfMemory";
    this.#stopping.set(uid, {
      server,
      ending,
      exit: gameExit(server, pod) ?? (hasCrashed ? previousExit(server, pod) : undefined),
      isOrderly: isOrderlyStop(reason, before ?? server),
      isTerminating: false,
      cancelTimeout: this.#reportAfter(EXIT_WAIT_MS, server),
    });
    // A lost node reports no exit.
    if (cachedPod && reason !== "NodeLost") this.#podChanged(cachedPod);
    else this.#report(uid, pod);
  }

  #reportAfter(ms: number, server: GameServer): () => void {
    return this.#options.clock.after(ms, () => this.#report(server.metadata.uid, this.#podOf(server)));
  }

  #podChanged(pod: Pod): void {
    if (this.#stopping.size === 0) return;
    const uid = controllerOf(pod)?.uid;
    const stopping = this.#stopping.get(uid);
    if (!stopping) return;
    stopping.exit ??= gameExit(stopping.server, pod);
    if (stopping.isOrderly && !stopping.isTerminating && pod.metadata.deletionTimestamp) {
      const graceSeconds = Number(stopping.server.spec.template.spec?.terminationGracePeriodSeconds ?? 0);
      stopping.isTerminating = true;
      stopping.cancelTimeout();
      const waitMs = EXIT_WAIT_MS + Math.min(graceSeconds, MAX_GRACE_SECONDS) * 1000;
      stopping.cancelTimeout = this.#reportAfter(waitMs, stopping.server);
    }
    // The Pod's final status can still revise other reasons.
    const isSettled = stopping.exit && END_REASONS[stopping.ending.reason].outcome === "Failed";
    if (isSettled || pod.status?.phase === "Failed" || pod.status?.phase === "Succeeded") this.#report(uid, pod);
  }

  #podDeleted(pod: Pod): void {
    const uid = controllerOf(pod)?.uid;
    this.#report(uid, pod);
    if (typeof this.#timings.get(uid) !== "object") return;
    const deletionTimestamp = pod.metadata.deletionTimestamp ?? timeText(this.#options.clock.now());
    this.#lostPods.set(uid, { ...pod, metadata: { ...pod.metadata, deletionTimestamp } });
  }

  #report(uid: string | undefined, pod: Pod | undefined): void {
    const stopping = this.#stopping.get(uid);
    if (!stopping) return;
    this.#stopping.delete(uid);
    stopping.cancelTimeout();
    const { server, isOrderly } = stopping;
    const exit = stopping.exit ?? gameExit(server, pod);
    const reason = reviseReason(stopping.ending.reason, server, pod);
    const revised = reason !== stopping.ending.reason && { reason, message: endingMessage(server, pod) };
    const stopFailure = isOrderly && isOrderlyStop(reason, server) && exit && failedStop(exit);
    const ending = { ...stopping.ending, ...revised, ...describeExit(exit), ...(stopFailure && { stopFailure }) };
    const { namespace = "" } = server.metadata;
    this.#options.log.info({ gsKey: objectKey(server), ending }, "GameServer ended");
    const ended = { namespace, ending, output: outputOf(server, exit) };
    for (const listener of this.#listeners) listener(ended);
  }

  #podOf(server: GameServer): Pod | undefined {
    const pod = this.#options.informers.pods.lister.get(objectKey(server));
    return pod && isControlledBy(pod, server) ? pod : undefined;
  }
}
