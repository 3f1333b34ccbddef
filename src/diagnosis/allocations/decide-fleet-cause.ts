/** Why a fleet has no server for a request. */

import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet, StartProblem } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { Node } from "#api/core/node.ts";
import { barringTaint, nodeMatches } from "#api/core/node-affinity.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { objectKey } from "#api/meta/object.ts";
import { counted, listed, namespaceFlag } from "#api/meta/wording.ts";
import type { Cause } from "#rules/allocation/allocation-status.ts";
import { diagnoseFleet, lacksNodes } from "#rules/fleet/diagnose.ts";
import { isBeingDrained } from "#rules/fleet/draining.ts";
import { canUndo } from "#rules/fleet/rollout.ts";
import { isOpenUntilTermination } from "#rules/gameserver/eligibility.ts";
import { isUnreachable, MAINTENANCE_TAINT, nodeAvailability, nodeDeparture } from "#rules/gameserver/leaving-node.ts";
import { type BadNode, type NodeVerdict, nodeToBlame } from "./decide-bad-nodes.ts";

export interface FleetFacts {
  readonly fleet: Fleet;
  readonly sets: readonly GameServerSet[];
  readonly autoscaler: FleetAutoscaler | undefined;
  /** Those that are not being deleted. */
  readonly servers: readonly GameServer[];
  /** Ready servers that can be allocated. */
  readonly allocatable: readonly GameServer[];
  /** Ready servers whose node is out of service. */
  readonly stranded: readonly GameServer[];
  /** Those of `allocatable` that the Cluster Autoscaler is about to evict. */
  readonly evicting: readonly GameServer[];
  /** Allocated and Reserved servers. */
  readonly inUse: number;
  readonly nodeVerdict: NodeVerdict;
  readonly isUndoRefused?: boolean | undefined;
}

export interface Hosts {
  /** Empty if they cannot be listed. */
  readonly nodes: readonly Node[];
  readonly isLocal: boolean;
}

/** Findings with the same `subject` and reason are one cause. */
export type Finding = Pick<Cause, "reason" | "title" | "message" | "advice" | "command" | "suggestsUndo"> & {
  readonly subject: string;
};

/** One finding for one fleet, or for none. */
export interface Symptom {
  readonly finding: Finding;
  readonly fleet?: string | undefined;
  readonly requests: number;
  readonly matches?: number;
  readonly ongoing: boolean;
}

/** What keeps the fleet from having Ready servers, whatever the demand. Undefined if nothing does. */
export const decideObstacle = (facts: FleetFacts, hosts: Hosts): Finding | undefined =>
  deletion(facts) ??
  lostNodes(facts, hosts) ??
  failedStarts(facts, hosts) ??
  startsOnBadNode(facts) ??
  autoscalerLimit(facts);

const nameOf = ({ metadata }: Node | Fleet | FleetAutoscaler): string => metadata.name ?? "";
const argumentsOf = (object: Fleet | FleetAutoscaler): string =>
  nameOf(object) + namespaceFlag(object.metadata.namespace);

function deletion({ fleet, autoscaler, inUse }: FleetFacts): Finding | undefined {
  if (autoscaler || !isBeingDrained(fleet)) return undefined;
  return {
    reason: "Drain",
    subject: objectKey(fleet),
    message: `Fleet ${nameOf(fleet)} is being deleted with --drain, and takes no new matches. It has ${counted(inUse, "server")} in use.`,
    advice: "To keep the fleet, apply its manifests again. To finish the deletion",
    command: `delete fleet ${argumentsOf(fleet)} --drain`,
  };
}

