/** `GameServerAllocation` of allocation.agones.dev/v1: a request and its response in one object, never stored. */
import type { Static } from "typebox";
import * as Type from "typebox";
import {
  CounterStatus,
  GameServerStatusPort,
  ListStatus,
  PriorityWithOrder,
  SchedulingStrategy,
} from "../agones/common.ts";
import { ADDRESS } from "../agones/gameserver/gameserver.ts";
import { ArrayOf, described, Int32, Int64, MapOf, OneOf } from "../agones/schema/schema.ts";
import type { NodeAddress } from "../core/node.ts";
import type { LabelSelector } from "../meta/label-selector.ts";
import type { KubeObject } from "../meta/object.ts";
import { ErrorInfo } from "./error-info.ts";
import {
  MAX_CLAIM_TIMEOUT_SECONDS,
  MAX_EXCLUDED_SERVERS,
  MAX_HOLD_SECONDS,
  MAX_KEY_LENGTH,
  MAX_WAIT_SECONDS,
} from "./limits.ts";
import { LatencySetting, Routing } from "./placement.ts";
import { WasmAction } from "./wasm.ts";

export const GROUP = "allocation.agones.dev";
export const VERSION = "v1";

const room = {
  minAvailable: Type.Optional(Int64({ description: "The minimum available capacity." })),
  maxAvailable: Type.Optional(Int64({ description: "The maximum available capacity; 0 means no limit." })),
};

export const CounterSelector = Type.Object({
  minCount: Type.Optional(Int64({ description: "The minimum count." })),
  maxCount: Type.Optional(Int64({ description: "The maximum count; 0 means no limit." })),
  ...room,
});
export type CounterSelector = Readonly<Static<typeof CounterSelector>>;

export const ListSelector = Type.Object({
  containsValue: Type.Optional(Type.String({ description: "A value that the list must contain. Ignored if empty." })),
  ...room,
});
export type ListSelector = Readonly<Static<typeof ListSelector>>;

const NEEDS_COUNTS = "Needs the feature gate CountsAndLists.";

const matchLabels = Type.Optional(MapOf(Type.String(), { description: "Labels that must all match." }));
const matchExpressions = Type.Unsafe<NonNullable<LabelSelector["matchExpressions"]>>({
  type: "array",
  description: "Label requirements that must all be met.",
  items: {
    type: "object",
    required: ["key", "operator"],
    properties: {
      key: { type: "string", description: "The label's key." },
      operator: { type: "string", description: "In, NotIn, Exists or DoesNotExist." },
      values: { type: "array", items: { type: "string" }, description: "Values for In and NotIn." },
    },
  },
});

export const GameServerSelector = Type.Object({
  matchLabels,
  matchExpressions: Type.Optional(matchExpressions),
  /** Any string is carried here; validation says which are allowed. */
  gameServerState: Type.Optional(Type.String({ description: "Ready or Allocated. Default: Ready." })),
  players: Type.Optional(
    Type.Object(
      {
        minAvailable: Type.Optional(Int64({ description: "The minimum number of available player slots." })),
        maxAvailable: Type.Optional(
          Int64({ description: "The maximum number of available player slots; 0 disables the player filter." }),
        ),
      },
      { description: "Filters by available player slots. Needs the feature gate PlayerAllocationFilter." },
    ),
  ),
  counters: Type.Optional(
    MapOf(CounterSelector, { description: `Filters on the server's counters, by name. ${NEEDS_COUNTS}` }),
  ),
  lists: Type.Optional(MapOf(ListSelector, { description: `Filters on the server's lists, by name. ${NEEDS_COUNTS}` })),
});
export type GameServerSelector = Readonly<Static<typeof GameServerSelector>>;

export const CounterAction = Type.Object({
  action: Type.Optional(Type.String({ description: "Increment or Decrement." })),
  amount: Type.Optional(
    Int64({ description: "The amount to add or subtract. The result is clamped between 0 and the capacity." }),
  ),
  capacity: Type.Optional(Int64({ description: "The new capacity, set before the count changes." })),
});
export type CounterAction = Readonly<Static<typeof CounterAction>>;

