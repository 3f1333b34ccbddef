import type {
  AdaptiveBufferStatus,
  FLEETAUTOSCALER_CONDITIONS,
  FleetAutoscaler,
  FleetAutoscalerStatus,
} from "#api/autoscaling/fleetautoscaler.ts";
import type { EventType } from "#api/core/event.ts";
import { type Condition, conditionOf, setCondition } from "#api/meta/conditions.ts";
import { timeText } from "#api/meta/time.ts";
import type { Limit, Size } from "./decide-size.ts";

/** An entry of a chain that failed. An inactive schedule is no failure. */
export interface EntryFailure {
  /** Its index, if it has no ID. */
  readonly id: string;
  readonly type: string;
  readonly message: string;
}

/** The result of evaluating a policy. */
export type Evaluation =
  | {
      readonly type: "sized";
      readonly size: Size;
      /** The policy's type or, for a chain, the applied entry's. */
      readonly policy: string;
      readonly chainId?: string;
      readonly failedEntries?: readonly EntryFailure[];
      readonly adaptiveBuffer?: AdaptiveBufferStatus;
    }
  | { readonly type: "inactive" }
  | {
      readonly type: "failed";
      readonly message: string;
      readonly inChain: boolean;
      readonly failedEntries?: readonly EntryFailure[];
      /** No schedule of the chain is active, and nothing else went wrong. */
      readonly onlyInactive: boolean;
      /** For the log. */
      readonly cause: unknown;
    };

/** The outcome of one sync. */
export type Finding =
  | (Evaluation & {
      /** The fleet's replica count. */
      readonly currentReplicas: number;
      /** When its size was changed, in milliseconds since the epoch. */
      readonly scaledAt?: number;
    })
  | { readonly type: "fleetNotFound" }
  | { readonly type: "fleetBeingDeleted" }
  /** An older autoscaler sets the fleet's size. */
  | { readonly type: "fleetTaken"; readonly by: string }
  | { readonly type: "notWritable"; readonly from: number; readonly to: number; readonly message: string };

export interface StatusEvent {
  readonly type: EventType;
  readonly reason: string;
  readonly message: string;
}

export interface StatusDecision {
  /** The existing status object if nothing changed. */
  readonly status: FleetAutoscalerStatus | undefined;
  /** Events for the changes since the previous status. */
  readonly events: readonly StatusEvent[];
}

/** The content of a condition of the given type. */
interface AutoscalerConditionState<Type extends keyof typeof FLEETAUTOSCALER_CONDITIONS> {
  readonly status: Condition["status"];
  readonly reason: (typeof FLEETAUTOSCALER_CONDITIONS)[Type][number];
  readonly message: string;
}

/** The effect of a finding on the status. */
interface Effect {
  /** The conditions by type, undefined if undetermined. `status.ableToScale` mirrors this one. */
  readonly able: AutoscalerConditionState<"AbleToScale">;
  readonly active?: AutoscalerConditionState<"ScalingActive">;
  readonly limited?: AutoscalerConditionState<"ScalingLimited">;
  /** The other status fields. If absent, they are unchanged. */
  readonly members?: Omit<FleetAutoscalerStatus, "ableToScale" | "conditions">;
  /** Recorded when the corresponding condition changes. */
  readonly events?: readonly (StatusEvent & { readonly when: "able" | "active" | "limited" | "policy" })[];
}

const TYPES = { able: "AbleToScale", active: "ScalingActive", limited: "ScalingLimited" } as const;

