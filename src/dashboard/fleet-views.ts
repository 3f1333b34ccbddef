/** The overview, the list of fleets and the page of one fleet. */

import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { describeBuffer } from "#api/autoscaling/buffers.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { semanticEqual } from "#api/meta/equality.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import { byName } from "#api/meta/object-order.ts";
import { isForbidden } from "#api/meta/status.ts";
import { parseTime } from "#api/meta/time.ts";
import type { Diagnosis } from "#diagnosis/diagnose.ts";
import { conditionWith } from "#diagnosis/problems/find-problems.ts";
import { describeUnchecked, fleetKeyOf } from "#diagnosis/problems/problem.ts";
import { diagnosisOf } from "#diagnosis/watch/diagnose-watch.ts";
import type { Source } from "#diagnosis/watch/source.ts";
import { type EligibilityOf, restrictionOf } from "#operations/eligibility.ts";
import { causeTitleOf } from "#rules/allocation/allocation-status.ts";
import { actingAutoscaler } from "#rules/fleet/acting-autoscaler.ts";
import { isBeingDrained } from "#rules/fleet/draining.ts";
import { fallbackRevision, type Revision, revisionsOf, revisionWith, SERVER_IN_USE } from "#rules/fleet/rollout.ts";
import { servingRevision } from "#rules/fleet/serving.ts";
import { answerOf, problemPage } from "./allocation-status.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import { clusterRows } from "./clusters.ts";
import { leavingNodes, nodeNotices } from "./departures.ts";
import { type EndedServer, failedMatches, groupEndings } from "./endings.ts";
import { explain } from "./errors.ts";
import {
  type AutoscalerSummary,
  AWAITING_PROMOTION,
  type Counts,
  type EventRow,
  type FleetRow,
  type NodeGroup,
  type NodeNotice,
  PAGE_SIZE,
  type Page,
  PHASES,
  type ServerRow,
  total,
  type Usage,
  type Version,
  type View,
} from "./protocol.ts";
import { awaitedSet, heldSet, revisionRows, summarizeRollout } from "./rollouts.ts";
import { indexOf } from "./search.ts";
import { drainOf } from "./server-drain.ts";
import { groupRow } from "./server-rows.ts";
import { countPhases, createdAt, eventRows, imageOf, paginate, phaseOf, refOf } from "./summaries.ts";
import type { ViewContext } from "./view-query.ts";

const NODES_PER_PAGE = 12;
const MAX_CELLS = 1500;
const MAX_FAILED_MATCHES = 3;

/** What is wrong in a namespace, or in all. The maps are by `fleetKey`. */
interface Health extends Diagnosis {
  readonly now: number;
  readonly eligibilityOf: EligibilityOf;
  /** Newest first. */
  readonly failed: readonly EndedServer[];
  readonly failedByFleet: ReadonlyMap<string, readonly EndedServer[]>;
}

function healthOf(context: ViewContext): Health {
  const { cache, query, now } = context;
  const ends = cache.ends.serverEnds(query.namespace);
  const [diagnosis, failed] = [diagnosisOf(context, ends), failedMatches(ends, now)];
  const { eligibilityOf } = diagnosis.snapshot;
  return { ...diagnosis, now, eligibilityOf, failed, failedByFleet: Map.groupBy(failed, fleetKeyOf) };
}

/** `total` counts servers, not groups. */
function latestFailures(failed: readonly EndedServer[] = []): Page<ServerRow> {
  const page = paginate(groupEndings(failed), 1, MAX_FAILED_MATCHES);
  return { ...page, total: failed.length, items: page.items.map(groupRow) };
}

/** Fleets with problems come first. */
function fleetRows({ cache, query: { namespace, search, page } }: ViewContext, health: Health): Page<FleetRow> {
  const sorted = cache.fleets
    .in(namespace)
    .toSorted((a, b) => health.urgencyOf(objectKey(b)) - health.urgencyOf(objectKey(a)) || byName(a, b));
  const matching = search.filter(sorted, ({ metadata: { name, labels }, spec }) =>
    indexOf({ name, labels, texts: [imageOf(spec.template.spec)] }),
  );
  const fleets = paginate(matching, page);
  return { ...fleets, items: fleets.items.map((fleet) => fleetRow(cache, fleet, health)) };
}

