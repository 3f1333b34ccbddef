/** One pass of the fleet controller's decisions, from a short description of a fleet to what a user would see. */

import { ALLOCATION_WEIGHT_LABEL } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { CanaryStep, RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import type { Condition } from "#api/meta/conditions.ts";
import { type RolloutRequest, requestPatch, templateHash } from "#rules/fleet/rollout.ts";
import { buildFleet, buildSet } from "../../testing/fixtures.ts";
import { decideConditions } from "../decide-conditions.ts";
import type { Observation } from "../decide-health.ts";
import { decideMatches, type EndedMatches } from "../decide-matches.ts";
import { decideRevision } from "../decide-revision.ts";
import { decideRollout, withRejection } from "../decide-rollout.ts";
import { decideSets } from "../decide-sets.ts";
import { NO_MATCHES } from "../decide-verdict.ts";

export const NOW = Date.UTC(2030, 0, 1, 12);
/** With the default health check. */
const PROBATION_SECONDS = 30;

const condition = (type: string, status: "True" | "False", reason: string): Condition => ({
  type,
  status,
  reason,
  message: reason,
  lastTransitionTime: "2030-01-01T00:00:00Z",
  observedGeneration: 2,
});
const unavailable = (reason: string): Condition => condition("Available", "False", reason);

/** The conditions of a set with each problem. */
const PROBLEMS = {
  none: [condition("Available", "True", "EnoughServers"), condition("BackingOff", "False", "StartsSucceed")],
  crashing: [condition("BackingOff", "True", "StartsFail")],
  stuck: [unavailable("ServersStuck")],
  imageMissing: [unavailable("ContainersWaiting")],
  noRoom: [unavailable("ServersUnschedulable")],
  stuckWithoutRoom: [unavailable("ServersStuck"), condition("Unschedulable", "True", "NoNodeFits")],
  quota: [unavailable("CreationRefused")],
  staleStatus: [{ ...unavailable("ServersStarting"), observedGeneration: 1 }],
};

export interface SetState {
  readonly ready?: number;
  readonly allocated?: number;
  readonly starting?: number;
  /** `spec.replicas`. By default, the number of servers. */
  readonly wants?: number;
  readonly problem?: keyof typeof PROBLEMS;
  readonly isDeleting?: boolean;
  readonly weight?: number;
  /** All its matches so far. By default, those in the status. */
  readonly ended?: EndedMatches;
}

export interface Situation {
  /** By version, oldest first. A set has the name of its version. */
  readonly sets: Readonly<Record<string, SetState>>;
  /** Default: 20, so that maxSurge and maxUnavailable are 5. */
  readonly replicas?: number;
  readonly spec?: Partial<Fleet["spec"]>;
  /** The version in the fleet's template. By default, the one in its status. */
  readonly template?: string;
  /** Changes to a status in which v2 is being rolled out and v1 is stable. `null` is a fleet without a status. */
  readonly status?: RolloutStatus | null;
  readonly request?: RolloutRequest;
  /** How long ago the current version's servers became Ready. Default: 1. */
  readonly upSeconds?: number;
  /** `readyFor` and `busyFor` have the uptime of each Ready server, and of each one in use. */
  readonly seen?: Partial<Observation & Record<"readyFor" | "busyFor", readonly number[]>>;
  readonly isAutoscaled?: boolean;
  /** The API server's error for a write to a set. */
  readonly rejection?: string;
}

export const withSteps = (...steps: CanaryStep[]): Partial<Fleet["spec"]> => ({
  strategy: { type: "RollingUpdate", canary: { steps, maxFailurePercent: 10 } },
});

export const ABORTED: RolloutStatus = { abort: { reason: "AbortRequested", message: "aborted" } };

const templateOf = (version: string): Fleet["spec"]["template"] => ({
  spec: { template: { spec: { containers: [{ name: "game", image: `game:${version}` }] } } },
});

function setOf([name, state]: [string, SetState], age: number): GameServerSet {
  const { ready = 0, allocated = 0, starting = 0, problem = "none", isDeleting, weight } = state;
  const replicas = ready + allocated + starting;
  const status = { replicas, readyReplicas: ready, allocatedReplicas: allocated, conditions: PROBLEMS[problem] };
  const creationTimestamp = new Date(Date.UTC(2030, 0, 1, age)).toISOString();
  return buildSet(name, state.wants ?? replicas, status, {
    metadata: {
      generation: 2,
      creationTimestamp,
      ...(weight !== undefined && { labels: { [ALLOCATION_WEIGHT_LABEL]: `${weight}` } }),
      ...(isDeleting && { deletionTimestamp: creationTimestamp }),
    },
    spec: { template: templateOf(name) },
  });
}

function fleetOf({ sets, replicas = 20, spec, template, status, request }: Situation): Fleet {
  const current = status?.gameServerSet ?? "v2";
  const rollout: RolloutStatus = {
    revision: 2,
    gameServerSet: current,
    templateHash: templateHash(templateOf(current)),
    stableRevision: 1,
    stableGameServerSet: "v1",
    probationPassed: false,
    ...status,
  };
  const readyReplicas = Object.values(sets).reduce((sum, { ready = 0 }) => sum + ready, 0);
  const fleet = buildFleet(replicas, {
    spec: { template: templateOf(template ?? current), ...spec },
    status: { readyReplicas, ...(status !== null && { rollout }) },
  });
  return request
    ? { ...fleet, metadata: { ...fleet.metadata, ...(requestPatch(fleet, request).metadata as object) } }
    : fleet;
}

function observationOf({ ready = 0, allocated = 0 }: SetState = {}, { upSeconds = 1, seen }: Situation): Observation {
  const { readyFor = Array(ready).fill(upSeconds * 1000), busyFor = Array(allocated).fill(upSeconds * 1000) } =
    seen ?? {};
  return {
    uptimes: [
      ...readyFor.map((ms) => ({ ms, ready: 1, busy: 0 })),
      ...busyFor.map((ms) => ({ ms, ready: 0, busy: 1 })),
    ],
    hasSurvived: ready + allocated > 0 && upSeconds >= PROBATION_SECONDS,
    completed: 0,
    replacing: 0,
    stuck: 0,
    sinceLastStart: Number.POSITIVE_INFINITY,
    sinceDrain: Number.POSITIVE_INFINITY,
    sinceShortage: Number.POSITIVE_INFINITY,
    stranded: 0,
    isEvacuating: false,
    earlyFailure: undefined,
    candidates: [],
    lacksRoomFor: 0,
    hasNewNode: false,
    isPlaced: ready + allocated > 0,
    ended: NO_MATCHES,
    running: allocated,
    hasRecentFailures: false,
    ...seen,
  };
}

export interface Pass {
  /** The `spec.replicas` of each set after the pass, including one that it creates. */
  readonly sizes: Readonly<Record<string, number>>;
  readonly deleted: readonly (string | undefined)[];
  /** The current version's percentage of allocations, if it is limited. */
  readonly weight: number | undefined;
  /** The old sets that get the weight 0. */
  readonly rejected: readonly (string | undefined)[];
  readonly status: RolloutStatus;
  /** The reason of each condition. */
  readonly conditions: Readonly<Record<string, string>>;
  readonly recheckSeconds: number | undefined;
}

export function pass(situation: Situation): Pass {
  const { isAutoscaled = false, status, rejection } = situation;
  const fleet = fleetOf(situation);
  const sets = Object.entries(situation.sets).map(setOf);
  const stored = status?.gameServerSet ?? "v2";
  const roles = decideRevision(fleet, sets, NOW);
  const rollout = decideMatches(
    roles,
    ({ metadata }, known) => situation.sets[metadata.name ?? ""]?.ended ?? known ?? { completed: 0, failed: 0 },
  );
  const revisions = { ...roles, rollout };
  const current = revisions.current?.metadata.name ?? situation.template ?? stored;
  const isOver = !revisions.fallback && revisions.rollout.phase === "Complete";
  const observation = isOver ? undefined : observationOf(situation.sets[current], situation);
  const decided = decideRollout({ fleet, revisions, observation, isAutoscaled, now: NOW });
  const { sizes, remove } = decideSets(fleet, decided, true);
  const plan = withRejection(decided, rejection);
  const old = plan.old.map((set) => [set.metadata.name, sizes.old.get(set) ?? set.spec.replicas]);
  const conditions = decideConditions({ fleet, plan, now: NOW });
  return {
    sizes: {
      ...Object.fromEntries(old),
      ...((plan.current || plan.change !== "Held") && { [current]: sizes.current }),
    },
    deleted: remove.map(({ metadata }) => metadata.name),
    weight: plan.weight,
    rejected: plan.rejected.map(({ metadata }) => metadata.name),
    status: plan.rollout,
    conditions: Object.fromEntries(conditions.map(({ type, reason }) => [type, reason])),
    recheckSeconds: plan.recheckAfterMs && plan.recheckAfterMs / 1000,
  };
}
