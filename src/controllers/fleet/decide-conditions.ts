import type { FLEET_CONDITIONS } from "#api/agones/fleet/condition-types.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { type Condition, conditionOf } from "#api/meta/conditions.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import { type ConditionState, withConditions } from "../decide-conditions.ts";
import { troubleOf, waitingOf } from "./decide-health.ts";
import type { RolloutPlan } from "./decide-rollout.ts";
import { type ReplicaCounts, replicaCounts, replicasLeft, sum } from "./decide-shrink.ts";

export interface ConditionsSnapshot {
  readonly fleet: Fleet;
  readonly plan: RolloutPlan;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

type FleetConditionState<T extends keyof typeof FLEET_CONDITIONS> = ConditionState<
  (typeof FLEET_CONDITIONS)[T][number]
>;

/** The inputs to the conditions. */
interface View {
  readonly rollout: RolloutStatus;
  readonly wanted: number;
  /** The size that the current set should reach. */
  readonly left: number;
  readonly inCurrent: ReplicaCounts;
  readonly inOld: readonly ReplicaCounts[];
  /** Why up-to-date servers are failing to start, if they are. */
  readonly trouble: string | undefined;
  /** Like `trouble`, but also reports a long wait for nodes, which does not block a rollout. */
  readonly stall: string | undefined;
  /** Why the old set that carries the fleet cannot start servers, if it cannot. */
  readonly carrierTrouble: string | undefined;
  /** A start-up blocker that may clear soon, such as a node being added or an image becoming available. */
  readonly waiting: string | undefined;
  /** An old set carries the fleet, or still has or requests servers that are not in use. */
  readonly rolling: boolean;
  readonly isCarried: boolean;
  readonly busyInOld: number;
}

/** Computes a fleet's conditions. Returns the existing array if nothing changed. */
export function decideConditions(snapshot: ConditionsSnapshot): readonly Condition[] {
  const { fleet, plan, now } = snapshot;
  const { current, old, health, sizing, rollout } = plan;
  const { trouble } = health;
  const carrier = "carrier" in sizing ? sizing.carrier : undefined;
  const inOld = old.map(replicaCounts);
  const view: View = {
    wanted: fleet.spec.replicas ?? 0,
    left: replicasLeft(fleet, old, plan.surges),
    inCurrent: replicaCounts(current),
    inOld,
    rollout,
    trouble,
    stall: trouble ?? (lacksNodes(current) ? troubleOf(current) : undefined),
    carrierTrouble: troubleOf(carrier) ?? waitingOf(carrier),
    waiting: waitingOf(current),
    rolling: carrier !== undefined || inOld.some(({ spec, replicas, busy }) => spec > busy || replicas > busy),
    isCarried: carrier !== undefined,
    busyInOld: sum(inOld, ({ busy }) => busy),
  };
  const sets = [...(current ? [current] : []), ...old];
  const states = {
    Available: available(view),
    Progressing: progressing(view),
    RolloutBlocked: rolloutBlocked(view),
    ReplacementBlocked: fromSets(sets, "ReplacementBlocked"),
    WaitingForExit: fromSets(sets, "WaitingForExit"),
    WaitingForPlayers: fromSets(sets, "WaitingForPlayers"),
  };
  return withConditions(fleet, states, now);
}

/** The condition of the first set that has it. */
function fromSets(sets: readonly GameServerSet[], type: keyof typeof FLEET_CONDITIONS): ConditionState | undefined {
  const [found] = sets.flatMap(({ status }) => conditionOf(status?.conditions, type) ?? []);
  return found && { status: "True", reason: found.reason, message: found.message };
}

function available(view: View): FleetConditionState<"Available"> {
  const { wanted, inCurrent, inOld, stall, carrierTrouble, waiting, busyInOld } = view;
  const ready = sum([...inOld, inCurrent], (each) => each.ready);
  if (ready > 0)
    return {
      status: "True",
      reason: "ServersReady",
      message: `${ready} ${ready === 1 ? "server is" : "servers are"} Ready`,
    };
  if (wanted === 0) return { status: "False", reason: "NoServersWanted", message: "" };
  const used = inCurrent.busy + busyInOld;
  const why = carrierTrouble ?? stall ?? waiting;
  const message = `${why ? `${why}; ` : ""}${used} of ${wanted} servers are in use, none is Ready`;
  return { status: "False", reason: "NoServersReady", message };
}

function progressing({
  rollout,
  wanted,
  left,
  inCurrent,
  stall,
  waiting,
  rolling,
}: View): FleetConditionState<"Progressing"> {
  const { phase, reason, message: progress = "" } = rollout;
  if (phase === "Aborted" || phase === "Paused") return { status: "False", reason: phase, message: progress };
  const up = inCurrent.ready + inCurrent.busy;
  const onlyOutdated = wanted > 0 && left === 0 && up === 0;
  const isRolling = rolling || onlyOutdated;
  const complete =
    inCurrent.spec === left && inCurrent.replicas === Math.max(left, inCurrent.busy) && up === inCurrent.replicas;
  if (complete && !isRolling && phase === "Complete") return { status: "False", reason: "UpToDate", message: "" };
  if (stall !== undefined) return { status: "False", reason: "Stalled", message: stall };
  const counts = onlyOutdated
    ? "all servers are outdated and in use"
    : `${up} of ${left} up-to-date servers are Ready or in use`;
  const message = `${waiting ? `${waiting}; ` : ""}${reason === "Canary" || reason === "Verifying" ? progress : counts}`;
  const isUpdating = isRolling || (phase !== "Complete" && (rollout.revision ?? 0) > 1);
  return { status: "True", reason: isUpdating ? "RollingOut" : "Scaling", message };
}

function rolloutBlocked({
  rollout: { abort },
  trouble,
  rolling,
  isCarried,
  busyInOld,
}: View): FleetConditionState<"RolloutBlocked"> {
  if (abort) return { status: "True", reason: "Aborted", message: `${abort.message}; keeping the old servers` };
  const kept = isCarried ? "the old servers" : "the old servers that remain";
  if (rolling && trouble !== undefined)
    return { status: "True", reason: "NewServersNotReady", message: `${trouble}; keeping ${kept}` };
  if (!rolling && busyInOld > 0)
    return {
      status: "True",
      reason: "ServersInUse",
      message:
        busyInOld === 1
          ? "1 outdated server is Allocated or Reserved and will be kept until it shuts down"
          : `${busyInOld} outdated servers are Allocated or Reserved and will be kept until they shut down`,
    };
  return { status: "False", reason: "NotBlocked", message: "" };
}