export function overviewView(context: ViewContext): View {
  const {
    cache,
    query: { namespace },
  } = context;
  const health = healthOf(context);
  return {
    type: "overview",
    answer: answerOf(health.allocations),
    counts: countPhases(cache.servers.in(namespace), health.eligibilityOf),
    failedMatches: latestFailures(health.failed),
    problems: problemPage(health.problems),
    unchecked: describeUnchecked(health.unchecked),
    leavingNodes: leavingNodes(cache, namespace),
    clusters: clusterRows(context),
    fleets: fleetRows(context, health),
    history: cache.history.series((key) => !namespace || key.startsWith(`${namespace}/`)),
  };
}

export const fleetsView = (context: ViewContext): View => ({
  type: "fleets",
  fleets: fleetRows(context, healthOf(context)),
});

export function fleetView(context: ViewContext): View {
  const {
    cache,
    query: { namespace, name, page },
    eventsOf,
    historyOf,
  } = context;
  const key = `${namespace}/${name}`;
  const fleet = cache.fleets.lister.get(key);
  if (!fleet) return { type: "missing", message: `There is no fleet ${name} in namespace ${namespace}.` };
  const health = healthOf(context);
  const { state, summary } = diagnosisOf(context, [], fleet).allocations;
  const autoscaler = autoscalerOf(cache, fleet, health.now);
  const events = eventRows([fleet, autoscaler].flatMap((object) => (object ? eventsOf(refOf(object).uid) : [])));
  const usage = (kind: Usage["kind"], field: "counters" | "lists"): Usage[] =>
    Object.entries(fleet.status?.[field] ?? {}).map(([name, { count = 0, capacity = 0 }]) => ({
      kind,
      name,
      count: String(count),
      capacity: String(capacity),
    }));
  const rollout = summarizeRollout(fleet, cache.sets.lister.byIndex("fleet", objectKey(fleet)));
  // The page states the rollout's phase itself.
  const problems = health.problems.filter(
    (each) => fleetKeyOf(each) === key && !(rollout && each.reason.startsWith("Rollout")),
  );
  const history = rollout && historyOf(fleet);
  const revisions = revisionsOf(fleet, history?.lister.list() ?? []);
  const row = fleetRow(cache, fleet, health);
  return {
    type: "fleet",
    fleet: row,
    answer: answerOf({ ...health.allocations, state, summary }, key),
    scheduling: fleet.spec.scheduling ?? "Packed",
    strategy: fleet.spec.strategy?.type ?? "RollingUpdate",
    failedMatches: latestFailures(health.failedByFleet.get(key)),
    problems: problemPage(problems),
    unchecked: describeUnchecked(health.unchecked),
    history: cache.history.series((each) => each === key),
    versions: versionsOf(cache, fleet, revisions, health.eligibilityOf).slice(0, PAGE_SIZE),
    rollout,
    revisions: {
      items: revisionRows(fleet, revisions, context.images?.() ?? {}, row.waitingImage !== undefined),
      unavailable: history && whyUnavailable(history),
    },
    rolloutNote: conditionWith(fleet, "ServersInUse", "NewServersNotReady")?.message,
    autoscaler: autoscaler && summarizeAutoscaler(autoscaler, events),
    usage: [...usage("Counter", "counters"), ...usage("List", "lists")],
    nodes: groupByNode(cache.servers.lister.byIndex("fleet", key), nodeNotices(cache), health.eligibilityOf, page),
    events,
  };
}

function whyUnavailable({ error, informer }: Source<KubeObject>): string | undefined {
  if (isForbidden(error)) return "History and rollback need permission to list and watch controllerrevisions.";
  if (informer.synced) return undefined;
  return error ? `The history cannot be read: ${explain(error)}` : "Loading…";
}

