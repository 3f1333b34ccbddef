/** Computes a pod's status as a pure function of the pod, its container states and the previous status. */

import type {
  Container,
  ContainerState,
  ContainerStatus,
  Pod,
  PodCondition,
  PodPhase,
  PodStatus,
} from "#api/core/pod.ts";
import { LAST_USAGE_CONDITION, usageEntry } from "#api/core/usage.ts";
import { timeText } from "#api/meta/time.ts";
import { hasFailedInit, isInitialized, isLive, isPastDeadline, type PodSnapshot } from "./decide-pod.ts";
import { type ContainerView, isFinal, isSidecar, restartAt, type Termination } from "./decide-restart.ts";

/** Pods use the node's addresses, because there is no pod network. */
export interface PodAddresses {
  readonly hostIP: string;
  readonly podIPs: readonly string[];
}

/** Keeps conditions that others own, and every transition time whose condition did not change. */
export function podStatus(snapshot: PodSnapshot, { hostIP, podIPs }: PodAddresses): PodStatus {
  const { pod, now } = snapshot;
  const [podIP] = podIPs;
  const phase = phaseOf(snapshot);
  const statuses = (list: readonly Container[]) => list.map((container) => containerStatus(snapshot, container));
  return {
    ...pod.status,
    phase,
    ...(snapshot.nodeStopped && isFinalPhase(phase) && NODE_STOPPED),
    ...(isFinalPhase(phase) && isPastDeadline(snapshot) && DEADLINE_EXCEEDED),
    conditions: conditionsOf(snapshot, phase),
    hostIP,
    ...(podIP !== undefined && { podIP, podIPs: podIPs.map((ip) => ({ ip })) }),
    startTime: pod.status?.startTime ?? timeText(now),
    containerStatuses: statuses(pod.spec.containers),
    ...(pod.spec.initContainers && { initContainerStatuses: statuses(pod.spec.initContainers) }),
  };
}

/** The agent stops all pods only when the cluster is told to stop. The kubelet's reason, Terminated, would suggest a reboot. */
const NODE_STOPPED = { reason: "ClusterStopped", message: "the Pod was terminated because the cluster was stopped" };

const DEADLINE_EXCEEDED = { reason: "DeadlineExceeded", message: "the Pod ran longer than its activeDeadlineSeconds" };

const isFinalPhase = (phase: PodPhase | undefined): phase is "Succeeded" | "Failed" =>
  phase === "Succeeded" || phase === "Failed";

/** A phase is terminal only once all containers have stopped, including sidecars. */
function phaseOf(snapshot: PodSnapshot): PodPhase {
  const { pod, containers } = snapshot;
  const before = pod.status?.phase;
  if (isFinalPhase(before)) return before;
  const phase = phaseByContainers(snapshot);
  if (!isFinalPhase(phase) || ![...containers.values()].some(isLive)) return phase;
  return isInitialized(snapshot) ? "Running" : "Pending";
}

function phaseByContainers(snapshot: PodSnapshot): PodPhase {
  const { pod, containers } = snapshot;
  if (hasFailedInit(pod, containers) || isPastDeadline(snapshot)) return "Failed";
  if (!isInitialized(snapshot)) return "Pending";
  const views = pod.spec.containers.map(({ name }) => containers.get(name));
  if (views.some((view) => !view || (isWaiting(view) && !view.last))) return "Pending";
  const ends = views.map((view) => (view?.state.kind === "ended" ? view.state.end : undefined));
  const allFinal = pod.spec.containers.every(({ name }) => isFinal(containers.get(name), pod, name));
  if (!allFinal) return "Running";
  return ends.every((end) => end?.exitCode === 0) ? "Succeeded" : "Failed";
}

const isWaiting = ({ state }: ContainerView): boolean => state.kind === "waiting" || state.kind === "starting";

function containerStatus(snapshot: PodSnapshot, { name, image = "" }: Container): ContainerStatus {
  const view = snapshot.containers.get(name);
  const state = view ? stateOf(snapshot, name, view) : waiting("ContainerCreating");
  const running = view?.state.kind === "running" ? view.state : undefined;
  const lastEnd = state.terminated ? view?.last : view?.state.kind === "ended" ? view.state.end : view?.last;
  const containerID =
    running?.containerID ?? (state.terminated ?? (lastEnd && terminated(lastEnd).terminated))?.containerID;
  return {
    name,
    image,
    imageID: "",
    ...(containerID !== undefined && { containerID }),
    ready: isReady(snapshot, name),
    started: running?.started ?? false,
    restartCount: view?.restartCount ?? 0,
    state,
    lastState: lastEnd ? terminated(lastEnd) : {},
  };
}

function stateOf(snapshot: PodSnapshot, name: string, view: ContainerView): ContainerState {
  const { state } = view;
  switch (state.kind) {
    case "running":
      return { running: { startedAt: timeText(state.startedAt) } };
    case "starting":
      return waiting("ContainerCreating");
    case "ended":
      return backsOff(snapshot, name, view) ? crashLoop(snapshot.pod, name, view) : terminated(state.end);
    case "waiting":
      if (state.attempts === 0 && isBehindInit(snapshot, name)) return waiting("PodInitializing");
      return waiting(state.reason, state.message);
  }
}

