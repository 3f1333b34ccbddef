/**
 * Manages one pod on this node, from its first event until it is fully removed.
 *
 *     API object, container exits, probes and timers ──▶ poke ──▶ decidePod ──▶ PodContainers: start, stop, kill
 *                                                             └──▶ podStatus ──▶ PodPublisher
 *
 * Level-triggered: every poke decides from the full current state, so the type and number of events do not matter.
 */

import { DEFAULT_GRACE_SECONDS, type Pod, type PodStatus } from "#api/core/pod.ts";
import { type Clock, wallTimeOf } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Semaphore } from "#runtime/semaphore.ts";
import type { RunningProcess } from "../container-runtime.ts";
import { recordOf, recoverViews } from "../state/recover-pod.ts";
import type { PodRecord, PodStore } from "../state/state-folder.ts";
import { decidePod, isComplete, type PodAction, type PodMode, type PodSnapshot } from "./decide-pod.ts";
import type { ContainerView } from "./decide-restart.ts";
import { PodContainers, type PodContainersOptions, type ReachableContainer } from "./pod-containers.ts";
import { PodPublisher, type PodWriter } from "./pod-publisher.ts";
import { podStatus } from "./pod-status.ts";

export interface PodWorkerOptions extends Omit<PodContainersOptions, "pod" | "changed" | "save"> {
  readonly writer: PodWriter;
  readonly turns: Semaphore;
  readonly store: PodStore;
  readonly clock: Clock;
  readonly log: Logger;
}

const RECOVERY_RETRY_MS = 5_000;

export class PodWorker {
  readonly #options: PodWorkerOptions;
  readonly #publisher: PodPublisher;
  readonly #containers: PodContainers;
  readonly #gone: () => void;
  #mode: PodMode = "run";
  #isCutShort = false;
  /** A monotonic time. The record has it by the wall clock, for the next agent. */
  #stoppingSince: number | undefined;
  /** A node shutdown stopped the containers, under this agent or the previous one. */
  #nodeStopped = false;
  #isRecovered = false;
  readonly #recovered = Promise.withResolvers<void>();
  #poked = false;
  #closed = false;
  #cancelWake = () => {};
  #saves: Promise<void> = Promise.resolve();
  #nextSave: Promise<void> | undefined;
  readonly #stopped = Promise.withResolvers<void>();

  /** `gone` is called once the pod's processes, files and API object are all removed. */
  constructor(pod: Pod, options: PodWorkerOptions, gone: () => void) {
    this.#options = options;
    this.#gone = gone;
    const changed = () => this.poke();
    this.#publisher = new PodPublisher(pod, { ...options, changed });
    this.#containers = new PodContainers({ ...options, changed, pod: () => this.pod, save: () => this.#save() });
    void this.#recover();
  }

  get pod(): Pod {
    return this.#publisher.pod;
  }

  /** The current container states, by name. */
  get views(): ReadonlyMap<string, ContainerView> {
    return this.#containers.views;
  }

  /** Resolves once the pod's state is recovered from the previous agent. */
  get recovered(): Promise<void> {
    return this.#recovered.promise;
  }

  isHandler(container: string): boolean {
    return this.#containers.handlerNames.has(container);
  }

  /** The PID of the container's main process. */
  pidOf(container: string): number | undefined {
    return this.#containers.pidOf(container);
  }

  processOf(container: string): RunningProcess | undefined {
    return this.#containers.processOf(container);
  }

  killForMemory(container: string, isStored: boolean): void {
    this.#containers.killForMemory(container, isStored);
    this.poke();
  }

  reach(container: string): ReachableContainer | undefined {
    return this.#containers.reach(container);
  }

  takenPortsOf(container: string): readonly string[] {
    return this.#containers.takenPortsOf(container);
  }

  /** Receives the pod's latest version from the API, or `undefined` if it was removed. */
  observe(pod: Pod | undefined): void {
    if (pod) this.#publisher.observe(pod);
    else this.#publisher.forget();
    this.poke();
  }

  retryImages(): void {
    this.#containers.retryImages();
    this.poke();
  }