export const ListAction = Type.Object({
  addValues: Type.Optional(
    ArrayOf(Type.String(), {
      description: "Values to append. Without holdSeconds, values beyond the capacity are dropped.",
    }),
  ),
  deleteValues: Type.Optional(
    ArrayOf(Type.String(), {
      description: "Values to remove: after addValues is applied, or before it with holdSeconds.",
    }),
  ),
  capacity: Type.Optional(
    Int64({
      description: "The new capacity, from 0 to the list limit (1000 by default), set before the values change.",
    }),
  ),
  holdSeconds: Type.Optional(
    Int32({
      description: `Holds a seat for each of addValues, for up to ${MAX_HOLD_SECONDS} seconds. Only a server with room for all of them matches, and a value that the game does not confirm in time is removed. Stadion only.`,
    }),
  ),
});
export type ListAction = Readonly<Static<typeof ListAction>>;

const metadata = (description: string) =>
  Type.Optional(
    Type.Object(
      {
        labels: Type.Optional(MapOf(Type.String(), { description: "Labels by key." })),
        annotations: Type.Optional(MapOf(Type.String(), { description: "Annotations by key." })),
      },
      { description },
    ),
  );

export const GameServerAllocationSpec = Type.Object({
  multiClusterSetting: Type.Optional(
    Type.Object(
      {
        enabled: Type.Optional(Type.Boolean({ description: "Enables multi-cluster allocation. Default: false." })),
        policySelector: Type.Optional(
          Type.Object(
            { matchLabels, matchExpressions: Type.Optional(matchExpressions) },
            {
              description:
                "Selects the GameServerAllocationPolicies to use in the namespace. An empty selector matches all.",
            },
          ),
        ),
        ...LatencySetting.properties,
      },
      { description: "Allocation across clusters." },
    ),
  ),
  required: Type.Optional(
    described(GameServerSelector, "Deprecated: the selector that the server must match. Ignored if selectors is set."),
  ),
  preferred: Type.Optional(
    ArrayOf(GameServerSelector, {
      description: "Deprecated: preferred selectors, tried in order. Ignored if selectors is set.",
    }),
  ),
  priorities: Type.Optional(
    ArrayOf(PriorityWithOrder, { description: `The order in which matching servers are considered. ${NEEDS_COUNTS}` }),
  ),
  selectors: Type.Optional(
    ArrayOf(GameServerSelector, { description: "Selectors, tried in order until one matches a server." }),
  ),
  scheduling: Type.Optional(
    described(
      SchedulingStrategy,
      "Packed prefers the node with the most game servers; Distributed picks from any node. Default: Packed.",
    ),
  ),
  metadata: metadata("Labels and annotations to apply to the allocated server."),
  counters: Type.Optional(
    MapOf(CounterAction, { description: `Changes to the allocated server's counters, by name. ${NEEDS_COUNTS}` }),
  ),
  lists: Type.Optional(
    MapOf(ListAction, { description: `Changes to the allocated server's lists, by name. ${NEEDS_COUNTS}` }),
  ),
  wasm: Type.Optional(WasmAction),
  explain: Type.Optional(Type.Boolean({ description: "Whether to fill status.explanation. Stadion only." })),
  idempotencyKey: Type.Optional(
    Type.String({
      description: `Makes the request safe to repeat: a repeat returns the first result. Up to ${MAX_KEY_LENGTH} visible ASCII characters. Stadion only.`,
    }),
  ),
  waitSeconds: Type.Optional(
    Int32({ description: `How long to wait when no server matches, up to ${MAX_WAIT_SECONDS}. Stadion only.` }),
  ),
  claimTimeoutSeconds: Type.Optional(
    Int32({
      description: `Shuts down a server taken from Ready unless the match is confirmed within this time, up to ${MAX_CLAIM_TIMEOUT_SECONDS}. Stadion only.`,
    }),
  ),
  exclusiveKey: Type.Optional(
    Type.String({
      description: `Names a world that at most one server in the namespace hosts. The first request takes a server, and the others join it. Up to ${MAX_KEY_LENGTH} visible ASCII characters. Stadion only.`,
    }),
  ),
  excludeServers: Type.Optional(
    ArrayOf(Type.String(), {
      description: `The names of up to ${MAX_EXCLUDED_SERVERS} game servers that the request must not get, such as one that has crashed. Stadion only.`,
    }),
  ),
  confirm: Type.Optional(
    Type.Boolean({
      description:
        "Confirms the claim of the earlier request with the same idempotency key, and never allocates. Stadion only.",
    }),
  ),
  matchId: Type.Optional(
    Type.String({
      description:
        "Names the match, so that any process can find, confirm or end it. It sets the label and the annotation match, and by default the idempotency key. Stadion only.",
    }),
  ),
  parameters: Type.Optional(
    MapOf(Type.String(), {
      description:
        "Values for the launch parameters that the server's template declares, by name. A running match is selected only if it has the same values. Stadion only.",
    }),
  ),
  loadSeconds: Type.Optional(
    Int32({
      description:
        "Responds once the game has set the annotation loaded to true. A server that takes longer is shut down, and another is tried. Stadion only.",
    }),
  ),
});
export type GameServerAllocationSpec = Readonly<Static<typeof GameServerAllocationSpec>>;

