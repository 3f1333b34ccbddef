/** The first screen of `stadion status`: the answer, its cause, and the fleets. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { objectKey } from "#api/meta/object.ts";
import type { Problem, ProblemReason } from "#diagnosis/problems/problem.ts";
import {
  type AllocationStatus,
  type Cause,
  causeTitleOf,
  explainsState,
  type FleetRequests,
  titleOf,
} from "#rules/allocation/allocation-status.ts";
import { SERVER_IN_USE } from "#rules/fleet/rollout.ts";
import { oneLine, textTable } from "../output.ts";

const MAX_CAUSES = 4;

/** `advice` and the command are on lines of their own. */
export function causeLines(label: string, cause: Cause, commandPrefix: string): string[] {
  const { message, advice, command } = cause;
  return [
    `${label}: ${titleOf(cause)}. ${oneLine(message)}`,
    oneLine(advice),
    ...(command ? [`  ${commandPrefix} ${oneLine(command)}`] : []),
  ];
}

/** Empty if the fleet is in its desired state. */
export function progressOf({ status }: Fleet): string {
  const messageOf = (type: string): string | undefined => conditionOf(status?.conditions, type)?.message;
  const wait = status?.rollout?.reason === SERVER_IN_USE ? status.rollout.message : undefined;
  const waits = [messageOf("WaitingForExit"), messageOf("WaitingForPlayers"), wait];
  return [...waits, messageOf("Progressing"), messageOf("ReplacementBlocked")].find(Boolean) ?? "";
}

/** Formats the allocation status for the terminal, and returns one string per paragraph. */
export function describeAllocations(
  status: AllocationStatus,
  fleets: readonly Fleet[],
  problems: readonly Problem[],
  commandPrefix: string,
): string[] {
  const byKey = new Map(fleets.map((fleet) => [objectKey(fleet), fleet]));
  const fleetOf = ({ namespace, name }: FleetRequests): Fleet | undefined => byKey.get(`${namespace}/${name}`);
  const [main, ...others] = status.causes;
  const linesOf = (cause: Cause, label: string): string =>
    causeLines(
      !cause.ongoing ? "Earlier" : explainsState(cause.fleets, status.state) ? label : "Warning",
      cause,
      commandPrefix,
    ).join("\n");
  return [
    oneLine(status.summary),
    ...(main ? [linesOf(main, "Cause")] : []),
    ...(status.fleets.length > 0 ? [tableOf(status, fleetOf)] : []),
    ...others.slice(0, MAX_CAUSES - 1).map((cause) => linesOf(cause, "Also")),
    ...(others.length >= MAX_CAUSES ? [`${status.causes.length} causes in all; -o json lists them.`] : []),
    ...status.fleets.flatMap((row) => noteOf(fleetOf(row), problems, row) || []),
  ];
}

function tableOf(status: AllocationStatus, fleetOf: (row: FleetRequests) => Fleet | undefined): string {
  const known = (count: number): number | undefined => (status.state === "Unknown" ? undefined : count);
  const columns: Record<string, (row: FleetRequests) => string | number | undefined> = {
    NAMESPACE: ({ namespace }) => namespace || "<none>",
    FLEET: ({ name }) => name || "<none>",
    DESIRED: (row) => fleetOf(row) && (fleetOf(row)?.spec.replicas ?? 0),
    READY: (row) => fleetOf(row) && row.allocatable,
    ALLOCATED: (row) => fleetOf(row) && (fleetOf(row)?.status?.allocatedReplicas ?? 0),
    SERVED: ({ served }) => known(served),
    ...(status.forwarded > 0 && { FORWARDED: ({ forwarded }: FleetRequests) => forwarded }),
    REFUSED: ({ refused }) => known(refused),
    WAITING: ({ waiting }) => known(waiting),
    ...(status.noRoom > 0 && { "NO ROOM": ({ noRoom }: FleetRequests) => noRoom }),
    ...(status.passedOn > 0 && { "PASSED ON": ({ passedOn }: FleetRequests) => passedOn }),
    ...(status.failedMatches > 0 && { "FAILED MATCHES": ({ failedMatches }: FleetRequests) => failedMatches }),
    ...(status.fleets.some(({ cause }) => cause) && {
      CAUSE: (row: FleetRequests) => row.cause && causeTitleOf(status, row),
    }),
  };
  const rows = status.fleets.map((row) => Object.values(columns).map((cell) => oneLine(String(cell(row) ?? "-"))));
  return textTable(Object.keys(columns), rows);
}

/** A fleet's progress is left out if its cause or a problem says the same. */
function noteOf(fleet: Fleet | undefined, problems: readonly Problem[], { cause }: FleetRequests): string | undefined {
  if (!fleet) return undefined;
  const { phase, revision, message = "" } = fleet.status?.rollout ?? {};
  if (phase === "Paused" && cause !== "BrokenBuild")
    return `Fleet ${objectKey(fleet)}: Revision ${revision} is paused: ${oneLine(message)}`;
  const isSaid = problems.some(({ uid, reason }) => uid === fleet.metadata.uid && STALLS.includes(reason));
  const progress = cause || isSaid ? "" : progressOf(fleet);
  return progress && `Fleet ${objectKey(fleet)}: ${oneLine(progress)}`;
}

const STALLS: readonly ProblemReason[] = [
  "RolloutAborted",
  "RolloutBlocked",
  "ServersDoNotStart",
  "ReplacementBlocked",
];

/** The JSON form of a problem. */
export const warningOf = ({ kind, namespace, name, reason, severity, message, similar }: Problem) => ({
  object: `${kind} ${namespace && `${namespace}/`}${name}${similar ? ` and ${similar} more` : ""}`,
  message,
  reason,
  severity,
});

export function problemLine(problem: Problem): string {
  const { object, message } = warningOf(problem);
  return oneLine(`Warning: ${object}: ${message}`);
}