/** One drained node among many is not the cause of a shortage, unless the fleet's servers were there and fit nowhere else. */
function lostNodes(
  { fleet, sets, servers, stranded, allocatable, evicting }: FleetFacts,
  { nodes, isLocal }: Hosts,
): Finding | undefined {
  const isOut = (node: Node): boolean => !!nodeDeparture(node) || isUnreachable(node);
  const { spec = { containers: [] } } = fleet.spec.template.spec.template;
  // Nodes for other workloads, such as Stadion's own, are no alternative.
  const suitable = nodes.filter(
    (node) => nodeMatches({ spec }, node) && (isOut(node) || !barringTaint(spec.tolerations ?? [], node)),
  );
  const used = new Set(servers.map(({ status }) => status?.nodeName));
  const own = nodes.filter((node) => used.has(nameOf(node)));
  const hasNoOther = suitable.length > 0 && suitable.every(isOut);
  const fitsNowhereElse = own.length > 0 && own.every(isOut) && sets.some(lacksNodes);
  if (allocatable.length > 0 && allocatable.every(isOpenUntilTermination))
    return onlyShortLived(fleet, "terminating nodes");
  if (allocatable.length > 0 && evicting.length === allocatable.length)
    return onlyShortLived(fleet, "nodes that the Cluster Autoscaler is removing");
  if (!hasNoOther && !fitsNowhereElse && (stranded.length === 0 || allocatable.length > 0)) return undefined;
  const out = hasNoOther ? suitable : own.filter(isOut);
  const leaving = out.filter((node) => nodeDeparture(node));
  if (out.length > 0 && leaving.length === 0)
    return {
      reason: "NoNode",
      subject: "unreachable",
      message: `Servers cannot be allocated on unreachable nodes: ${listed(out.map(nameOf))}.`,
      advice: "Bring them back, or add nodes. To see them",
      command: "get nodes",
    };
  return drain(leaving, isLocal);
}

const onlyShortLived = (fleet: Fleet, nodes: string): Finding => ({
  reason: "Drain",
  subject: objectKey(fleet),
  message: `The Ready servers of fleet ${nameOf(fleet)} are on ${nodes}. Requests that can wait or try another cluster skip these servers.`,
  advice: "Let the fleet grow on other nodes. To see the nodes",
  command: "get nodes",
});

export function drain(leaving: readonly Node[], isLocal: boolean): Finding {
  const names = leaving.map(nameOf);
  const undoable = leaving.find((node) =>
    ["cordoned", `taint ${MAINTENANCE_TAINT}`].includes(nodeDeparture(node)?.cause ?? ""),
  );
  const subject = isLocal ? "This host is" : names.length === 1 ? `Node ${names[0]} is` : `Nodes ${listed(names)} are`;
  const refuses = leaving.every((node) => nodeAvailability(node) === "Unavailable");
  const effect = refuses ? "No match starts there, even on a Ready server" : "No new server starts there";
  return {
    reason: "Drain",
    subject: "nodes",
    message: `${names.length > 0 ? subject : "The nodes of the Ready servers are"} draining. ${effect}.`,
    advice: undoable
      ? `${isLocal ? "To" : "Add nodes, or"} end the drain`
      : "Add nodes for the servers to move to. To see the nodes",
    command: undoable ? `drain${isLocal ? "" : ` ${nameOf(undoable)}`} --undo` : "get nodes",
  };
}

export const badNodeFinding = ({ name, ongoing: _, ...text }: BadNode): Finding => ({
  reason: "BadNode",
  subject: name,
  ...text,
});

/** A set reports no problem while some of its starts succeed, but a bad node still keeps it short of servers. */
function startsOnBadNode({ fleet, inUse, nodeVerdict }: FleetFacts): Finding | undefined {
  const node = nodeToBlame(
    nodeVerdict,
    nodeVerdict.failures.filter(({ inMatch }) => !inMatch),
  );
  return node?.ongoing && inUse < (fleet.spec.replicas ?? 0) ? badNodeFinding(node) : undefined;
}

export type Action = Pick<Finding, "command" | "suggestsUndo">;

export const undoAction = (fleetArguments: string): Action => ({
  command: `rollout undo ${fleetArguments}`,
  suggestsUndo: true,
});

