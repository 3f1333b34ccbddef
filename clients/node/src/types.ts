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
  /** The round-trip time. Anything outside 0 to 60,000, and in a request also `null`, means that the player cannot reach the region. */
  readonly ms: number;
}

export interface CallOptions {
  /** The time limit for the whole call, with its retries. Default: the client's `timeoutMs`, plus `waitSeconds` and three times `loadSeconds`. */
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
  /**
   * The match's ID: any text that is unique to the match. While it runs, a repeat of the call gets the same server, and a
   * different request is refused.
   */
  readonly matchId?: string;
  /** The names of all servers that the players have lost. None is the result, even if Stadion has not noticed its crash yet. */
  readonly replaces?: string | readonly string[];
  /** Every request with this name goes to the same server, for as long as it runs. */
  readonly world?: string;
  /** Uses only this region's multi-cluster policies. With it, a world has the same server through any URL. */
  readonly region?: string;
  readonly seats?: Seats;
  /** Prefers a running server that has room for the seats. */
  readonly backfill?: boolean;
  /** Returns once the game has set the annotation `loaded`. A server that takes longer is ended, and another is tried. */
  readonly loadSeconds?: number;
  /** Values for the launch parameters that the fleet's template declares. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** How long to wait if no server is available. It is shortened to fit the deadline. */
  readonly waitSeconds?: number;
  /** Shuts the server down unless the game or `confirm()` confirms the match within this time. */
  readonly claimTimeoutSeconds?: number;
  /** Uses the namespace's multi-cluster policies. `region`, `latencies` and `policySelector` imply it. */
  readonly multiCluster?: boolean;
  readonly policySelector?: LabelSelector;
  readonly latencies?: readonly (Omit<Latency, "ms"> & { readonly ms: number | null })[];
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
  /** Returns the server that the call would get, and allocates nothing. */
  readonly dryRun?: boolean;
}

/** Needs `matchId`, `world`, or `name` with `matchUid`. A result is one too, also after it was stored as JSON. */
export interface MatchName {
  readonly matchId?: string;
  /** Required if several fleets use the ID. */
  readonly fleet?: string;
  readonly world?: string;
  /** Asks only the clusters of this region. */
  readonly region?: string;
  /** Default: the client's. */
  readonly namespace?: string;
  /** Limits the call to the match on this server. */
  readonly name?: string;
  /** Limits the call to this match, even if its ID or world is used again. */
  readonly matchUid?: string;
  /** The URL to ask first. It is ignored unless it is one of the client's. */
  readonly endpoint?: string;
  /** An allocation's `source`. Only `endedMatches` uses it. */
  readonly source?: string;
}

/** `timeoutMs` is for each page. */
export interface ListMatchesRequest extends CallOptions {
  readonly fleet?: string;
  readonly region?: string;
  readonly namespace?: string;
  /** A match must have all of these. */
  readonly labels?: ByName<string>;
  /** The values of lists are left out by default, because seats are join tickets. */
  readonly includeValues?: boolean;
  /** Lists only the matches that can take this many more players in `list`. */
  readonly freeSeats?: number;
  /** The list in which `freeSeats` are counted. Default: `players`. */
  readonly list?: string;
  /** Default: 100. At most 500. */
  readonly pageSize?: number;
}

export interface MatchPageRequest extends ListMatchesRequest {
  /** The `nextPageToken` of the previous page. */
  readonly pageToken?: string;
}

export interface MatchPage {
  /** Any page can be shorter than `pageSize`. */
  readonly matches: readonly Match[];
  /** Empty on the last page. */
  readonly nextPageToken: string;
  /** The clusters and URLs whose matches are missing from this page. */
  readonly unreachable: readonly string[];
}

export interface JoinRequest extends Seats, CallOptions {}

/** Returns the stored results of the matches that the backend believes open. Each needs `name` and `matchUid`. */
export type OpenMatches = () => Iterable<MatchName> | PromiseLike<Iterable<MatchName>>;

