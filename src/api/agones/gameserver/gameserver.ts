/** `GameServer` of agones.dev/v1: one dedicated game server process and its lifecycle. */
import type { Static } from "typebox";
import * as Type from "typebox";
import type { NodeAddress } from "../../core/node.ts";
import type { PodTemplateSpec } from "../../core/pod.ts";
import type { KubeObject, ObjectMeta } from "../../meta/object.ts";
import { countersOf, GameServerStatusPort, listsOf, SchedulingStrategy } from "../common.ts";
import { ArrayOf, described, Int32, Int64, Nullable, OneOf } from "../schema/schema.ts";
import { Launch } from "./launch.ts";

export const GAMESERVER_STATES = [
  "PortAllocation",
  "Creating",
  "Starting",
  "Scheduled",
  "RequestReady",
  "Ready",
  "Shutdown",
  "Error",
  "Unhealthy",
  "Reserved",
  "Allocated",
] as const;
export type GameServerState = (typeof GAMESERVER_STATES)[number];

export const PortPolicy = OneOf(["Dynamic", "Static", "Passthrough", "None"]);
export type PortPolicy = Static<typeof PortPolicy>;
export const GameServerProtocol = OneOf(["UDP", "TCP", "TCPUDP"]);
export type GameServerProtocol = Static<typeof GameServerProtocol>;

export const GameServerPort = Type.Object({
  name: Type.Optional(Type.String({ description: "The port's name, shown with its number in the status." })),
  range: Type.Optional(
    Type.String({
      description: "The range that the host port comes from. Default: default. Needs the feature gate PortRanges.",
    }),
  ),
  portPolicy: Type.Optional(
    described(
      PortPolicy,
      "Dynamic assigns a free host port; Passthrough also uses it as the container port; Static uses hostPort; " +
        "None assigns no host port and needs the feature gate PortPolicyNone. Default: Dynamic.",
    ),
  ),
  container: Type.Optional(
    Type.String({
      description: "The container or sidecar container that listens on the port. Default: spec.container.",
    }),
  ),
  containerPort: Type.Optional(
    Int32({
      minimum: 1,
      maximum: 65535,
      description: "The port that the container listens on. Must not be set with the Passthrough policy.",
    }),
  ),
  hostPort: Type.Optional(
    Int32({
      minimum: 1,
      maximum: 65535,
      description: "The port exposed on the node. Set it only with the Static policy.",
    }),
  ),
  protocol: Type.Optional(
    described(GameServerProtocol, "TCPUDP exposes the same port number over both TCP and UDP. Default: UDP."),
  ),
});
export type GameServerPort = Readonly<Static<typeof GameServerPort>>;

export const Health = Type.Object(
  {
    disabled: Type.Optional(Type.Boolean({ description: "Disables health checking. Default: false." })),
    initialDelaySeconds: Type.Optional(
      Int32({
        minimum: 0,
        maximum: 2147483648,
        description: "Seconds to wait before health checking starts. Default: 5.",
      }),
    ),
    periodSeconds: Type.Optional(
      Int32({ minimum: 0, maximum: 2147483648, description: "Seconds allowed between health pings. Default: 5." }),
    ),
    failureThreshold: Type.Optional(
      Int32({
        minimum: 1,
        maximum: 2147483648,
        description: "Consecutive missed pings after which the server is Unhealthy. Default: 3.",
      }),
    ),
  },
  { description: "How often the game must send health pings through the SDK." },
);
export type Health = Readonly<Static<typeof Health>>;

export const SdkServer = Type.Object(
  {
    logLevel: Type.Optional(
      OneOf(["Error", "Info", "Debug", "Trace"], { description: "The SDK server's log level. Default: Info." }),
    ),
    grpcPort: Type.Optional(
      Int32({ minimum: 1, maximum: 65535, description: "The gRPC port, on loopback. Default: 9357." }),
    ),
    httpPort: Type.Optional(
      Int32({ minimum: 1, maximum: 65535, description: "The REST port, on loopback. Default: 9358." }),
    ),
  },
  { description: "The SDK server that the game talks to." },
);
export type SdkServer = Readonly<Static<typeof SdkServer>>;

export const Eviction = Type.Object(
  {
    safe: Type.Optional(
      OneOf(["Always", "OnUpgrade", "Never"], {
        description:
          "Always allows eviction; OnUpgrade allows it during node upgrades; Never prevents it. Default: Never.",
      }),
    ),
  },
  { description: "Whether the cluster may evict the Pod." },
);
export type Eviction = Readonly<Static<typeof Eviction>>;

/** One year. */
export const MAX_LIFETIME_SECONDS = 31_536_000;
const limit = (description: string) => Type.Optional(Int32({ minimum: 1, maximum: MAX_LIFETIME_SECONDS, description }));

const Lifetime = Type.Object(
  {
    maxStartingSeconds: limit(
      "Ends a server whose game has not called Ready this long after its creation. In a Fleet, the time counts from when it gets a node. With reuse, it starts again after each match.",
    ),
    maxReadySeconds: limit(
      "Replaces a server that has been idle this long, plus up to 10% jitter. In a Fleet, it stays until its replacement is Ready.",
    ),
    maxAllocatedSeconds: limit(
      "Shuts down a server this long after it changed to Allocated. The game is warned first through stadion.dev/drain-deadline.",
    ),
  },
  { description: "Limits on the time that the server spends in each state. There are none unless they are set." },
);

