/** The messages between the dashboard's server and its page. Every list is bounded. Times are epoch milliseconds. */

import type { Problem } from "#diagnosis/problems/problem.ts";
import type { AllocationStatus, Cause, FleetRequests } from "#rules/allocation/allocation-status.ts";
import { type Page, PHASES, type Phase, type Ref } from "./list-protocol.ts";
import type { MatchesView, MatchRow, MatchView, RemovedServerView } from "./match-protocol.ts";

export { type Page, PHASES, type Phase, type Problem, type Ref };

export type Counts = Record<Phase, number>;

/** The lists' filters that are not phases. */
export const DRAINING_FILTER = "Draining";
export const AVOIDED_FILTER = "Avoided";
export const FAILED_MATCH_FILTER = "FailedMatch";

/** Takes the place of the phase Paused for a canary at a manual step, which nobody has paused. */
export const AWAITING_PROMOTION = "Awaiting promotion";

/** The message with which the support dashboard asks for its form. */
export const SIGN_IN_NEEDED = "Sign in with the dashboard's token.";

export const PAGE_SIZE = 50;
export const MAX_DIFF_LINES = 400;
export const MAX_LOG_LINES = 1000;
export const MAX_CHOICES = 1000;

export interface Sample {
  readonly time: number;
  /** Absent while the cluster was unreachable. */
  readonly counts?: Counts;
  readonly perMinute?: number;
}

export interface FleetRow extends Ref {
  readonly desired: number;
  readonly counts: Counts;
  /** The image of the revision that gets new matches, or that a release is waiting for. */
  readonly image: string;
  readonly revision?: number;
  /** Set if that is not the current revision. */
  readonly role?: "serving";
  /** Set while a pause holds back a change of its template: the image after that change. */
  readonly waitingImage?: string;
  /** The policy of the fleet's autoscaler. */
  readonly autoscaler?: string;
  /** The known failed matches of the last day. */
  readonly failedMatches: number;
  readonly status:
    | Exclude<RolloutSummary["phase"], "Complete">
    | "Waiting"
    | typeof AWAITING_PROMOTION
    | "Healthy"
    | "Partly checked"
    | "Warning"
    | "Scaling"
    | "Scaled to zero"
    | "Deleting";
  /** Why it has no server for a request. */
  readonly cause?: string;
}

export interface Ending {
  /** 0 if it is unknown. */
  readonly time: number;
  /** False if `time` is only when the end was noticed. */
  readonly isExact: boolean;
  /** The server failed, or its game failed to stop. */
  readonly failed: boolean;
  readonly inMatch: boolean;
  readonly isFailedMatch: boolean;
  readonly matchStart?: number;
  /** A reason from the fixed list, such as `Crashed`, or `Unhealthy` if the cause is unknown. */
  readonly reason: string;
  /** The diagnosis of its end. */
  readonly summary: string;
  readonly hasFailedStop: boolean;
  /** A message from the cluster. */
  readonly detail?: string;
  readonly exitCode?: number;
  readonly signal?: string;
  /** The line of the game's output that best explains a failure. */
  readonly lastLine?: string;
}

export interface Drain {
  readonly kind: "Draining" | "Replacing";
  readonly reason: string;
  readonly deadline?: number;
}

/** Why allocation avoids a running server. */
export interface Restriction {
  readonly rank: "LastResort" | "Never";
  readonly reason: string;
}

export interface NodeNotice {
  readonly kind: "Leaving" | "Draining" | "Terminating" | "Not ready";
  readonly cause: string;
  readonly deadline?: number;
}

export interface LeavingNode {
  readonly uid: string;
  readonly name: string;
  readonly notice: NodeNotice;
  readonly counts: Counts;
}

/** One allocation policy. */
export interface ClusterRow extends Ref {
  readonly cluster: string;
  /** True for the cluster that the dashboard shows. */
  readonly isOwn: boolean;
  readonly region: string;
  readonly priority: number;
  readonly state: "Healthy" | "Unknown" | "Recovering" | "Down" | "Misconfigured";
  readonly roundTripMs?: number;
  readonly lastError?: string;
  readonly lastErrorTime?: number;
}

/** The resources of the game's container. */
export interface Resources {
  readonly cpuCores?: number;
  readonly memoryBytes?: number;
  readonly memoryLimitBytes?: number;
  /** The CPU limit is sent only for a server's page. */
  readonly cpuLimitCores?: number;
}

