/** Adds up the reports of all allocating processes, and finds the fleet that each group of requests was for. */
import { featureGates } from "#api/agones/feature-gates.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type AllocationDemand, EXPIRES_LABEL, type ExpiringCredential } from "#api/allocation/coordination.ts";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { validateSelector } from "#api/allocation/validate-selector.ts";
import { forNewServer, newServer } from "#rules/allocation/new-server.ts";
import {
  BUCKET_MS,
  countOf,
  groupKey,
  type RequestKind,
  resultOf,
  targetOf,
} from "#rules/allocation/recent-requests.ts";
import { selectorMatcher } from "#rules/allocation/selectors.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import type { FleetFacts } from "./decide-fleet-cause.ts";

export interface Requests extends RequestKind {
  readonly namespace: string;
  readonly count: number;
  /** How many of them ended in the last 30 to 60 seconds. */
  readonly latest: number;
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
    const newest = known && known.lastAt > requests.lastAt ? known : requests;
    const [count, latest] = [requests.count + (known?.count ?? 0), requests.latest + (known?.latest ?? 0)];
    if (requests.count > 0) groups.set(key, { ...newest, count, latest });
  };
  for (const { metadata, spec } of demands) {
    const { namespace = "" } = metadata;
    for (const each of [...(spec.recent ?? []), ...(spec.otherRecent ?? [])]) {
      const { counts: _, lastTime, ...kind } = each;
      const [count, latest] = [countOf(each, now), countOf(each, now, BUCKET_MS)];
      add({ namespace, ...kind, count, latest, isWaiting: false, lastAt: Date.parse(lastTime) });
    }
    if (!isCurrent(metadata, now)) continue;
    for (const { count, selectors, lists } of spec.requests) {
      const target = targetOf({ selectors, lists });
      const outcome = target.selectors.length > 0 ? "NoServer" : "NoRoom";
      add({ namespace, ...target, outcome, count, latest: count, isWaiting: true, lastAt: now });
    }
  }
  return withoutRetried([...groups.values()]);
}

/** A retry may have been refused unread, so its fleet is not known, and it cancels any refusal of its namespace. */
function withoutRetried(groups: readonly Requests[]): Requests[] {
  const retries = new Map(groups.filter(({ retried }) => retried).map((each) => [each.namespace, { ...each }]));
  return groups.flatMap((group) => {
    const left = retries.get(group.namespace);
    if (!left || resultOf(group) !== "Overloaded") return group.retried ? [] : group;
    const rest = { ...group };
    for (const field of ["count", "latest"] as const) {
      const canceled = Math.min(left[field], rest[field]);
      left[field] -= canceled;
      rest[field] -= canceled;
    }
    return rest.count > 0 ? { ...rest, latest: Math.min(rest.latest, rest.count) } : [];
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

/** True if the requests are in the namespace, and could be for the fleet. An empty namespace or no fleet stands for any. */
export const isAbout = ({ selectors = [], ...requests }: Requests, namespace: string, fleet?: Fleet): boolean =>
  (!namespace || requests.namespace === namespace) &&
  (!fleet || requests.fleet === fleet.metadata.name || matchesAny(selectors.map(forNewServer), [newServer(fleet)]));

/** True if a server without a fleet has the labels that the requests select. */
export const selectsStandalone = ({ selectors = [] }: Requests, servers: readonly GameServer[]): boolean =>
  matchesAny(
    selectors.map(({ matchLabels, matchExpressions }) => ({ matchLabels, matchExpressions })),
    servers.filter((server) => !fleetOf(server)),
  );
