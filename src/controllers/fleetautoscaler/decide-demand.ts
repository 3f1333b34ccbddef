/** Converts waiting or refused allocation requests into numbers of servers for each fleet. */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { WaitingRequests } from "#api/allocation/coordination.ts";
import type { ListAction } from "#api/allocation/gameserverallocation.ts";
import { validateSelector } from "#api/allocation/validate-selector.ts";
import type { BufferUnit } from "#api/autoscaling/buffers.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { seatsMatcher } from "#rules/allocation/hold-seats.ts";
import { forNewServer, newServer } from "#rules/allocation/new-server.ts";
import { selectorMatcher } from "#rules/allocation/selectors.ts";

export interface ScalableFleet {
  readonly fleet: Fleet;
  /** The fleet with the capacities that its servers report. Default: the template's. */
  readonly reported?: Fleet;
  /** The maximum size minus the servers in use. */
  readonly headroom: number;
  /** Some of its servers fit on no node. */
  readonly lacksNodes?: boolean;
}

/** What requests need from one fleet. */
export interface FleetDemand {
  /** Unallocated servers. */
  readonly servers: number;
  readonly requests: readonly WaitingRequests[];
}

/** In a buffer's unit. A request that leaves the counter or list to the game counts as one slot. */
export function amountOf({ servers, requests }: FleetDemand, unit: BufferUnit): number {
  if (unit.kind === "server") return servers;
  const slotsOf = ({ counters, lists }: WaitingRequests): number => {
    if (unit.kind === "list") return lists?.[unit.key]?.addValues?.length ?? 0;
    const { action, amount } = counters?.[unit.key] ?? {};
    return action === "Increment" ? Number(amount ?? 0) : 0;
  };
  return requests.reduce((sum, request) => sum + request.count * Math.max(1, slotsOf(request)), 0);
}

/** Bounds the allocations that are simulated to find how many requests share a server. */
const MAX_SIMULATED = 5000;

/**
 * The demand on each fleet, by name. A request counts for the first fleet whose new servers would match it,
 * in selector order, and for the next one when that fleet is at its maximum. If that fleet lacks nodes, it counts for both.
 */
export function decideDemand(
  requests: readonly WaitingRequests[],
  fleets: readonly ScalableFleet[],
  gates: FeatureGates,
): ReadonlyMap<string, FleetDemand> {
  const targets = fleets.map(({ fleet, reported = fleet, headroom, lacksNodes }) => ({
    name: fleet.metadata.name ?? "",
    // The reported capacities are a prediction, so a request that only the template suits counts too.
    candidates: [...new Set([reported, fleet])].map(newServer),
    headroom,
    lacksNodes,
    needed: 0,
    requests: [] as WaitingRequests[],
  }));
  const total = requests.reduce((sum, { count }) => sum + count, 0);
  for (const request of oneForEachWorld(requests)) {
    const matchers = (request.selectors ?? [])
      .filter((selector) => validateSelector(selector, gates, "").length === 0)
      .map((selector) => selectorMatcher(forNewServer(selector), gates));
    const hasSeats = seatsMatcher({ lists: distinctLists(request, "new") }) ?? (() => true);
    const suiting = (matches: (server: GameServer) => boolean) =>
      targets.filter(({ candidates }) => candidates.some((server) => hasSeats(server) && matches(server)));
    const matching = [...new Set(matchers.flatMap(suiting))];
    const accepts = (server: GameServer): boolean => matchers.some((matches) => matches(server)) && hasSeats(server);
    const sharing = request.exclusiveKey ? 1 : total;
    const limit = Math.min(sharing, MAX_SIMULATED, Math.max(request.count, MAX_SIMULATED / requests.length));
    let left = request.count;
    for (const target of matching) {
      if (left <= 0) break;
      let perServer = 0;
      for (let server = target.candidates.find(accepts); server && perServer < limit && accepts(server); perServer++)
        server = afterRequest(server, request, perServer, gates);
      const free = target === matching.at(-1) ? Number.POSITIVE_INFINITY : Math.max(0, target.headroom - target.needed);
      const served = Math.min(left, free * perServer);
      target.needed += served / perServer;
      target.requests.push({ ...request, count: served });
      if (!target.lacksNodes) left -= served;
    }
  }
  // Sums of fractions may be slightly above a whole number.
  return new Map(
    targets
      .filter(({ needed }) => needed > 0)
      .map(({ name, needed, requests }) => [name, { servers: Math.ceil(needed - 1e-9), requests }]),
  );
}

/** The requests for one world need one server, however many they are and wherever they wait. */
function oneForEachWorld(requests: readonly WaitingRequests[]): WaitingRequests[] {
  const worlds = new Set<string>();
  return requests.flatMap((request) => {
    const { exclusiveKey, count } = request;
    if (!exclusiveKey) return request;
    if (worlds.has(exclusiveKey) || count === 0) return [];
    worlds.add(exclusiveKey);
    return { ...request, count: 1 };
  });
}

function afterRequest(server: GameServer, request: WaitingRequests, serial: number, gates: FeatureGates): GameServer {
  // Recording the holds would only slow the simulation down.
  const lists = Object.entries(distinctLists(request, serial)).map(([name, action]) => [
    name,
    { ...action, holdSeconds: 0 },
  ]);
  return applyAllocation(server, { counters: request.counters, lists: Object.fromEntries(lists) }, 0, gates).gameServer;
}

/** A demand records only how many values a request adds. This makes them differ from each other and from those of other prefixes. */
function distinctLists({ lists = {} }: WaitingRequests, prefix: number | string): Record<string, ListAction> {
  return Object.fromEntries(
    Object.entries(lists).map(([name, action]) => [
      name,
      { ...action, addValues: action.addValues?.map((_, index) => `${prefix}.${index}`) },
    ]),
  );
}
