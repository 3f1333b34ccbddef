/** Whether players are getting matches, and why not. `stadion status` and the dashboard show it. */

/** The name of each cause for people. Of two causes that affect as many requests, the earlier is reported first. */
export const CAUSE_NAMES = {
  StoreFailing: "Cannot save",
  CaBundleMissing: "CA bundle missing",
  TrustListEmpty: "No trusted certificates",
  MatchesFail: "Matches fail",
  MatchesUnconfirmed: "Matches not confirmed",
  MatchesDisrupted: "Matches disrupted",
  LoadTimeout: "Matches do not load",
  CredentialsRejected: "Credentials rejected",
  Drain: "Drain",
  BrokenBuild: "Broken build",
  BadNode: "Bad node",
  NoNode: "No node",
  CreationRefused: "Servers rejected",
  RegionDown: "Region down",
  ReplacedServer: "Replaced server",
  AutoscalerAtMaximum: "Autoscaler at maximum",
  AutoscalerFailing: "Autoscaler failing",
  Overload: "Overload",
  EmptyBuffer: "Empty buffer",
  RegionsEmpty: "No server in any region",
  RegionsTooFar: "Latency limit",
  NoMatchingServer: "Selector matches nothing",
  WorldUnavailable: "World unavailable",
  AnnotationsFull: "Annotations full",
  RequestsFail: "Requests fail",
  ListsFull: "Lists still full",
  PrivateValueMissing: "Private value missing",
  CredentialsExpiring: "Credentials expire",
  UnknownCallers: "Unknown callers",
} as const;
export type CauseReason = keyof typeof CAUSE_NAMES;

export type Cause = {
  readonly reason: CauseReason;
  /** Its name for people, if that differs from the reason's. */
  readonly title?: string;
  /** It may quote a game's output or a request, so treat it as untrusted text. */
  readonly message: string;
  /** What helps. */
  readonly advice: string;
  /** The arguments of the `stadion` command that does that, or shows more. */
  readonly command?: string;
  /** True if the command undoes a release. */
  readonly suggestsUndo?: boolean;
  /** The fleets that it affects, as `namespace/name`. */
  readonly fleets: readonly string[];
  /** The refused and waiting calls that it accounts for. */
  readonly requests: number;
  /** The failed matches that it accounts for, if any. */
  readonly matches?: number;
  /** False if it no longer affects players, or only rarely. */
  readonly ongoing: boolean;
};

export const titleOf = ({ reason, title }: Pick<Cause, "reason" | "title">): string => title ?? CAUSE_NAMES[reason];

/** True if a cause that affects these fleets explains the headline. Any other is a warning. */
export const explainsState = (fleets: Cause["fleets"], state: AllocationStatus["state"]): boolean =>
  fleets.length > 0 && !["Serving", "Idle", "Unknown"].includes(state);

/** Each call counts once, however many requests it took. */
export type RequestTotals = {
  /** Includes `forwarded`. */
  readonly served: number;
  /** Served by another cluster. */
  readonly forwarded: number;
  readonly refused: number;
  /** Asked only to join a running match, and found no room. That is routine, so these are not among `refused`. */
  readonly noRoom: number;
  /** Got no server here, and went on to another cluster. They are not among `refused`. */
  readonly passedOn: number;
  /** Waiting now. */
  readonly waiting: number;
  /** Matches that crashed, hung, were disrupted or were never confirmed. */
  readonly failedMatches: number;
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
  /** `Failing`: a notable share of the matches fail. `AtRisk`: no call is being refused, but one could be. `Unknown`: the reports cannot be read. */
  readonly state: "Refusing" | "Failing" | "Waiting" | "AtRisk" | "Serving" | "Idle" | "Unknown";
  /** The answer in a sentence or two. */
  readonly summary: string;
  readonly windowSeconds: number;
  /** The main cause first. */
  readonly causes: readonly Cause[];
  /** Those with the most refused and waiting requests first. */
  readonly fleets: readonly FleetRequests[];
};

/** The title of a fleet's cause, if it has one. */
export function causeTitleOf(
  { causes }: Pick<AllocationStatus, "causes">,
  { namespace, name }: Pick<FleetRequests, "namespace" | "name">,
): string | undefined {
  const cause = causes.find(({ ongoing, fleets }) => ongoing && fleets.includes(`${namespace}/${name}`));
  return cause && titleOf(cause);
}
