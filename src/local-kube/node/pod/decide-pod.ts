/**
 * Decides a pod's next actions as a pure function of the pod, its container states and the time.
 *
 * Handler containers start first, then init containers in order (those with restartPolicy `Always` are sidecars and
 * keep running), then all others together. They stop in reverse order, so that the SDK stays available during the grace
 * period.
 */
import type { Container, Pod } from "#api/core/pod.ts";
import { type ContainerView, isFinal, isSidecar, restartAt } from "./decide-restart.ts";

/**
 * `run`: normal operation; `delete`: deletion was requested; `vanished`: removed from the API; `shutdown`: the node is
 * stopping.
 */
export type PodMode = "run" | "delete" | "vanished" | "shutdown";

export interface PodSnapshot {
  readonly pod: Pod;
  readonly mode: PodMode;
  /** The termination grace period. */
  readonly graceMs: number;
  /** The user has ended the grace period, for sidecars too. */
  readonly isCutShort?: boolean;
  /** The monotonic time at which `mode` first caused a container to be stopped. */
  readonly stoppingSince?: number;
  /** The terminated containers were stopped by a node shutdown. */
  readonly nodeStopped?: boolean;
  readonly containers: ReadonlyMap<string, ContainerView>;
  /** Names of containers that run in the agent itself. */
  readonly handlers: ReadonlySet<string>;
  readonly now: number;
  /** Grace periods follow this time, so that a step of the wall clock cannot cut a save short. */
  readonly monotonic: number;
}

export type PodAction =
  | { readonly type: "start"; readonly container: string }
  | { readonly type: "stop"; readonly container: string; readonly graceMs: number }
  | { readonly type: "kill"; readonly container: string }
  /** All containers have terminated and none will restart. */
  | { readonly type: "finish" };

export interface PodDecision {
  readonly actions: readonly PodAction[];
  /** When to decide again even if no event arrives. */
  readonly wakeAt?: number;
}

/** A sidecar's grace period if the other containers used up the pod's. */
const MIN_SIDECAR_GRACE_MS = 2_000;
const CLOCK_TICK_MS = 20;

export function decidePod(snapshot: PodSnapshot): PodDecision {
  const plan = new Plan(snapshot);
  if (snapshot.mode === "run") plan.run();
  else plan.end();
  return plan.decision();
}

/** All containers, init containers first. */
export function containersOf(pod: Pod): readonly Container[] {
  return [...(pod.spec.initContainers ?? []), ...pod.spec.containers];
}

/** True if the pod has succeeded or failed. Only sidecars may still be running. */
export function isComplete({ pod, containers }: Pick<PodSnapshot, "pod" | "containers">): boolean {
  const phase = pod.status?.phase;
  return phase === "Succeeded" || phase === "Failed" || hasFailedInit(pod, containers) || allFinal(pod, containers);
}

/** When `activeDeadlineSeconds` expires. */
function deadlineOf({ spec, status }: Pod): number | undefined {
  if (!spec.activeDeadlineSeconds || !status?.startTime) return undefined;
  return Date.parse(status.startTime) + Number(spec.activeDeadlineSeconds) * 1000;
}

/** The Pod was still active at its deadline. */
export function isPastDeadline({ pod, containers, now }: PodSnapshot): boolean {
  const deadline = deadlineOf(pod);
  if (deadline === undefined || now < deadline) return false;
  // Exit times come from file timestamps, which can lag the clock by a tick.
  const inTime = new Map(
    [...containers].filter(
      ([, { state }]) => state.kind === "ended" && state.end.finishedAt < deadline - CLOCK_TICK_MS,
    ),
  );
  return !isComplete({ pod, containers: inTime });
}

export function hasFailedInit(pod: Pod, containers: ReadonlyMap<string, ContainerView>): boolean {
  return (pod.spec.initContainers ?? []).some(({ name }) => {
    const view = containers.get(name);
    return view?.state.kind === "ended" && view.state.end.exitCode !== 0 && isFinal(view, pod, name);
  });
}

function allFinal(pod: Pod, containers: ReadonlyMap<string, ContainerView>): boolean {
  return pod.spec.containers.every(({ name }) => isFinal(containers.get(name), pod, name));
}

type PodContainerViews = Omit<PodSnapshot, "mode" | "graceMs" | "now" | "monotonic">;

/** True once initialization is complete. Init containers are not checked after that. */
export function isInitialized(snapshot: PodContainerViews): boolean {
  const { pod, containers } = snapshot;
  const didItsPart = ({ name }: Container): boolean => {
    const view = containers.get(name);
    return isSidecar(pod, name) ? isStarted(view) : hasSucceeded(view);
  };
  return hasBegun(snapshot) || (pod.spec.initContainers ?? []).every(didItsPart);
}

/** True if any process container has been started. */
const hasBegun = ({ pod, containers, handlers }: PodContainerViews): boolean =>
  pod.spec.containers.some(({ name }) => !handlers.has(name) && hasStarted(containers.get(name)));

export const isLive = (view: ContainerView | undefined): boolean =>
  view?.state.kind === "running" || view?.state.kind === "starting";
const isStarted = (view: ContainerView | undefined): boolean => view?.state.kind === "running" && view.state.started;
const hasStarted = (view: ContainerView | undefined): boolean =>
  view !== undefined && (view.state.kind !== "waiting" || view.last !== undefined);
const hasSucceeded = (view: ContainerView | undefined): boolean =>
  view?.state.kind === "ended" && view.state.end.exitCode === 0;

