/** The gauges that follow the events of servers and nodes, against a count of the caches. */
import { Registry } from "@prometheus-io/client";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable, isInSet } from "#api/agones/gameserver/predicates.ts";
import type { Node } from "#api/core/node.ts";
import { eligibilityOf } from "#rules/gameserver/eligibility.ts";
import { nodeAvailability, nodeDeparture } from "#rules/gameserver/leaving-node.ts";
import { isClosedToBackfills } from "#rules/match/marks.ts";
import { countSeats, seatHolds } from "#rules/match/seats.ts";
import { cases } from "#tests/random-cases.ts";
import { fillOf } from "../fleetautoscaler/decide-avoided.ts";
import { batch, ChangingCaches } from "../testing/changing-caches.ts";
import { NodeOccupancy } from "./game-server-samples.ts";
import { stateMetrics } from "./state-metrics.ts";

const GAUGES = [
  "agones_gameservers_count",
  "agones_gameserver_player_connected_total",
  "agones_nodes_count",
  "stadion_nodes_out_of_service",
  "stadion_draining_gameservers",
  "stadion_moving_gameservers",
  "stadion_seats_held",
  "stadion_fleet_joinable_slots",
];

const AUTOSCALER = {
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name: "scaler", namespace: "default" },
  spec: { fleetName: "arena", policy: { type: "Counter", counter: { key: "rooms", bufferSize: 5, maxCapacity: 99n } } },
};

function outageOf(node: Node | undefined): string | undefined {
  const departure = node && nodeDeparture(node);
  if (departure) return departure.terminating ? "terminating" : "leaving";
  return node && nodeAvailability(node) === "Unavailable" ? "unreachable" : undefined;
}

const perGameNode = (servers: readonly GameServer[], nodes: readonly Node[]): number[] =>
  nodes
    .filter(({ spec }) => !spec?.taints?.[0]?.key.startsWith("agones.dev/"))
    .map(({ metadata }) => servers.filter(({ status }) => status?.nodeName === metadata.name).length);

function joinableSlots(server: GameServer, node: Node | undefined): bigint {
  const { rank } = eligibilityOf(server, node ? nodeAvailability(node) : "Available", undefined);
  const { count = 0n, capacity = 0n } = fillOf("counter", server.status, "rooms") ?? {};
  const isOpen = server.status?.state === "Allocated" && !isClosedToBackfills(server) && rank !== "Never";
  return isInSet(server) && isOpen && capacity > count ? capacity - count : 0n;
}

/** The series that are not zero, by the metric's name and the labels' values. */
function recount(servers: readonly GameServer[], nodes: readonly Node[]): Map<string, number> {
  const sums = new Map<string, bigint>();
  const add = (series: string, amount: number | bigint = 1) =>
    amount && sums.set(series, (sums.get(series) ?? 0n) + BigInt(amount));
  for (const count of perGameNode(servers, nodes)) add(`agones_nodes_count ${count === 0}`);
  for (const node of nodes) if (outageOf(node)) add(`stadion_nodes_out_of_service ${outageOf(node)}`);
  for (const server of servers) {
    const { metadata, status } = server;
    const fleet = isInSet(server) ? "arena" : "none";
    const node = nodes.find((each) => each.metadata.name === status?.nodeName);
    const reason = metadata.annotations?.[REPLACE_ANNOTATION];
    add(`agones_gameservers_count ${status?.state} ${fleet} default`);
    add(`agones_gameserver_player_connected_total ${fleet} ${metadata.name} default`, status?.players?.count ?? 0);
    add("stadion_fleet_joinable_slots arena default", joinableSlots(server, node));
    if (isBeingDeleted(server)) continue;
    add(`stadion_seats_held ${fleet} default`, countSeats(seatHolds(server)));
    const idleType = reason ? "moving" : "staying";
    if (outageOf(node)) add(`stadion_draining_gameservers ${isDeletable(server) ? idleType : "in_use"}`);
    if (isDeletable(server) && reason && reason !== "Deleted") add(`stadion_moving_gameservers ${reason}`);
  }
  return new Map(sums.entries().map(([series, sum]) => [series, Number(sum)]));
}

async function scrape(registry: Registry): Promise<Map<string, number>> {
  const series = new Map<string, number>();
  for (const name of GAUGES)
    for (const { labels, value } of (await registry.getSingleMetric(name)?.get())?.values ?? [])
      if (value !== 0) series.set([name, ...Object.values(labels)].join(" "), value);
  return series;
}

test("a scrape lists no servers, and equals a recount, also after missed events", async () => {
  await fc.assert(
    fc.property(batch, fc.array(batch, { maxLength: 8 }), async (before, batches) => {
      await using caches = new ChangingCaches();
      const { informers, autoscalers, clock } = caches;
      const { gameServers, nodes } = informers;
      caches.put(AUTOSCALER);
      await caches.start();
      await caches.apply(before);
      const registry = new Registry();
      const demands = { lister: { list: () => [] } } as never;
      stateMetrics(registry, {
        ...informers,
        autoscalers,
        demands,
        clock,
        gates: featureGates({ PlayerTracking: true }),
      });
      const occupancy = new NodeOccupancy(informers);
      for (const each of batches) {
        await caches.apply(each);
        const cached = [gameServers.lister.list(), nodes.lister.list()] as const;
        using list = vi.spyOn(gameServers.lister, "list");
        using byIndex = vi.spyOn(gameServers.lister, "byIndex");
        expect(await scrape(registry)).toEqual(recount(...cached));
        expect(occupancy.counts().toSorted()).toEqual(perGameNode(...cached).sort());
        expect([list.mock.calls, byIndex.mock.calls]).toEqual([[], []]);
      }
    }),
    { numRuns: cases(30) },
  );
});
