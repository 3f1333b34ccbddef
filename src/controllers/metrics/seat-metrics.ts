import { Counter, Gauge, type Registry } from "@prometheus-io/client";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { countSeats, expiredSeats, seatHolds } from "#rules/match/seats.ts";
import { countObjects, Sums } from "../running-totals.ts";
import { type FleetSeries, fleetLabelsOf, labelsOfKey, seriesKeyOf } from "./fleet-series.ts";

/** Metrics of held and expired seats. Only fleets that use seats have series. */
export function seatMetrics(registry: Registry, gameServers: Informer<GameServer>, series: FleetSeries): void {
  const common = { labelNames: ["fleet_name", "namespace"], registers: [registry] };
  const expired = new Counter({
    ...common,
    name: "stadion_seats_expired_total",
    help: "Held seats that were removed because the game did not confirm them in time",
  });
  const held = new Sums();
  countObjects(gameServers, (server, sign) => {
    const seats = isBeingDeleted(server) ? 0 : countSeats(seatHolds(server));
    if (seats > 0) held.add(seriesKeyOf(server), sign * seats);
  });
  new Gauge({
    ...common,
    name: "stadion_seats_held",
    help: "Seats that are held and not yet confirmed",
    collect() {
      series.zero(this);
      for (const key of held.keys()) series.of(this, labelsOfKey(key)).set(held.of(key));
    },
  });
  gameServers.addHandler({
    update: (server, old) => {
      const count = expiredSeats(server) - expiredSeats(old);
      if (count > 0) series.of(expired, fleetLabelsOf(server)).inc(count);
    },
  });
}
