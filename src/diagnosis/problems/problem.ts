/** What is wrong with one object, and which checks could not run. The dashboard's page imports this file. */

export const PROBLEM_TITLES = {
  RolloutAborted: "Rollout is aborted",
  RolloutBlocked: "Rollout is blocked",
  FleetEmpty: "Release leaves the fleet empty",
  ServersDoNotStart: "Servers do not start",
  ReplacementBlocked: "Idle servers cannot be replaced",
  NoReadyServers: "No Ready servers",
  AutoscalerFailing: "Autoscaler cannot scale",
  AutoscalerAtMaximum: "Autoscaler is at its maximum",
  OrphanedSet: "Set has no owner",
  ServerDoesNotStart: "Server does not start",
  ServerFailed: "Server has failed",
  StopFailed: "Game failed to stop",
  Abandoned: "Server was allocated to a caller that had left",
  PortNotReachable: "Players cannot reach the game",
  AboveMemoryLimit: "Game is above its memory limit",
  LowMemory: "Host is low on memory",
  LocalHost: "Problem on this host",
} as const;
export type ProblemReason = keyof typeof PROBLEM_TITLES;

export interface Subject {
  readonly kind: string;
  /** Empty for a kind without namespaces. */
  readonly namespace: string;
  readonly name: string;
  readonly uid?: string | undefined;
  /** The name of the fleet that it is, or belongs to. */
  readonly fleet?: string | undefined;
}

export interface Problem extends Subject {
  readonly reason: ProblemReason;
  readonly severity: "error" | "warning";
  /** The message is complete without its title. It may quote a game's output, so treat it as untrusted text. */
  readonly message: string;
  /** For `ServersDoNotStart`: the servers do become Ready, and end soon afterwards. */
  readonly isAfterReady?: boolean;
  /** True if the message quotes no game, so that a notice may copy it. */
  readonly isOwnText?: boolean;
  /** How many other servers of the fleet have the same problem. */
  readonly similar?: number;
  /** True if it only repeats its fleet's cause. */
  readonly isSymptom?: boolean;
}

export interface Unchecked {
  /** What could not be read, such as `nodes`. */
  readonly what: string;
  readonly why: string;
}

export const fleetKeyOf = ({ namespace, fleet = "" }: Pick<Subject, "namespace" | "fleet">): string =>
  `${namespace}/${fleet}`;

/** One sentence. Empty if every check ran. */
export function describeUnchecked(unchecked: readonly Unchecked[]): string {
  const groups = [...new Set(unchecked.map(({ why }) => why))].map(
    (why) => `${unchecked.flatMap((each) => (each.why === why ? each.what : [])).join(", ")} (${why})`,
  );
  return groups.length > 0 ? `Not checked: ${groups.join("; ")}.` : "";
}
