/// <reference lib="esnext.disposable" preserve="true" />
/** Public types. They import only each other, so that the package's declarations need no other package. */
import type {
  EndedMatch,
  EndedMatchesOptions,
  EndMatchResult,
  JoinOptions,
  ListMatchesOptions,
  Match,
  MatchOptions,
  OpenMatches,
} from "./match-types.ts";
import type { ObjectOf } from "./object-types.ts";

export interface StartOptions {
  /**
   * The command to run for each image name, such as `{ "example.com/game": ["./server", "--port", "$(PORT)"] }`.
   * A name without a tag matches every tag. Commands run in the current working directory.
   */
  readonly images?: Readonly<Record<string, readonly string[]>>;
  /** Feature gates in Agones' syntax, such as `PlayerTracking=true`. */
  readonly featureGates?: string;
  /** Makes `allocatorUrl` require a bearer token from `createToken`. Default: false. */
  readonly allocatorTokens?: boolean;
  /** Exports OpenTelemetry spans to the endpoint in `OTEL_EXPORTER_OTLP_ENDPOINT`. Default: false. */
  readonly tracing?: boolean;
}

export interface TokenOptions {
  /** Where the token may allocate. Default: `["default"]`. */
  readonly namespaces?: readonly string[];
  /** What it may do with matches, besides allocating and confirming them. Default: nothing. */
  readonly permissions?: readonly ("read" | "end" | "read-only")[];
  /** Default: it does not expire. */
  readonly expiresInSeconds?: number;
}

export interface WaitForFleetOptions {
  /** Default: `default`. */
  readonly namespace?: string;
  /** Default: 60,000. */
  readonly timeoutMs?: number;
  /** Rejects before the timeout once the game has failed four starts in a row. Default: true. */
  readonly failFast?: boolean;
}

export interface AllocateOptions {
  /** Restricts the allocation, and each of `spec.selectors`, to one fleet. */
  readonly fleet?: string;
  /** Default: `default`. */
  readonly namespace?: string;
  /** The `spec` of a GameServerAllocation: selectors, metadata, counter and list actions, and so on. */
  readonly spec?: object;
  /** Names the match, as in the clients. Repeating the request while it runs returns the same server. */
  readonly matchId?: string;
  /** Like `matchId`, but is sent unchanged and sets no label. */
  readonly idempotencyKey?: string;
  /** How long to wait when no server matches, up to 50. */
  readonly waitSeconds?: number;
  /** Shuts the server down unless the match is confirmed within this time. */
  readonly claimTimeoutSeconds?: number;
  /** Resolves once the game has set the annotation `loaded`, and tries another server if it takes longer. Up to 50 with `waitSeconds`. */
  readonly loadSeconds?: number;
  /** Values for the launch parameters that the fleet's template declares. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** Confirms the match of the earlier request with the same `fleet` and `matchId`, or `idempotencyKey`, instead of allocating. */
  readonly confirm?: boolean;
  /** Names a world. The first request takes a server, and the others join it. Sets `spec.exclusiveKey`. */
  readonly world?: string;
  /** Allocates only in the clusters of this region, by the namespace's policies. */
  readonly region?: string;
  /** The names of servers that must not be the result. */
  readonly excludeServers?: readonly string[];
  /** Holds a seat for each player, on a server that has room for all. By default in the list `players`, for 30 seconds. */
  readonly seats?: { readonly players: readonly string[]; readonly list?: string; readonly holdSeconds?: number };
  /** Prefers an Allocated server that has room for the `seats`. */
  readonly backfill?: boolean;
  /** Allocates across the clusters that the namespace's policies name, in the region that is nearest to the farthest player. */
  readonly latencies?: readonly { readonly player: string; readonly region: string; readonly ms: number }[];
  /** Leaves out regions in which any of the `latencies` is higher. */
  readonly maxLatencyMs?: number;
}

