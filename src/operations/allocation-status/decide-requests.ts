/** Adds up the reports of all allocating processes, and finds the fleet that each group of requests was for. */
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type AllocationDemand, EXPIRES_LABEL, type ExpiringCredential } from "#api/allocation/coordination.ts";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { validateSelector } from "#api/allocation/validate-selector.ts";
import { selectorMatcher } from "#rules/allocation/match.ts";
import { forNewServer, newServer } from "#rules/allocation/new-server.ts";
import { countOf, groupKey, type RequestKind, resultOf, targetOf } from "#rules/allocation/recent-requests.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import type { FleetFacts } from "./decide-fleet-cause.ts";

export interface Requests extends RequestKind {
  readonly namespace: string;
  readonly count: number;
  /** They have no outcome yet. `outcome` is the one that they get if nothing changes. */
  readonly isWaiting: boolean;
  /** Milliseconds since the epoch. */
  readonly lastAt: number;
}

/** The API does not expose the cluster's gates, so every condition is evaluated. */
const GATES = featureGates({ CountsAndLists: true, PlayerAllocationFilter: true });

/** False once its process has stopped renewing the report. */
const isCurrent = ({ labels }: AllocationDemand["metadata"], now: number): boolean =>
  Number(labels?.[EXPIRES_LABEL]) * 1000 > now;

export const decideExpiring = (demands: readonly AllocationDemand[], now: number): ExpiringCredential[] =>
  demands.flatMap(({ metadata, spec }) => (isCurrent(metadata, now) && spec.expiring) || []);

/** Equal groups of several processes become one. */
export function decideRequests(demands: readonly AllocationDemand[], now: number): Requests[] {
  const groups = new Map<string, Requests>();
  const add = (requests: Requests): void => {
    const key = `${requests.isWaiting} ${groupKey(requests)}`;
    const known = groups.get(key);
    const latest = known && known.lastAt > requests.lastAt ? known : requests;
    if (requests.count > 0) groups.set(key, { ...latest, count: requests.count + (known?.count ?? 0) });
  };
  for (const { metadata, spec } of demands) {
    const { namespace = "" } = metadata;
    for (const each of [...(spec.recent ?? []), ...(spec.otherRecent ?? [])]) {
      const { counts: _, lastTime, ...kind } = each;
      add({ namespace, ...kind, count: countOf(each, now), isWaiting: false, lastAt: Date.parse(lastTime) });
    }
    if (!isCurrent(metadata, now)) continue;
    for (const { count, selectors, lists } of spec.requests) {
      const target = targetOf({ selectors, lists });
      const outcome = target.selectors.length > 0 ? "NoServer" : "NoRoom";
      add({ namespace, ...target, outcome, count, isWaiting: true, lastAt: now });
    }
  }
  return withoutRetried([...groups.values()]);
}

/** A retry may have been refused unread, so its fleet is not known, and it cancels any refusal of its namespace. */
function withoutRetried(groups: readonly Requests[]): Requests[] {
  const retries = new Map(groups.flatMap(({ retried, namespace, count }) => (retried ? [[namespace, count]] : [])));
  return groups.flatMap((group) => {
    if (resultOf(group) !== "Overloaded") return group.retried ? [] : group;
    const left = retries.get(group.namespace) ?? 0;
    retries.set(group.namespace, Math.max(0, left - group.count));
    return group.count > left ? { ...group, count: group.count - left } : [];
  });
}

const validOnes = (selectors: readonly GameServerSelector[]): GameServerSelector[] =>
  selectors.filter((selector) => validateSelector(selector, GATES, "").length === 0);

export function matchesAny(selectors: readonly GameServerSelector[], servers: readonly GameServer[]): boolean {
  return validOnes(selectors).some((selector) => servers.some(selectorMatcher(selector, GATES)));
}

/**
 * The first fleet whose new or existing servers match, in selector order. Of several that match one selector, the largest is taken.
 * Undefined if there is none.
 */
export function decideFleet({ fleet, selectors }: Requests, fleets: readonly FleetFacts[]): FleetFacts | undefined {
  if (!selectors) return fleets.find((each) => each.fleet.metadata.name === fleet);
  for (const selector of validOnes(selectors)) {
    const matchesNew = selectorMatcher(forNewServer(selector), GATES);
    const matches = selectorMatcher({ ...selector, gameServerState: undefined }, GATES);
    const byTemplate = fleets.filter((each) => matchesNew(newServer(each.fleet)));
    const found = byTemplate.length > 0 ? byTemplate : fleets.filter(({ servers }) => servers.some(matches));
    const [largest] = found.toSorted((a, b) => (b.fleet.spec.replicas ?? 0) - (a.fleet.spec.replicas ?? 0));
    if (largest) return largest;
  }
  return undefined;
}

/** True if a server without a fleet has the labels that the requests select. */
export const selectsStandalone = ({ selectors = [] }: Requests, servers: readonly GameServer[]): boolean =>
  matchesAny(
    selectors.map(({ matchLabels, matchExpressions }) => ({ matchLabels, matchExpressions })),
    servers.filter((server) => !fleetOf(server)),
  );
