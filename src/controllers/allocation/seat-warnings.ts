import { LRUCache } from "lru-cache";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { fleetKey, fleetOf } from "#rules/fleet/children.ts";
import { HELD_SEATS_ANNOTATION } from "#rules/match/keys.ts";
import { whySeatsAreKept } from "#rules/match/seats.ts";
import type { Clock } from "#runtime/clock.ts";

export interface SeatWarningOptions {
  readonly informers: { readonly gameServers: Pick<Informer<GameServer>, "addHandler"> };
  readonly recorder: EventRecorder;
  readonly clock: Clock;
}

/** The minimum time between two warnings for one fleet, or for one server without a fleet. */
const INTERVAL_MS = 600_000;
const MAX_REMEMBERED = 10_000;

/** Warns when seats are held on a server whose SDK server cannot expire them. */
export function warnOfKeptSeats({ informers, recorder, clock }: SeatWarningOptions): void {
  const warnedAt = new LRUCache<string, number>({ maxSize: MAX_REMEMBERED, sizeCalculation: () => 1 });
  const recordOf = (server: GameServer) => server.metadata.annotations?.[HELD_SEATS_ANNOTATION];
  informers.gameServers.addHandler({
    update: (server, old) => {
      const why = recordOf(server) !== recordOf(old) && whySeatsAreKept(server);
      if (!why) return;
      const key = fleetOf(server) ? fleetKey(server) : (server.metadata.uid ?? "");
      if (clock.monotonic() - (warnedAt.get(key) ?? Number.NEGATIVE_INFINITY) < INTERVAL_MS) return;
      warnedAt.set(key, clock.monotonic());
      recorder.event(server, "Warning", "SeatsKept", why);
    },
  });
}
