/** The first screen of `stadion status`: the answer, its cause, and the fleets. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { objectKey } from "#api/meta/object.ts";
import { FIXED_PORT, type FixedPorts } from "#diagnosis/host/fixed-port.ts";
import {
  type AllocationStatus,
  CAUSE_NAMES,
  type Cause,
  explainsState,
  type FleetRequests,
} from "#rules/allocation/allocation-status.ts";
import { describeServing } from "#rules/fleet/serving.ts";
import { oneLine, textTable } from "../output.ts";

const MAX_CAUSES = 4;

/** `advice` and the command are on lines of their own. */
export function causeLines(
  label: string,
  { reason, message, advice, command, fleets: [fleet = ""] }: Cause,
  commandPrefix: string,
  fixedPorts: FixedPorts,
): string[] {
  const portAdvice = reason === "BrokenBuild" && fixedPorts.get(fleet);
  if (portAdvice) return [`${label}: ${FIXED_PORT}. ${oneLine(message)}`, portAdvice];
  return [
    `${label}: ${CAUSE_NAMES[reason]}. ${oneLine(message)}`,
    oneLine(advice),
    ...(command ? [`  ${commandPrefix} ${oneLine(command)}`] : []),
  ];
}

/** Empty if the fleet is in its desired state. */
export const progressOf = ({ status }: Fleet): string =>
  ["WaitingForExit", "WaitingForPlayers", "Progressing", "ReplacementBlocked"]
    .map((type) => conditionOf(status?.conditions, type)?.message)
    .find(Boolean) ?? "";

/** Formats the allocation status for the terminal, and returns one string per paragraph. */
export function describeAllocations(
  status: AllocationStatus,
  fleets: readonly Fleet[],
  sets: readonly GameServerSet[],
  commandPrefix: string,
  fixedPorts: FixedPorts,
): string[] {
  const byKey = new Map(fleets.map((fleet) => [objectKey(fleet), fleet]));
  const fleetOf = ({ namespace, name }: FleetRequests): Fleet | undefined => byKey.get(`${namespace}/${name}`);
  const [main, ...others] = status.causes;
  const linesOf = (cause: Cause, label: string): string =>
    causeLines(
      !cause.ongoing ? "Earlier" : explainsState(cause.fleets, status.state) ? label : "Warning",
      cause,
      commandPrefix,
      fixedPorts,
    ).join("\n");
  return [
    oneLine(status.summary),
    ...(main ? [linesOf(main, "Cause")] : []),
    ...(status.fleets.length > 0 ? [tableOf(status, fleetOf, fixedPorts)] : []),
    ...others.slice(0, MAX_CAUSES - 1).map((cause) => linesOf(cause, "Also")),
    ...(others.length >= MAX_CAUSES ? [`${status.causes.length} causes in all; -o json lists them.`] : []),
    ...status.fleets.flatMap((row) => noteOf(fleetOf(row), sets, row) || []),
  ];
}

function tableOf(
  status: AllocationStatus,
  fleetOf: (row: FleetRequests) => Fleet | undefined,
  fixedPorts: FixedPorts,
): string {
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
      CAUSE: ({ namespace, name, cause }: FleetRequests) =>
        cause === "BrokenBuild" && fixedPorts.has(`${namespace}/${name}`) ? FIXED_PORT : cause && CAUSE_NAMES[cause],
    }),
  };
  const rows = status.fleets.map((row) => Object.values(columns).map((cell) => oneLine(String(cell(row) ?? "-"))));
  return textTable(Object.keys(columns), rows);
}

/** A fleet's progress is left out if it is a symptom of the fleet's cause. */
function noteOf(
  fleet: Fleet | undefined,
  sets: readonly GameServerSet[],
  { cause }: FleetRequests,
): string | undefined {
  if (!fleet) return undefined;
  const { phase, revision, message = "" } = fleet.status?.rollout ?? {};
  const serving = describeServing(fleet, sets);
  const isStopped = phase === "Aborted" || phase === "Paused" || (phase === "Blocked" && (serving || !cause));
  if (isStopped && cause !== "BrokenBuild")
    return `Fleet ${objectKey(fleet)}: ${serving ? `${serving} ` : ""}Revision ${revision} is ${phase.toLowerCase()}: ${oneLine(message)}`;
  const progress = cause ? "" : progressOf(fleet);
  return progress && `Fleet ${objectKey(fleet)}: ${oneLine(progress)}`;
}