export const AllocationState = OneOf(["Allocated", "UnAllocated", "Contention"], {
  description:
    "Allocated: a server was allocated; UnAllocated: none matched; Contention: servers match, but stayed busy with other writes.",
});
export type AllocationState = Static<typeof AllocationState>;

const SelectorExplanation = Type.Object({
  candidates: Int32({ description: "The number of game servers in the namespace." }),
  clauses: ArrayOf(
    Type.Object({
      clause: Type.String({ description: "A human-readable description of the condition." }),
      removed: Int32({ description: "How many of the remaining candidates failed it." }),
    }),
    { description: "The selector's conditions, in the order applied." },
  ),
  matched: Int32({ description: "How many candidates passed every condition." }),
});
export type SelectorExplanation = Readonly<Static<typeof SelectorExplanation>>;

export const GameServerAllocationStatus = Type.Object({
  state: AllocationState,
  gameServerName: Type.String({ description: "The allocated server's name. Empty if none was allocated." }),
  ports: Type.Optional(ArrayOf(GameServerStatusPort, { description: "The ports that clients connect to." })),
  address: Type.Optional(Type.String({ description: "The address that clients connect to." })),
  addresses: Type.Optional(
    Type.Unsafe<readonly NodeAddress[]>({
      type: "array",
      items: ADDRESS,
      description: "The node's addresses, followed by the Pod's.",
    }),
  ),
  nodeName: Type.Optional(Type.String({ description: "The node that the server runs on." })),
  source: Type.String({
    description:
      "Either local or the endpoint of the remote cluster that allocated the server. Empty if none was allocated.",
  }),
  metadata: metadata("The server's labels and annotations, including those from the request."),
  counters: Type.Optional(
    MapOf(CounterStatus, { description: `The server's counters after allocation, by name. ${NEEDS_COUNTS}` }),
  ),
  lists: Type.Optional(
    MapOf(ListStatus, { description: `The server's lists after allocation, by name. ${NEEDS_COUNTS}` }),
  ),
  replayed: Type.Optional(
    Type.Boolean({
      description: "True if an earlier request with the same idempotency key made the allocation. Stadion only.",
    }),
  ),
  ended: Type.Optional(
    Type.Boolean({
      description: "With replayed: true if the server has ended since, or that match is over. Stadion only.",
    }),
  ),
  loaded: Type.Optional(
    Type.Boolean({ description: "With spec.loadSeconds: true if the game has loaded. Stadion only." }),
  ),
  explanation: Type.Optional(
    ArrayOf(SelectorExplanation, {
      description: "One entry for each selector, with spec.explain or in a dry run. Stadion only.",
    }),
  ),
  region: Type.Optional(
    Type.String({ description: "The region of the multi-cluster policy that allocated the server. Stadion only." }),
  ),
  errorInfo: Type.Optional(ErrorInfo),
  ...Routing.properties,
});
export type GameServerAllocationStatus = Readonly<Static<typeof GameServerAllocationStatus>>;

export interface GameServerAllocation extends KubeObject {
  readonly spec?: GameServerAllocationSpec;
  readonly status?: GameServerAllocationStatus;
}
