/**
 * What someone who is not watching should be told. A notice leaves the cluster, so it is made only of Stadion's own words, names
 * and numbers. It copies no message of a problem, a cause or a condition that can quote the games' output.
 */
import type { Ending } from "#api/endings/record.ts";
import { counted, listed, namespaceFlag } from "#api/meta/wording.ts";
import { isCheckName } from "#api/stadion/check.ts";
import { titleOf } from "#rules/allocation/allocation-status.ts";
import { RECENT_MS } from "#rules/allocation/recent-requests.ts";
import { outcomeOf } from "#rules/endings/match-outcome.ts";
import { serverUidOf } from "#rules/match/describe.ts";
import type { Diagnosis } from "./diagnose.ts";
import { describeCause } from "./ends/describe-end.ts";
import type { EndedMatch, ServerEnd } from "./ends/observed-ends.ts";
import { matchKey } from "./ends/observed-matches.ts";
import { hasServerFailed } from "./ends/observed-servers.ts";
import { fleetKeyOf, type Problem } from "./problems/problem.ts";

export type NoticeKind =
  | "MatchesFailed"
  | "ServersFailed"
  | "StopsFailed"
  | "PlayersRefused"
  | "RolloutBlocked"
  | "RolloutAborted"
  | "FleetEmpty"
  | "ServersDoNotStart"
  | "DiskFull"
  | "LowMemory"
  | "Unreachable"
  | "Test";

export interface Notice {
  readonly kind: NoticeKind;
  /** `Resolved` says that a lasting problem is over. */
  readonly state: "Happened" | "Ongoing" | "Resolved";
  readonly namespace?: string | undefined;
  readonly fleet?: string | undefined;
  readonly count?: number | undefined;
  readonly text: string;
  /** The arguments of the `stadion` command that shows more. */
  readonly command?: string | undefined;
}

/** A problem that lasts. Its kind and fleet identify it. */
export interface Condition extends Omit<Notice, "state"> {
  readonly resolvedText: string;
}

/** One failed match or stop, or one game that failed while it was Ready or Reserved. */
export interface Failure {
  readonly kind: keyof typeof FAILURE_WORDS;
  /** The same at each look. */
  readonly id: string;
  readonly namespace: string;
  readonly fleet: string;
  /** The match's ID, or else the server's name. */
  readonly name: string;
  readonly server: string;
  /** Failures with the same cause are counted together. */
  readonly cause: string;
  readonly summary: string;
  /** Milliseconds since the epoch. */
  readonly time: number;
}

/** The words for one failure, for several, and what they did. */
const FAILURE_WORDS = {
  MatchesFailed: ["A match", "matches", "failed"],
  ServersFailed: ["A game", "games", "failed outside a match"],
  StopsFailed: ["A game", "games", "failed to stop"],
} as const;

export const fleetName = ({ namespace = "default", fleet }: Pick<Notice, "namespace" | "fleet">): string =>
  `${fleet ? `fleet ${fleet}` : "no fleet"}${namespace === "default" ? "" : ` in namespace ${namespace}`}`;

const why = (name: string | undefined, namespace: string | undefined): string =>
  name ? `why ${name}${namespaceFlag(namespace)}` : "status";

export function failuresIn(matches: readonly EndedMatch[], servers: readonly ServerEnd[]): Failure[] {
  const failedMatches = matches.flatMap(({ match, end, summary, hasFailed }): Failure | [] => {
    const { namespace, fleet = "", gameServerName: server, matchUid, matchId, startedAt } = match;
    if (!hasFailed || !end.outcome) return [];
    const [id, time] = [matchKey(serverUidOf(matchUid), startedAt), Date.parse(end.endedAt ?? "")];
    const cause = end.endCause ?? "";
    return { kind: "MatchesFailed", id, namespace, fleet, name: matchId || server, server, cause, summary, time };
  });
  const failedServers = servers.flatMap(({ namespace, ending }): Failure | [] => {
    const { gameServerUID: id, gameServerName: server, fleetName: fleet = "", stopFailure, endedAt } = ending;
    const kind = stopFailure ? "StopsFailed" : hasFailedWhileIdle(ending) && "ServersFailed";
    if (!kind) return [];
    const [summary, time] = [describeCause(ending), Date.parse(ending.noticedAt ?? endedAt)];
    return { kind, id, namespace, fleet, name: server, server, cause: stopFailure ?? ending.reason, summary, time };
  });
  return [...failedMatches, ...failedServers].filter(({ server }) => !isCheckName(server));
}

/** Players may have connected to a Ready server without an allocation. One that was lost with its node is not the game's failure. */
const hasFailedWhileIdle = ({ reason, inMatch, lastState }: Ending): boolean =>
  !inMatch && (lastState === "Ready" || lastState === "Reserved") && outcomeOf(reason) === "Failed";

