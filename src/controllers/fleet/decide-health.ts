/** Decides how a revision's servers are doing, whether it has passed its probation, and whose fault a problem is. */

import { defaultHealth } from "#api/agones/defaults.ts";
import type { Fleet, GameServerSet, StartProblem } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { lacksNodes, reportedRefusal, startProblemWith } from "#rules/fleet/diagnose.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import { describeProblem, withoutRetry } from "#rules/fleet/start-messages.ts";
import { STUCK_MS } from "#rules/fleet/start-problems.ts";
import { launchesOnAllocation } from "#rules/gameserver/launch.ts";
import type { CanarySnapshot } from "./decide-canary.ts";
import { replicaCounts } from "./decide-shrink.ts";

/** How long the scheduler may take to use a node that has returned, or room that was freed. */
export const RESCHEDULE_MS = 15_000;

/** One of the first servers with which a fleet reopens. */
export interface Candidate {
  /** `Waiting`: a container cannot be created, as when its image cannot be pulled. */
  readonly state: "Unscheduled" | "Starting" | "Waiting" | "Up" | "Failed";
  /** The time since it got its node or, without one, since it was created. */
  readonly ageMs: number;
}

/** Servers that have been up for the same time since they first became Ready. */
export interface Uptime {
  readonly ms: number;
  /** How many are Ready, and how many in use. */
  readonly ready: number;
  readonly busy: number;
}

/** What has been seen of the current revision's servers. Times are in milliseconds, and infinite for what was never seen. */
export interface Observation extends Pick<CanarySnapshot, "ended" | "running" | "hasRecentFailures"> {
  /** Time beyond the probation is not counted. */
  readonly uptimes: readonly Uptime[];
  /** Matches that ended without a failure, on servers that had been up for some time. */
  readonly completed: number;
  /** A server has stayed up for the probation. */
  readonly hasSurvived: boolean;
  /** Servers that were allocated too recently for their replacements to be Ready. */
  readonly replacing: number;
  /** Servers that have been starting for too long. */
  readonly stuck: number;
  /** The time since a server last became Ready. */
  readonly sinceLastStart: number;
  /** The time since a node with idle servers of the fleet, or every node, was out of service. */
  readonly sinceDrain: number;
  /** The idle servers of old revisions that are on such a node. */
  readonly stranded: number;
  /** All of the fleet's servers are on such nodes, so none can free room for a new one. */
  readonly isEvacuating: boolean;
  /** The time since that, or since the stable revision's servers waited for a node. */
  readonly sinceShortage: number;
  /** Why the latest server failed that did so during its probation. */
  readonly earlyFailure: string | undefined;
  /** Empty unless the fleet is reopening. */
  readonly candidates: readonly Candidate[];
  /** A server has a node. */
  readonly isPlaced: boolean;
  /** For how long `lacksRoom` has been true, with the same number of idle servers. */
  readonly lacksRoomFor: number;
  /** The cluster has grown since the fallback began to make room. */
  readonly hasNewNode: boolean;
}

export interface Health extends Pick<Observation, "stuck" | "stranded" | "isEvacuating"> {
  /** Why the current revision's servers are failing, if they are. */
  readonly trouble: string | undefined;
  /** What they lack in order to start. */
  readonly shortage: Shortage | undefined;
  /** Deleting idle servers may free no room, because they are on a node that is out of service. */
  readonly isDraining: boolean;
  readonly probationPassed: boolean;
  /** A server has been available, and they are not failing. */
  readonly started: boolean;
  /** The Ready servers that may replace old ones. */
  readonly available: number;
  /** The servers in use that count as available. */
  readonly availableInUse: number;
  /** Starting servers that do not hold up a rolling update, because traffic always keeps that many starting. */
  readonly replacing: number;
  /** Milliseconds after which time alone changes this. Those that are not positive have passed. */
  readonly waits: readonly number[];
}

interface Sets {
  readonly current: GameServerSet | undefined;
  readonly fallback: GameServerSet | undefined;
  readonly rollout: RolloutStatus;
}