const waiting = (reason: string, message?: string): ContainerState => ({
  waiting: { reason, ...(message !== undefined && { message }) },
});

function terminated({ startedAt, finishedAt, message, containerID, exitCode, reason }: Termination): ContainerState {
  return {
    terminated: {
      exitCode,
      reason,
      ...(message !== undefined && { message }),
      startedAt: timeText(startedAt ?? finishedAt),
      finishedAt: timeText(finishedAt),
      ...(containerID !== undefined && { containerID }),
    },
  };
}

/** True if the container is in restart back-off. */
function backsOff({ pod, mode }: PodSnapshot, name: string, view: ContainerView): boolean {
  return (
    mode === "run" &&
    !isFinalPhase(pod.status?.phase) &&
    view.state.kind === "ended" &&
    !isFinal(view, pod, name) &&
    restartAt(view) > view.state.end.finishedAt
  );
}

function crashLoop({ metadata }: Pod, name: string, { backoffMs = 0 }: ContainerView): ContainerState {
  const { name: pod, namespace, uid } = metadata;
  const seconds = Math.round(backoffMs / 1000);
  const wait = seconds < 60 ? `${seconds}s` : `${Math.floor(seconds / 60)}m${seconds % 60}s`;
  return waiting(
    "CrashLoopBackOff",
    `back-off ${wait} restarting failed container=${name} pod=${pod}_${namespace}(${uid})`,
  );
}

function isBehindInit(snapshot: PodSnapshot, name: string): boolean {
  if (snapshot.handlers.has(name) || isInitialized(snapshot)) return false;
  const inits = snapshot.pod.spec.initContainers ?? [];
  return inits.length > 0 && inits[0]?.name !== name;
}

/** A completed init container stays ready. Any other container is ready while it runs and its probe passes. */
function isReady({ pod, containers }: PodSnapshot, name: string): boolean {
  const state = containers.get(name)?.state;
  if (state?.kind === "running") return state.started && state.ready;
  const init = pod.spec.initContainers?.some((container) => container.name === name) && !isSidecar(pod, name);
  return init === true && state?.kind === "ended" && state.end.exitCode === 0;
}

function conditionsOf(snapshot: PodSnapshot, phase: PodPhase): readonly PodCondition[] {
  const { pod, now } = snapshot;
  const inits = (pod.spec.initContainers ?? []).filter(
    ({ name }) => !isReady(snapshot, name) && !isStarted(snapshot, name),
  );
  const sidecars = (pod.spec.initContainers ?? []).filter(({ name }) => isSidecar(pod, name));
  const unready = [...sidecars, ...pod.spec.containers].filter(({ name }) => !isReady(snapshot, name));
  const initialized = phase === "Succeeded" || isInitialized(snapshot);
  const ready = readiness(phase, unready);
  const own: readonly PodCondition[] = [
    condition(
      "Initialized",
      initialized,
      "ContainersNotInitialized",
      `containers with incomplete status: [${names(inits)}]`,
    ),
    { type: "Ready", ...ready },
    { type: "ContainersReady", ...ready },
    { type: "PodScheduled", status: "True" },
    ...usageCondition(snapshot),
  ];
  const before = pod.status?.conditions ?? [];
  return [
    ...own.map((next) => {
      const old = before.find(({ type }) => type === next.type);
      if (next.type === "PodScheduled" && old) return old;
      const lastTransitionTime = old?.status === next.status ? old.lastTransitionTime : undefined;
      return { ...next, lastTransitionTime: lastTransitionTime ?? timeText(now) };
    }),
    ...before.filter(({ type }) => !own.some((condition) => condition.type === type)),
  ];
}

function usageCondition({ containers }: PodSnapshot): PodCondition[] {
  const entries = [...containers].flatMap(([name, { state, last }]) => {
    const usage = (state.kind === "ended" ? state.end : last)?.usage;
    return usage ? usageEntry(name, usage) : [];
  });
  return entries.length > 0 ? [{ type: LAST_USAGE_CONDITION, status: "True", message: entries.join(" ") }] : [];
}

function readiness(phase: PodPhase, unready: readonly Container[]): Omit<PodCondition, "type"> {
  if (phase === "Succeeded") return { status: "False", reason: "PodCompleted" };
  if (phase === "Failed") return { status: "False", reason: "PodFailed" };
  if (unready.length === 0) return { status: "True" };
  return {
    status: "False",
    reason: "ContainersNotReady",
    message: `containers with unready status: [${names(unready)}]`,
  };
}

function condition(type: string, holds: boolean, reason: string, message: string): PodCondition {
  return holds ? { type, status: "True" } : { type, status: "False", reason, message };
}

const names = (list: readonly Container[]): string => list.map(({ name }) => name).join(" ");

function isStarted({ containers }: PodSnapshot, name: string): boolean {
  const state = containers.get(name)?.state;
  return state?.kind === "running" && state.started;
}
