/** The objects that `get()` returns. Only the commonly read fields are typed; the others are present as `unknown`. */

type Strings = Readonly<Record<string, string>>;

interface Fields {
  readonly [field: string]: unknown;
}

export interface ApiObject extends Fields {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Fields & {
    readonly name: string;
    readonly namespace?: string;
    readonly uid: string;
    readonly labels?: Strings;
    readonly annotations?: Strings;
    readonly creationTimestamp: string;
    readonly deletionTimestamp?: string;
  };
}

export interface Condition {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason: string;
  readonly message: string;
}

export type GameServerState =
  | "PortAllocation"
  | "Creating"
  | "Starting"
  | "Scheduled"
  | "RequestReady"
  | "Ready"
  | "Reserved"
  | "Allocated"
  | "Unhealthy"
  | "Shutdown"
  | "Error";

/** An integer is a `bigint` only if a `number` cannot hold it exactly. */
export interface GameServer extends ApiObject {
  readonly spec: Fields;
  readonly status?: Fields & {
    readonly state?: GameServerState;
    readonly address?: string;
    readonly ports?: readonly { readonly name?: string; readonly port: number }[] | null;
    readonly nodeName?: string;
    readonly counters?: Readonly<
      Record<string, { readonly count: number | bigint; readonly capacity: number | bigint }>
    > | null;
    readonly lists?: Readonly<
      Record<string, { readonly capacity: number; readonly values?: readonly string[] | null }>
    > | null;
  };
}

export interface Fleet extends ApiObject {
  readonly spec: Fields & { readonly replicas?: number };
  readonly status?: Fields & {
    readonly replicas?: number;
    readonly readyReplicas?: number;
    readonly reservedReplicas?: number;
    readonly allocatedReplicas?: number;
    readonly conditions?: readonly Condition[] | null;
  };
}

export interface FleetAutoscaler extends ApiObject {
  readonly spec: Fields & { readonly fleetName: string };
  readonly status?: Fields & {
    readonly currentReplicas?: number;
    readonly desiredReplicas?: number;
    readonly ableToScale?: boolean;
    readonly scalingLimited?: boolean;
    readonly conditions?: readonly Condition[] | null;
  };
}

/** The type of a kind, given by any of its names. */
export type ObjectOf<Kind extends string> =
  Lowercase<Kind> extends "gameserver" | "gameservers" | "gs"
    ? GameServer
    : Lowercase<Kind> extends "fleet" | "fleets" | "flt"
      ? Fleet
      : Lowercase<Kind> extends "fleetautoscaler" | "fleetautoscalers" | "fas"
        ? FleetAutoscaler
        : ApiObject;
