/** Answers "are players getting matches, and if not, why?" for `stadion status`, `stadion allocate` and the dashboard. */

import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import type { ExpiringCredential } from "#api/allocation/coordination.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { GameServerRecord } from "#api/endings/record.ts";
import { objectKey } from "#api/meta/object.ts";
import { order } from "#api/meta/object-order.ts";
import {
  type AllocationStatus,
  CAUSE_NAMES,
  type Cause,
  type CauseReason,
  type FleetRequests,
  type RequestTotals,
} from "#rules/allocation/allocation-status.ts";
import { RECENT_MS, resultOf } from "#rules/allocation/recent-requests.ts";
import { actingAutoscaler } from "#rules/fleet/acting-autoscaler.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import { ELIGIBILITY, type Eligibility } from "#rules/gameserver/eligibility.ts";
import { decideBadNodes } from "./decide-bad-nodes.ts";
import {
  badNodeFinding,
  decideObstacle,
  type Finding,
  type FleetFacts,
  type Hosts,
  type Symptom,
  unexplained,
} from "./decide-fleet-cause.ts";
import { fullAnnotationsWarning } from "./decide-full-annotations.ts";
import { decideHeadline, QUIET_MS } from "./decide-headline.ts";
import { type LostTrust, withLostTrust } from "./decide-lost-trust.ts";
import { decideFailedMatches } from "./decide-match-cause.ts";
import { isNotable, type Share, type Shares } from "./decide-notable.ts";
import { replacedWarning } from "./decide-replaced.ts";
import { decideRequestCause, type Region, regionDown } from "./decide-request-cause.ts";
import { decideFleet, type Requests } from "./decide-requests.ts";
import { expiringCredentials, listsFull, missingPrivateValues, unknownCallers } from "./decide-warnings.ts";