/** A broken build is no cause while a working one starts servers, or while matches fill the fleet. */
function failedStarts(facts: FleetFacts, { nodes, isLocal }: Hosts): Finding | undefined {
  const { fleet, sets, inUse, nodeVerdict, isUndoRefused } = facts;
  const { rollout } = fleet.status ?? {};
  const diagnosis = diagnoseFleet(fleet, sets);
  if (!diagnosis || diagnosis.hasWorkingSet || inUse >= (fleet.spec.replicas ?? 0)) return undefined;
  const { set, problem } = diagnosis;
  const [name, subject, gist] = [nameOf(fleet), objectKey(fleet), problem.detail.replace(/\.$/, "")];
  if (problem.reason === "ServersUnschedulable") {
    const leaving = nodes.filter((node) => nodeDeparture(node)).map(nameOf);
    const draining = leaving.length > 0 ? ` Draining: ${listed(leaving)}.` : "";
    const more = isLocal
      ? 'run "stop --keep-servers", so that matches continue, and start with a higher --node-cpu, --node-memory or --game-ports'
      : "add nodes";
    return {
      reason: "NoNode",
      subject: "full",
      message: `No node has room for the new servers of fleet ${name}: ${gist}.${draining}`,
      advice: `Lower the game's resource requests, or ${more}. To see what the nodes have`,
      command: "describe nodes",
    };
  }
  if (problem.reason === "CreationRefused")
    return {
      reason: "CreationRefused",
      subject,
      message: `The cluster rejects the new servers of fleet ${name}: ${gist}.`,
      advice: "Raise the quota, or correct what the message names. For details",
      command: `describe fleet ${argumentsOf(fleet)}`,
    };
  const failures = nodeVerdict.failures.filter((each) => !each.inMatch && each.gameServerSetName === set.metadata.name);
  const isFailing = problem.reason === "StartsFail" || problem.reason === "FailsAfterReady";
  const node = isFailing && nodeToBlame(nodeVerdict, failures);
  // The set's problem outlasts a drain until its next start. If that fails too, the node was not the only cause.
  if (node && (node.ongoing || failures[0]?.nodeName === node.name)) return badNodeFinding(node);
  const isCurrent = set.metadata.name === rollout?.gameServerSet;
  const isUndoable = !isUndoRefused && canUndo(fleet, set.metadata.name);
  const revision = isCurrent ? rollout?.revision : rollout?.stableRevision;
  const fails = problem.reason === "FailsAfterReady" ? "fail just after they become Ready" : "do not become Ready";
  return {
    reason: "BrokenBuild",
    subject,
    message: `The servers of fleet ${name}${revision ? `, revision ${revision},` : ""} ${fails}: ${gist}.`,
    advice: brokenBuildAdvice(problem, isUndoable),
    ...(isUndoable ? undoAction(argumentsOf(fleet)) : { command: `why ${argumentsOf(fleet)}` }),
  };
}

/** A container may be waiting for something other than a new build, such as a Secret or disk space. */
function brokenBuildAdvice({ reason }: StartProblem, isUndoable: boolean): string {
  if (reason === "ContainersWaiting")
    return `Provide what the container is waiting for. ${isUndoable ? "If the last release caused this, undo it" : "For details"}`;
  return isUndoable ? "To go back to the last revision that worked" : "Release a build that works. To see how it fails";
}

/** True if the fleet never runs two games at once, which is how a game with one saved world is hosted. */
const runsOneGame = ({ spec }: Fleet, maxReplicas: number): boolean =>
  spec.strategy?.type === "Recreate" && maxReplicas <= 1;

/** Takes the place of any advice to add servers. */
const oneGameAdvice = ({ metadata }: Fleet): Pick<Finding, "advice" | "command"> => ({
  advice:
    "It runs one game at a time, and a second server could overwrite that game's save. To let players share a world, name it in every request from the first one on, as with allocate --world NAME. If its match began without one, send players to its address, or wait for it to end. To see the address",
  command: `get gameservers -l ${FLEET_LABEL}=${metadata.name}${namespaceFlag(metadata.namespace)}`,
});

export function autoscalerLimit({
  fleet,
  autoscaler,
  inUse,
}: Pick<FleetFacts, "fleet" | "autoscaler" | "inUse">): Finding | undefined {
  if (!autoscaler) return undefined;
  const { status, spec } = autoscaler;
  const [name, subject, size] = [nameOf(fleet), objectKey(fleet), fleet.spec.replicas ?? 0];
  const describe = `describe fleetautoscaler ${argumentsOf(autoscaler)}`;
  const able = conditionOf(status?.conditions, "AbleToScale");
  if (able?.status === "False" && inUse >= size)
    return {
      reason: "AutoscalerFailing",
      subject,
      message: `Autoscaler ${nameOf(autoscaler)} cannot scale fleet ${name}: ${able.message.replace(/\.$/, "")}.`,
      advice: "Correct the autoscaler. For details",
      command: describe,
    };
  const max = spec.policy.type === "Buffer" ? spec.policy.buffer?.maxReplicas : undefined;
  // The condition follows only at the next sync.
  const isLimited = conditionOf(status?.conditions, "ScalingLimited")?.reason === "AtMaximum";
  if (max === undefined ? !isLimited : size < max || (!isLimited && inUse < max)) return undefined;
  return {
    reason: "AutoscalerAtMaximum",
    subject,
    message: `Autoscaler ${nameOf(autoscaler)} may not grow fleet ${name} beyond ${counted(size, "server")}, with ${inUse} in use.`,
    advice: max ? "To raise the maximum" : "Raise the maximum in its policy. To see the policy",
    command: max ? `scale fleetautoscaler ${argumentsOf(autoscaler)} --max-replicas ${2 * max}` : describe,
    ...(runsOneGame(fleet, size) && oneGameAdvice(fleet)),
  };
}

