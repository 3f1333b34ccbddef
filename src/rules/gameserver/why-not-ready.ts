/** Why one server has not become Ready, from the server and its Pod. */
import { ERROR_MESSAGE_ANNOTATION } from "#api/agones/constants.ts";
import { gameContainer } from "#api/agones/gameserver/containers.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { needsHostPort } from "#api/agones/gameserver/port-policy.ts";
import type { Pod, PodCondition } from "#api/core/pod.ts";
import { containerFailure } from "#api/core/pod-failure.ts";
import { AWAITS_LAUNCH_ANNOTATION } from "#api/core/supervision.ts";
import { portVariable } from "#api/core/variables.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import { parseTime } from "#api/meta/time.ts";
import { RUN_IMAGE_PREFIX } from "#api/stadion/image-map.ts";
import { readyFlagsOf, wrapperFlag } from "../pod/wrapper.ts";
import { isTestServer } from "./launch.ts";
import { describeRefusal } from "./pod-refusal.ts";
import { runOf } from "./reuse.ts";

/** A problem that blocks a server's start and will not clear on its own. */
export interface Obstacle {
  readonly reason: "ServersUnschedulable" | "ContainersWaiting";
  readonly detail: string;
}

export const UNSCHEDULABLE = "Pod is unschedulable: ";

export const describeObstacle = ({ reason, detail }: Obstacle): string =>
  reason === "ServersUnschedulable" ? UNSCHEDULABLE + detail : detail;

/** A message suffix that explains how to add host ports. Empty if the setting's name is unknown. */
export const morePorts = (portSetting: string | undefined): string =>
  portSetting === undefined ? "" : `; use ${portSetting} to add host ports`;

/** The problem that blocks a server's start, if one is known. */
export function obstacleOf(server: GameServer, pod: Pod | undefined, portSetting?: string): Obstacle | undefined {
  const noNode = whyNoNode(server, pod, portSetting);
  if (noNode !== undefined) return { reason: "ServersUnschedulable", detail: noNode };
  const detail = cannotBeMade(pod);
  return detail === undefined ? undefined : { reason: "ContainersWaiting", detail };
}

/** True if the server's node was lost or shut down, which is not a failure of the game. */
export const endedWithNode = (server: GameServer, pod: Pod | undefined): boolean =>
  pod?.status?.reason === "Terminated" ||
  pod?.status?.reason === "ClusterStopped" ||
  storedEndReason(server) === "NodeLost";

/** When the Pod was bound to its node, in milliseconds since the epoch by the API server's clock. */
export function scheduledAt(pod: Pod | undefined): number | undefined {
  const bound = pod?.status?.conditions?.find(({ type, status }) => type === "PodScheduled" && status === "True");
  return parseTime(bound?.lastTransitionTime);
}

/** The kubelet's waiting reasons that need user action. */
const CANNOT_BE_MADE: ReadonlySet<string> = new Set([
  "ErrImagePull",
  "ImagePullBackOff",
  "InvalidImageName",
  "ErrImageNeverPull",
  "CreateContainerConfigError",
  "CreateContainerError",
  "RunContainerError",
]);

interface WaitingContainer {
  readonly name: string;
  readonly reason: string;
  readonly message?: string;
}

/** The containers that have a waiting reason, in start order. */
function waitingOf(pod: Pod | undefined): readonly WaitingContainer[] {
  const { initContainerStatuses = [], containerStatuses = [] } = pod?.status ?? {};
  return [...initContainerStatuses, ...containerStatuses].flatMap(({ name, state }) => {
    const { reason, message } = state?.waiting ?? {};
    return reason ? [{ name, reason, message }] : [];
  });
}

/** The kubelet keeps restarting a container. */
export const isCrashLooping = (pod: Pod | undefined): boolean =>
  waitingOf(pod).some(({ reason }) => reason === "CrashLoopBackOff");

function cannotBeMade(pod: Pod | undefined): string | undefined {
  const waiting = waitingOf(pod).find(({ reason }) => CANNOT_BE_MADE.has(reason));
  return waiting && describeWaiting(waiting);
}

/** The cluster's message for a blocked Pod. When it changes, the set's conditions may need an update. */
export const heldUpBy = (pod: Pod | undefined): string | undefined =>
  unschedulableOf(pod)?.message ?? cannotBeMade(pod);

const describeWaiting = ({ name, reason, message }: WaitingContainer): string =>
  `container ${name} is waiting: ${reason}${message ? `: ${message}` : ""}`;

/** Describes why a server's Pod is unschedulable; undefined unless it is. */
function whyNoNode({ spec }: GameServer, pod: Pod | undefined, portSetting?: string): string | undefined {
  const unschedulable = unschedulableOf(pod);
  if (!unschedulable) return undefined;
  const { message = "the scheduler gave no reason" } = unschedulable;
  const outOfPorts = message.includes("free ports") && spec.ports?.some(needsHostPort);
  const cure = outOfPorts ? morePorts(portSetting) : "";
  return `${message.replace(/\.$/, "")}${cure}`;
}

