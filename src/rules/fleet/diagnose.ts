/** Why servers do not start, for the Fleet controller, the CLI and the dashboard. */

import type { Fleet, GameServerSet, StartProblem } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { isControlledBy } from "#api/meta/object.ts";
import { isCrashLooping } from "../gameserver/why-not-ready.ts";
import { problemsInConditions } from "./start-messages.ts";
import { findStartProblems, podEvidence, startingServers } from "./start-problems.ts";

/** What a reader sees of the servers. It stands in for a controller that reports nothing, as Agones' does. */
export interface Observed {
  readonly servers: readonly GameServer[];
  readonly podOf: (server: GameServer) => Pod | undefined;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** False if only `Observed` can show the set's problems. */
export const reportsProblems = ({ status }: GameServerSet): boolean => !!status?.conditions?.length;

/** The first is the one to solve first. */
export function startProblemsOf(set: GameServerSet | undefined, observed?: Observed): readonly StartProblem[] {
  if (!set) return [];
  if (set.status?.startProblems) return set.status.startProblems;
  if (reportsProblems(set)) return problemsInConditions(set);
  if (!observed) return [];
  const servers = observed.servers.filter((server) => isControlledBy(server, set));
  return observedProblems(set.spec.replicas, { ...observed, servers });
}

/** The set's first problem with one of these reasons. */
export const startProblemWith = (
  set: GameServerSet | undefined,
  ...reasons: readonly StartProblem["reason"][]
): StartProblem | undefined => startProblemsOf(set).find(({ reason }) => reasons.includes(reason));

/** Why the API refuses a set's servers or Pods. It includes Pods that are still being retried, so it is only for reports. */
export function reportedRefusal(set: GameServerSet | undefined): StartProblem | undefined {
  const { reason, message = "" } = conditionOf(set?.status?.conditions, "Available") ?? {};
  return reason === "CreationRefused" ? (startProblemWith(set, reason) ?? { reason, detail: message }) : undefined;
}

/** True if some of a set's servers fit on no node. */
export const lacksNodes = (set: GameServerSet | undefined): boolean => !!startProblemWith(set, "ServersUnschedulable");

/** Undefined unless the server is starting and has a problem. */
export const diagnoseServer = (server: GameServer, pod: Pod | undefined, now: number): StartProblem | undefined =>
  observedProblems(1, { servers: [server], podOf: () => pod, now })[0];

function observedProblems(wanted: number, { servers, podOf, now }: Observed): StartProblem[] {
  const evidence = podEvidence(podOf);
  const isRefused = (server: GameServer): boolean => server.status?.state === "Error";
  const failed = startingServers(servers).find((server) => isRefused(server) || isCrashLooping(podOf(server)));
  const backOff = failed && { cause: evidence.why(failed), afterReady: false, podRefused: isRefused(failed) };
  return findStartProblems(wanted, { ...evidence, servers, rejection: undefined, backOff, now });
}

export interface FleetDiagnosis {
  readonly set: GameServerSet;
  readonly problem: StartProblem;
  /** Another revision wants idle servers too, and has no problem. */
  readonly hasWorkingSet: boolean;
}

/** The first problem of the sets that want idle servers. The stable revision goes first, because the fleet relies on it. */
export function diagnoseFleet(
  fleet: Fleet,
  sets: readonly GameServerSet[],
  observed?: Observed,
): FleetDiagnosis | undefined {
  const isStable = ({ metadata }: GameServerSet): boolean =>
    metadata.name === fleet.status?.rollout?.stableGameServerSet;
  const starting = sets
    .filter(({ spec, status }) => spec.replicas > (status?.allocatedReplicas ?? 0) + (status?.reservedReplicas ?? 0))
    .sort((a, b) => Number(isStable(b)) - Number(isStable(a)));
  const troubled = starting.flatMap((set) => {
    const problem = reportedRefusal(set) ?? startProblemsOf(set, observed)[0];
    return problem ? [{ set, problem }] : [];
  });
  return troubled[0] && { ...troubled[0], hasWorkingSet: troubled.length < starting.length };
}