/** The status of a successful GameServerAllocation. An integer is a `bigint` only if a `number` cannot hold it exactly. */
export interface Allocation {
  readonly state: "Allocated";
  /** The namespace of the request. */
  readonly namespace?: string;
  readonly gameServerName: string;
  readonly address: string;
  readonly ports: readonly { readonly name?: string; readonly port: number }[];
  readonly addresses?: readonly { readonly type: string; readonly address: string }[];
  readonly nodeName: string;
  readonly source: string;
  /** The region of the multi-cluster policy that allocated the server. */
  readonly region?: string;
  /** True if an earlier request with the same idempotency key made the allocation. */
  readonly replayed?: boolean;
  /** With `replayed`: true if the server has ended since, or that match is over. */
  readonly ended?: boolean;
  /** With `loadSeconds`: true if the game has loaded. */
  readonly loaded?: boolean;
  readonly metadata?: {
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly counters?: Readonly<Record<string, { readonly count: number | bigint; readonly capacity: number | bigint }>>;
  readonly lists?: Readonly<Record<string, { readonly capacity: number; readonly values?: readonly string[] }>>;
}

export interface GetOptions {
  /** Default: `default`. */
  readonly namespace?: string;
}

export interface ListOptions extends GetOptions {
  /** A label selector, such as `agones.dev/fleet=arena`. */
  readonly selector?: string;
}

export interface LogsOptions extends GetOptions {
  /** Default: the game container. */
  readonly container?: string;
  /** Reads the container's previous run. */
  readonly previous?: boolean;
  /** The number of recent lines. Default: all. */
  readonly tail?: number;
}

export interface DeleteOptions extends GetOptions {
  readonly ignoreNotFound?: boolean;
  /** Default: 60,000. */
  readonly timeoutMs?: number;
}

export interface ClusterEndpoints {
  /** The Kubernetes API. Its certificate and token are in the kubeconfig. */
  readonly url: string;
  /** Path of a kubeconfig file for kubectl and Kubernetes clients. */
  readonly kubeconfig: string;
  /** The allocator service in plaintext, such as `http://127.0.0.1:30123`: gRPC, and REST at `/gameserverallocation`. */
  readonly allocatorUrl: string;
  /** Prometheus metrics, such as `http://127.0.0.1:30124/metrics`. */
  readonly metricsUrl: string;
}

/** A running cluster. Every method rejects with `StadionError`. */
export interface LocalCluster extends ClusterEndpoints, AsyncDisposable {
  /** Creates or updates objects in order, like `kubectl apply`. Takes YAML or JSON text, an object, or an array of objects. */
  apply(manifests: string | object | readonly object[]): Promise<{ readonly warnings: readonly string[] }>;
  /**
   * Resolves when every replica is Ready on the current template, Reserved or Allocated, and a new or edited autoscaler has run.
   * Rejects with the code `TimedOut` and the likely cause, at the timeout or as soon as the game keeps failing to start.
   */
  waitForFleet(name: string, options?: WaitForFleetOptions): Promise<void>;
  /** Rejects with the code `NotAllocated` if no server matches. */
  allocate(options?: AllocateOptions): Promise<Allocation>;
  /** Where a match runs, or how it ended. Rejects with the reason `MATCH_NOT_FOUND` if it is not known. */
  getMatch(options: MatchOptions): Promise<Match>;
  /** The matches that have not ended. */
  listMatches(options?: ListMatchesOptions): AsyncIterable<Match>;
  /**
   * Holds seats in a running match, which can be a result of `allocate` or of another match call. Rejects with the reason
   * `MATCH_FULL`, `MATCH_UNAVAILABLE`, `SERVER_ENDED` or `MATCH_NOT_FOUND`.
   */
  joinMatch(match: MatchOptions | Match | Allocation, options: JoinOptions): Promise<Match>;
  /** Gives the end of each open match, twice a second until `open` no longer returns it. The loop ends when the cluster stops. */
  endedMatches(open: OpenMatches, options?: EndedMatchesOptions): AsyncIterable<EndedMatch>;
  /** Stops a match's claim timeout. Rejects with the reason `SERVER_ENDED` or `MATCH_NOT_FOUND` if it is too late. */
  confirm(options: MatchOptions): Promise<{ readonly gameServerName: string }>;
  /** Shuts a match's server down. Rejects with the reason `SERVER_SHARED` if it hosts other matches too. */
  endMatch(options: MatchOptions): Promise<EndMatchResult>;
  /** Waits until a match has ended and its `stopResult` is no longer `Stopping`. It takes a match as `joinMatch` does. */
  waitForStop(match: MatchOptions | Match | Allocation, options?: { readonly signal?: AbortSignal }): Promise<Match>;
  /** Resolves with a bearer token for `allocatorUrl`. `delete("allocatortoken", name)` revokes it. */
  createToken(name: string, options?: TokenOptions): Promise<string>;
  /** Reads an object. `kind` is any name that `stadion get` accepts. Rejects with the code `Refused` if it does not exist. */
  get<Kind extends string>(kind: Kind, name: string, options?: GetOptions): Promise<ObjectOf<Kind>>;
  /** Lists the objects of a kind. */
  get<Kind extends string>(kind: Kind, options?: ListOptions): Promise<ObjectOf<Kind>[]>;
  /** The output so far of a running or ended game server. */
  logs(name: string, options?: LogsOptions): Promise<string>;
  /** Deletes an object, which ends its matches. Resolves when it is gone, and for a fleet or set when its game servers are too. */
  delete(kind: string, name: string, options?: DeleteOptions): Promise<void>;
  /** Stops the cluster, gives each game its grace period to exit, and deletes its folder. Safe to call more than once. */
  stop(): Promise<void>;
}