export interface ServerRow extends Ref {
  /** The server's state, or the reason if it has ended. */
  readonly state: string;
  readonly phase: Phase;
  readonly fleet?: string;
  readonly node?: string;
  readonly nodeNotice?: NodeNotice;
  readonly addresses: readonly { readonly name: string; readonly address: string }[];
  readonly created?: number;
  readonly image?: string;
  readonly revision?: number;
  /** `old` and `serving` have an earlier template. The fleet has fallen back on `serving`, from `aborted` or `blocked`. */
  readonly role?: "old" | "serving" | "aborted" | "blocked";
  readonly world?: string;
  readonly matchId?: string;
  readonly usage?: Pick<Usage, "name" | "count" | "capacity">;
  readonly matchStart?: number;
  /** A caller has asked for another server for its match ID. */
  readonly isReplaced?: boolean;
  /** Absent without the metrics API. */
  readonly resources?: Resources;
  readonly drain?: Drain;
  readonly restriction?: Restriction;
  readonly ending?: Ending;
  /** How many other servers ended in the same way. */
  readonly similar?: number;
}

export interface EventRow {
  readonly uid: string;
  readonly time: number;
  readonly kind: string;
  readonly warning: boolean;
  readonly reason: string;
  readonly message: string;
  readonly count: number;
}

/** A counter or a list. The numbers are 64-bit, so they travel as text. */
export interface Usage {
  readonly kind: "Counter" | "List";
  readonly name: string;
  readonly count: string;
  readonly capacity: string;
  readonly values?: readonly string[];
  /** The values whose seats are held and not yet confirmed. */
  readonly held?: readonly string[];
}

export interface SeatSummary {
  readonly expired: number;
  /** Why held seats will not expire. */
  readonly warning?: string | undefined;
}

export interface Transition {
  readonly state: string;
  readonly phase: Phase;
  readonly matchId?: string;
  /** Absent if the state was entered before the dashboard started, at an unknown time. */
  readonly time?: number;
}

export interface Version {
  readonly name: string;
  readonly image: string;
  readonly revision?: number;
  readonly current: boolean;
  readonly counts: Counts;
}

export interface RolloutSummary {
  readonly phase: "Progressing" | "Paused" | "Blocked" | "Aborted" | "Complete";
  readonly message: string;
  /** The revision starts no server until an old one is no longer in use. */
  readonly waits: boolean;
  readonly revision?: number;
  readonly stableRevision?: number;
  /** The revision that gets the new matches instead of the current one. */
  readonly fallback?: number;
  /** The fallback, if it has a server. */
  readonly serving?: number;
  readonly paused: boolean;
  /** Identifies the revision and step. A promote or abort sends it back, and fails if it has changed. */
  readonly position: string;
  /** Identifies the fleet's template. A rollback or resume sends it back in the same way. */
  readonly template: string;
  readonly canPromote: boolean;
  readonly canAbort: boolean;
  readonly canary?: Canary;
}

/** The fleet's `spec.strategy.canary` and `status.rollout.canary`. */
export interface Canary {
  readonly steps: readonly { readonly weight: number; readonly minMatches?: number; readonly minSeconds?: number }[];
  readonly maxFailurePercent?: number;
  readonly step?: number;
  readonly promoted?: boolean;
  /** RFC 3339. */
  readonly stepStartTime?: string;
  readonly stepMatches?: number;
  readonly matches?: number;
  readonly failures?: number;
  readonly stableMatches?: number;
  readonly stableFailures?: number;
}

export interface RevisionRow {
  readonly name: string;
  readonly number: number;
  readonly time?: number;
  readonly changeCause?: string;
  readonly image: string;
  readonly current: boolean;
  readonly stable: boolean;
  readonly aborted: boolean;
  readonly outcome?: "Stable" | "Blocked" | "Aborted" | "Undone" | "Failed";
  /** Why a rollback to it is risky. */
  readonly warning?: string;
  /** The name of the revision that had the number before this one's. It has a later number if it was released again. */
  readonly replaced?: string;
  /** A rollback goes here by default. */
  readonly previous: boolean;
}

export interface TemplateDiff {
  /** YAML in unified format: each line starts with `+`, `-` or a space. */
  readonly lines: readonly string[];
  readonly truncated: boolean;
  /** Why a rollback would not bring back the revision's program. */
  readonly notRestorable?: string;
  /** Like `notRestorable`, but it needs no confirmation. */
  readonly filesWarning?: string;
}

export interface NodeGroup {
  /** Empty for servers that have no node. */
  readonly name: string;
  readonly counts: Counts;
  readonly notice?: NodeNotice;
  /** Absent when there are too many to draw one by one. */
  readonly servers?: readonly {
    readonly name: string;
    readonly phase: Phase;
    readonly drain?: Drain["kind"];
    readonly restriction?: Restriction;
  }[];
}

export interface AutoscalerSummary {
  readonly name: string;
  readonly policy: string;
  readonly desired?: number;
  readonly reasons: readonly string[];
  readonly lastScaled?: number;
  readonly lastChange?: string;
}

export type RequestRow = FleetRequests & { readonly uid: string; readonly title?: string };

export interface Answer extends Pick<AllocationStatus, "state" | "summary"> {
  readonly causes: Page<Omit<Cause, "fleets"> & { readonly key: string; readonly affectsFleets: boolean }>;
  /** The fleets with requests or a cause. */
  readonly fleets: Page<RequestRow>;
}

