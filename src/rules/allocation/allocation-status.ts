/** Whether players are getting matches, and why not. `stadion status` and the dashboard show it. */

/** The name of each cause for people. Of two causes that affect as many requests, the earlier is reported first. */
export const CAUSE_NAMES = {
  Drain: "Drain",
  BrokenBuild: "Broken build",
  NoNode: "No node",
  CreationRefused: "Servers rejected",
  RegionDown: "Region down",
  AutoscalerAtMaximum: "Autoscaler at maximum",
  AutoscalerFailing: "Autoscaler failing",
  Overload: "Overload",
  EmptyBuffer: "Empty buffer",
  RegionsEmpty: "No server in any region",
  RegionsTooFar: "Latency limit",
  NoMatchingServer: "Selector matches nothing",
  RequestsFail: "Requests fail",
} as const;
export type CauseReason = keyof typeof CAUSE_NAMES;

export type Cause = {
  readonly reason: CauseReason;
  /** It may quote a game's output or a request, so treat it as untrusted text. */
  readonly message: string;
  /** What helps. */
  readonly advice: string;
  /** The arguments of the `stadion` command that does that, or shows more. */
  readonly command?: string;
  /** The fleets that it affects, as `namespace/name`. */
  readonly fleets: readonly string[];
  /** The refused and waiting requests that it accounts for. */
  readonly requests: number;
  /** False if it refused requests earlier, and no longer does. */
  readonly ongoing: boolean;
};

export type RequestTotals = {
  /** Includes `forwarded`. */
  readonly served: number;
  /** Served by another cluster. */
  readonly forwarded: number;
  readonly refused: number;
  /** Asked only to join a running match, and found no room. That is routine, so these are not among `refused`. */
  readonly noRoom: number;
  /** Waiting now. */
  readonly waiting: number;
};

export type FleetRequests = RequestTotals & {
  readonly namespace: string;
  /** Empty for the requests that belong to no fleet. */
  readonly name: string;
  /** False if the fleet is in another cluster, or nowhere. */
  readonly exists: boolean;
  /** Ready servers that can be allocated. */
  readonly allocatable: number;
  /** Absent unless it is ongoing. */
  readonly cause?: CauseReason;
};

export type AllocationStatus = RequestTotals & {
  /** `AtRisk`: no request is being refused, but one would be. `Unknown`: the reports cannot be read. */
  readonly state: "Refusing" | "Waiting" | "AtRisk" | "Serving" | "Idle" | "Unknown";
  /** The answer in one sentence. */
  readonly summary: string;
  readonly windowSeconds: number;
  /** The main cause first. */
  readonly causes: readonly Cause[];
  /** Those with the most refused and waiting requests first. */
  readonly fleets: readonly FleetRequests[];
};
