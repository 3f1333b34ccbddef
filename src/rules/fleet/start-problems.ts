/** Finds out from its servers why a set's servers do not start. The set's controller stores the result in `status.startProblems`. */

import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { StartProblem } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import type { Pod } from "#api/core/pod.ts";
import { anyOf, byAge, byName } from "#api/meta/object-order.ts";
import { isTestServer, restartTestMs, testRunMs } from "../gameserver/launch.ts";
import { describeRefusal } from "../gameserver/pod-refusal.ts";
import { lastStopMs, runOf, runStart } from "../gameserver/reuse.ts";
import { type Obstacle, obstacleOf, scheduledAt, whyNotReady } from "../gameserver/why-not-ready.ts";

/** How long a server may take to become Ready before it is reported as stuck. */
export const STUCK_MS = 120_000;

/**
 * How many of the oldest starting servers are checked for obstacles. Unblocked servers become Ready and leave this
 * group.
 */
const LOOKED_AT = 64;

/** What the servers' Pods show. */
export interface PodEvidence {
  /** When the server got its node, in milliseconds since the epoch. */
  readonly scheduledAt: (server: GameServer) => number | undefined;
  /** Describes what a server is waiting for. */
  readonly why: (server: GameServer) => string;
  readonly obstacleOf: (server: GameServer) => Obstacle | undefined;
  /** Why the server has no Pod, if the API keeps refusing it. */
  readonly refusalOf?: (server: GameServer) => string | undefined;
}

/** `portSetting` is the user-facing name of the host port setting. */
export const podEvidence = (podOf: (server: GameServer) => Pod | undefined, portSetting?: string): PodEvidence => ({
  why: (server) => whyNotReady(server, podOf(server), portSetting),
  obstacleOf: (server) => obstacleOf(server, podOf(server), portSetting),
  refusalOf: (server) => (podOf(server) ? undefined : describeRefusal(server)),
  scheduledAt: (server) => scheduledAt(podOf(server)),
});

export interface FailedStart {
  /** A human-readable cause of the failure. */
  readonly cause: string;
  /** Its game had called Ready. */
  readonly afterReady: boolean;
  /** Its Pod could not be created. */
  readonly podRefused?: boolean;
  /** Milliseconds between attempts. Only the set's controller knows them. */
  readonly pauseMs?: number;
  readonly failedAttempts?: number;
}

export interface StartSnapshot extends PodEvidence {
  readonly servers: readonly GameServer[];
  /** How many servers that are Ready or in use `servers` leaves out. */
  readonly steadyCount?: number;
  /** The API server's error message, if it rejected a server creation. */
  readonly rejection: string | undefined;
  /** The latest failure; undefined unless starts are failing. */
  readonly backOff: FailedStart | undefined;
  /** They omit their external address. A game that has called Ready waits there, and is not stuck. */
  readonly nodesWithoutAddress?: readonly string[];
  /** Milliseconds since the epoch. */
  readonly now: number;
}

type Timing = Pick<StartSnapshot, "scheduledAt" | "now">;

/** Milliseconds until a starting server counts as stuck. A wait for its node, or for its last process, is not held against it. */
export function timeLeft(server: GameServer, { scheduledAt, now }: Timing): number {
  const start = (runOf(server) > 1 ? undefined : scheduledAt(server)) ?? runStart(server) ?? now;
  const testMs = (server.status?.state === "RequestReady" ? testRunMs(server) : restartTestMs(server)) ?? 0;
  return start + lastStopMs(server) + testMs + STUCK_MS - now;
}

/** Servers that are not Ready, in use, being deleted or returning to Ready after a match. */
export const startingServers = (servers: readonly GameServer[]): readonly GameServer[] =>
  servers.filter((server) => !isBeingDeleted(server) && !isActive(server) && !isReturning(server));

const isReturning = ({ metadata, status }: GameServer): boolean =>
  status?.state === "RequestReady" && metadata.annotations?.[LAST_ALLOCATED_ANNOTATION] !== undefined;

/** Milliseconds until the next starting server counts as stuck; undefined if none will. */
export function stuckAfter(servers: readonly GameServer[], timing: Timing): number | undefined {
  const left = startingServers(servers)
    .map((server) => timeLeft(server, timing))
    .filter((ms) => ms > 0);
  return left.length > 0 ? Math.min(...left) : undefined;
}

/** A server that cannot be created or placed shows nothing about its game, and a failure says more than a wait. */
const URGENCY: readonly StartProblem["reason"][] = [
  "CreationRefused",
  "ServersUnschedulable",
  "StartsFail",
  "FailsAfterReady",
  "ContainersWaiting",
  "ServersStuck",
];

export const byUrgency = (a: StartProblem, b: StartProblem): number =>
  URGENCY.indexOf(a.reason) - URGENCY.indexOf(b.reason);

/** The problems of a set that wants `wanted` servers. The first is the one to solve first. */
export function findStartProblems(wanted: number, snapshot: StartSnapshot): StartProblem[] {
  const problems = presentProblems(wanted, snapshot);
  if (!snapshot.backOff) return problems.sort(byUrgency);
  const { cause, afterReady, pauseMs, failedAttempts } = snapshot.backOff;
  const failure: StartProblem = {
    reason: afterReady ? "FailsAfterReady" : "StartsFail",
    detail: cause,
    ...(pauseMs !== undefined && { retrySeconds: Math.ceil(pauseMs / 1000) }),
    ...(failedAttempts && { failedAttempts }),
  };
  return [...problems, failure].sort(byUrgency);
}

function presentProblems(wanted: number, snapshot: StartSnapshot): StartProblem[] {
  const { servers, steadyCount = 0, rejection, backOff, why, obstacleOf } = snapshot;
  const living = servers.filter((server) => !isBeingDeleted(server)).length + steadyCount;
  if (rejection !== undefined && living < wanted)
    return [{ reason: "CreationRefused", detail: `failed to create game servers: ${rejection}` }];
  const starting = startingServers(servers).toSorted(anyOf(byAge, byName));
  if (backOff?.podRefused && living - starting.length < wanted)
    return [{ reason: "CreationRefused", detail: `failed to create Pods: ${backOff.cause}` }];

  const obstaclesOf = (some: readonly GameServer[]): IteratorObject<StartProblem> =>
    some.values().flatMap((server) => {
      const obstacle = obstacleOf(server);
      return obstacle ? [{ ...obstacle, gameServerName: server.metadata.name }] : [];
    });
  const awaitsAddress = ({ status }: GameServer): boolean =>
    status?.state === "RequestReady" && !!snapshot.nodesWithoutAddress?.includes(status.nodeName ?? "");
  const stuck = starting.find((server) => !awaitsAddress(server) && timeLeft(server, snapshot) <= 0);
  if (!stuck)
    return living < wanted && !starting.some(isTestServer)
      ? []
      : [...obstaclesOf(starting.slice(0, LOOKED_AT)).take(1)];
  const unschedulable = obstaclesOf(starting).filter(({ reason }) => reason === "ServersUnschedulable");
  return [
    { reason: "ServersStuck", detail: why(stuck), gameServerName: stuck.metadata.name },
    ...unschedulable.take(1),
  ];
}
