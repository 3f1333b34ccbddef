/** A 64-bit integer. Use a `bigint` beyond `Number.MAX_SAFE_INTEGER`. */
type Int64 = number | bigint;
type ByName<T> = Readonly<Record<string, T>>;

interface LabelSelector {
  readonly matchLabels?: ByName<string>;
  readonly matchExpressions?: readonly {
    readonly key: string;
    readonly operator: "In" | "NotIn" | "Exists" | "DoesNotExist";
    readonly values?: readonly string[];
  }[];
}

/** A maximum of 0 means no limit. */
interface Available {
  readonly minAvailable?: Int64;
  readonly maxAvailable?: Int64;
}

export interface Selector extends LabelSelector {
  /** Default: Ready. */
  readonly gameServerState?: "Ready" | "Allocated";
  readonly counters?: ByName<Available & { readonly minCount?: Int64; readonly maxCount?: Int64 }>;
  readonly lists?: ByName<Available & { readonly containsValue?: string }>;
}

/** Places in a list, for the whole party or not at all. A seat is freed unless the game confirms it in time. */
export interface Seats {
  readonly players: readonly string[];
  /** Default: `players`. */
  readonly list?: string;
  /** Default: 30. */
  readonly holdSeconds?: number;
}

export interface Latency {
  readonly player: string;
  readonly region: string;
  /** The round-trip time. It is rounded to a whole number. */
  readonly ms: number;
}

export interface CallOptions {
  /** For the whole call, with its retries. Default: the client's `timeoutMs`, plus `waitSeconds`. */
  readonly timeoutMs?: number;
  /** Rejects the call with the signal's reason. A request that was already sent may still take effect. */
  readonly signal?: AbortSignal;
}

/** Needs `fleet`, `selectors` or both. */
export interface AllocateRequest extends CallOptions {
  /** Limits every selector to this fleet. */
  readonly fleet?: string;
  /** The first one that matches is used. Default: any Ready server of the fleet. */
  readonly selectors?: readonly Selector[];
  /** Default: the client's. */
  readonly namespace?: string;
  /** Any text, unique to the match. For 10 minutes, a repeat of the call gets the same server, and a different request is refused. */
  readonly matchId?: string;
  /** The name of a server that the players have lost. It is never the result, even if Stadion has not noticed its crash yet. */
  readonly replaces?: string;
  /** Every request with this name goes to the same server, for as long as it runs. */
  readonly world?: string;
  /** Uses only this region's multi-cluster policies. With it, a world has the same server through any URL. */
  readonly region?: string;
  readonly seats?: Seats;
  /** How long to wait if no server is available. It is shortened to fit the deadline. */
  readonly waitSeconds?: number;
  /** Shuts the server down unless the game or `confirm()` confirms the match within this time. */
  readonly claimTimeoutSeconds?: number;
  /** Uses the namespace's multi-cluster policies. `region`, `latencies` and `policySelector` imply it. */
  readonly multiCluster?: boolean;
  readonly policySelector?: LabelSelector;
  readonly latencies?: readonly Latency[];
  readonly maxLatencyMs?: number;
  readonly labels?: ByName<string>;
  readonly annotations?: ByName<string>;
  readonly counters?: ByName<{
    readonly action?: "Increment" | "Decrement";
    readonly amount?: Int64;
    readonly capacity?: Int64;
  }>;
  readonly lists?: ByName<{
    readonly addValues?: readonly string[];
    readonly deleteValues?: readonly string[];
    readonly capacity?: Int64;
  }>;
  readonly scheduling?: "Packed" | "Distributed";
  readonly priorities?: readonly {
    readonly type: "Counter" | "List";
    readonly key: string;
    readonly order?: "Ascending" | "Descending";
  }[];
  /** Returns the server that would be chosen, and allocates nothing. */
  readonly dryRun?: boolean;
}

export interface Allocation {
  /** The GameServer's name. */
  readonly name: string;
  readonly address: string;
  /** The first port, or 0 if the server has none. */
  readonly port: number;
  /** `address:port`, with brackets around an IPv6 address. */
  readonly hostPort: string;
  readonly ports: ByName<number>;
  readonly addresses: readonly { readonly type: string; readonly address: string }[];
  readonly nodeName: string;
  /** The region that a multi-cluster request chose. Otherwise empty. */
  readonly region: string;
  /** The URL that returned this result. */
  readonly endpoint: string;
  readonly labels: ByName<string>;
  readonly annotations: ByName<string>;
  readonly counters: ByName<{ readonly count: bigint; readonly capacity: bigint }>;
  readonly lists: ByName<{ readonly values: readonly string[]; readonly capacity: bigint }>;
  /** True if an earlier request made the allocation. */
  readonly replayed: boolean;
  /** Confirms the claim, or rejects with `ServerEndedError`. Does nothing without `claimTimeoutSeconds`. */
  confirm(options?: CallOptions): Promise<void>;
}