/** For refusals that nothing shows an empty buffer for. The reports have no causes, and only the fleet's present state is known. */
export function unexplained(finding: Finding, { fleet, allocatable, inUse }: FleetFacts): Finding {
  const message = `Fleet ${nameOf(fleet)} had no server for these calls. It may have run out, or a drain or a failed release may have ended since. It now has ${allocatable.length} Ready and ${inUse} in use.`;
  return { ...finding, title: "No server", message };
}

/** For a fleet that nothing keeps from growing. `waiting` requests need a server now. */
export function decideEmptyBuffer({ fleet, autoscaler, allocatable, inUse }: FleetFacts, waiting: number): Finding {
  const [name, size, ready] = [nameOf(fleet), fleet.spec.replicas ?? 0, allocatable.length];
  const starting = Math.max(0, size - inUse - ready);
  const state =
    size + inUse === 0
      ? "is scaled to zero"
      : `${ready > 0 ? `ran out of Ready servers. It now has ${ready} Ready,` : "has no Ready server:"} ${inUse} in use and ${starting} starting`;
  const finding = { reason: "EmptyBuffer", subject: objectKey(fleet), message: `Fleet ${name} ${state}.` } as const;
  const predecessor = conditionOf(fleet.status?.conditions, "WaitingForExit");
  if (predecessor && inUse + ready === 0)
    return {
      ...finding,
      message: `Fleet ${name} has no Ready server: ${predecessor.message}.`,
      advice: "It then loads that save. If this takes long, check that the game exits when it is asked to stop",
      command: `logs fleet/${argumentsOf(fleet)}`,
    };
  if (size > 0 && inUse + ready === 0 && !autoscaler?.spec.behavior?.scaleToZero)
    return {
      ...finding,
      advice: "More servers would not be Ready any sooner. If this lasts, see what holds them up",
      command: `why ${argumentsOf(fleet)}`,
    };
  const limit = autoscaler ? (autoscaler.spec.policy.buffer?.maxReplicas ?? Infinity) : Math.max(size, inUse);
  const isSingle = runsOneGame(fleet, limit);
  if (isSingle && inUse + ready > 0) return { ...finding, ...oneGameAdvice(fleet) };
  if (autoscaler) return { ...finding, ...bufferAdvice(autoscaler, inUse, ready) };
  // The refusals may be older than the fleet's size, so the advice depends only on the demand.
  const replicas = isSingle ? 1 : inUse + Math.max(1, inUse, waiting);
  if (replicas <= size)
    return {
      ...finding,
      advice: `Its size of ${size} now leaves room. If it runs out again, add servers or an autoscaler`,
    };
  return {
    ...finding,
    advice: `It has no autoscaler. ${size <= 1 && replicas > 1 ? "Unless its game saves a single world," : "To"} add servers`,
    command: `scale fleet ${argumentsOf(fleet)} --replicas ${replicas}`,
  };
}

function bufferAdvice(autoscaler: FleetAutoscaler, inUse: number, ready: number): Pick<Finding, "advice" | "command"> {
  const { policy, behavior } = autoscaler.spec;
  const describe = `describe fleetautoscaler ${argumentsOf(autoscaler)}`;
  if (behavior?.scaleToZero && inUse + ready === 0)
    return {
      advice:
        "It starts a server only for a request that waits, so send waitSeconds or turn off scaleToZero. For details",
      command: describe,
    };
  const { bufferSize, maxReplicas = 0 } =
    (policy.type === "Buffer" && !behavior?.adaptiveBuffer && policy.buffer) || {};
  const larger = typeof bufferSize === "number" ? Math.min(2 * bufferSize, maxReplicas) : 0;
  // Only the present state is known. A fleet that has servers again may have lacked them for another reason.
  const outran = `${ready > 0 ? "Unless a drain, a failed release or a smaller buffer at that time explains that, requests" : "Requests"} outran its buffer`;
  return larger > Number(bufferSize)
    ? {
        advice: `${outran} of ${bufferSize}. To keep more servers Ready`,
        command: `scale fleetautoscaler ${argumentsOf(autoscaler)} --buffer-size ${larger}`,
      }
    : { advice: `${outran}, so make that larger. To see the policy`, command: describe };
}