/** `observation` is undefined once the rollout is over. */
export function decideHealth(fleet: Fleet, sets: Sets, observation: Observation | undefined): Health {
  const { current, fallback, rollout } = sets;
  const { ready, busy } = replicaCounts(current);
  if (!observation) {
    const counts = { available: ready, availableInUse: busy, replacing: 0 };
    const trouble = troubleOf(current);
    return {
      ...counts,
      trouble,
      started: !trouble && (!!rollout.started || ready + busy > 0),
      shortage: undefined,
      isDraining: false,
      stuck: 0,
      stranded: 0,
      isEvacuating: false,
      probationPassed: true,
      waits: [],
    };
  }
  const { uptimes, completed, earlyFailure, sinceLastStart, sinceDrain, sinceShortage } = observation;
  const probationPassed = !!rollout.probationPassed || observation.hasSurvived;
  const isOnProbation = fallback !== undefined && !probationPassed;
  // A restarted controller has seen no failures yet, so only a surviving server unblocks a rollout.
  const suspicion = isOnProbation
    ? (earlyFailure ?? (rollout.phase === "Blocked" ? rollout.message : undefined))
    : undefined;
  // A wait for nodes counts against a template only if it has never fitted, and nothing else explains that.
  const doubtMs = suspicion === undefined ? STUCK_MS - sinceShortage : 0;
  const fits = probationPassed || isServing(current) || doubtMs > 0;
  // Slow servers do not count against a working revision while others keep becoming Ready.
  const patienceMs = probationPassed ? STUCK_MS - sinceLastStart : 0;
  const isExcused = patienceMs > 0 || (fits && lacksNodes(current));
  const problem = isExcused ? failureOf(current) : troubleOf(current);
  const trouble = isReopening(fleet, rollout) ? undefined : (withAdvice(problem, fleet, sets) ?? suspicion);

  const probation = probationMs(fleet, current);
  const isRestored = rollout.restoredRevision !== undefined;
  const requiredMs = fallback && trouble ? probation : isRestored ? 0 : minReadyMs(fleet);
  const mature = (count: (servers: Uptime) => number): number =>
    uptimes.reduce((sum, each) => (each.ms >= requiredMs ? sum + count(each) : sum), 0);
  const untilNext = (ageMs: number): number =>
    uptimes.reduce(
      (soonest, { ms }) => (ms < ageMs && (soonest === 0 || ageMs - ms < soonest) ? ageMs - ms : soonest),
      0,
    );
  const drainMs = RESCHEDULE_MS - sinceDrain;
  // In a busy fleet Ready servers are allocated while they are young, so older ones in use vouch for them.
  const available = requiredMs === 0 ? ready : Math.min(ready, mature((each) => each.ready + each.busy) + completed);
  const availableInUse = requiredMs === 0 ? busy : Math.min(busy, mature((each) => each.busy) + completed);
  return {
    trouble,
    shortage: shortageOf(current, fits),
    isDraining: drainMs > 0 && safeguardsOf(fleet).keepsServersInDrains,
    stuck: observation.stuck,
    stranded: observation.stranded,
    isEvacuating: observation.isEvacuating,
    probationPassed,
    started: !trouble && (!!rollout.started || available + availableInUse > 0),
    available,
    availableInUse,
    replacing: probationPassed && !trouble ? observation.replacing : 0,
    waits: [untilNext(requiredMs), isOnProbation ? untilNext(probation) : 0, patienceMs, doubtMs, drainMs],
  };
}

/** True while a fleet that was at zero gives its current revision time to start. `decideFromZero` judges its problems. */
export const isReopening = ({ spec }: Fleet, { fromZero }: RolloutStatus): boolean => !!fromZero && !!spec.replicas;

/**
 * Names the remedy if the problem may be a lock that the old servers hold, which looks the same as a broken build. A revision
 * that runs alone meets no lock, and is not tried again once the fallback returns.
 */
function withAdvice(problem: string | undefined, { spec }: Fleet, sets: Sets): string | undefined {
  const { current, fallback, rollout } = sets;
  if (problem && rollout.alone) return fallback ? withoutRetry(problem) : problem;
  if (!problem || !isServing(fallback) || lacksNodes(current) || spec.strategy?.canary) return problem;
  if (spec.replicas !== 1 && failureOf(current)) return problem;
  return `${problem}; if a new server cannot start until an old one has stopped, use the strategy Recreate`;
}

function describe(set: GameServerSet | undefined, ...reasons: readonly StartProblem["reason"][]): string | undefined {
  const problem = startProblemWith(set, ...reasons);
  return problem && describeProblem(problem);
}