/** The notice for failures with one kind, fleet and cause. A watch keeps only so many, so a count is a lower bound. */
export function noticeOf(failures: readonly [Failure, ...Failure[]]): Notice {
  const [latest, ...others] = failures.toSorted((a, b) => b.time - a.time) as [Failure, ...Failure[]];
  const { kind, namespace, fleet, summary, server } = latest;
  const count = failures.length;
  const [one, many, verb] = FAILURE_WORDS[kind];
  const names = listed([latest, ...others].map(({ name }) => name));
  const text = `${count === 1 ? one : `At least ${count} ${many}`} of ${fleetName(latest)} ${verb}: ${names}. ${summary}.`;
  return {
    kind,
    state: "Happened",
    namespace,
    fleet: fleet || undefined,
    count,
    text,
    command: why(server, namespace),
  };
}

export const UNREACHABLE: Condition = {
  kind: "Unreachable",
  text: "The cluster cannot be reached.",
  resolvedText: "The cluster can be reached again.",
  command: "status",
};

const DISK_FULL: Condition = {
  kind: "DiskFull",
  text: "The cluster cannot write to its data folder, so no match can start. The disk may be full.",
  resolvedText: "The cluster can write to its data folder again.",
  command: "status",
};

export function conditionsIn(diagnosis: Diagnosis, servers: readonly ServerEnd[]): Condition[] {
  const { causes, fleets, state } = diagnosis.allocations;
  const refusing = fleets.flatMap(({ namespace, name, exists, served, refused }): Condition | [] => {
    const cause = causes.find(
      (each) => each.ongoing && each.requests > 0 && each.fleets.includes(`${namespace}/${name}`),
    );
    // Calls that only wait have an ongoing cause too, but nobody is refused.
    if (!cause || refused === 0 || (state !== "Refusing" && state !== "Failing")) return [];
    // Callers choose the names of fleets that do not exist.
    const subject = { namespace, fleet: exists ? name : undefined };
    const share = `${refused} of ${counted(served + refused, "call")} in the last ${RECENT_MS / 60_000} minutes`;
    const where = exists ? ` by ${fleetName(subject)}` : "";
    return {
      kind: "PlayersRefused",
      ...subject,
      count: refused,
      text: `Players are being refused${where}: ${share}. Cause: ${titleOf(cause)}.`,
      resolvedText: `Players are no longer being refused${where}.`,
      command: why(subject.fleet, namespace),
    };
  });
  return [
    ...(causes.some(({ reason, ongoing }) => reason === "StoreFailing" && ongoing) ? [DISK_FULL] : []),
    ...refusing,
    ...diagnosis.problems.flatMap((problem) => conditionOf(problem, diagnosis, servers) ?? []),
  ];
}

function conditionOf(problem: Problem, diagnosis: Diagnosis, servers: readonly ServerEnd[]): Condition | undefined {
  const { reason: kind, namespace, fleet, severity } = problem;
  const [subject, name] = [{ namespace, fleet, command: why(fleet, namespace) }, fleetName(problem)];
  if (kind === "RolloutBlocked" || kind === "RolloutAborted") {
    const state = kind === "RolloutBlocked" ? "blocked" : "aborted";
    const text = `The release of ${name} is ${state}.${severity === "error" ? " No other revision has a server at the moment." : ""}`;
    return { kind, ...subject, text, resolvedText: `The release of ${name} is no longer ${state}.` };
  }
  if (kind === "FleetEmpty" && problem.isOwnText)
    return {
      kind,
      ...subject,
      text: `The release of ${name} hangs. ${problem.message}`,
      resolvedText: `The release of ${name} no longer hangs, and the fleet has a server.`,
    };
  if (kind === "LowMemory")
    return {
      kind,
      text: "The host is low on memory.",
      resolvedText: "The host has enough memory again.",
      command: "top",
    };
  const { problems, allocations, snapshot } = diagnosis;
  const isDrained = allocations.causes.some(
    ({ reason, fleets }) => reason === "Drain" && fleets.includes(fleetKeyOf(problem)),
  );
  const isOwn = (other: Problem): boolean => fleetKeyOf(other) === fleetKeyOf(problem);
  if (
    kind !== "ServersDoNotStart" ||
    isDrained ||
    problems.some((each) => isOwn(each) && /^(Rollout|FleetEmpty)/.test(each.reason))
  )
    return undefined;
  const idleEnds = servers
    .filter((each) => each.namespace === namespace && each.ending.fleetName === fleet)
    .map(({ ending }) => ending)
    .filter(({ inMatch, endedAt }) => !inMatch && snapshot.now - Date.parse(endedAt) < RECENT_MS);
  const { length: count } = idleEnds.filter(hasServerFailed);
  // A set also backs off if its games crash early in their matches. The failed matches have their own notice.
  if (problem.isAfterReady && count === 0 && !idleEnds.some(({ reason }) => reason === "Completed")) return undefined;
  const fail = problem.isAfterReady ? "end soon after their start" : "do not start";
  const text = `The servers of ${name} ${fail}.${count > 0 ? ` At least ${count} of them failed.` : ""}`;
  return { kind, ...subject, count, text, resolvedText: `The servers of ${name} start again.` };
}
