import type { GAMESERVERSET_CONDITIONS } from "#api/agones/fleet/condition-types.ts";
import type { GameServerSet, StartProblem } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Condition } from "#api/meta/conditions.ts";
import { anyOf, byAge, byName } from "#api/meta/object-order.ts";
import { timeText } from "#api/meta/time.ts";
import { describeRetry, describeStarted, describeUnavailable } from "#rules/fleet/start-messages.ts";
import { findStartProblems, type StartSnapshot, startingServers, timeLeft } from "#rules/fleet/start-problems.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { overdueAt } from "#rules/gameserver/stopping.ts";
import { type ConditionState, withConditions } from "../decide-conditions.ts";
import { decideReplacements, isReplica, withoutSurge } from "./decide-replacements.ts";

export interface ConditionsSnapshot extends StartSnapshot {
  readonly set: GameServerSet;
  /** Why replacements are rejected or fail to start, if they do. */
  readonly replacementFailure: string | undefined;
  /** The servers whose games must exit before the set's next one starts. */
  readonly predecessors?: readonly GameServer[];
}

export interface SetHealth {
  /** The existing array if nothing changed. */
  readonly conditions: readonly Condition[];
  readonly startProblems?: StartProblem[];
}

type SetConditionState<T extends keyof typeof GAMESERVERSET_CONDITIONS> = ConditionState<
  (typeof GAMESERVERSET_CONDITIONS)[T][number]
>;

/**
 * Computes a set's start problems, and the conditions that put them into words. A replacement says nothing about the set's
 * own replicas, so only `ReplacementBlocked` reports it.
 */
export function decideConditions(snapshot: ConditionsSnapshot): SetHealth {
  const replicas = { ...snapshot, servers: withoutSurge(snapshot.servers) };
  const problems = findStartProblems(snapshot.set.spec.replicas, replicas);
  const refusal = podRefusal(replicas);
  const states = {
    Available: available(replicas, [...problems, ...refusal]),
    BackingOff: backingOff(problems),
    Unschedulable: unschedulable(problems),
    ReplacementBlocked: replacementBlocked(snapshot),
    WaitingForExit: waitingForExit(snapshot),
    WaitingForPlayers: waitingForPlayers(snapshot),
  };
  const conditions = withConditions(snapshot.set, states, snapshot.now);
  // Even an empty list is stored beside a refusal, because readers would otherwise derive the problems from the conditions.
  return { conditions, ...(problems.length + refusal.length > 0 && { startProblems: problems }) };
}

/**
 * A Pod that is still being retried. Only the condition reports it: a rollout would take the start problem for a quota, and stop
 * working servers to make room.
 */
function podRefusal({ servers, refusalOf }: StartSnapshot): StartProblem[] {
  const refused = startingServers(servers).filter((server) => refusalOf?.(server));
  const [oldest] = refused.sort(anyOf(byAge, byName));
  const detail = oldest && refusalOf?.(oldest);
  return detail ? [{ reason: "CreationRefused", detail }] : [];
}

/** The first of the reasons that applies. */
function firstOf<Reason extends StartProblem["reason"]>(
  problems: readonly StartProblem[],
  ...reasons: readonly Reason[]
): (StartProblem & { readonly reason: Reason }) | undefined {
  return reasons.flatMap((reason) =>
    problems.filter((each) => each.reason === reason).map((each) => ({ ...each, reason })),
  )[0];
}

function unschedulable(problems: readonly StartProblem[]): SetConditionState<"Unschedulable"> | undefined {
  if (!firstOf(problems, "ServersStuck") || !firstOf(problems, "ServersUnschedulable")) return undefined;
  return { status: "True", reason: "NoNodeFits", message: "some servers are waiting for room on a node" };
}

function replacementBlocked(snapshot: ConditionsSnapshot): SetConditionState<"ReplacementBlocked"> | undefined {
  const { servers, replacementFailure, obstacleOf, why } = snapshot;
  const { pairs, waiting } = decideReplacements(servers.filter(isReplica));
  const count = pairs.length + waiting.length;
  const blocked = startingServers(pairs.map(({ replacement }) => replacement))
    .toSorted(anyOf(byAge, byName))
    .find((server) => obstacleOf(server) || timeLeft(server, snapshot) <= 0);
  const cause = blocked ? `${blocked.metadata.name}: ${why(blocked)}` : replacementFailure;
  if (count === 0 || cause === undefined) return undefined;
  const kept =
    count === 1
      ? "1 idle server is kept until its replacement starts"
      : `${count} idle servers are kept until their replacements start`;
  return { status: "True", reason: "ReplacementNotReady", message: `${cause}; ${kept}` };
}

function waitingForExit(snapshot: ConditionsSnapshot): SetConditionState<"WaitingForExit"> | undefined {
  const { set, servers, steadyCount = 0, predecessors = [] } = snapshot;
  const [last] = predecessors.toSorted(anyOf<GameServer>((a, b) => overdueAt(b) - overdueAt(a) || 0, byName));
  if (!last || servers.filter(isReplica).length + steadyCount >= set.spec.replicas) return undefined;
  const limit = overdueAt(last) < Infinity ? `, until ${timeText(overdueAt(last))} at the latest` : "";
  const message = `the next server waits for the game of ${last.metadata.name} to save and exit${limit}`;
  return { status: "True", reason: "PreviousGameRunning", message };
}

function waitingForPlayers({ servers }: ConditionsSnapshot): SetConditionState<"WaitingForPlayers"> | undefined {
  const [first, ...others] = servers.filter(waitsForPlayers).sort(byName);
  if (!first) return undefined;
  const subject = others.length > 0 ? `and ${others.length} more stop when their` : "stops when its";
  return { status: "True", reason: "PlayersConnected", message: `${first.metadata.name} ${subject} players have left` };
}

function available(snapshot: ConditionsSnapshot, problems: readonly StartProblem[]): SetConditionState<"Available"> {
  const { set, servers, steadyCount = 0 } = snapshot;
  const wanted = set.spec.replicas;
  const living = servers.filter(isReplica).length + steadyCount;
  if (wanted === 0 && living === 0) return { status: "True", reason: "NoServersWanted", message: "" };
  const starting = startingServers(servers);
  const stuck = starting.filter((server) => timeLeft(server, snapshot) <= 0).length;
  const counts = { wanted, started: living - starting.length, stuck };
  const problem = firstOf(problems, "CreationRefused", "ServersStuck", "ServersUnschedulable", "ContainersWaiting");
  if (problem) return { status: "False", reason: problem.reason, message: describeUnavailable(problem, counts) };
  if (living < wanted)
    return { status: "False", reason: "ServersMissing", message: `${living} of ${wanted} servers exist` };
  if (starting.length > 0) return { status: "False", reason: "ServersStarting", message: describeStarted(counts) };
  return { status: "True", reason: "EnoughServers", message: `${living} servers, ${wanted} desired` };
}

function backingOff(problems: readonly StartProblem[]): SetConditionState<"BackingOff"> {
  const failure = firstOf(problems, "StartsFail", "FailsAfterReady");
  return failure
    ? { status: "True", reason: failure.reason, message: describeRetry(failure) }
    : { status: "False", reason: "StartsSucceed", message: "" };
}
