/** The problems that only a local cluster's host shows, such as a port that nothing listens on. */

import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import type { Event } from "#api/core/event.ts";
import { INERT_KINDS } from "#api/core/inert-kinds.ts";
import type { Node } from "#api/core/node.ts";
import { EVENTS } from "#api/core/resources.ts";
import { GAME_EXITED, PORT_TAKEN, takenPortWarning } from "#api/core/supervision.ts";
import { generatedName } from "#api/meta/names.ts";
import { controllerOf, objectKey } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import type { AgentContainer } from "#local/agent.ts";
import { addressCheck, portWarnings } from "#local/manifest-support/listening-ports.ts";
import { inertKindWarning, serverWarnings, thisMachine } from "#local/manifest-support/warnings.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import { type ListeningSocket, portsOf } from "#runtime/listening-ports.ts";
import { subjectOf } from "../problems/find-problems.ts";
import type { Problem, Subject } from "../problems/problem.ts";

interface Host {
  readonly nodes: readonly Node[];
  readonly fleets: readonly Fleet[];
  readonly servers: readonly GameServer[];
  readonly containers: readonly AgentContainer[];
  /** Undefined if the system does not tell. */
  readonly sockets: readonly ListeningSocket[] | undefined;
}

/** Problems that only the node agent can see. */
const AGENT_REASONS = ["PathNotFound", "SdkPortUnavailable", "FailedPostStartHook", "InvalidEnvironmentVariableNames"];

/** A warning about the servers of a Fleet is listed once, under the Fleet. */
export async function findHostProblems(
  client: Pick<Reader, "list">,
  { nodes, fleets, servers, containers, sockets }: Host,
): Promise<Problem[]> {
  const machine = thisMachine(nodes);
  const [events, inert] = await Promise.all([
    unlessNotFound(client.list(EVENTS, { fieldSelector: "type=Warning" })),
    Promise.all(INERT_KINDS.map(async (type) => ({ type, list: await unlessNotFound(client.list(type)) }))),
  ]);
  const [listening, addressWarnings] = [portsOf(sockets), addressCheck(sockets)];
  const fromAgent = events?.items.filter(({ reason = "" }) => AGENT_REASONS.includes(reason)) ?? [];
  const eventsByUid = Map.groupBy(fromAgent, ({ involvedObject }) => involvedObject.uid);
  const exits = new Map(
    events?.items.flatMap(({ reason, involvedObject, message }) =>
      reason === GAME_EXITED ? [[involvedObject.uid, `${involvedObject.name}: ${message}`] as const] : [],
    ),
  );
  const found = new Map<string, Problem>();
  const add = (subject: Subject, messages: readonly string[]): void => {
    const problem = { ...subject, reason: "LocalHost", severity: "warning" } as const;
    for (const message of messages)
      found.set(`${subject.kind} ${subject.namespace}/${subject.name} ${message}`, { ...problem, message });
  };
  const names = new Map<string, GameServer>(servers.map((server) => [objectKey(server), server]));
  const clashes = (events?.items ?? []).filter(
    ({ reason, involvedObject }) => reason === PORT_TAKEN && !names.has(objectKey({ metadata: involvedObject })),
  );
  for (const fleet of fleets)
    add(subjectOf("Fleet", fleet, fleet.metadata.name), [
      ...serverWarnings(fleet.spec.template.spec, true, machine),
      ...failedOnPorts(fleet, clashes),
    ]);
  for (const server of servers.filter((each) => !isDevelopment(each))) {
    const { namespace = "", uid } = server.metadata;
    const fleet = fleetOf(server);
    add(fleet ? { kind: "Fleet", namespace, name: fleet, fleet } : subjectOf("GameServer", server, undefined), [
      ...(fleet ? [] : serverWarnings(server.spec, Boolean(controllerOf(server)), machine)),
      // A game that has exited is not using the wrong port.
      ...portWarnings(server, listening).map((warning) => exits.get(uid) ?? warning),
      ...addressWarnings(server),
      ...(eventsByUid.get(uid) ?? []).map(({ message = "" }) => message),
    ]);
  }
  for (const { namespace, pod, takenPorts = [] } of containers) {
    const server = names.get(`${namespace}/${pod}`);
    const subject = server ? subjectOf("GameServer", server, fleetOf(server)) : { kind: "Pod", namespace, name: pod };
    add(subject, takenPorts.map(takenPortWarning));
  }
  for (const { type, list } of inert) {
    for (const item of list?.items ?? []) add(subjectOf(type.kind, item, undefined), [inertKindWarning(type)]);
  }
  return [...found.values()];
}

/** A game that exits on a taken port leaves only an event, and its fleet looks like a broken build. */
function failedOnPorts({ metadata, spec, status }: Fleet, clashes: readonly Event[]): readonly string[] {
  const { readyReplicas = 0, allocatedReplicas = 0, reservedReplicas = 0, rollout } = status ?? {};
  if (readyReplicas + allocatedReplicas + reservedReplicas >= (spec.replicas ?? 0)) return [];
  const prefix = generatedName(`${rollout?.gameServerSet}-`, "");
  return clashes.flatMap(({ involvedObject: { namespace, name }, message = "" }) =>
    namespace === metadata.namespace && name?.startsWith(prefix) ? message : [],
  );
}
