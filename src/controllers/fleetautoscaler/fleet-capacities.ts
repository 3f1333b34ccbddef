import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { controllerOf, isControlledBy, objectKey } from "#api/meta/object.ts";
import { BY_OWNER, type ControllerInformers, fleetKeyOf, serversOfFleet } from "../informers.ts";
import type { FleetServers } from "./decide-avoided.ts";
import { isUnused, withReportedCapacities } from "./decide-new-server.ts";

type Informers = Pick<ControllerInformers, "fleets" | "gameServerSets" | "gameServers">;

/**
 * Knows which capacities a fleet's servers report. It remembers how they started, because a fleet has no Ready server just when it
 * must grow: in a burst, each one is allocated before the next sync.
 */
export class FleetCapacities {
  readonly #informers: Informers;
  /** By key of the fleet: one server for each set. */
  readonly #lastStarted = new Map<string, readonly GameServer[]>();

  constructor(informers: Informers) {
    this.#informers = informers;
    informers.gameServers.addHandler({
      add: (server) => this.#remember(server),
      update: (server, old) => old.status?.state !== "Ready" && this.#remember(server),
    });
    informers.fleets.addHandler({
      // This also drops servers that became Ready just after their own fleet was deleted.
      delete: () => {
        for (const key of this.#lastStarted.keys())
          if (!informers.fleets.lister.get(key)) this.#lastStarted.delete(key);
      },
    });
  }

  /** A deleted set's server stays until the next one starts, so that it bridges a `Recreate` update. */
  #remember(server: GameServer): void {
    const key = (server.status?.counters || server.status?.lists) && isUnused(server) && fleetKeyOf(server);
    if (!key) return;
    const others = (this.#lastStarted.get(key) ?? []).filter((other) => {
      const set = this.#informers.gameServerSets.lister.get(`${other.metadata.namespace}/${controllerOf(other)?.name}`);
      return set && !isControlledBy(server, set);
    });
    this.#lastStarted.set(key, [...others, server]);
  }

  serversOf(fleet: Fleet): FleetServers {
    let servers: readonly GameServer[] | undefined;
    return {
      fleet,
      sets: this.#informers.gameServerSets.lister.byIndex(BY_OWNER, fleet.metadata.uid ?? ""),
      servers: () => (servers ??= serversOfFleet(this.#informers, fleet)),
      lastStarted: this.#lastStarted.get(objectKey(fleet)) ?? [],
    };
  }

  /** See `withReportedCapacities`. */
  reported(fleet: Fleet): Fleet {
    return withReportedCapacities(this.serversOf(fleet));
  }
}
