/** Answers "are players getting matches, and if not, why?" for `stadion status`, `stadion allocate` and the dashboard. */

import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { objectKey } from "#api/meta/object.ts";
import { byAge, order } from "#api/meta/object-order.ts";
import {
  type AllocationStatus,
  CAUSE_NAMES,
  type Cause,
  type CauseReason,
  type FleetRequests,
  type RequestTotals,
} from "#rules/allocation/allocation-status.ts";
import { RECENT_MS } from "#rules/allocation/recent-requests.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import { ELIGIBILITY, type Eligibility } from "#rules/gameserver/eligibility.ts";
import { counted, decideObstacle, type Finding, type FleetFacts, type Hosts, listed } from "./decide-fleet-cause.ts";
import { decideRequestCause, type Region, regionDown } from "./decide-request-cause.ts";
import { decideFleet, type Requests } from "./decide-requests.ts";

export interface AllocationSnapshot extends Hosts {
  readonly fleets: readonly Fleet[];
  readonly sets: readonly GameServerSet[];
  readonly autoscalers: readonly FleetAutoscaler[];
  readonly servers: readonly GameServer[];
  readonly eligibilityOf: (server: GameServer) => Eligibility;
  readonly regions: readonly Region[];
  /** Undefined if the reports cannot be read. */
  readonly requests: readonly Requests[] | undefined;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** Refusals have stopped once there was none for this long. */
const QUIET_MS = 30_000;
const REASONS = Object.keys(CAUSE_NAMES);
const NO_REQUESTS: RequestTotals = { served: 0, forwarded: 0, refused: 0, noRoom: 0, waiting: 0 };

/** One finding for one fleet, or for none. */
interface Symptom {
  readonly finding: Finding;
  readonly fleet?: string | undefined;
  readonly requests: number;
  readonly ongoing: boolean;
}

export function decideAllocationStatus(snapshot: AllocationSnapshot): AllocationStatus {
  const { now, requests = [] } = snapshot;
  const facts = factsOf(snapshot);
  const factsIn = Map.groupBy(facts, ({ fleet }) => fleet.metadata.namespace);
  const serversIn = Map.groupBy(snapshot.servers, ({ metadata }) => metadata.namespace);
  const regionsIn = Map.groupBy(snapshot.regions, ({ namespace }) => namespace);
  const rows = new Map(facts.map((each) => [objectKey(each.fleet), rowOf(each)]));
  const symptoms: Symptom[] = [];

  const placed = requests.map((group) => {
    const regions = regionsIn.get(group.namespace) ?? [];
    const local = group.multiCluster ? regions.flatMap(({ localNamespace }) => localNamespace ?? []) : [];
    const namespaces = [...new Set(local.length > 0 ? local : [group.namespace])];
    const fleets = namespaces.flatMap((each) => factsIn.get(each) ?? []);
    return { group, regions, namespaces, fleets, own: decideFleet(group, fleets) };
  });
  const exhausted = new Set(placed.flatMap(({ group, own }) => (group.outcome === "NoServer" && own) || []));

  for (const { group, regions, namespaces, fleets, own } of placed) {
    const named = own ?? fleets.find(({ fleet }) => fleet.metadata.name === group.fleet);
    const { namespace = "", name = "" } = named?.fleet.metadata ?? { namespace: group.namespace, name: group.fleet };
    const key = `${namespace}/${name}`;
    const row = rows.get(key) ?? { namespace, name, exists: false, allocatable: 0, ...NO_REQUESTS };
    rows.set(key, { ...row, ...sum([row, totalsOf(group)]) });
    const servers = namespaces.flatMap((each) => serversIn.get(each) ?? []);
    const finding = decideRequestCause(group, own, { ...snapshot, fleets, servers, regions, exhausted });
    const isStillEmpty = group.outcome === "NoServer" && own?.allocatable.length === 0;
    const ongoing = isStillEmpty || now - group.lastAt < QUIET_MS;
    if (finding) symptoms.push({ finding, fleet: key, requests: group.count, ongoing });
  }
  // These would refuse the next request. A fleet whose servers are merely all in use may be meant to be full.
  for (const each of facts) {
    const finding = each.allocatable.length === 0 ? decideObstacle(each, snapshot) : undefined;
    if (finding) symptoms.push({ finding, fleet: objectKey(each.fleet), requests: 0, ongoing: true });
  }
  for (const regions of regionsIn.values()) {
    const finding = regionDown(regions);
    if (finding) symptoms.push({ finding, requests: 0, ongoing: true });
  }

  const causes = fold(symptoms);
  const reasons = new Map<string, CauseReason>();
  for (const { fleets, reason, ongoing } of causes)
    if (ongoing) for (const key of fleets) reasons.getOrInsert(key, reason);
  const fleets = [...rows]
    .map(([key, row]): FleetRequests => ({ ...row, ...(reasons.has(key) && { cause: reasons.get(key) }) }))
    .sort(
      (a, b) =>
        b.refused + b.waiting - a.refused - a.waiting ||
        Number(!!b.cause) - Number(!!a.cause) ||
        order(a.namespace, b.namespace) ||
        order(a.name, b.name),
    );
  const totals = sum(fleets);
  const lastRefusal = requests.reduce((last, each) => (totalsOf(each).refused ? Math.max(last, each.lastAt) : last), 0);
  const verdict = verdictOf(totals, causes, now - lastRefusal, snapshot.requests !== undefined);
  return { ...verdict, windowSeconds: RECENT_MS / 1000, ...totals, causes, fleets };
}

function factsOf({ fleets, sets, autoscalers, servers, eligibilityOf }: AllocationSnapshot): FleetFacts[] {
  const setsOf = Map.groupBy(sets, fleetKey);
  const serversOf = Map.groupBy(servers, fleetKey);
  // Of several autoscalers, only the oldest acts.
  const autoscalersOf = Map.groupBy(
    autoscalers.toSorted(byAge),
    (each) => `${each.metadata.namespace}/${each.spec.fleetName}`,
  );
  return fleets.map((fleet) => {
    const key = objectKey(fleet);
    const living = serversOf.get(key)?.filter((server) => !isBeingDeleted(server)) ?? [];
    const ready = living.filter(({ status }) => status?.state === "Ready");
    return {
      fleet,
      sets: setsOf.get(key) ?? [],
      autoscaler: autoscalersOf.get(key)?.[0],
      servers: living,
      allocatable: ready.filter((server) => eligibilityOf(server).rank !== "Never"),
      stranded: ready.filter((server) => eligibilityOf(server) === ELIGIBILITY.nodeUnavailable),
      inUse: living.filter((server) => !isDeletable(server)).length,
    };
  });
}

const rowOf = ({ fleet: { metadata }, allocatable }: FleetFacts): FleetRequests => ({
  namespace: metadata.namespace ?? "",
  name: metadata.name ?? "",
  exists: true,
  allocatable: allocatable.length,
  ...NO_REQUESTS,
});

function totalsOf({ outcome, isWaiting, count }: Requests): RequestTotals {
  if (isWaiting) return { ...NO_REQUESTS, waiting: count };
  if (outcome === "Forwarded") return { ...NO_REQUESTS, served: count, forwarded: count };
  return { ...NO_REQUESTS, [outcome === "Served" ? "served" : outcome === "NoRoom" ? "noRoom" : "refused"]: count };
}

function sum(all: readonly RequestTotals[]): RequestTotals {
  const of = (name: keyof RequestTotals): number => all.reduce((total, each) => total + each[name], 0);
  return {
    served: of("served"),
    forwarded: of("forwarded"),
    refused: of("refused"),
    noRoom: of("noRoom"),
    waiting: of("waiting"),
  };
}

/** A cause is worded by the symptom with the most requests. */
function fold(symptoms: readonly Symptom[]): Cause[] {
  const groups = Map.groupBy(
    symptoms.toSorted((a, b) => b.requests - a.requests),
    ({ finding }) => `${finding.reason} ${finding.subject}`,
  );
  const causes = [...groups.values()].map((group): Cause => {
    const { subject: _, advice, ...finding } = (group[0] as Symptom).finding;
    return {
      ...finding,
      advice: advice + (finding.command ? ":" : "."),
      fleets: [...new Set(group.flatMap(({ fleet }) => fleet ?? []))],
      requests: group.reduce((total, { requests }) => total + requests, 0),
      ongoing: group.some(({ ongoing }) => ongoing),
    };
  });
  return causes.sort(
    (a, b) =>
      Number(b.ongoing) - Number(a.ongoing) ||
      b.requests - a.requests ||
      REASONS.indexOf(a.reason) - REASONS.indexOf(b.reason),
  );
}

function verdictOf(
  { served, refused, waiting }: RequestTotals,
  causes: readonly Cause[],
  quietMs: number,
  isKnown: boolean,
): Pick<AllocationStatus, "state" | "summary"> {
  const window = `in the last ${RECENT_MS / 60_000} minutes`;
  const ongoing = causes.filter((cause) => cause.ongoing);
  const isAffected = ongoing.some(({ requests }) => requests > 0);
  const share = `${refused} of ${counted(served + refused, "request")} ${refused === 1 ? "was" : "were"} refused ${window}`;
  const waits = `${waiting} ${waiting === 1 ? "is" : "are"} waiting`;
  if (refused > 0 && (isAffected || quietMs < QUIET_MS)) {
    const who = refused + waiting >= served ? "Players" : "Some players";
    return {
      state: "Refusing",
      summary: `${who} are not getting matches: ${share}${waiting > 0 ? `, and ${waits}` : ""}.`,
    };
  }
  if (isAffected)
    return {
      state: "Waiting",
      summary: `Players are waiting for matches: ${counted(waiting, "request")} found no server yet.`,
    };
  const atRisk = [...new Set(ongoing.flatMap(({ fleets }) => fleets))].map((key) => key.replace(/^default\//, ""));
  if (atRisk.length > 0) {
    const where = `${atRisk.length === 1 ? "fleet" : "fleets"} ${listed(atRisk)}`;
    return { state: "AtRisk", summary: `Players would get no new match in ${where}.` };
  }
  if (!isKnown)
    return {
      state: "Unknown",
      summary: "Requests are not shown, because allocationdemands.stadion.dev cannot be listed.",
    };
  if (refused > 0)
    return { state: "Serving", summary: `Refusals stopped ${Math.round(quietMs / 1000)} s ago: ${share}.` };
  return served > 0
    ? {
        state: "Serving",
        summary: `Players are getting matches: ${counted(served, "request")} served ${window}, and none refused.`,
      }
    : { state: "Idle", summary: `No request was served or refused ${window}.` };
}
