/** What players, games, backends and an operator saw, as plain data in the order of time. Times are milliseconds on one clock. */
export type Settings = Readonly<Record<string, string>>;

/** A party wants a game. `match` names this wish, whether or not its backend sends a match ID. */
interface Requested {
  readonly type: "requested";
  readonly match: string;
  /** A private match has its game to itself, apart from backfills and guests. */
  readonly kind: "private" | "backfill" | "world" | "guests";
  /** For guests: the party whose match they want, and how their backend names it. `uid` is that of the result. */
  readonly host?: { readonly match: string; readonly by: "result" | "id" | "world"; readonly uid?: string | undefined };
  readonly world?: string | undefined;
  /** The launch parameters that the party expects, with their defaults. */
  readonly settings?: Settings | undefined;
  readonly hasId?: boolean;
  /** Its time limits: until the match is confirmed, until the game has loaded, and until its players take their seats. */
  readonly claimMs?: number | undefined;
  readonly loadMs?: number | undefined;
  readonly holdMs?: number | undefined;
  readonly seats?: readonly string[] | undefined;
  /** What the allocation sets on its server. */
  readonly values?: Settings | undefined;
  /** The request carries the annotations of an earlier response. */
  readonly echoes?: boolean;
  /** It accepts only the new build, and its players do not come. */
  readonly isTrial?: boolean | undefined;
}

/** A backend's call has returned. */
interface Called {
  readonly type: "called";
  /** `preview` is a dry run that accepts any Ready or Allocated server. `rejoin` has a selector, and `join` is `joinMatch`. */
  readonly call: "preview" | "allocate" | "repeat" | "replace" | "rejoin" | "join" | "get" | "list" | "confirm" | "end";
  readonly match: string;
  /** For `join`: the guests, and the match UID in the response. */
  readonly party?: string | undefined;
  readonly uid?: string | undefined;
  readonly backend: string;
  readonly since: number;
  /** The call is limited to this region. */
  readonly region?: string | undefined;
  /** The region that all of the backend's calls pass through, if it has only one URL. */
  readonly via?: string | undefined;
  /** The client gave up an attempt, and sent the request to another URL or with another key. */
  readonly isRerouted?: boolean;
  /** The servers that the call reports as lost. */
  readonly replaces?: readonly string[] | undefined;
  /** The server that the response names. For `list`, `confirm`, `end` and a refused `join`, the one that the backend asks about. */
  readonly server?: string | undefined;
  /** The state from `get`, the result of `end`, or `Loaded` if an allocation says that its game has loaded. */
  readonly result?: string | undefined;
  /** The class of the client's error. */
  readonly error?: string | undefined;
  /** The reason of the error, or of the match's end. */
  readonly reason?: string | undefined;
  readonly message?: string | undefined;
}

/** A backend has stored a result, and names it to `endedMatches` until it is told of its end. */
interface Followed {
  readonly type: "followed";
  readonly match: string;
  readonly server: string;
  readonly uid: string;
  /** The region of the result's endpoint. */
  readonly via: string;
  /** The longest that the watch and the network delay its end without a fault. */
  readonly transitMs: number;
  /** That endpoint lacks the permission to read in the server's region. */
  readonly isUnreadable?: boolean;
}

/** `endedMatches` has reported an end. `match` is the party of the stored result with that UID and ID. */
interface Told {
  readonly type: "told";
  readonly match?: string | undefined;
  readonly server: string;
  readonly uid: string;
  readonly outcome: string;
  readonly reason?: string;
}

interface OfParty {
  readonly match: string;
  readonly server: string;
}

interface Joined extends OfParty {
  readonly type: "joined";
  /** Names the process, and which of its matches this is if it calls `Ready()` between them. */
  readonly game: string;
  readonly build?: string;
  readonly settings?: Settings;
}

/** The party has played to the end, or has lost its game. */
interface Left extends OfParty {
  readonly type: "finished" | "cut";
}

/** The party has given up connecting. `since` is the start of the call that gave it the server. */
interface Stranded extends OfParty {
  readonly type: "stranded";
  readonly since: number;
}

interface OfGame {
  readonly server: string;
  readonly game: string;
}

interface Started extends OfGame {
  readonly type: "started";
  /** How many processes its Pod has had, with this one. */
  readonly number: number;
  readonly isTestRun?: boolean;
}

/** The game takes what the SDK shows for the start of a match. */
interface Began extends OfGame {
  readonly type: "began";
  readonly state: string;
  /** Differs between the allocations of a server. */
  readonly allocation: string;
  readonly match?: string | undefined;
  readonly world?: string | undefined;
  readonly isConfirmed?: boolean;
}

/**
 * - `quit`: it has decided that its match is over.
 * - `signalled`: it has received SIGTERM.
 * - `saved`, `unsaved`: it has then finished its save, or was killed first.
 * - `closed`: it has exited, or goes on to another match.
 */
interface GameStep extends OfGame {
  readonly type: "loaded" | "hung" | "quit" | "signalled" | "saved" | "unsaved" | "closed";
}