/** Computes the autoscaler's status after a finding, with one event per change. */
export function decideStatus(autoscaler: FleetAutoscaler, finding: Finding, now: number): StatusDecision {
  const before = autoscaler.status;
  const { generation } = autoscaler.metadata;
  const effect = effectOf(autoscaler, finding);
  const changed = new Set<string>();
  let conditions = before?.conditions ?? [];
  for (const which of ["able", "active", "limited"] as const) {
    const type = TYPES[which];
    const state = effect[which];
    const old = conditionOf(before?.conditions, type);
    if (state?.reason !== old?.reason || state?.message !== old?.message) changed.add(which);
    conditions = state
      ? setCondition(
          conditions,
          { type, ...state, ...(generation !== undefined && { observedGeneration: generation }) },
          now,
        )
      : conditions.filter((each) => each.type !== type);
  }
  if (effect.members?.lastAppliedPolicy !== before?.lastAppliedPolicy) changed.add("policy");
  const { adaptiveBuffer: stored, ...others } = before ?? {};
  const measured = finding.type === "sized" ? finding.adaptiveBuffer : undefined;
  const adaptiveBuffer = autoscaler.spec.behavior?.adaptiveBuffer && (measured ? reported(measured, stored) : stored);
  const ableToScale = effect.able.status === "True";
  const status = { ...others, ...effect.members, ...(adaptiveBuffer && { adaptiveBuffer }), ableToScale, conditions };
  const events = (effect.events ?? []).filter(({ when }) => changed.has(when));
  return {
    status: isSame(before, status) ? before : status,
    events: events.map(({ type, reason, message }) => ({ type, reason, message })),
  };
}

/** The measurements change all the time, so they cause a write only when one has moved by this share. */
const REPORTED_CHANGE = 0.1;
const MEASUREMENTS = ["demandPerMinute", "returnedPerMinute", "startSeconds", "burstiness"] as const;

/** Rounds the measurements. Returns `stored` if it is still close. */
function reported(measured: AdaptiveBufferStatus, stored: AdaptiveBufferStatus | undefined): AdaptiveBufferStatus {
  const rounded = { ...measured };
  let isClose = measured.size === stored?.size && measured.stalled === stored.stalled;
  for (const name of MEASUREMENTS) {
    const value = measured[name];
    if (value === undefined) continue;
    const old = stored?.[name] ?? 0;
    // The upper limit keeps the number exact in JSON.
    rounded[name] = Number(Math.max(-1e15, Math.min(1e15, value)).toFixed(2)) + 0;
    isClose &&= Math.abs(rounded[name] - old) <= REPORTED_CHANGE * Math.abs(old);
  }
  if (!rounded.returnedPerMinute) delete rounded.returnedPerMinute;
  return isClose && stored ? stored : rounded;
}

/** Conditions that did not change are the same objects. */
function isSame(before: FleetAutoscalerStatus | undefined, after: FleetAutoscalerStatus): boolean {
  const { conditions: old = [], ...members } = before ?? {};
  const { conditions = [], ...others } = after;
  const names = Object.keys({ ...members, ...others }) as (keyof typeof others)[];
  return (
    before !== undefined &&
    names.every((name) => members[name] === others[name]) &&
    old.length === conditions.length &&
    conditions.every((each, place) => each === old[place])
  );
}

