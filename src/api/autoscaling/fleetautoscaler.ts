/** `FleetAutoscaler` of autoscaling.agones.dev/v1: sets the size of a Fleet by a policy. */
import type { Static } from "typebox";
import * as Type from "typebox";
import { Conditions } from "../agones/common.ts";
import type { ConditionReasons } from "../agones/fleet/condition-types.ts";
import { described, Int32, Nullable, OneOf } from "../agones/schema/schema.ts";
import type { KubeObject } from "../meta/object.ts";
import { FleetAutoscalerPolicy } from "./policy.ts";

export const AUTOSCALING_GROUP = "autoscaling.agones.dev";

/** When the policy is evaluated. */
export const FleetAutoscalerSync = Type.Object(
  {
    type: OneOf(["FixedInterval"], {
      description: "FixedInterval evaluates the policy periodically. Default: FixedInterval.",
    }),
    fixedInterval: Type.Optional(
      Nullable(
        Type.Object(
          {
            seconds: Int32({
              minimum: 0,
              exclusiveMinimum: true,
              description: "Seconds between evaluations. Default: 30.",
            }),
          },
          { description: "Parameters of the FixedInterval type." },
        ),
      ),
    ),
  },
  { description: "When the policy is evaluated." },
);
export type FleetAutoscalerSync = Readonly<Static<typeof FleetAutoscalerSync>>;

/** The description shared by all variants of the policy schema. */
export const POLICY = "How the desired number of replicas is calculated.";

export const DEFAULT_TARGET_MISS_PERCENT = 1;

const AdaptiveBufferSpec = Type.Object(
  {
    targetMissPercent: Type.Optional(
      Type.Number({
        minimum: 0.001,
        maximum: 50,
        description: `The share of requests that may find no server, in percent. If absent, ${DEFAULT_TARGET_MISS_PERCENT}.`,
      }),
    ),
    maxBufferSize: Type.Optional(
      Int32({
        minimum: 1,
        description:
          "The largest buffer that demand can call for, in the unit of bufferSize. If absent, only the policy's maximum applies.",
      }),
    ),
  },
  {
    description:
      "Sizes the buffer of a Buffer, Counter or List policy from recent demand and the fleet's start time. The policy's bufferSize is the floor.",
  },
);
export type AdaptiveBufferSpec = Readonly<Static<typeof AdaptiveBufferSpec>>;

const AdaptiveBufferStatus = Type.Object(
  {
    size: Int32({ description: "The buffer in effect, in servers, or in slots for a Counter or List policy." }),
    demandPerMinute: Type.Number({ description: "The servers or slots requested, including unserved requests." }),
    returnedPerMinute: Type.Optional(
      Type.Number({
        description:
          "The servers or slots that become available again without a start, less those that are removed unused.",
      }),
    ),
    startSeconds: Type.Optional(
      Type.Number({ description: "How long a new server takes to become Ready. Absent until one has started." }),
    ),
    burstiness: Type.Number({ description: "How many servers or slots are requested together, on average." }),
    stalled: Type.Optional(
      Type.Boolean({ description: "No server is becoming Ready, so the size and its inputs are held." }),
    ),
  },
  { description: "The size that behavior.adaptiveBuffer chose, and its inputs. Stadion only." },
);
export type AdaptiveBufferStatus = Readonly<Static<typeof AdaptiveBufferStatus>>;

const percentageBound = (which: string) =>
  Type.Optional(
    Int32({
      minimum: 1,
      description: `The ${which} buffer that a percentage bufferSize gives, in servers, or in slots for a Counter or List policy.`,
    }),
  );

const FleetAutoscalerBehavior = Type.Object(
  {
    adaptiveBuffer: Type.Optional(AdaptiveBufferSpec),
    minBufferSize: percentageBound("smallest"),
    maxBufferSize: percentageBound("largest"),
    scaleToZero: Type.Optional(
      Type.Boolean({
        description:
          "Scales the fleet to zero, below the policy's buffer and minimum, while no server is Allocated or Reserved, no request is waiting and no schedule is active.",
      }),
    ),
    scaleDown: Type.Optional(
      Type.Object(
        {
          stabilizationWindowSeconds: Type.Optional(
            Int32({
              minimum: 0,
              maximum: 3600,
              description:
                "The fleet shrinks only to the largest size wanted within this time. If absent, 300 with scaleToZero or a fleet that has reuse, and otherwise 0.",
            }),
          ),
        },
        { description: "How the fleet shrinks." },
      ),
    ),
  },
  { description: "Adjusts the size that the policy gives. Stadion only." },
);

export const FleetAutoscalerSpec = Type.Object({
  fleetName: Type.String({
    minLength: 1,
    maxLength: 63,
    pattern: "^[a-z0-9]([-\\.a-z0-9]*[a-z0-9])?$",
    description: "The name of the Fleet to scale, in the same namespace.",
  }),
  policy: described(FleetAutoscalerPolicy, POLICY),
  sync: Type.Optional(FleetAutoscalerSync),
  behavior: Type.Optional(FleetAutoscalerBehavior),
});
export type FleetAutoscalerSpec = Readonly<Static<typeof FleetAutoscalerSpec>>;

export const FleetAutoscalerStatus = Type.Object({
  currentReplicas: Type.Optional(Int32({ description: "The fleet's replicas at the last evaluation." })),
  desiredReplicas: Type.Optional(Int32({ description: "The desired replicas calculated by the policy." })),
  lastScaleTime: Type.Optional(
    Nullable(
      Type.Unsafe<string>({
        type: "string",
        format: "date-time",
        description: "When the autoscaler last scaled the fleet.",
      }),
    ),
  ),
  ableToScale: Type.Optional(
    Type.Boolean({
      description: "Whether the autoscaler could calculate the desired replicas and apply them to the fleet.",
    }),
  ),
  scalingLimited: Type.Optional(
    Type.Boolean({ description: "Whether the desired replicas were clamped to the policy's minimum or maximum." }),
  ),
  lastAppliedPolicy: Type.Optional(
    Type.String({
      default: "",
      description: "The type of the last applied policy, or Chain:<id>:<type> for a chain. Empty if evaluation failed.",
    }),
  ),
  adaptiveBuffer: Type.Optional(AdaptiveBufferStatus),
  conditions: Type.Optional(Conditions),
});
export type FleetAutoscalerStatus = Readonly<Static<typeof FleetAutoscalerStatus>>;

export interface FleetAutoscaler extends KubeObject {
  readonly spec: FleetAutoscalerSpec;
  readonly status?: FleetAutoscalerStatus;
}

/** Condition types and reasons for FleetAutoscalers; see `docs/reference/conditions.md`. */
export const FLEETAUTOSCALER_CONDITIONS = {
  /** The fleet can be read, the policy evaluated and the size written. Mirrors `status.ableToScale`. */
  AbleToScale: ["FleetFound", "FleetNotFound", "FleetBeingDeleted", "FleetTaken", "FleetNotWritable", "PolicyFailed"],
  /** The policy gives a size. */
  ScalingActive: ["PolicyApplied", "PolicyFailed", "ScheduleInactive"],
  /** The size that the policy asks for is beyond its limits. */
  ScalingLimited: ["AtMinimum", "AtMaximum", "WithinLimits"],
} as const satisfies ConditionReasons;