/** Why a set's servers are failing or cannot be created, if so. */
export const failureOf = (set: GameServerSet | undefined): string | undefined =>
  describe(set, "CreationRefused", "StartsFail", "FailsAfterReady");

export const failsAfterReady = (set: GameServerSet | undefined): boolean => !!startProblemWith(set, "FailsAfterReady");

/** Like `failureOf`, but also reports servers that take too long to start. */
export const troubleOf = (set: GameServerSet | undefined): string | undefined =>
  failureOf(set) ?? describe(set, "ServersStuck");

/** An obstacle that may still clear soon, as when a node is being added or an image pushed. */
export const waitingOf = (set: GameServerSet | undefined): string | undefined =>
  startProblemWith(set, "ServersStuck")
    ? undefined
    : (describe(set, "ServersUnschedulable", "ContainersWaiting") ?? reportedRefusal(set)?.detail);

export type Shortage = "nodes" | "quota";

/**
 * What a set's servers lack that deleting other servers may free. Stuck ones may fit on no node at all, so they count
 * only if the template `fits`.
 */
export function shortageOf(set: GameServerSet | undefined, fits: boolean): Shortage | undefined {
  if (lacksNodes(set) && (fits || !startProblemWith(set, "ServersStuck"))) return "nodes";
  return startProblemWith(set, "CreationRefused") ? "quota" : undefined;
}

export function isServing(set: GameServerSet | undefined): boolean {
  const { ready, busy } = replicaCounts(set);
  return ready + busy > 0;
}

/** True if a set has no server up, and a shortage of nodes does not explain that. */
export const failsToStart = (set: GameServerSet | undefined): boolean =>
  !isServing(set) && troubleOf(set) !== undefined && !lacksNodes(set);

/** True if the status is stale (`observedGeneration < generation`), so its replica counts cannot be used. */
export function isBehind(set: GameServerSet | undefined): boolean {
  const observed = conditionOf(set?.status?.conditions, "Available")?.observedGeneration;
  return observed !== undefined && observed < (set?.metadata.generation ?? 0);
}

/** A probation is how long a new server must stay up before the fallback is given up. */
export const MIN_PROBATION_MS = 10_000;
/** Tools written for Agones wait only a few minutes for the old set to be deleted. */
const MAX_PROBATION_MS = 120_000;
/** Time for a failed health check to reach the controller. */
const REPORT_MS = 5000;

export const minReadyMs = ({ spec }: Fleet): number => (spec.minReadySeconds ?? 0) * 1000;

/** The time after Ready by which a server that never calls Health is Unhealthy, within the limits above. */
export function healthCheckMs(set: GameServerSet | undefined): number {
  const health = defaultHealth(set?.spec.template.spec.health ?? {});
  if (health.disabled) return MIN_PROBATION_MS;
  const { initialDelaySeconds = 0, periodSeconds = 0, failureThreshold = 0 } = health;
  // The first check can come one period after the initial delay. A launched game always gets that period, and then waits for the next check.
  const extraPeriods = set && launchesOnAllocation(set.spec.template.spec) ? 2 : 1;
  const seconds = initialDelaySeconds + periodSeconds * (failureThreshold + extraPeriods);
  return Math.min(MAX_PROBATION_MS, Math.max(MIN_PROBATION_MS, seconds * 1000 + REPORT_MS));
}

export const probationMs = (fleet: Fleet, set: GameServerSet | undefined): number =>
  Math.max(healthCheckMs(set), minReadyMs(fleet));

/**
 * Whether the stored status says that the current revision, whose set is `set`, has passed. Stadion 0.2 did not store this,
 * so its status is judged by the signs that it has. `now` is in milliseconds since the epoch.
 */
export function hasPassedProbation(fleet: Fleet, set: GameServerSet | undefined, now: number): boolean {
  const { probationPassed, availableReplicas, phase, canary } = fleet.status?.rollout ?? {};
  if (probationPassed !== undefined || !availableReplicas) return !!probationPassed;
  // A Blocked rollout counts only servers that have passed, and any other would have been Blocked by this age.
  const isOld = now - Date.parse(set?.metadata.creationTimestamp ?? "") >= STUCK_MS + probationMs(fleet, set);
  return phase === "Blocked" || !!canary?.promoted || isOld;
}
