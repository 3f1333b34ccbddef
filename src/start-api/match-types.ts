/** Public types of the calls that find, join, confirm and end matches. */

/** It needs `matchId`, `world`, or `gameServerName` with `matchUid`. All given fields must match. */
export interface MatchOptions {
  /** Default: `default`. */
  readonly namespace?: string;
  /** Needed if several fleets use the ID. */
  readonly fleet?: string;
  readonly matchId?: string;
  readonly world?: string;
  /** Looks only in the clusters of this region, by the namespace's policies. */
  readonly region?: string;
  readonly gameServerName?: string;
  readonly matchUid?: string;
}

export interface JoinOptions {
  /** They all get a seat, or none does. One who is already listed needs no further seat. */
  readonly players: readonly string[];
  /** Default: `players`. */
  readonly list?: string;
  /** A seat is freed unless the game confirms it in this time. Default: 30. */
  readonly holdSeconds?: number;
}

export interface ListMatchesOptions extends Pick<MatchOptions, "namespace" | "fleet" | "region"> {
  /** A match must have all of these. */
  readonly labels?: Readonly<Record<string, string>>;
  /** A match must have at least this many free seats in `list`. */
  readonly freeSeats?: number;
  /** For `freeSeats`. Default: `players`. */
  readonly list?: string;
  /** Includes the values of lists, such as seats. Default: false. */
  readonly includeValues?: boolean;
}

/** A field that does not apply is empty. An integer is a `bigint` only if a `number` cannot hold it exactly. */
export interface Match {
  /** Only a running match has addresses and ports. */
  readonly state: "Loading" | "Running" | "Ended";
  readonly matchId: string;
  /** The label values of all the match IDs that its server remembers. */
  readonly matchIdLabels?: readonly string[];
  readonly world: string;
  readonly fleet: string;
  readonly gameServerName: string;
  /** Never the same for two matches. */
  readonly matchUid: string;
  readonly region: string;
  readonly address: string;
  readonly addresses: readonly { readonly type: string; readonly address: string }[];
  readonly ports: readonly { readonly name: string; readonly port: number }[];
  readonly nodeName: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly counters: Readonly<Record<string, { readonly count: number | bigint; readonly capacity: number | bigint }>>;
  readonly lists: Readonly<
    Record<string, { readonly count: number; readonly capacity: number; readonly values: readonly string[] }>
  >;
  /** The server hosts several matches. */
  readonly shared: boolean;
  /** The game has been asked to finish, because its node is leaving. */
  readonly draining: boolean;
  readonly startedAt: string;
  readonly lastAllocatedAt: string;
  readonly endedAt: string;
  /** Such as `Completed`, `MatchEnded`, `ClaimTimeout` or `Unhealthy`. */
  readonly endReason: string;
  readonly endedBy: string;
  /** A finer reason, such as `Crashed`. Equal to `endReason` if there is none. */
  readonly endCause?: string;
  /** Empty until the match has ended and its outcome is final. */
  readonly outcome?: MatchOutcome | "";
  /** How the game stopped after the match, and so whether it had time to save. Empty until the match has an outcome. */
  readonly stopResult?: StopResult | "";
  /** With the result `Failed`: `Crashed` or `Killed`. */
  readonly stopFailure?: string;
  /** The run's exit code, with `Failed` or `Unknown`, if it was seen. Otherwise 0. */
  readonly stopExitCode?: number;
  /** With `Stopping`: how much longer the stop can take. */
  readonly stopSecondsLeft?: number;
  /** If false, `endedAt` is only when the end was noticed. */
  readonly endedAtExact?: boolean;
}

/** `None` means that the game called `Ready()`, or that the match failed. */
export type StopResult = "Stopping" | "Clean" | "Failed" | "Unknown" | "None";

export type MatchOutcome = "Completed" | "Failed" | "Disrupted" | "Cancelled" | "Unknown";

/** A result of `allocate()` with a match ID, a key or a world, or anything else that has `gameServerName` and `matchUid`. */
export interface OpenMatch extends Pick<MatchOptions, "namespace" | "region" | "matchId" | "matchUid"> {
  readonly gameServerName: string;
  readonly source?: string;
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> };
}

/** Returns the matches that the backend believes to be running. It is called twice a second. */
export type OpenMatches = () => Iterable<OpenMatch> | PromiseLike<Iterable<OpenMatch>>;

export interface EndedMatchesOptions {
  /** Makes the loop throw the signal's reason. */
  readonly signal?: AbortSignal;
  /** Called about once a minute for whatever could not be checked. Those matches stay open. */
  readonly onError?: (error: Error, about: MatchOptions) => void;
}

/** The end of one result, with that result's names. */
export interface EndedMatch extends Match {
  readonly state: "Ended";
  readonly outcome: MatchOutcome;
  readonly endCause: string;
  readonly namespace: string;
}

export interface EndMatchResult {
  readonly result: "Ended" | "AlreadyEnded" | "NotFound";
  readonly gameServerName: string;
}
