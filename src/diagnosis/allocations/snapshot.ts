/** The cluster's objects as the input of `decideAllocationStatus`. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { ALLOCATIONDEMANDS, type AllocationDemand } from "#api/allocation/coordination.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { type KubeObject, objectKey, type ResourceType } from "#api/meta/object.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import {
  GAMESERVERALLOCATIONPOLICIES,
  type GameServerAllocationPolicy,
} from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLUSTERHEALTHREPORTS, type ClusterHealthReport } from "#api/multicluster/health-report.ts";
import { isCheckName } from "#api/stadion/check.ts";
import type { Reader } from "#kube/client.ts";
import { summarizeClusters } from "#operations/clusters.ts";
import { observedEligibility } from "#operations/eligibility.ts";
import type { AllocationSnapshot } from "./decide-allocation-status.ts";
import { decideExpiring, decideRequests } from "./decide-requests.ts";

export interface ClusterObjects
  extends Pick<AllocationSnapshot, "nodes" | "fleets" | "sets" | "autoscalers" | "servers" | "records" | "lostTrust"> {
  readonly policies: readonly GameServerAllocationPolicy[];
  readonly healthReports: readonly ClusterHealthReport[];
  /** Undefined if they cannot be read. */
  readonly demands: readonly AllocationDemand[] | undefined;
}

const isForPlayers = ({ metadata }: KubeObject): boolean => !isCheckName(metadata.name);

/** Leaves out the objects of `stadion check`, which say nothing about real players. */
export function snapshotOf(objects: ClusterObjects, isLocal: boolean, now: number): AllocationSnapshot {
  const { policies, healthReports, demands, ...rest } = objects;
  const targets = new Map(policies.map((policy) => [objectKey(policy), policy.spec?.connectionInfo?.namespace]));
  return {
    ...rest,
    fleets: rest.fleets.filter(isForPlayers),
    servers: rest.servers.filter(isForPlayers),
    records: rest.records?.filter(({ spec }) => !isCheckName(spec.gameServerName)),
    eligibilityOf: observedEligibility(rest.nodes, rest.sets),
    regions: summarizeClusters(policies, healthReports, now).map((each) => ({
      ...each,
      localNamespace: each.endpoints.length === 0 ? targets.get(`${each.namespace}/${each.name}`) : undefined,
    })),
    requests: demands && decideRequests(demands, now),
    expiring: decideExpiring(demands ?? [], now),
    isLocal,
    now,
  };
}

/** The objects of the first of these namespaces that the user may list, where undefined stands for all. Undefined if there is none. */
export async function listOptional<T extends KubeObject>(
  client: Reader,
  type: ResourceType<T>,
  namespaces: readonly (string | undefined)[],
): Promise<readonly T[] | undefined> {
  for (const namespace of new Set(namespaces)) {
    try {
      return (await client.list(type, { namespace })).items;
    } catch (error) {
      if (!isForbidden(error) && !isNotFound(error)) throw error;
    }
  }
  return undefined;
}

/** The kinds that only add detail, so that a user who may not list them still gets an answer. */
export async function listDetails(
  client: Reader,
  namespaces: readonly (string | undefined)[],
): Promise<Omit<ClusterObjects, "nodes" | "fleets" | "servers">> {
  const [sets = [], autoscalers = [], policies = [], healthReports = [], demands] = await Promise.all([
    listOptional(client, GAMESERVERSETS, namespaces),
    listOptional(client, FLEETAUTOSCALERS, namespaces),
    listOptional(client, GAMESERVERALLOCATIONPOLICIES, namespaces),
    listOptional(client, CLUSTERHEALTHREPORTS, namespaces),
    listOptional(client, ALLOCATIONDEMANDS, namespaces),
  ]);
  return { sets, autoscalers, policies, healthReports, demands };
}

/** With `fleet`, only its servers are read. Rejects if the user may not list fleets or servers. */
export async function listNamespace(client: Reader, namespace: string, fleet?: string): Promise<ClusterObjects> {
  const [details, nodes = [], records, fleets, servers] = await Promise.all([
    listDetails(client, [namespace]),
    listOptional(client, NODES, [undefined]),
    listOptional(client, GAMESERVERRECORDS, [namespace]),
    client.list(FLEETS, { namespace }),
    client.list(GAMESERVERS, { namespace, labelSelector: fleet && `${FLEET_LABEL}=${fleet}` }),
  ]);
  return { ...details, nodes, records, fleets: fleets.items, servers: servers.items };
}
