import { Counter, Gauge, type Registry } from "@prometheus-io/client";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { countSeats, expiredSeats, seatHolds } from "#rules/match/seats.ts";
import { type FleetSeries, fleetLabelsOf } from "./fleet-series.ts";

/** Metrics of held and expired seats. Only fleets that use seats have series. */
export function seatMetrics(registry: Registry, gameServers: Informer<GameServer>, series: FleetSeries): void {
  const common = { labelNames: ["fleet_name", "namespace"], registers: [registry] };
  const expired = new Counter({
    ...common,
    name: "stadion_seats_expired_total",
    help: "Held seats that were removed because the game did not confirm them in time",
  });
  new Gauge({
    ...common,
    name: "stadion_seats_held",
    help: "Seats that are held and not yet confirmed",
    collect() {
      series.zero(this);
      for (const server of gameServers.lister.list()) {
        const held = isBeingDeleted(server) ? 0 : countSeats(seatHolds(server));
        if (held > 0) series.of(this, fleetLabelsOf(server)).inc(held);
      }
    },
  });
  gameServers.addHandler({
    update: (server, old) => {
      const count = expiredSeats(server) - expiredSeats(old);
      if (count > 0) series.of(expired, fleetLabelsOf(server)).inc(count);
    },
  });
}