class Plan {
  readonly #snapshot: PodSnapshot;
  readonly #actions: PodAction[] = [];
  #wakeAt: number | undefined;

  constructor(snapshot: PodSnapshot) {
    this.#snapshot = snapshot;
  }

  decision(): PodDecision {
    return { actions: this.#actions, ...(this.#wakeAt !== undefined && { wakeAt: this.#wakeAt }) };
  }

  run(): void {
    const { pod, containers, handlers } = this.#snapshot;
    if (isComplete(this.#snapshot) || isPastDeadline(this.#snapshot)) return void this.#endInOrder();
    const deadline = deadlineOf(pod);
    if (deadline !== undefined) this.#wake(deadline);
    const own = containersOf(pod).filter(({ name }) => handlers.has(name));
    for (const { name } of own) this.#keepRunning(name);
    // Wait for the handlers: a process receives their settings, such as ports, only at startup.
    if (!hasBegun(this.#snapshot) && !own.every(({ name }) => isStarted(containers.get(name)))) return;
    if (!this.#initialize()) return;
    for (const { name } of pod.spec.containers) if (!handlers.has(name)) this.#keepRunning(name);
  }

  /** Advances the init containers by one step. Returns true when initialization is complete. */
  #initialize(): boolean {
    const { pod, containers, handlers } = this.#snapshot;
    const initialized = isInitialized(this.#snapshot);
    for (const { name } of pod.spec.initContainers ?? []) {
      if (handlers.has(name)) continue;
      const view = containers.get(name);
      const sidecar = isSidecar(pod, name);
      if (sidecar || !initialized) this.#keepRunning(name);
      if (!initialized && !(sidecar ? isStarted(view) : hasSucceeded(view))) return false;
    }
    return true;
  }

  #keepRunning(name: string): void {
    const view = this.#snapshot.containers.get(name);
    if (!view) return;
    const { state } = view;
    if (state.kind === "waiting") this.#startAt(name, state.retryAt);
    else if (state.kind === "running" && (state.failed || state.stopping)) this.#stop(name, this.#snapshot.graceMs);
    else if (state.kind === "ended" && !isFinal(view, this.#snapshot.pod, name)) this.#startAt(name, restartAt(view));
  }

  end(): void {
    if (this.#endInOrder()) this.#actions.push({ type: "finish" });
  }

  /** Stops the first group, in termination order, that is still running. Returns true if none is. */
  #endInOrder(): boolean {
    const { containers } = this.#snapshot;
    for (const [index, group] of this.#endOrder().entries()) {
      const live = group.filter((name) => isLive(containers.get(name)));
      if (live.length === 0) continue;
      for (const name of live) {
        const longest = index === 0 ? this.#snapshot.graceMs : this.#longestSidecarGrace();
        this.#stop(name, Math.min(longest, this.#graceLeft(index > 0)), longest);
      }
      return false;
    }
    return true;
  }

  #endOrder(): readonly (readonly string[])[] {
    const { pod, handlers } = this.#snapshot;
    const names = containersOf(pod).map(({ name }) => name);
    const late = (name: string) => handlers.has(name) || isSidecar(pod, name);
    const sidecars = names.filter((name) => isSidecar(pod, name) && !handlers.has(name)).reverse();
    return [
      names.filter((name) => !late(name)),
      ...sidecars.map((name) => [name]),
      names.filter((name) => handlers.has(name)),
    ];
  }

  /** The whole pod shares one grace period, so a sidecar gets the remainder. */
  #graceLeft(sidecar: boolean): number {
    const { graceMs, stoppingSince, monotonic } = this.#snapshot;
    return Math.max(sidecar ? MIN_SIDECAR_GRACE_MS : 0, (stoppingSince ?? monotonic) + graceMs - monotonic);
  }

  #longestSidecarGrace(): number {
    const { mode, graceMs, isCutShort } = this.#snapshot;
    return mode === "vanished" || isCutShort ? 0 : Math.max(MIN_SIDECAR_GRACE_MS, graceMs);
  }

  #stop(name: string, graceMs: number, longestMs = graceMs): void {
    const state = this.#snapshot.containers.get(name)?.state;
    if (state?.kind !== "running") return;
    const { stopping } = state;
    if (stopping?.killed) return;
    if (!stopping && graceMs > 0) {
      this.#actions.push({ type: "stop", container: name, graceMs });
      this.#wake(this.#snapshot.now + graceMs);
      return;
    }
    // A second request to delete may shorten the grace period, never lengthen it.
    const leftMs = stopping ? stopping.since + Math.min(stopping.graceMs, longestMs) - this.#snapshot.monotonic : 0;
    if (leftMs <= 0) this.#actions.push({ type: "kill", container: name });
    else this.#wake(this.#snapshot.now + leftMs);
  }

  #startAt(name: string, at: number): void {
    const { containers, handlers } = this.#snapshot;
    // After an agent restart, the handlers are starting while other containers already have a history.
    const isPending = (handler: string) =>
      !["running", "ended"].includes(containers.get(handler)?.state.kind ?? "ended");
    if (!handlers.has(name) && handlers.values().some(isPending)) return;
    if (this.#snapshot.now >= at) this.#actions.push({ type: "start", container: name });
    else this.#wake(at);
  }

  #wake(at: number): void {
    this.#wakeAt = Math.min(this.#wakeAt ?? at, at);
  }
}