/** A game's SDK call has returned. */
interface Asked extends OfGame {
  readonly type: "asked";
  /** `Set` is for a label, an annotation, a count or a whole list. */
  readonly call: "Ready" | "Reserve" | "Allocate" | "Shutdown" | "TakeSeat" | "LeaveSeat" | "Increment" | "Set";
  readonly since: number;
  /** The seat, or the key in a stored version's `values`. */
  readonly key?: string;
  /** For `Increment`, the lowest possible result. */
  readonly value?: string;
  readonly error?: string | undefined;
  /** The SDK server exited before it responded, so the call may have taken effect. */
  readonly isLost?: boolean;
}

/** A new version of a GameServer, with all that it holds for players. */
interface Stored {
  readonly type: "stored";
  readonly server: string;
  readonly by: "allocator" | "controller" | "sidecar" | "cluster";
  readonly state: string;
  readonly build?: string | undefined;
  /** The party whose request was applied last. */
  readonly request?: string | undefined;
  /** Changes with each allocation and join. */
  readonly allocation?: string | undefined;
  /** The match UID, which only links a caller's result to these versions. */
  readonly uid?: string | undefined;
  readonly seats: readonly string[];
  /** The labels, annotations, counters and lists that differ from the template. A counter has the difference. */
  readonly values: Settings;
}

/** A GameServer has a new state, or `Deleted`. */
interface Became {
  readonly type: "became";
  readonly server: string;
  readonly state: string;
  readonly region?: string;
  readonly match?: string | undefined;
}

/**
 * `backend` is the one that follows its matches, and `network` is the way to a region's allocators. The others are programs,
 * with their access to the API server.
 */
export type Part = "backend" | "network" | "allocator" | "controller" | "sidecar";

/** Without a server, it impairs parts of a region. With one, that server's game is lost through no fault of Stadion. */
interface Fault {
  readonly type: "fault";
  readonly fault: string;
  readonly server?: string;
  readonly match?: string | undefined;
  readonly until?: number;
  readonly region?: string;
  readonly impairs?: readonly Part[];
  /** No other server's sidecar is impaired. */
  readonly sidecarOf?: string;
  /** Stored objects were rolled back. */
  readonly losesData?: boolean;
  /** An allocator may have restarted or listed again. */
  readonly forgetsEnds?: boolean;
}

/** The operator has changed something for which idle servers may be replaced. */
interface Operated {
  readonly type: "operated";
  readonly change: string;
  /** No player may get this build until it is `allowed`. */
  readonly held?: string | undefined;
  readonly allowed?: string;
  /** The fleet's limit on the length of a match. */
  readonly maxAllocatedMs?: number;
  /** From now on, this build is a last resort in the region. */
  readonly rejected?: string | undefined;
  readonly region?: string;
  /** When a broken release is undone: the replicas that the stable revision still had. */
  readonly stableReplicas?: number | undefined;
}

/** The Fleet's status has begun or ceased to say that a build's rollout is `Complete`. */
interface Rolled {
  readonly type: "rolled";
  readonly region: string;
  readonly complete: string | undefined;
}

/** A program has read an object, added an annotation and written it back. */
interface Updated {
  readonly type: "updated";
  readonly kind: string;
  readonly server?: string | undefined;
  /** The fields that it had before, and not afterwards. */
  readonly lost: readonly string[];
  /** Why the API server refused the Update. */
  readonly error?: string;
}

/** A fleet, after the faults have stopped, all players have left, and it has had time to recover. Later requests must be served. */
interface Settled {
  readonly type: "settled";
  readonly region: string;
  readonly replicas: number;
  readonly maxReady?: number;
  /** The build that its servers must have. Absent if a release may rightly have been stopped. */
  readonly build?: string | undefined;
  readonly rollout?: string;
  readonly servers: readonly {
    readonly server: string;
    readonly state: string;
    readonly build: string;
    readonly isOnDrainedNode?: boolean;
  }[];
}

export type Observation =
  | Requested
  | Called
  | Followed
  | Told
  | Joined
  | Left
  | Stranded
  | Started
  | Began
  | GameStep
  | Asked
  | Stored
  | Became
  | Fault
  | Operated
  | Rolled
  | Updated
  | Settled;
export type Entry = Observation & {
  readonly at: number;
  readonly server?: string | undefined;
  readonly match?: string | undefined;
};
export type History = readonly Entry[];
export type EntryOf<T extends Entry["type"]> = Entry & { readonly type: T };

/** The entries of one type that have all of the given values. */
export const select = <T extends Entry["type"]>(
  history: History,
  type: T,
  values: Partial<EntryOf<T>> = {},
): EntryOf<T>[] =>
  history.filter(
    (entry): entry is EntryOf<T> =>
      entry.type === type && Object.entries(values).every(([key, value]) => entry[key as keyof Entry] === value),
  );

export const between = (history: History, from: number, until: number): History =>
  history.filter(({ at }) => at >= from && at <= until);
