/** All current warnings of a local cluster, for `stadion status`. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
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
import { listeningSockets, portsOf } from "#runtime/listening-ports.ts";
import type { AgentContainer } from "../agent.ts";
import { addressCheck, portWarnings } from "./listening-ports.ts";
import { inertKindWarning, serverWarnings, thisMachine } from "./warnings.ts";

export type ClusterWarning = {
  /** For example `Fleet default/arena`. */
  readonly object: string;
  readonly message: string;
};

interface ClusterObjects {
  readonly nodes: readonly Node[];
  readonly fleets: readonly Fleet[];
  readonly servers: readonly GameServer[];
  readonly containers: readonly AgentContainer[];
}

/** Problems that only the node agent can see. */
const AGENT_REASONS = ["PathNotFound", "SdkPortUnavailable", "FailedPostStartHook", "InvalidEnvironmentVariableNames"];

/** A warning about the servers of a Fleet is listed once, under the Fleet. */
export async function clusterWarnings(
  client: Pick<Reader, "list">,
  { nodes, fleets, servers, containers }: ClusterObjects,
): Promise<readonly ClusterWarning[]> {
  const machine = thisMachine(nodes);
  const [sockets, events, inert] = await Promise.all([
    listeningSockets(),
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
  const found = new Map<string, ClusterWarning>();
  const add = (object: string, messages: readonly string[]): void => {
    for (const message of messages) found.set(`${object} ${message}`, { object, message });
  };
  const names = new Set(servers.map(objectKey));
  const clashes = (events?.items ?? []).filter(
    ({ reason, involvedObject }) => reason === PORT_TAKEN && !names.has(objectKey({ metadata: involvedObject })),
  );
  for (const fleet of fleets)
    add(`Fleet ${objectKey(fleet)}`, [
      ...serverWarnings(fleet.spec.template.spec, true, machine),
      ...failedOnPorts(fleet, clashes),
    ]);
  for (const server of servers.filter((each) => !isDevelopment(each))) {
    const { namespace, labels, uid } = server.metadata;
    const fleet = labels?.[FLEET_LABEL];
    add(fleet ? `Fleet ${namespace}/${fleet}` : `GameServer ${objectKey(server)}`, [
      ...(fleet ? [] : serverWarnings(server.spec, Boolean(controllerOf(server)), machine)),
      // A game that has exited is not using the wrong port.
      ...portWarnings(server, listening).map((warning) => exits.get(uid) ?? warning),
      ...addressWarnings(server),
      ...(eventsByUid.get(uid) ?? []).map(({ message = "" }) => message),
    ]);
  }
  for (const { namespace, pod, takenPorts = [] } of containers) {
    const key = `${namespace}/${pod}`;
    add(`${names.has(key) ? "GameServer" : "Pod"} ${key}`, takenPorts.map(takenPortWarning));
  }
  for (const { type, list } of inert) {
    for (const item of list?.items ?? [])
      add(`${type.kind} ${type.namespaced ? objectKey(item) : item.metadata.name}`, [inertKindWarning(type)]);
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