/** The scheduler's condition on an unschedulable Pod. */
const unschedulableOf = (pod: Pod | undefined): PodCondition | undefined =>
  pod?.status?.conditions?.find(({ reason }) => reason === "Unschedulable");

/**
 * Describes what a server that is not Ready is waiting for, or how it failed. `pod` is the Pod with its name, and
 * `portSetting` is the user-facing name of the host port setting.
 */
export function whyNotReady(server: GameServer, pod: Pod | undefined, portSetting?: string): string {
  const { status } = server;
  const state = status?.state ?? "new";
  const stored = storedFailure(server);
  if (stored) return stored;
  const duty = portDuty(server, pod) ?? wrapperDuty(server);
  if (storedEndReason(server) === "MaxStartingSeconds")
    return heldUpBy(pod) ?? `the game did not ${duty ?? "call the SDK's Ready()"} within lifetime.maxStartingSeconds`;
  if (pod?.status?.message) return pod.status.message;
  const isGame = ({ name }: { readonly name: string }): number => Number(name === server.spec.container);
  const containers = pod?.status?.containerStatuses?.toSorted((a, b) => isGame(b) - isGame(a));
  const failure = containers?.map(containerFailure).find((each) => each !== undefined);
  if (failure) return failure;
  const ended = containers?.find(({ state: container }) => container?.terminated)?.name;
  const must = `a game must ${duty ?? "call Ready"} and keep running`;
  const before = whenEnded(server, duty);
  if (state === "Shutdown" && ended) return `container ${ended} exited with code 0 ${before}: ${must}`;
  if (state === "Shutdown") return `the server was shut down ${before}: ${must}`;
  if (ended) return `container ${ended} exited with code 0`;
  const { phase } = pod?.status ?? {};
  const { disabled = false, periodSeconds } = server.spec.health ?? {};
  if (state === "Unhealthy" && phase === "Running" && !disabled && periodSeconds)
    return `the game is running but did not call the SDK's Health() every ${periodSeconds} s`;
  if (state === "Error" || state === "Unhealthy") return `the server is ${state}; see its events for the cause`;
  if (!pod) return describeRefusal(server) ?? `the server is ${state} and no Pod was found`;
  const noNode = whyNoNode(server, pod, portSetting);
  if (noNode) return UNSCHEDULABLE + noNode;
  const [waiting] = waitingOf(pod);
  if (waiting) return describeWaiting(waiting);
  const game =
    runOf(server) > 1 ? "the last run's process is still stopping, or the new one" : "the game is running but";
  if (state === "Scheduled" && phase === "Running")
    return `${game} ${duty ? `does not ${duty}` : "has not called the SDK's Ready()"}`;
  return `the server is ${state} and its Pod is ${phase ?? "new"}`;
}

function storedFailure(server: GameServer): string | undefined {
  const details = server.metadata.annotations?.[ERROR_MESSAGE_ANNOTATION];
  if (storedEndReason(server) === "OutOfMemory") return `the game ran out of memory${details ? `. ${details}` : ""}`;
  return server.status?.state === "Error" ? details : undefined;
}

function whenEnded(server: GameServer, duty: string | undefined): string {
  if (isTestServer(server)) return "during its test run";
  return duty === undefined ? "before calling Ready" : "before it was ready";
}

/** What a game without an SDK must do to be ready. The local cluster does not forward to the container port. */
function portDuty({ spec }: GameServer, pod: Pod | undefined): string | undefined {
  const name = spec.launch?.readyOnPort;
  if (name === undefined) return undefined;
  const isLocal = pod?.metadata.annotations?.[AWAITS_LAUNCH_ANNOTATION] !== undefined;
  return isLocal
    ? `listen on the host port of "${name}", which is $(${portVariable(name)})`
    : `listen on the container port of "${name}"`;
}

/** What a wrapped game must do to be ready. A template from `stadion run` does not show whether it has the wrapper. */
function wrapperDuty({ spec }: GameServer): string | undefined {
  const game = gameContainer(spec);
  const duties = readyFlagsOf(game).map((flag) =>
    flag.endsWith("port") ? `listen on the port of ${flag}` : `print a line that matches ${flag}`,
  );
  if (wrapperFlag([...(game?.command ?? []), ...(game?.args ?? [])], "--players-command"))
    duties.push("answer --players-command");
  if (duties.length > 0) return duties.join(" and ");
  return game?.image?.startsWith(RUN_IMAGE_PREFIX) && !game.command
    ? "call the SDK's Ready() (or, without an SDK, meet --ready-on-port or --ready-on-log)"
    : undefined;
}
