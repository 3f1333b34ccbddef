/**
 * What someone who is not watching should be told. A notice leaves the cluster, so it is made only of Stadion's own words, names
 * and numbers. It copies no message of a problem, a cause or a condition that can quote the games' output.
 */
import { counted, listed, namespaceFlag } from "#api/meta/wording.ts";
import { isCheckName } from "#api/stadion/check.ts";
import { titleOf } from "#rules/allocation/allocation-status.ts";
import { RECENT_MS } from "#rules/allocation/recent-requests.ts";
import { serverUidOf } from "#rules/match/describe.ts";
import type { Diagnosis } from "./diagnose.ts";
import { describeCause } from "./ends/describe-end.ts";
import type { EndedMatch, ServerEnd } from "./ends/observed-ends.ts";
import { matchKey } from "./ends/observed-matches.ts";
import { hasServerFailed } from "./ends/observed-servers.ts";
import { fleetKeyOf, type Problem } from "./problems/problem.ts";

export type NoticeKind =
  | "MatchesFailed"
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

/** One failed match or stop. */
export interface Failure {
  readonly kind: "MatchesFailed" | "StopsFailed";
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

const fleetName = ({ namespace = "default", fleet }: Pick<Notice, "namespace" | "fleet">): string =>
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
  const failedStops = servers.flatMap(({ namespace, ending }): Failure | [] => {
    const { gameServerUID: id, gameServerName: server, fleetName: fleet = "", stopFailure: cause, endedAt } = ending;
    if (!cause) return [];
    const [summary, time] = [describeCause(ending), Date.parse(ending.noticedAt ?? endedAt)];
    return { kind: "StopsFailed", id, namespace, fleet, name: server, server, cause, summary, time };
  });
  return [...failedMatches, ...failedStops].filter(({ server }) => !isCheckName(server));
}

/** For failures with one kind, fleet and cause. A watch keeps only so many, so a count is a lower bound. */
export function noticeOf(failures: readonly [Failure, ...Failure[]]): Notice {
  const [latest, ...others] = failures.toSorted((a, b) => b.time - a.time) as [Failure, ...Failure[]];
  const { kind, namespace, fleet, summary, server } = latest;
  const count = failures.length;
  const [one, many, verb] =
    kind === "MatchesFailed" ? ["A match", "matches", "failed"] : ["A game", "games", "failed to stop"];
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
    // A cause also lasts while calls only wait.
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
    const text = `The release of ${name} is ${state}.${severity === "error" ? " No other revision is serving." : ""}`;
    return { kind, ...subject, text, resolvedText: `The release of ${name} is no longer ${state}.` };
  }
  if (kind === "FleetEmpty" && problem.isOwnText)
    return {
      kind,
      ...subject,
      text: `The release of ${name} hangs. ${problem.message}`,
      resolvedText: `The release of ${name} no longer waits for that server.`,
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
  const { length: count } = servers.filter(
    (each) =>
      each.namespace === namespace &&
      each.ending.fleetName === fleet &&
      !each.ending.inMatch &&
      snapshot.now - Date.parse(each.ending.endedAt) < RECENT_MS &&
      hasServerFailed(each.ending),
  );
  const text = `The servers of ${name} do not start.${count > 0 ? ` At least ${count} of them failed.` : ""}`;
  return { kind, ...subject, count, text, resolvedText: `The servers of ${name} start again.` };
}
