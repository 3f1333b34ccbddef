import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { objectKey } from "#api/meta/object.ts";
import { BY_OWNER, type ControllerInformers, fleetKeyOf, serversOfFleet } from "../informers.ts";
import type { FleetServers } from "./decide-avoided.ts";
import { withReportedCapacities } from "./decide-new-server.ts";

type Informers = Pick<ControllerInformers, "fleets" | "gameServerSets" | "gameServers">;

/**
 * Knows which capacities a fleet's servers report. It remembers the last Ready server, because a fleet has none just when it
 * must grow: in a burst, each one is allocated before the next sync.
 */
export class FleetCapacities {
  readonly #informers: Informers;
  /** By key of the fleet. */
  readonly #lastReady = new Map<string, GameServer>();

  constructor(informers: Informers) {
    this.#informers = informers;
    const remember = (old: GameServer): void => {
      const { state, counters, lists } = old.status ?? {};
      const key = state === "Ready" && (counters || lists) && fleetKeyOf(old);
      if (key && informers.fleets.lister.get(key)) this.#lastReady.set(key, old);
    };
    informers.gameServers.addHandler({ update: (_, old) => remember(old), delete: remember });
    informers.fleets.addHandler({ delete: (fleet) => this.#lastReady.delete(objectKey(fleet)) });
  }

  serversOf(fleet: Fleet): FleetServers {
    let servers: readonly GameServer[] | undefined;
    return {
      fleet,
      sets: this.#informers.gameServerSets.lister.byIndex(BY_OWNER, fleet.metadata.uid ?? ""),
      servers: () => (servers ??= serversOfFleet(this.#informers, fleet)),
      lastReady: this.#lastReady.get(objectKey(fleet)),
    };
  }

  /** See `withReportedCapacities`. */
  reported(fleet: Fleet): Fleet {
    return withReportedCapacities(this.serversOf(fleet));
  }
}
