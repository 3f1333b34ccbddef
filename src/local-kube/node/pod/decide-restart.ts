/** Container state, restart policy and restart back-off. */

import { restartsAfter } from "#api/core/container-exit.ts";
import type { Pod } from "#api/core/pod.ts";
import type { RunUsage } from "#api/core/usage.ts";

/** A completed run of a container. Times are milliseconds since the epoch. */
export interface Termination {
  readonly exitCode: number;
  readonly reason: string;
  readonly message?: string;
  readonly containerID?: string;
  readonly startedAt?: number;
  readonly finishedAt: number;
  readonly usage?: RunUsage;
}

export interface Stopping {
  /** A monotonic time. */
  readonly since: number;
  readonly graceMs: number;
  readonly killed: boolean;
}

export type ContainerState =
  /** Not started yet, or could not be created. `attempts` counts the failures. */
  | {
      readonly kind: "waiting";
      readonly reason: string;
      readonly message?: string;
      readonly attempts: number;
      readonly retryAt: number;
    }
  | { readonly kind: "starting"; readonly since: number }
  | {
      readonly kind: "running";
      readonly containerID: string;
      readonly startedAt: number;
      /** The container's startup probe succeeded, or it has none. */
      readonly started: boolean;
      readonly ready: boolean;
      /** The container's liveness or startup probe reached the failure threshold. */
      readonly failed: boolean;
      readonly stopping?: Stopping;
    }
  | { readonly kind: "ended"; readonly end: Termination };

export const NOT_STARTED: ContainerState = { kind: "waiting", reason: "ContainerCreating", attempts: 0, retryAt: 0 };

export interface ContainerView {
  readonly state: ContainerState;
  /** The number of previous runs, which is also the index of the current run. */
  readonly restartCount: number;
  /** How the previous run terminated. */
  readonly last?: Termination;
  /** The delay before the next restart, unless the current run lasts long enough to reset it. */
  readonly backoffMs?: number;
  /** The start time of a run to resume from a previous agent, in milliseconds since the epoch. */
  readonly resumesFrom?: number;
}

const FIRST_BACKOFF_MS = 10_000;
const MAX_BACKOFF_MS = 300_000;
const BACKOFF_RESET_MS = 600_000;

/** True for a native sidecar: an init container that keeps running. */
export function isSidecar(pod: Pod, name: string): boolean {
  return pod.spec.initContainers?.find((container) => container.name === name)?.restartPolicy === "Always";
}

/** The monotonic time at which a container that is being stopped will be killed. */
export const killTimeOf = (state: ContainerState): number | undefined =>
  state.kind === "running" && state.stopping ? state.stopping.since + state.stopping.graceMs : undefined;

/** True if the container has terminated and will not restart. */
export function isFinal(view: ContainerView | undefined, pod: Pod, name: string): boolean {
  return view?.state.kind === "ended" && !restartsAfter(pod, name, view.state.end.exitCode);
}

/**
 * When a terminated container may restart: immediately after its first run or a long run, otherwise after its back-off.
 */
export function restartAt({ state, backoffMs = 0 }: ContainerView): number {
  if (state.kind !== "ended") return 0;
  const { finishedAt, startedAt = finishedAt } = state.end;
  return finishedAt - startedAt > BACKOFF_RESET_MS ? finishedAt : finishedAt + backoffMs;
}

/** The back-off for the following restart: 10 s, doubling up to 5 min, and reset by a run of 10 min. */
export function nextBackoff({ state, backoffMs }: ContainerView): number {
  const { finishedAt, startedAt } = state.kind === "ended" ? state.end : { finishedAt: 0, startedAt: undefined };
  const lasted = startedAt !== undefined && finishedAt - startedAt > BACKOFF_RESET_MS;
  return backoffMs === undefined || lasted ? FIRST_BACKOFF_MS : Math.min(2 * backoffMs, MAX_BACKOFF_MS);
}

/** The retry delay after the nth failure to create a container, counting from 1. */
export const createBackoff = (attempts: number): number =>
  Math.min(FIRST_BACKOFF_MS * 2 ** (attempts - 1), MAX_BACKOFF_MS);