export interface OverviewView {
  readonly type: "overview";
  readonly answer: Answer;
  readonly counts: Counts;
  readonly failedMatches: Page<ServerRow>;
  readonly problems: Page<Problem>;
  /** Says which checks could not run. Empty if all ran. */
  readonly unchecked: string;
  readonly leavingNodes: Page<LeavingNode>;
  readonly clusters: Page<ClusterRow>;
  readonly fleets: Page<FleetRow>;
  readonly history: readonly Sample[];
}

export interface FleetsView {
  readonly type: "fleets";
  readonly fleets: Page<FleetRow>;
}

export interface FleetView {
  readonly type: "fleet";
  readonly fleet: FleetRow;
  readonly answer: Answer;
  readonly scheduling: string;
  readonly strategy: string;
  readonly failedMatches: Page<ServerRow>;
  readonly problems: Page<Problem>;
  readonly unchecked: string;
  readonly history: readonly Sample[];
  readonly versions: readonly Version[];
  readonly rolloutNote?: string;
  readonly rollout?: RolloutSummary;
  readonly revisions: { readonly items: readonly RevisionRow[]; readonly unavailable?: string };
  readonly autoscaler?: AutoscalerSummary;
  readonly usage: readonly Usage[];
  readonly nodes: Page<NodeGroup>;
  readonly events: readonly EventRow[];
}

export interface ServersView {
  readonly type: "servers" | "ended";
  /** Servers that ended in the same way share a row, unless the page lists one such group. */
  readonly servers: Page<ServerRow>;
  readonly serverCount: number;
  /** True if the servers can be sorted by memory and CPU. */
  readonly hasResources?: boolean;
  /** How many matches the search finds. */
  readonly matchCount: number;
  /** How many refused requests it finds. */
  readonly refusalCount: number;
  /** The fleets that match the search. */
  readonly fleets: readonly Ref[];
  /** Why earlier failures are missing from the ended servers. */
  readonly recordsUnavailable?: string;
  /** The fleets' fallbacks, only for ended servers. The rows of running ones say it themselves. */
  readonly fallbacks?: readonly Fallback[];
}

/** A fleet whose current revision is blocked or aborted, with the revision that serves instead. */
export interface Fallback extends Ref {
  readonly revision: number;
}

export interface ServerView {
  readonly type: "server";
  readonly server: ServerRow;
  readonly match?: MatchRow;
  /** The match in which it ended, or after which it failed to stop. */
  readonly lastMatch?: MatchRow;
  /** What `why` says of a server whose matches have all been replaced. */
  readonly replaced?: string;
  /** The number of the server's run, only with reuse. */
  readonly run?: number;
  /** The launch parameters of its match. They have values only if the page asks for them. */
  readonly parameters: readonly { readonly name: string; readonly value?: string }[];
  readonly problems: Page<Problem>;
  /** The game's container comes first. Empty if only a record of the server is left. */
  readonly containers: readonly string[];
  /** The server is gone, but the cluster may have kept its log. */
  readonly mayHaveKeptLog: boolean;
  readonly lastOutput?: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The support dashboard sends neither these nor the YAML. */
  readonly annotations?: Readonly<Record<string, string>>;
  readonly usage: readonly Usage[];
  readonly seats?: SeatSummary | undefined;
  readonly timeline: readonly Transition[];
  readonly events: readonly EventRow[];
  readonly yaml?: string;
}

export interface AllocateView {
  readonly type: "allocate";
  readonly namespace: string;
  readonly fleets: readonly string[];
  /** The launch parameters of the fleets that have any. */
  readonly parameters: readonly { readonly fleet: string; readonly names: readonly string[] }[];
  readonly fallbacks: readonly Fallback[];
}

export interface PlaceholderView {
  readonly type: "loading" | "forbidden" | "missing" | "unavailable";
  readonly message: string;
}

export type View =
  | OverviewView
  | FleetsView
  | FleetView
  | MatchesView
  | MatchView
  | ServersView
  | ServerView
  | RemovedServerView
  | AllocateView
  | PlaceholderView;

/** One event of `/api/view`: everything that the page shows. */
export interface Frame {
  readonly cluster: string;
  readonly commandPrefix: string;
  readonly readOnly: boolean;
  /** Set by the support dashboard, which has no dry runs, YAML or parameter values, and shows only `namespaces`. */
  readonly forSupport?: boolean;
  /** Empty for all namespaces. */
  readonly namespace: string;
  readonly namespaces: readonly string[];
  /** True if the user may not list game servers across namespaces. */
  readonly restricted: boolean;
  /** Why the cluster is unreachable. The view then has the last known state. */
  readonly disconnected?: string;
  /** Says that a local cluster's store cannot write, and what to do. */
  readonly storeFailure?: string;
  /** The resources that the user may not list or watch. */
  readonly forbidden: readonly string[];
  readonly view: View;
}

export const total = (counts: Counts): number => PHASES.reduce((sum, phase) => sum + counts[phase], 0);
