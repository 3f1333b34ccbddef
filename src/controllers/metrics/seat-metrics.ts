import { Counter, Gauge, type Registry } from "prom-client";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { countSeats, expiredSeats, seatHolds } from "#rules/match/seats.ts";
import { metricFleetOf } from "./game-server-samples.ts";

interface SeatSources {
  readonly gameServers: Informer<GameServer>;
  readonly fleets: Informer<Fleet>;
}

/** Metrics of held and expired seats. Only fleets that use seats have series. */
export function seatMetrics(registry: Registry, { gameServers, fleets }: SeatSources): void {
  const common = { labelNames: ["fleet_name", "namespace"], registers: [registry] };
  const labelsOf = (server: GameServer) => ({
    fleet_name: metricFleetOf(server),
    namespace: server.metadata.namespace ?? "",
  });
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
      this.reset();
      for (const server of gameServers.lister.list()) {
        const held = isBeingDeleted(server) ? 0 : countSeats(seatHolds(server));
        if (held > 0) this.inc(labelsOf(server), held);
      }
    },
  });
  gameServers.addHandler({
    update: (server, old) => {
      const count = expiredSeats(server) - expiredSeats(old);
      if (count > 0) expired.inc(labelsOf(server), count);
    },
  });
  fleets.addHandler({ delete: ({ metadata: { name, namespace } }) => expired.remove({ fleet_name: name, namespace }) });
}