const autoscalerOf = (cache: ClusterCache, fleet: Fleet, now: number): FleetAutoscaler | undefined =>
  actingAutoscaler(cache.autoscalers.lister.byIndex("fleet", objectKey(fleet)), now);

function fleetRow(cache: ClusterCache, fleet: Fleet, health: Health): FleetRow {
  const counts = countPhases(cache.servers.lister.byIndex("fleet", objectKey(fleet)), health.eligibilityOf);
  const { revision, stableGameServerSet, earlierRevisions } = fleet.status?.rollout ?? {};
  const fallback = fallbackRevision(fleet);
  const stable = cache.sets.lister.get(`${fleet.metadata.namespace}/${stableGameServerSet}`);
  const sets = cache.sets.lister.byIndex("fleet", objectKey(fleet));
  const [held, awaited] = [heldSet(fleet, sets), awaitedSet(fleet, sets)];
  return {
    ...refOf(fleet),
    desired: fleet.spec.replicas ?? 0,
    counts,
    ...(fallback === undefined
      ? { image: imageOf((held ?? fleet).spec.template.spec), revision }
      : { image: stable ? imageOf(stable.spec.template.spec) : "", revision: fallback }),
    ...(awaited && {
      image: imageOf(awaited.spec.template.spec),
      revision: earlierRevisions?.findLast(({ gameServerSet }) => gameServerSet === awaited.metadata.name)?.revision,
    }),
    ...(stable && servingRevision(fleet, [stable]) !== undefined && { role: "serving" }),
    waitingImage: held && imageOf(fleet.spec.template.spec),
    cause: causeTitleOf(health.allocations, refOf(fleet)),
    autoscaler: autoscalerOf(cache, fleet, health.now)?.spec.policy.type,
    failedMatches: health.failedByFleet.get(objectKey(fleet))?.length ?? 0,
    status: fleetStatus(cache, fleet, counts, health),
  };
}

function fleetStatus(cache: ClusterCache, fleet: Fleet, counts: Counts, health: Health): FleetRow["status"] {
  if (fleet.metadata.deletionTimestamp || isBeingDrained(fleet)) return "Deleting";
  const { phase, reason } = fleet.status?.rollout ?? {};
  if (phase === "Aborted" || phase === "Blocked") return phase;
  if (health.urgencyOf(objectKey(fleet)) > 0) return "Warning";
  if (phase === "Paused") return fleet.spec.paused ? phase : AWAITING_PROMOTION;
  if (reason === SERVER_IN_USE) return "Waiting";
  // Agones reports no phase.
  const isRolling = phase !== "Complete" && versionsOf(cache, fleet).some(({ current }) => !current);
  if (isRolling) return "Progressing";
  const active = counts.Ready + counts.Allocated + counts.Reserved;
  if (active !== (fleet.spec.replicas ?? 0)) return "Scaling";
  if (active === 0) return "Scaled to zero";
  return health.unchecked.length > 0 ? "Partly checked" : "Healthy";
}

/** The current version, then older ones that still have servers. */
function versionsOf(
  cache: ClusterCache,
  fleet: Fleet,
  revisions: readonly Revision[] = [],
  eligibilityOf?: EligibilityOf,
): Version[] {
  const key = objectKey(fleet);
  const bySet = Map.groupBy(
    cache.servers.lister.byIndex("fleet", key),
    ({ metadata }) => metadata.labels?.[GAMESERVERSET_LABEL],
  );
  const sets = cache.sets.lister.byIndex("fleet", key);
  const released = (heldSet(fleet, sets) ?? fleet).spec.template;
  return sets
    .toSorted((a, b) => createdAt(b) - createdAt(a))
    .map(({ metadata: { name = "" }, spec: { template } }) => ({
      name,
      image: imageOf(template.spec),
      revision: revisionWith(revisions, template)?.number,
      current: semanticEqual(template, released),
      counts: countPhases(bySet.get(name) ?? [], eligibilityOf),
    }))
    .filter(({ current, counts }) => current || total(counts) > 0)
    .sort((a, b) => Number(b.current) - Number(a.current));
}

