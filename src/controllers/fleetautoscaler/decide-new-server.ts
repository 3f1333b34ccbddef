/** Predicts the slots of a fleet's next server. A game can set its own capacity before it is Ready, so the template may be wrong. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { isControlledBy } from "#api/meta/object.ts";
import { readMatch } from "#rules/match/read.ts";
import { hasTemplateOf } from "../fleet/decide-revision.ts";
import { replicaCounts } from "../fleet/decide-shrink.ts";
import { type CapacityKind, type Fill, type FleetServers, fillOf } from "./decide-avoided.ts";

/** The sets that have or want servers of another template than the fleet's. */
export const outdatedSets = ({ fleet, sets = [] }: FleetServers): readonly GameServerSet[] =>
  sets.filter((set) => set.spec.replicas + replicaCounts(set).replicas > 0 && !hasTemplateOf(fleet, set));

/**
 * The values of a new server once it is Ready. If several revisions are creating servers, those of the smallest.
 * Undefined if no template has the key.
 *
 * @param max the most capacity that the whole fleet may have
 */
export function decideNewServer(view: FleetServers, kind: CapacityKind, key: string, max?: bigint): Fill | undefined {
  return [view.fleet, ...outdatedSets(view).filter(({ spec }) => spec.replicas > 0)]
    .flatMap((revision) => predict(revision, view, kind, key, max) ?? [])
    .sort((a, b) => Number(a.capacity - a.count - (b.capacity - b.count)))[0];
}

function predict(
  revision: Fleet | GameServerSet,
  view: FleetServers,
  kind: CapacityKind,
  key: string,
  max?: bigint,
): Fill | undefined {
  const template = fillOf(kind, revision.spec.template.spec, key);
  if (!template) return undefined;
  const { fleet, sets = [], lastStarted = [] } = view;
  const isIn = (some: readonly GameServerSet[]) => (server: GameServer) =>
    some.some((set) => isControlledBy(server, set));
  const own = sets.filter((set) => (revision === fleet ? hasTemplateOf(fleet, set) : set === revision));
  const isOwn = own.length === 0 ? (server: GameServer) => !isIn(sets)(server) : isIn(own);
  const declaresSame = ({ spec }: GameServer) => fillOf(kind, spec, key)?.capacity === template.capacity;
  const capacityOf = (samples: readonly GameServer[]): bigint => {
    const usable = samples
      .map(({ status }) => fillOf(kind, status, key)?.capacity ?? 0n)
      .filter((each) => each > template.count);
    // If most servers have no room, a fleet that counted on the others' capacity would grow without end.
    return (2 * usable.length >= samples.length && typical(usable)) || template.capacity;
  };
  const exceedsMax = (capacity: bigint) => max !== undefined && capacity > max;

  const unused = view.servers().filter((server) => isUnused(server) && isOwn(server));
  if (unused.length > 0) return { ...template, capacity: capacityOf(unused) };

  const remembered = lastStarted.filter(lastStarted.some(isIn(own)) ? isIn(own) : declaresSame);
  const capacity = capacityOf(remembered);
  // No new server could ever correct a capacity above the maximum.
  if (remembered.length > 0) return exceedsMax(capacity) ? template : { ...template, capacity };

  // After a restart, only used servers may be left. Their capacity may be a match's, so it counts only if it adds servers, which
  // then show the real one. Running matches count only if the template would never let the fleet add a server.
  const states = exceedsMax(template.capacity) ? ["Ready", "Allocated"] : ["Ready"];
  const used = capacityOf(
    view.servers().filter((server) => states.includes(server.status?.state ?? "") && declaresSame(server)),
  );
  return used < template.capacity ? { ...template, capacity: used } : template;
}

/** Ready for its game's first match. A server that returns to Ready keeps the capacity of its last one. */
export const isUnused = (server: GameServer): boolean =>
  server.status?.state === "Ready" && !isBeingDeleted(server) && readMatch(server).isFirstOfRun;

/** The lower of the median and the mean, so that a few large servers do not shrink the buffer, and a few small ones do not multiply it. */
function typical(capacities: readonly bigint[]): bigint | undefined {
  const [first] = capacities;
  if (capacities.every((each) => each === first)) return first;
  const median = capacities.toSorted((a, b) => Number(a - b))[Math.floor((capacities.length - 1) / 2)] ?? 0n;
  const mean = capacities.reduce((sum, each) => sum + each) / BigInt(capacities.length);
  return median < mean ? median : mean;
}

/** A copy of the fleet whose template has the capacities that its own revision is expected to report. It is for calculations only. */
export function withReportedCapacities(view: FleetServers): Fleet {
  const { fleet } = view;
  const { template } = fleet.spec;
  const { counters, lists } = template.spec;
  if (!counters && !lists) return fleet;
  const reported = <T>(kind: CapacityKind, entries: Readonly<Record<string, T>> | null | undefined) =>
    Object.fromEntries(
      Object.entries(entries ?? {}).map(([key, entry]) => [
        key,
        { ...entry, capacity: predict(fleet, view, kind, key)?.capacity },
      ]),
    );
  const spec = { ...template.spec, counters: reported("counter", counters), lists: reported("list", lists) };
  return { ...fleet, spec: { ...fleet.spec, template: { ...template, spec } } };
}
