/** Recovers the state of a pod's containers, which a previous agent may have started. */
import type { Container, Pod } from "#api/core/pod.ts";
import { awaitsLaunch, isSupervised } from "#api/core/supervision.ts";
import { type ContainerRuntime, type LiveContainer, type RecoveredRun, unknownEnd } from "../container-runtime.ts";
import { containersOf } from "../pod/decide-pod.ts";
import { type ContainerView, NOT_STARTED, type Termination } from "../pod/decide-restart.ts";
import type { ContainerRecord, PodRecord, PodStore } from "./state-folder.ts";

export interface RecoveredPod {
  readonly views: Map<string, ContainerView>;
  readonly live: ReadonlyMap<string, LiveContainer>;
  readonly stoppingSince: number | undefined;
  /** The terminated containers were stopped by a node shutdown. */
  readonly nodeStopped: boolean;
}

const untouched: ContainerView = {
  state: NOT_STARTED,
  restartCount: 0,
};

export function initialViews(pod: Pod): Map<string, ContainerView> {
  return new Map(containersOf(pod).map(({ name }) => [name, untouched]));
}

/**
 * Combines the record on disk with the running processes, and falls back to the API's status if there is no record. A
 * container that was running and cannot be found has terminated with an unknown status.
 */
export async function recoverViews(
  pod: Pod,
  store: PodStore,
  runtimeOf: (container: string) => ContainerRuntime,
  now: number,
): Promise<RecoveredPod> {
  const uid = pod.metadata.uid ?? "";
  const record = await store.load(uid);
  const views = new Map<string, ContainerView>();
  const live = new Map<string, LiveContainer>();
  for (const container of containersOf(pod)) {
    const { name } = container;
    const noted = record?.containers[name];
    const known = noted ?? fromStatus(pod, name);
    const runtime = runtimeOf(name);
    const run = known?.end ? undefined : await runtime.recover(uid, name, known?.run ?? 0);
    const found = isSupervised(pod, name) && !record?.nodeStopped ? supervised(run, awaitsLaunch(pod, name)) : run;
    const { view, running } = recoverContainer(pod, container, { known, noted: noted !== undefined, found }, now);
    views.set(name, view);
    if (running) live.set(name, running);
  }
  // If a container survived the shutdown, its later exit is not attributed to it.
  const nodeStopped = record?.nodeStopped === true && live.size === 0;
  return { views, live, stoppingSince: record?.stoppingSince, nodeStopped };
}

/** One that exited while no agent ran still needs its handler's decision. An idle one had no process to leave a trace. */
function supervised(run: RecoveredRun | undefined, mayBeIdle: boolean): RecoveredRun | undefined {
  if (run?.kind === "never" && mayBeIdle) return { kind: "resumes" };
  if (run?.kind !== "ended") return run;
  const { end, launch } = run;
  return {
    kind: "running",
    container: { id: "", launch, ended: Promise.resolve(end), stop: () => {}, kill: () => {} },
  };
}

interface Traces {
  readonly known: ContainerRecord | undefined;
  /** Whether the state came from the record rather than the API. */
  readonly noted: boolean;
  readonly found: RecoveredRun | undefined;
}

function recoverContainer(
  pod: Pod,
  container: Container,
  { known, noted, found }: Traces,
  now: number,
): { view: ContainerView; running?: LiveContainer } {
  const { run = 0, last, backoffMs, startedAt } = known ?? {};
  const view = { restartCount: run, ...(last && { last }), ...(backoffMs !== undefined && { backoffMs }) };
  const ended = (end: Termination) => ({ view: { ...view, state: { kind: "ended", end } as const } });
  if (known?.end) return ended(known.end);
  switch (found?.kind) {
    case "running": {
      const shown = statusOf(pod, container.name);
      const state = {
        kind: "running",
        containerID: found.container.id,
        startedAt: startedAt ?? now,
        started: container.startupProbe === undefined || shown?.started === true,
        ready: container.readinessProbe === undefined || shown?.ready === true,
        failed: false,
      } as const;
      return { view: { ...view, state }, running: found.container };
    }
    case "ended":
      return ended({ ...found.end, startedAt });
    case "resumes":
      return { view: { ...view, state: untouched.state, ...(startedAt !== undefined && { resumesFrom: startedAt }) } };
    default:
      // Recorded but not found: the agent exited between saving the record and starting the container.
      return known === undefined || noted
        ? { view: { ...view, state: untouched.state } }
        : ended({ ...unknownEnd(now), startedAt });
  }
}

const statusOf = (pod: Pod, name: string) =>
  [...(pod.status?.initContainerStatuses ?? []), ...(pod.status?.containerStatuses ?? [])].find(
    (status) => status.name === name,
  );

function fromStatus(pod: Pod, name: string): ContainerRecord | undefined {
  const status = statusOf(pod, name);
  if (!status) return undefined;
  const { restartCount: run, state = {}, lastState = {} } = status;
  const terminated = state.terminated ?? (state.waiting ? lastState.terminated : undefined);
  if (terminated) {
    const { exitCode, reason = "Error", message, containerID } = terminated;
    const finishedAt = Date.parse(terminated.finishedAt ?? "") || 0;
    const startedAt = Date.parse(terminated.startedAt ?? "") || finishedAt;
    return { run, end: { exitCode, reason, ...(message && { message }), containerID, startedAt, finishedAt } };
  }
  return state.running ? { run, startedAt: Date.parse(state.running.startedAt ?? "") || 0 } : undefined;
}

/** The state to persist. A run is recorded before it starts, so that the next agent looks for its process. */
export function recordOf(
  { metadata, spec }: Pod,
  views: ReadonlyMap<string, ContainerView>,
  stopping: Pick<PodRecord, "stoppingSince" | "nodeStopped">,
): PodRecord {
  const containers: Record<string, ContainerRecord> = {};
  for (const [name, { state, restartCount: run, last, backoffMs, resumesFrom }] of views) {
    if (state.kind === "waiting" && run === 0 && !last && resumesFrom === undefined) continue;
    const since = state.kind === "starting" ? state.since : resumesFrom;
    const startedAt = state.kind === "running" ? state.startedAt : since;
    containers[name] = {
      run,
      ...(startedAt !== undefined && { startedAt }),
      ...(state.kind === "ended" && { end: state.end }),
      ...(last && { last }),
      ...(backoffMs !== undefined && { backoffMs }),
    };
  }
  const { uid = "", namespace = "", name = "" } = metadata;
  const grace = spec.terminationGracePeriodSeconds;
  return { uid, namespace, name, ...(grace !== undefined && { graceSeconds: Number(grace) }), ...stopping, containers };
}
