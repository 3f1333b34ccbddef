import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { controllerOf, isControlledBy, objectKey } from "#api/meta/object.ts";
import { BY_OWNER, type ControllerInformers, fleetKeyOf } from "../informers.ts";
import type { FleetServers, ServerGroup, Slots, Start } from "./decide-avoided.ts";
import { isUnused, MAX_STARTS, withReportedCapacities } from "./decide-new-server.ts";
import { type NodeAvailabilities, ServerGroups } from "./server-groups.ts";

type Informers = Pick<ControllerInformers, "fleets" | "gameServerSets" | "gameServers">;

const slotsOf = ({ counters, lists }: Slots = {}): Slots => ({ counters, lists });

/**
 * Knows which capacities a fleet's servers report. It remembers how they started, because a fleet has no Ready server just when it
 * must grow: in a burst, each one is allocated before the next sync.
 */
export class FleetCapacities {
  readonly #informers: Informers;
  /** By key of the fleet. */
  readonly #starts = new Map<string, readonly Start[]>();
  readonly #groups: ServerGroups;

  constructor(informers: Informers, nodes: NodeAvailabilities) {
    this.#groups = new ServerGroups(informers, nodes);
    this.#informers = informers;
    informers.gameServers.addHandler({
      add: (server) => this.#remember(server, true),
      update: (server, old) => this.#remember(server, old.status?.state !== "Ready"),
    });
    informers.fleets.addHandler({
      // This also drops servers that became Ready just after their own fleet was deleted.
      delete: () => {
        for (const key of this.#starts.keys()) if (!informers.fleets.lister.get(key)) this.#starts.delete(key);
      },
    });
  }

  #remember(server: GameServer, isNew: boolean): void {
    const key = (server.status?.counters || server.status?.lists) && isUnused(server) && fleetKeyOf(server);
    if (!key) return;
    const { name, namespace, ownerReferences } = server.metadata;
    const starts = this.#starts.get(key) ?? [];
    const last = slotsOf(server.status);
    if (isNew) {
      const start = {
        metadata: { name, namespace, ownerReferences },
        declared: slotsOf(server.spec),
        first: last,
        last,
      };
      this.#starts.set(key, [...this.#keptBeside(server, starts), start]);
      return;
    }
    const own = starts.findLast(({ metadata }) => metadata.name === name);
    if (own) this.#starts.set(key, starts.with(starts.indexOf(own), { ...own, last }));
  }

  /** A deleted set's starts stay until the next server starts, so that they bridge a `Recreate` update. */
  #keptBeside(server: GameServer, starts: readonly Start[]): Start[] {
    const own = starts.filter((start) => controllerOf(start)?.uid === controllerOf(server)?.uid);
    const oldest = own.length >= MAX_STARTS && own[0];
    return starts.filter((start) => {
      const set = this.#informers.gameServerSets.lister.get(`${start.metadata.namespace}/${controllerOf(start)?.name}`);
      return start !== oldest && set && isControlledBy(start, set);
    });
  }

  serversOf(fleet: Fleet): FleetServers {
    const sets = this.#informers.gameServerSets.lister.byIndex(BY_OWNER, fleet.metadata.uid ?? "");
    let groups: readonly ServerGroup[] | undefined;
    return {
      fleet,
      sets,
      groups: () => (groups ??= sets.flatMap((set) => this.#groups.of(set))),
      starts: this.#starts.get(objectKey(fleet)) ?? [],
    };
  }

  /** See `withReportedCapacities`. */
  reported(fleet: Fleet): Fleet {
    return withReportedCapacities(this.serversOf(fleet));
  }
}