  /**
   * Stops all containers within the pod's grace period, and resolves once they exit. The
   * API is not updated: the record shows the next agent that a node shutdown stopped them.
   */
  async shutdown(): Promise<void> {
    if (this.#mode === "run" && this.#isRecovered && !isComplete(this.#snapshot())) this.#nodeStopped = true;
    if (this.#mode !== "vanished") this.#mode = "shutdown";
    this.poke();
    await this.#stopped.promise;
    await this.detach();
  }

  /** From now on, a container that is to stop is killed. */
  endGracePeriod(): void {
    this.#isCutShort = true;
    this.poke();
  }

  /** Stops managing the pod and leaves its processes running. Handlers stop with the agent. */
  async detach(): Promise<void> {
    this.#closed = true;
    this.#cancelWake();
    this.#publisher.close();
    await this.#containers.detach();
    await this.#saves;
  }

  /** Schedules a sync. Calls in the same turn are coalesced. */
  poke(): void {
    if (this.#poked || this.#closed) return;
    this.#poked = true;
    queueMicrotask(() => {
      this.#poked = false;
      if (!this.#closed && this.#isRecovered) this.#step();
    });
  }

  async #recover(): Promise<void> {
    const { store, clock, log } = this.#options;
    try {
      const recovered = await recoverViews(this.pod, store, (name) => this.#containers.runtimeOf(name), clock.now());
      if (recovered.stoppingSince !== undefined)
        this.#stoppingSince = clock.monotonic() - Math.max(0, clock.now() - recovered.stoppingSince);
      this.#nodeStopped = recovered.nodeStopped;
      this.#containers.adopt(recovered);
      this.#isRecovered = true;
      this.#recovered.resolve();
      this.poke();
    } catch (error) {
      log.error({ pod: this.#key, error }, "Failed to restore pod state; retrying");
      clock.after(RECOVERY_RETRY_MS, () => void this.#recover());
    }
  }

  get #key(): string {
    return `${this.pod.metadata.namespace}/${this.pod.metadata.name}`;
  }

  #step(): void {
    this.#mode = this.#nextMode();
    if (this.#mode !== "run") this.#containers.cancelStarts();
    const snapshot = this.#snapshot();
    const { actions, wakeAt } = decidePod(snapshot);
    for (const action of actions) this.#act(action);
    this.#cancelWake();
    if (wakeAt !== undefined)
      this.#cancelWake = this.#options.clock.after(Math.max(1, wakeAt - snapshot.now), () => this.poke());
    this.#publish();
  }

  #nextMode(): PodMode {
    if (this.#mode === "shutdown") return "shutdown";
    if (this.#publisher.forgotten) return "vanished";
    return this.pod.metadata.deletionTimestamp === undefined ? this.#mode : "delete";
  }

  #snapshot(): PodSnapshot {
    const { metadata, spec } = this.pod;
    const seconds = metadata.deletionGracePeriodSeconds ?? spec.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS;
    return {
      pod: this.pod,
      mode: this.#mode,
      graceMs: this.#mode === "vanished" || this.#isCutShort ? 0 : seconds * 1000,
      isCutShort: this.#isCutShort,
      stoppingSince: this.#stoppingSince,
      nodeStopped: this.#nodeStopped,
      containers: this.#containers.views,
      handlers: this.#containers.handlerNames,
      now: this.#options.clock.now(),
      monotonic: this.#options.clock.monotonic(),
    };
  }

  #act(action: PodAction): void {
    if (action.type === "start") {
      this.#nodeStopped = false;
      this.#containers.start(action.container);
    } else if (action.type === "finish") this.#finish();
    else {
      this.#noteStopping();
      if (action.type === "stop") this.#containers.stop(action.container, action.graceMs);
      else this.#containers.kill(action.container);
    }
  }

  /** Records when the grace period began, so that the next agent does not restart it. */
  #noteStopping(): void {
    if (this.#mode === "run" || this.#stoppingSince !== undefined) return;
    this.#stoppingSince = this.#options.clock.monotonic();
    void this.#save();
  }

  #finish(): void {
    this.#containers.endCommands();
    this.#stopped.resolve();
    if (this.#mode === "delete") {
      // Only the final status shows how the game stopped. The deletion follows once it is stored.
      if (this.views.values().some(({ state }) => state.kind === "ended"))
        this.#publisher.publish(() => this.#status(), false);
      this.#publisher.finish();
    }
    if (this.#mode !== "vanished") return;
    this.#closed = true;
    this.#cancelWake();
    void this.#saves
      .then(() => this.#options.store.remove(this.pod.metadata.uid ?? ""))
      .catch((error: unknown) =>
        this.#options.log.warn({ pod: this.#key, error }, "Failed to remove files of a deleted pod"),
      )
      .then(this.#gone);
  }

  /** Skips the status update if the pod is about to be deleted. */
  #publish(): void {
    if (this.#mode === "vanished" || this.#mode === "shutdown") return;
    if (this.#mode === "delete" && !this.#containers.hasLiveProcess && !this.#publisher.finished) return;
    this.#publisher.publish(() => this.#status(), this.#containers.isStarting);
  }

  #status(): PodStatus {
    return podStatus(this.#snapshot(), this.#options.addresses);
  }

  /** The next agent continues a deletion's grace period, but not a node shutdown's. */
  #stopping(): Pick<PodRecord, "stoppingSince" | "nodeStopped"> {
    if (this.#nodeStopped) return { nodeStopped: true };
    if (this.#stoppingSince === undefined) return {};
    return { stoppingSince: wallTimeOf(this.#stoppingSince, this.#options.clock) };
  }

  /**
   * Writes are serialized. Each saves the state at the time it starts, so calls made before then share it. A failure is
   * logged and passed to the callers.
   */
  #save(): Promise<void> {
    this.#nextSave ??= this.#saves.then(() => {
      this.#nextSave = undefined;
      return this.#options.store.save(recordOf(this.pod, this.#containers.views, this.#stopping()));
    });
    this.#saves = this.#nextSave.catch((error: unknown) => {
      this.#options.log.error({ pod: this.#key, error }, "Failed to save pod state");
    });
    return this.#nextSave;
  }
}