function summarizeAutoscaler(
  { metadata, spec: { policy, behavior }, status }: FleetAutoscaler,
  events: readonly EventRow[],
): AutoscalerSummary {
  const reasons: string[] = [];
  const adaptive = status?.adaptiveBuffer;
  // A percentage with bounds is not the buffer's size, so it gets a sentence of its own.
  const isBounded = !adaptive && Boolean(behavior?.minBufferSize || behavior?.maxBufferSize);
  if (policy.type === "Buffer" && policy.buffer) {
    const { bufferSize, minReplicas = 0, maxReplicas } = policy.buffer;
    const buffer = isBounded ? "a buffer" : `a buffer of ${adaptive?.size ?? bufferSize}`;
    reasons.push(`Allocated servers plus ${buffer}, for a total of ${minReplicas} to ${maxReplicas}`);
  }
  const capacity = (policy.type === "Counter" && policy.counter) || (policy.type === "List" && policy.list);
  if (capacity)
    reasons.push(
      `Keeps ${isBounded ? "a buffer" : (adaptive?.size ?? capacity.bufferSize)} of ${capacity.key} available, up to a capacity of ${capacity.maxCapacity}`,
    );
  reasons.push(...describeBuffer({ policy, behavior }, adaptive));
  if (behavior?.scaleToZero) reasons.push("Scales to zero while no server is in use and no request waits");
  if (behavior?.scaleDown?.stabilizationWindowSeconds ?? behavior?.scaleToZero)
    reasons.push("Keeps the largest size wanted within its stabilization window");
  const routine = ["FleetFound", "WithinLimits", ...(reasons.length > 0 ? ["PolicyApplied"] : [])];
  for (const { reason, message } of status?.conditions ?? [])
    if (message && !routine.includes(reason)) reasons.push(message);
  return {
    name: metadata.name ?? "",
    policy: status?.lastAppliedPolicy || policy.type,
    desired: status?.ableToScale ? status.desiredReplicas : undefined,
    reasons: [...new Set(reasons)],
    lastScaled: parseTime(status?.lastScaleTime),
    lastChange: events.find(({ reason }) => reason === "AutoScalingFleet")?.message,
  };
}

/** Leaving nodes come first. The rest are ordered from the fullest, which shows how well the fleet is packed. */
function groupByNode(
  servers: readonly GameServer[],
  notices: ReadonlyMap<string, NodeNotice>,
  eligibilityOf: EligibilityOf,
  page: number,
): Page<NodeGroup> {
  const groups = [...Map.groupBy(servers, ({ status }) => status?.nodeName ?? "")];
  const nodes = paginate(
    groups.sort(
      ([a, onA], [b, onB]) =>
        Number(notices.has(b)) - Number(notices.has(a)) ||
        onB.length - onA.length ||
        a.localeCompare(b, "en", { numeric: true }),
    ),
    page,
    NODES_PER_PAGE,
  );
  const fits = nodes.items.reduce((sum, [, group]) => sum + group.length, 0) <= MAX_CELLS;
  const cells = (group: GameServer[]): NodeGroup["servers"] =>
    group
      .sort(byName)
      .map((server) => ({
        name: refOf(server).name,
        phase: phaseOf(server, eligibilityOf),
        drain: drainOf(server)?.kind,
        restriction: restrictionOf(server, eligibilityOf),
      }))
      .sort((a, b) => PHASES.indexOf(a.phase) - PHASES.indexOf(b.phase));
  return {
    ...nodes,
    items: nodes.items.map(([name, group]) => ({
      name,
      counts: countPhases(group, eligibilityOf),
      notice: notices.get(name),
      servers: fits ? cells(group) : undefined,
    })),
  };
}