export interface AllocationSnapshot extends Hosts {
  readonly fleets: readonly Fleet[];
  readonly sets: readonly GameServerSet[];
  readonly autoscalers: readonly FleetAutoscaler[];
  readonly servers: readonly GameServer[];
  readonly eligibilityOf: (server: GameServer) => Eligibility;
  readonly regions: readonly Region[];
  /** Undefined if the reports cannot be read. */
  readonly requests: readonly Requests[] | undefined;
  /** Without them, matches and nodes are not judged. */
  readonly records?: readonly GameServerRecord[] | undefined;
  readonly expiring: readonly ExpiringCredential[];
  /** Without it, the certificates are taken to be in place. */
  readonly lostTrust?: LostTrust | undefined;
  /** The `namespace/name` of fleets whose undo is known to be refused. */
  readonly refusedUndos?: ReadonlySet<string> | undefined;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

const REASONS = Object.keys(CAUSE_NAMES);
const NO_REQUESTS: RequestTotals = {
  served: 0,
  forwarded: 0,
  refused: 0,
  noRoom: 0,
  passedOn: 0,
  waiting: 0,
  failedMatches: 0,
};

/** The ways in which a call ends without a server here. */
const LOSSES = ["refused", "passedOn"] as const;
const UNSERVED = [...LOSSES, "noRoom", "waiting"] as const;
type Loss = (typeof LOSSES)[number];

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split this function when you rewrite it
export function decideAllocationStatus(snapshot: AllocationSnapshot): AllocationStatus {
  const { now, records = [] } = snapshot;
  const {
    known: requests = [],
    unknown = [],
    skips = [],
  } = Object.groupBy(snapshot.requests ?? [], (group) =>
    resultOf(group) ? "known" : group.privateParameter ? "skips" : "unknown",
  );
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
    const own = decideFleet(group, fleets);
    const named = own ?? fleets.find(({ fleet }) => fleet.metadata.name === group.fleet);
    const { namespace = "", name = "" } = named?.fleet.metadata ?? { namespace: group.namespace, name: group.fleet };
    return { group, regions, namespaces, fleets, own, namespace, name, key: `${namespace}/${name}` };
  });
  const exhausted = new Set(placed.flatMap(({ group, own }) => (group.outcome === "NoServer" && own) || []));
  const lastServed = new Map<string, number>();
  for (const { group, key } of placed)
    if (totalsOf(group).served) lastServed.set(key, Math.max(group.lastAt, lastServed.get(key) ?? 0));
  const addTo = (namespace: string, name: string, totals: RequestTotals): void => {
    const row = rows.get(`${namespace}/${name}`) ?? { namespace, name, exists: false, allocatable: 0, ...NO_REQUESTS };
    rows.set(`${namespace}/${name}`, { ...row, ...sum([row, totals]) });
  };

  const groupsOf = Map.groupBy(placed, ({ key }) => key);
  const overall = sum(requests.map((group) => totalsOf(group)));
  const lost = new Set<Loss>();
  for (const { group, regions, namespaces, fleets, own, namespace, name, key } of placed) {
    const totals = totalsOf(group);
    addTo(namespace, name, totals);
    const servers = namespaces.flatMap((each) => serversIn.get(each) ?? []);
    const finding = decideRequestCause(group, own, { ...snapshot, fleets, servers, regions, exhausted });
    const isStillEmpty = group.outcome === "NoServer" && own?.allocatable.length === 0;
    const isRecent = (isStillEmpty && (lastServed.get(key) ?? 0) <= group.lastAt) || now - group.lastAt < QUIET_MS;
    const loss = LOSSES.find((each) => totals[each] > 0);
    // An invalid request names no fleet, so it could have been for any. A rejected caller loses all of its calls.
    const peers = () => (name || group.rejected ? (groupsOf.get(key) ?? []).map((each) => each.group) : requests);
    // A store that has saved this report works again.
    const isOver = !isRecent || finding?.reason === "StoreFailing";
    const ongoing = !isOver && (loss ? isNotable(sharesOf(loss, peers(), overall)) : group.isWaiting);
    if (ongoing && loss) lost.add(loss);
    // Only allocations can have emptied a buffer that has servers again.
    const ranOut = ongoing && (isStillEmpty || group.isWaiting || !!own?.inUse || lastServed.has(key));
    const shown = own && finding?.reason === "EmptyBuffer" && !ranOut ? unexplained(finding, own) : finding;
    if (shown) symptoms.push({ finding: shown, fleet: key, requests: totals.refused + totals.waiting, ongoing });
  }
  const activityOf = (key: string) => ({
    facts: facts.find(({ fleet }) => objectKey(fleet) === key),
    served: rows.get(key)?.served ?? 0,
    lastServedAt: lastServed.get(key) ?? 0,
  });
  const matches = decideFailedMatches(records, activityOf, now);
  for (const { namespace, fleet, failed, notable } of matches) {
    addTo(namespace, fleet, { ...NO_REQUESTS, failedMatches: failed });
    if (notable) symptoms.push({ ...notable, fleet: `${namespace}/${fleet}`, requests: 0, matches: notable.failed });
  }
  // These would refuse the next request. A fleet whose servers are merely all in use may be meant to be full.
  for (const each of facts) {
    const finding = each.allocatable.length === 0 ? decideObstacle(each, snapshot) : undefined;
    if (finding) symptoms.push({ finding, fleet: objectKey(each.fleet), requests: 0, ongoing: true });
  }
  const blocked = new Set(symptoms.flatMap(({ fleet = "" }) => (rows.get(fleet)?.allocatable === 0 ? fleet : [])));
  for (const { fleet, nodeVerdict } of facts)
    for (const node of nodeVerdict.bad.filter(({ ongoing }) => ongoing))
      symptoms.push({ finding: badNodeFinding(node), fleet: objectKey(fleet), requests: 0, ongoing: true });
  const lacksServers = ({ fleet }: FleetFacts): boolean =>
    UNSERVED.some((total) => rows.get(objectKey(fleet))?.[total]);
  // Folded into refusals that are over, such a warning would put a fleet at risk whose other servers take players.
  const isUnsaid = (warning: Finding | undefined): boolean =>
    !!warning && !symptoms.some(({ finding }) => causeKey(finding) === causeKey(warning));
  const warnings = [
    ...regionsIn.values().map(regionDown),
    ...facts.map(listsFull),
    ...[...facts.map(replacedWarning), ...facts.filter(lacksServers).map(fullAnnotationsWarning)].filter(isUnsaid),
    ...missingPrivateValues(skips),
    ...expiringCredentials(snapshot.expiring, now),
    unknownCallers(unknown),
  ];
  for (const finding of warnings) if (finding) symptoms.push({ finding, requests: 0, ongoing: true });

  const idle = facts.map(({ fleet }) => objectKey(fleet)).filter((key) => now - (lastServed.get(key) ?? 0) >= QUIET_MS);
  const causes = fold(withLostTrust(symptoms, snapshot.lostTrust, idle));
  const reasons = new Map<string, CauseReason>();
  for (const { fleets, reason, ongoing } of causes)
    if (ongoing) for (const key of fleets) reasons.getOrInsert(key, reason);
  const fleets = [...rows]
    .map(([key, row]): FleetRequests => ({ ...row, ...(reasons.has(key) && { cause: reasons.get(key) }) }))
    .sort(
      (a, b) =>
        b.refused + b.waiting + b.failedMatches - a.refused - a.waiting - a.failedMatches ||
        Number(!!b.cause) - Number(!!a.cause) ||
        order(a.namespace, b.namespace) ||
        order(a.name, b.name),
    );
  const totals = sum(fleets);
  const sinceLast = (name: keyof RequestTotals): number =>
    requests.reduce((least, each) => (totalsOf(each)[name] ? Math.min(least, now - each.lastAt) : least), Infinity);
  const since = { served: sinceLast("served"), refused: sinceLast("refused") };
  const isKnown = snapshot.requests !== undefined;
  const [isRefusing, isPassingOn] = [lost.has("refused"), lost.has("passedOn")];
  // A fleet can serve all of its players despite a bad node.
  const risks = causes.map((cause) =>
    cause.reason === "BadNode" ? { ...cause, fleets: cause.fleets.filter((key) => blocked.has(key)) } : cause,
  );
  const headline = decideHeadline({ ...totals, causes: risks, matches, isRefusing, isPassingOn, since, isKnown });
  return { ...headline, windowSeconds: RECENT_MS / 1000, ...totals, causes, fleets };
}