export interface EndedMatchesOptions {
  /** For each request, and for each call of the function that returns the results. Default: the client's. */
  readonly timeoutMs?: number;
  /** Ends the loop with the signal's reason. */
  readonly signal?: AbortSignal;
  /**
   * Gets each problem that keeps results open, about once a minute while it lasts. `about` names one result, or the endpoint,
   * namespace and region of several. It is empty if the results could not be read. Default: a process warning.
   */
  readonly onError?: (error: Error, about: MatchName) => void;
}

export type Outcome = "Completed" | "Failed" | "Disrupted" | "Cancelled" | "Unknown";

export type EndResult = "Ended" | "AlreadyEnded" | "NotFound";

/** Text that does not apply is empty. In JSON, a `bigint` becomes a string. */
export interface Server {
  readonly namespace: string;
  readonly fleet: string;
  readonly matchId: string;
  readonly world: string;
  /** Never the same for two matches. */
  readonly matchUid: string;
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
}

/** Only a running match has an address and ports. The client sets every field, also the optional ones. */
export interface Match extends Server {
  readonly state: "Loading" | "Running" | "Ended";
  readonly lists: ByName<{ readonly values: readonly string[]; readonly count: number; readonly capacity: number }>;
  /** The server hosts several matches. */
  readonly shared: boolean;
  /** The game has been asked to finish. */
  readonly draining: boolean;
  /** When the match began, in RFC 3339. */
  readonly startedAt: string;
  readonly endedAt: string;
  /** Why the match ended, such as `Completed`, `MatchEnded`, `ClaimTimeout` or `Unhealthy`. */
  readonly endReason: string;
  /** The caller of `endMatch`. */
  readonly endedBy: string;
  /** Empty unless the match has ended. */
  readonly outcome?: Outcome | "";
  /** Like `endReason`, but finer, such as `Crashed`. */
  readonly endCause?: string;
  /** The value of the label `match` for each ID that the server remembers. */
  readonly matchIdLabels?: readonly string[];
  /** How the game stopped after the match, and so whether it had time to save. Empty until the match has an outcome. */
  readonly stopResult?: StopResult | "";
  /** Why a stop has `Failed`: `Crashed` or `Killed`. */
  readonly stopFailure?: string;
  /** The run's exit code, with `Failed` or `Unknown`, if it was seen. Otherwise 0. */
  readonly stopExitCode?: number;
  /** If false, `endedAt` is only when the end was noticed. */
  readonly endedAtExact?: boolean;
  readonly times?: MatchTimes;
  /** When the game exited. Empty if that is not known. */
  readonly stoppedAt?: string;
}

/** How long a match took to start. A missing field is not known. */
export interface MatchTimes {
  /** The time from the start of the call to the allocation, which is `startedAt`. */
  readonly waitMs?: number;
  /** If true, the call may have begun earlier. */
  readonly waitInexact?: boolean;
  /** The time from the allocation until the game had loaded. */
  readonly loadMs?: number;
  /** The time from the allocation to the confirmation. */
  readonly confirmMs?: number;
  /** The W3C trace ID of the call. */
  readonly traceId?: string;
}

/** `None` means that the game called `Ready()`, or that the match failed. */
export type StopResult = "Stopping" | "Clean" | "Failed" | "Unknown" | "None";

/** The end of one stored result, whose `matchId` it has. */
export interface EndedMatch extends Match {
  readonly state: "Ended";
  readonly outcome: Outcome;
  readonly endCause: string;
}

type Added = "namespace" | "fleet" | "matchId" | "world" | "matchUid";

/** The client sets every field. Some are optional so that a test's stand-in for a result need not have them. */
export interface Allocation extends Omit<Server, Added>, Partial<Pick<Server, Added>> {
  readonly lists: ByName<{ readonly values: readonly string[]; readonly capacity: bigint }>;
  /** With `loadSeconds`: true if the game has loaded. */
  readonly loaded?: boolean;
  /** `local`, or the address of the other cluster that has the server. */
  readonly source?: string;
  /** True if an earlier request made the allocation. */
  readonly replayed: boolean;
  /** Like the client's `confirm`. Without `claimTimeoutSeconds`, there is nothing to confirm. */
  confirm(options?: CallOptions): Promise<void>;
}