const Reuse = Type.Object(
  {
    maxMatches: Int32({
      minimum: 1,
      maximum: 1_000_000,
      description: "How many game processes the server runs, one after another, before it is replaced.",
    }),
  },
  {
    description:
      "After a match that ends normally, starts a new game process in the same Pod. The game's container must have a command.",
  },
);

const immutableReplicas = Int32({
  minimum: 1,
  maximum: 1,
  default: 1,
  description: "Always 1: lets a PodDisruptionBudget find the owner of the Pod. Default: 1.",
});

/** A placeholder that `structural-schema.ts` replaces with the generated pod template schema. */
const PodTemplate = Type.Unsafe<PodTemplateSpec>({
  "x-stadion-pod-template": true,
  description: "The PodTemplateSpec for the game server's Pod.",
});

export const GameServerSpec = Type.Object({
  container: Type.Optional(
    Type.String({
      minLength: 0,
      maxLength: 63,
      pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$",
      description: "The name of the game container. Default: the template's only container.",
    }),
  ),
  ports: Type.Optional(Nullable(ArrayOf(GameServerPort, { description: "The ports to expose to clients." }))),
  health: Type.Optional(Health),
  scheduling: Type.Optional(SchedulingStrategy),
  sdkServer: Type.Optional(SdkServer),
  players: Type.Optional(
    Nullable(
      Type.Object(
        {
          initialCapacity: Type.Optional(
            Int64({ minimum: 0, description: "The initial player capacity. Default: 0." }),
          ),
        },
        { description: "Player tracking settings. Needs the feature gate PlayerTracking." },
      ),
    ),
  ),
  counters: Type.Optional(countersOf("The initial counters, by name.")),
  lists: Type.Optional(listsOf("The initial lists, by name.")),
  eviction: Type.Optional(Eviction),
  lifetime: Type.Optional(Lifetime),
  reuse: Type.Optional(Reuse),
  launch: Type.Optional(Launch),
  immutableReplicas: Type.Optional(immutableReplicas),
  template: PodTemplate,
});
export type GameServerSpec = Readonly<Static<typeof GameServerSpec>>;

export const PlayerStatus = Type.Object({
  count: Type.Optional(Int64({ description: "The number of connected players." })),
  capacity: Type.Optional(Int64({ description: "The maximum number of players." })),
  ids: Type.Optional(Nullable(ArrayOf(Type.String(), { description: "The IDs of the connected players." }))),
});
export type PlayerStatus = Readonly<Static<typeof PlayerStatus>>;

/** The schema of a NodeAddress. */
export const ADDRESS = {
  type: "object",
  properties: {
    type: { type: "string", description: "ExternalDNS, ExternalIP, InternalDNS, InternalIP, Hostname or PodIP." },
    address: { type: "string", description: "The IP address or host name." },
  },
} as const;

export const GameServerStatus = Type.Object({
  state: Type.Optional(OneOf(GAMESERVER_STATES, { description: "The current lifecycle state." })),
  ports: Type.Optional(Nullable(ArrayOf(GameServerStatusPort, { description: "The ports that clients connect to." }))),
  address: Type.Optional(Type.String({ description: "The address that clients connect to." })),
  addresses: Type.Optional(
    Nullable(
      Type.Unsafe<readonly NodeAddress[]>({
        type: "array",
        items: ADDRESS,
        description: "The node's addresses, followed by the Pod's.",
      }),
    ),
  ),
  nodeName: Type.Optional(Type.String({ description: "The node that the server runs on." })),
  reservedUntil: Type.Optional(
    Nullable(
      Type.Unsafe<string>({
        type: "string",
        format: "date-time",
        description: "When the reservation expires, if it has a duration.",
      }),
    ),
  ),
  players: Type.Optional(
    Nullable(described(PlayerStatus, "Player tracking status. Needs the feature gate PlayerTracking.")),
  ),
  counters: Type.Optional(countersOf("The current counters, by name.")),
  lists: Type.Optional(listsOf("The current lists, by name.")),
  eviction: Type.Optional(Eviction),
  immutableReplicas: Type.Optional(immutableReplicas),
});
export type GameServerStatus = Readonly<Static<typeof GameServerStatus>>;

export interface GameServer extends KubeObject {
  readonly spec: GameServerSpec;
  readonly status?: GameServerStatus;
}

/** A placeholder that `structural-schema.ts` replaces with the full ObjectMeta schema. */
export const TemplateMetadata = Type.Unsafe<ObjectMeta>({
  "x-stadion-object-meta": true,
  description: "Metadata, such as labels and annotations, applied to each game server.",
});

/** A GameServer in a Fleet or GameServerSet before it has a name. */
export const GameServerTemplateSpec = Type.Object(
  {
    metadata: Type.Optional(TemplateMetadata),
    spec: described(GameServerSpec, "The spec of each game server."),
  },
  { description: "The template from which game servers are created." },
);
export type GameServerTemplateSpec = Readonly<Static<typeof GameServerTemplateSpec>>;
