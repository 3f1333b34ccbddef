/** Reads the objects that a diagnosis rests on. */
import { FLEET_LABEL, ROLE_GAMESERVER, ROLE_LABEL } from "#api/agones/constants.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { ALLOCATIONDEMANDS, type AllocationDemand } from "#api/allocation/coordination.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { controllerOf, type KubeObject, objectKey, type ResourceType } from "#api/meta/object.ts";
import { order } from "#api/meta/object-order.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import {
  GAMESERVERALLOCATIONPOLICIES,
  type GameServerAllocationPolicy,
} from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLUSTERHEALTHREPORTS, type ClusterHealthReport } from "#api/multicluster/health-report.ts";
import { isCheckName } from "#api/stadion/check.ts";
import type { Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import { summarizeClusters } from "#operations/clusters.ts";
import { observedEligibility } from "#operations/eligibility.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import { type Observed, reportsProblems } from "#rules/fleet/diagnose.ts";
import { startingServers } from "#rules/fleet/start-problems.ts";
import type { Unchecked } from "../problems/problem.ts";
import { whyUnreadable } from "../source.ts";
import type { AllocationSnapshot } from "./decide-allocation-status.ts";
import { decideExpiring, decideRequests } from "./decide-requests.ts";

export interface ClusterObjects
  extends Pick<AllocationSnapshot, "nodes" | "fleets" | "sets" | "autoscalers" | "servers" | "records"> {
  readonly policies: readonly GameServerAllocationPolicy[];
  readonly healthReports: readonly ClusterHealthReport[];
  /** Undefined if they cannot be read. */
  readonly demands: readonly AllocationDemand[] | undefined;
}

export interface ListedObjects extends ClusterObjects {
  readonly podOf: Observed["podOf"];
  readonly unchecked: readonly Unchecked[];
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

interface Scope {
  /** Each kind is read from the first of these that the user may list. Undefined stands for all. */
  readonly namespaces: readonly (string | undefined)[];
  /** Only the servers, sets and records of this fleet are read. */
  readonly fleet?: string | undefined;
  /** The kinds whose refusal is an error. The others only add detail, so a user who may not list them still gets an answer. */
  readonly required?: readonly object[];
}

export async function listObjects(client: Reader, scope: Scope): Promise<ListedObjects> {
  const { namespaces, fleet, required = [FLEETS, GAMESERVERS] } = scope;
  const unchecked: Unchecked[] = [];
  const list = async <T extends KubeObject>(type: ResourceType<T>, labelSelector?: string) => {
    let refusal: unknown;
    for (const namespace of new Set(type.namespaced ? namespaces : [undefined])) {
      try {
        const { items } = await listAll(client, type, { namespace, labelSelector });
        if (refusal) unchecked.push({ what: "other namespaces", why: whyUnreadable(refusal) });
        return items;
      } catch (error) {
        if (!isForbidden(error) && !isNotFound(error)) throw error;
        refusal = error;
      }
    }
    if (required.includes(type) && isForbidden(refusal)) throw refusal;
    unchecked.push({ what: type.plural, why: whyUnreadable(refusal) });
    return undefined;
  };
  const own = fleet && `${FLEET_LABEL}=${fleet}`;
  const [
    nodes = [],
    fleets = [],
    servers = [],
    sets = [],
    records,
    autoscalers = [],
    policies = [],
    healthReports = [],
    demands,
  ] = await Promise.all([
    list(NODES),
    list(FLEETS),
    list(GAMESERVERS, own),
    list(GAMESERVERSETS, own),
    list(GAMESERVERRECORDS, own),
    list(FLEETAUTOSCALERS),
    list(GAMESERVERALLOCATIONPOLICIES),
    list(CLUSTERHEALTHREPORTS),
    list(ALLOCATIONDEMANDS),
  ]);
  // Stadion's sets report why their servers do not start. For other servers, only the Pod shows that.
  const reporting = new Set(sets.filter(reportsProblems).map(({ metadata }) => metadata.uid));
  const needsPods = startingServers(servers).some((each) => !fleetOf(each) || !reporting.has(controllerOf(each)?.uid));
  const pods = (needsPods && (await list(PODS, `${ROLE_LABEL}=${ROLE_GAMESERVER}`))) || [];
  const byKey = new Map(pods.map((pod) => [objectKey(pod), pod]));
  return {
    ...{ nodes, fleets, servers, sets, records, autoscalers, policies, healthReports, demands },
    podOf: (server) => byKey.get(objectKey(server)),
    unchecked: [...new Map(unchecked.map((each) => [each.what, each])).values()].sort((a, b) => order(a.what, b.what)),
  };
}