export function factsOf(snapshot: AllocationSnapshot): FleetFacts[] {
  const { fleets, sets, autoscalers, servers, records = [], nodes, eligibilityOf, now } = snapshot;
  const recordsOf = Map.groupBy(records, fleetKey);
  const setsOf = Map.groupBy(sets, fleetKey);
  const serversOf = Map.groupBy(servers, fleetKey);
  const autoscalersOf = Map.groupBy(autoscalers, (each) => `${each.metadata.namespace}/${each.spec.fleetName}`);
  return fleets.map((fleet) => {
    const key = objectKey(fleet);
    const living = serversOf.get(key)?.filter((server) => !isBeingDeleted(server)) ?? [];
    const ready = living.filter(({ status }) => status?.state === "Ready");
    const endings = recordsOf.get(key)?.map(({ spec }) => spec) ?? [];
    return {
      fleet,
      sets: setsOf.get(key) ?? [],
      autoscaler: actingAutoscaler(autoscalersOf.get(key) ?? [], now),
      servers: living,
      allocatable: ready.filter((server) => eligibilityOf(server).rank !== "Never"),
      stranded: ready.filter((server) => eligibilityOf(server) === ELIGIBILITY.nodeUnavailable),
      evicting: ready.filter((server) => eligibilityOf(server) === ELIGIBILITY.evicting),
      inUse: living.filter((server) => !isDeletable(server)).length,
      nodeVerdict: decideBadNodes({ endings, servers: living, nodes, now }),
      isUndoRefused: snapshot.refusedUndos?.has(key),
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

const COLUMNS: Readonly<Record<string, keyof RequestTotals>> = {
  Served: "served",
  NoRoom: "noRoom",
  PassedOn: "passedOn",
};

function totalsOf(requests: Requests, count = requests.count): RequestTotals {
  const { outcome, isWaiting } = requests;
  if (isWaiting) return { ...NO_REQUESTS, waiting: count };
  if (outcome === "Forwarded") return { ...NO_REQUESTS, served: count, forwarded: count };
  return { ...NO_REQUESTS, [COLUMNS[resultOf(requests) ?? ""] ?? "refused"]: count };
}

function sharesOf(loss: Loss, groups: readonly Requests[], overall: RequestTotals): Shares {
  const share = (totals: RequestTotals): Share => ({ lost: totals[loss], served: totals.served });
  return {
    latest: share(sum(groups.map((each) => totalsOf(each, each.latest)))),
    recent: share(sum(groups.map((each) => totalsOf(each)))),
    cluster: share(overall),
  };
}

function sum(all: readonly RequestTotals[]): RequestTotals {
  const of = (name: keyof RequestTotals): number => all.reduce((total, each) => total + each[name], 0);
  return {
    served: of("served"),
    forwarded: of("forwarded"),
    refused: of("refused"),
    noRoom: of("noRoom"),
    passedOn: of("passedOn"),
    waiting: of("waiting"),
    failedMatches: of("failedMatches"),
  };
}

const causeKey = ({ reason, subject }: Finding): string => `${reason} ${subject}`;

const isUnexplained = ({ finding }: Symptom): number => Number(finding.title !== undefined);

/** A cause is worded by its failed matches, or else by the explained symptom with the most requests. */
function fold(symptoms: readonly Symptom[]): Cause[] {
  const groups = Map.groupBy(
    symptoms.toSorted(
      (a, b) => (b.matches ?? 0) - (a.matches ?? 0) || isUnexplained(a) - isUnexplained(b) || b.requests - a.requests,
    ),
    ({ finding }) => causeKey(finding),
  );
  const causes = [...groups.values()].map((group): Cause => {
    const { subject: _, advice, ...finding } = (group[0] as Symptom).finding;
    const matches = group.reduce((total, each) => total + (each.matches ?? 0), 0);
    return {
      ...finding,
      advice: advice + (finding.command ? ":" : "."),
      fleets: [...new Set(group.flatMap(({ fleet }) => fleet ?? []))],
      requests: group.reduce((total, { requests }) => total + requests, 0),
      ...(matches > 0 && { matches }),
      ongoing: group.some(({ ongoing }) => ongoing),
    };
  });
  return causes.sort(
    (a, b) =>
      Number(b.ongoing) - Number(a.ongoing) ||
      b.requests + (b.matches ?? 0) - a.requests - (a.matches ?? 0) ||
      Number(b.fleets.length > 0) - Number(a.fleets.length > 0) ||
      REASONS.indexOf(a.reason) - REASONS.indexOf(b.reason),
  );
}
