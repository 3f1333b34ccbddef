/** `GameServerSet` and `Fleet` of agones.dev/v1. Their schemas share the GameServer's, wrapped in a template. */
import type { Static } from "typebox";
import * as Type from "typebox";
import type { KubeObject } from "../../meta/object.ts";
import {
  AggregatedPlayerStatus,
  AggregatedStatus,
  AllocationOverflow,
  Conditions,
  MAP_MAX_KEYS,
  Priority,
  PriorityWithOrder,
  SchedulingStrategy,
} from "../common.ts";
import { GameServerTemplateSpec } from "../gameserver/gameserver.ts";
import { ArrayOf, described, Int32, Int64, IntOrString, MapOf, Nullable, OneOf } from "../schema/schema.ts";
import { CanaryStrategy, RolloutStatus } from "./fleet-rollout.ts";

const replicaCount = (description: string) => Type.Optional(Int32({ minimum: 0, description }));
const aggregates = (what: string) =>
  Nullable(
    MapOf(AggregatedStatus, {
      maxProperties: MAP_MAX_KEYS,
      description: `Totals of the servers' ${what}, by name. Needs the feature gate CountsAndLists.`,
    }),
  );
const prioritised = "Which servers to delete first when scaling down. Needs the feature gate CountsAndLists.";
const scheduling = (who: string) =>
  described(
    SchedulingStrategy,
    `Packed uses as few nodes as possible; Distributed spreads servers across nodes. Overrides the template's value. ${who}`,
  );

export const GameServerSetSpec = Type.Object({
  replicas: Int32({ minimum: 0, description: "The desired number of servers." }),
  allocationOverflow: Type.Optional(Nullable(AllocationOverflow)),
  scheduling: Type.Optional(scheduling("Set by the owning Fleet.")),
  priorities: Type.Optional(Nullable(ArrayOf(Priority, { description: prioritised }))),
  template: GameServerTemplateSpec,
});
export type GameServerSetSpec = Readonly<Static<typeof GameServerSetSpec>>;

const sharedStatus = {
  replicas: replicaCount("The number of servers that are not being deleted."),
  readyReplicas: replicaCount("The number of Ready servers."),
  reservedReplicas: replicaCount("The number of Reserved servers."),
  allocatedReplicas: replicaCount("The number of Allocated servers."),
  players: Type.Optional(Nullable(AggregatedPlayerStatus)),
  counters: Type.Optional(aggregates("counters")),
  lists: Type.Optional(aggregates("lists")),
  conditions: Type.Optional(Conditions),
};

export const StartProblem = Type.Object({
  reason: OneOf(
    ["CreationRefused", "ServersUnschedulable", "StartsFail", "FailsAfterReady", "ContainersWaiting", "ServersStuck"],
    { description: "Means the same as the reason of a condition." },
  ),
  detail: Type.String({ description: "The cause, such as the game's exit or the scheduler's message." }),
  gameServerName: Type.Optional(Type.String({ description: "A waiting server that has the problem." })),
  retrySeconds: Type.Optional(Int32({ minimum: 0, description: "The delay between attempts after a failed start." })),
  failedAttempts: Type.Optional(
    Int32({ minimum: 0, description: "Failed attempts in a row. Servers that were started together count once." }),
  ),
});
export type StartProblem = Readonly<Static<typeof StartProblem>>;

export const GameServerSetStatus = Type.Object({
  ...sharedStatus,
  shutdownReplicas: replicaCount("The number of servers being deleted."),
  startProblems: Type.Optional(
    ArrayOf(StartProblem, {
      description: "Why servers do not start, beginning with the problem to solve first. A Stadion extension.",
    }),
  ),
});
export type GameServerSetStatus = Readonly<Static<typeof GameServerSetStatus>>;

export interface GameServerSet extends KubeObject {
  readonly spec: GameServerSetSpec;
  readonly status?: GameServerSetStatus;
}

export const FleetStrategy = Type.Object(
  {
    type: Type.Optional(
      OneOf(["Recreate", "RollingUpdate"], {
        description:
          "Recreate deletes old servers before creating new ones; RollingUpdate replaces them gradually. Default: RollingUpdate.",
      }),
    ),
    rollingUpdate: Type.Optional(
      Nullable(
        Type.Object(
          {
            maxSurge: Type.Optional(
              IntOrString({
                description: "How far the fleet may exceed the desired replicas: a number, or 1% to 99%. Default: 25%.",
              }),
            ),
            maxUnavailable: Type.Optional(
              IntOrString({
                description:
                  "How far the fleet may fall below the desired replicas: a number, or 1% to 99%. Default: 25%.",
              }),
            ),
          },
          { description: "Parameters of the RollingUpdate strategy." },
        ),
      ),
    ),
    canary: Type.Optional(Nullable(CanaryStrategy)),
  },
  { description: "How servers are replaced when the template changes. Allocated servers are never deleted." },
);
export type FleetStrategy = Readonly<Static<typeof FleetStrategy>>;

export const FleetSpec = Type.Object({
  /** Admission fills in the default, so that it can tell a removed field from zero. */
  replicas: replicaCount(
    "The desired number of servers. Default: 0. An update without it keeps the size of a fleet that has an autoscaler.",
  ),
  strategy: Type.Optional(FleetStrategy),
  paused: Type.Optional(
    Type.Boolean({
      description:
        "Stops a rollout where it is, and keeps template changes from starting one. The fleet still scales. A Stadion extension.",
    }),
  ),
  minReadySeconds: Type.Optional(
    Int32({
      minimum: 0,
      description:
        "How long a new server must stay up after Ready before a rollout counts it as available. A Stadion extension.",
    }),
  ),
  scheduling: Type.Optional(scheduling("Default: Packed.")),
  allocationOverflow: Type.Optional(Nullable(AllocationOverflow)),
  priorities: Type.Optional(Nullable(ArrayOf(PriorityWithOrder, { description: prioritised }))),
  template: GameServerTemplateSpec,
});
export type FleetSpec = Readonly<Static<typeof FleetSpec>>;

export const FleetStatus = Type.Object({
  ...sharedStatus,
  allocations: Type.Optional(Int64({ description: "How many times a server of the fleet has become Allocated." })),
  rollout: Type.Optional(RolloutStatus),
});
export type FleetStatus = Readonly<Static<typeof FleetStatus>>;

export interface Fleet extends KubeObject {
  readonly spec: FleetSpec;
  readonly status?: FleetStatus;
}