function effectOf(autoscaler: FleetAutoscaler, finding: Finding): Effect {
  const { fleetName } = autoscaler.spec;
  const { name } = autoscaler.metadata;
  switch (finding.type) {
    case "fleetNotFound": {
      const message = `could not fetch fleet: ${fleetName}`;
      return {
        able: { status: "False", reason: "FleetNotFound", message },
        members: UNABLE,
        events: [{ when: "able", type: "Warning", reason: "FailedGetFleet", message }],
      };
    }
    case "fleetBeingDeleted":
      return { able: { status: "False", reason: "FleetBeingDeleted", message: `fleet ${fleetName} is being deleted` } };
    case "fleetTaken": {
      const message = `FleetAutoscaler ${finding.by} is older and already scales fleet ${fleetName}`;
      return {
        able: { status: "False", reason: "FleetTaken", message },
        members: UNABLE,
        events: [{ when: "able", type: "Warning", reason: "FleetTaken", message }],
      };
    }
    case "notWritable": {
      const { from, to, message: why } = finding;
      const message = `Error on scaling fleet ${fleetName} from ${from} to ${to}. Error: ${why}`;
      return {
        able: { status: "False", reason: "FleetNotWritable", message },
        events: [{ when: "able", type: "Warning", reason: "AutoScalingFleetError", message }],
      };
    }
    case "inactive":
      return {
        able: found(fleetName),
        active: { status: "False", reason: "ScheduleInactive", message: "the schedule is not active" },
      };
    case "failed": {
      const error = shortened(finding.message);
      const why = describeFailures(finding.failedEntries).join("; ") || error;
      const message = `Error calculating desired fleet size on FleetAutoscaler ${name}. Error: ${error}`;
      const chain = `FleetAutoscaler '${name}' failed to apply ChainPolicy | ID: Unknown | Type: `;
      return {
        able: { status: "False", reason: "PolicyFailed", message: why },
        active: { status: "False", reason: "PolicyFailed", message: why },
        members: UNABLE,
        events: [
          ...(finding.inChain
            ? [{ when: "active", type: "Warning", reason: "ChainPolicy", message: chain } as const]
            : []),
          { when: "active", type: "Warning", reason: "FleetAutoscaler", message },
        ],
      };
    }
    case "sized":
      return sized(autoscaler, finding);
  }
}

/** An error can quote a webhook's response, and the API server rejects a condition whose message is too long. */
const MAX_ERROR_LENGTH = 1000;
const MAX_FAILURES = 10;

const shortened = (error: string): string =>
  error.length > MAX_ERROR_LENGTH ? `${error.slice(0, MAX_ERROR_LENGTH).toWellFormed()}…` : error;

const describeFailures = (failures: readonly EntryFailure[] = []): string[] =>
  failures.slice(0, MAX_FAILURES).map(({ id, type, message }) => shortened(`entry ${id} (${type}) failed: ${message}`));

/** `lastScaleTime` stays. */
const UNABLE: Effect["members"] = {
  scalingLimited: false,
  currentReplicas: 0,
  desiredReplicas: 0,
  lastAppliedPolicy: "",
};

function sized(
  { metadata: { name }, spec: { fleetName } }: FleetAutoscaler,
  {
    size: { replicas, limit },
    policy,
    chainId,
    failedEntries,
    currentReplicas,
    scaledAt,
  }: Extract<Finding, { readonly type: "sized" }>,
): Effect {
  const applied = chainId === undefined ? policy : `Chain:${chainId}:${policy}`;
  const chain = `FleetAutoscaler '${name}' successfully applied ChainPolicy | ID: ${chainId} | Type: ${policy}`;
  const message = [`policy ${applied} recommends ${replicas} replicas`, ...describeFailures(failedEntries)].join("; ");
  const limited = limit && `Scaling fleet ${fleetName} was limited to ${limit} size of ${replicas}`;
  return {
    able: found(fleetName),
    active: { status: "True", reason: "PolicyApplied", message },
    limited: limited
      ? { status: "True", reason: reasons[limit], message: limited }
      : { status: "False", reason: "WithinLimits", message: "" },
    members: {
      currentReplicas,
      desiredReplicas: replicas,
      scalingLimited: limited !== undefined,
      lastAppliedPolicy: applied,
      ...(scaledAt !== undefined && { lastScaleTime: timeText(scaledAt) }),
    },
    events: [
      ...(chainId === undefined
        ? []
        : [{ when: "policy", type: "Normal", reason: "ChainPolicy", message: chain } as const]),
      ...(limited ? [{ when: "limited", type: "Warning", reason: "ScalingLimited", message: limited } as const] : []),
    ],
  };
}

const reasons = { minimum: "AtMinimum", maximum: "AtMaximum" } as const satisfies Readonly<Record<Limit, string>>;
const found = (fleetName: string): AutoscalerConditionState<"AbleToScale"> => ({
  status: "True",
  reason: "FleetFound",
  message: `fleet ${fleetName} can be scaled`,
});
