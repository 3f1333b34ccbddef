import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import type { Node } from "#api/core/node.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { controllerOf } from "#api/meta/object.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import { type NodeTaints, nodeAvailability } from "#rules/gameserver/leaving-node.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { BY_OWNER, type ControllerInformers } from "../informers.ts";
import { countServersOnNodes, Sums } from "../running-totals.ts";
import type { Health, Observation } from "./decide-health.ts";
import type { Revisions } from "./decide-revision.ts";

type Drains = Pick<Observation, "sinceDrain" | "sinceShortage" | "stranded" | "isEvacuating">;

/** Counts the servers of all sets that are on nodes out of service. The sums are by the UID of the set. */
export class Placements {
  /** The servers that have a node. */
  readonly placed = new Sums<string | undefined>();
  /** Those whose node is out of service. */
  readonly out = new Sums<string | undefined>();
  /** Those among them that could move. */
  readonly idle = new Sums<string | undefined>();
  readonly isOut: (node: Node) => boolean;

  constructor(informers: ControllerInformers, taints: NodeTaints | undefined) {
    this.isOut = (node) => nodeAvailability(node, taints) !== "Available";
    countServersOnNodes(informers, this.isOut, (server, sign, isOut) => {
      if (!server.status?.nodeName) return;
      const set = controllerOf(server)?.uid;
      this.placed.add(set, sign);
      if (!isOut) return;
      this.out.add(set, sign);
      if (isDeletable(server) && !isBeingDeleted(server) && !waitsForPlayers(server)) this.idle.add(set, sign);
    });
  }
}

/** Tracks node drains and shortages during one rollout, so that the delays they cause are not blamed on the build. */
export class DrainTracker {
  readonly #informers: ControllerInformers;
  readonly #placements: Placements;
  /** When the last drain, and the last evacuation or shortage of nodes, ended; infinite while one lasts. */
  #drainEnd = -Infinity;
  #shortageEnd = -Infinity;

  constructor(informers: ControllerInformers, placements: Placements) {
    this.#informers = informers;
    this.#placements = placements;
  }

  /** Checks the fleet's nodes, and returns how drains affect it. `now` is monotonic. */
  observe(fleet: Fleet, { current, old, fallback }: Revisions, now: number): Drains {
    const { isDraining, isEvacuating, stranded } = this.#drainOf(fleet, current);
    this.#drainEnd = isDraining ? Infinity : Math.min(this.#drainEnd, now);
    // A server that waits for its players may hold the room that was freed for a new one.
    const holdsRoom = old.some(({ status }) => conditionOf(status?.conditions, "WaitingForPlayers"));
    this.#shortageEnd = isEvacuating || holdsRoom || lacksNodes(fallback) ? Infinity : Math.min(this.#shortageEnd, now);
    return {
      sinceDrain: Math.max(0, now - this.#drainEnd),
      sinceShortage: Math.max(0, now - this.#shortageEnd),
      stranded,
      isEvacuating,
    };
  }

  /**
   * Describes the drain in progress. A fleet is draining if a node with its idle servers is out of service, or if its
   * new servers wait because every node is.
   */
  #drainOf(fleet: Fleet, current: GameServerSet | undefined): Pick<Health, "isDraining" | "isEvacuating" | "stranded"> {
    const { nodes, gameServerSets } = this.#informers;
    const { placed, out, idle, isOut } = this.#placements;
    const sets = gameServerSets.lister.byIndex(BY_OWNER, fleet.metadata.uid ?? "").map(({ metadata }) => metadata.uid);
    const total = (sums: Sums<string | undefined>, uids = sets) => uids.reduce((sum, uid) => sum + sums.of(uid), 0);
    const old = sets.filter((uid) => uid !== current?.metadata.uid);
    const hasNoNode = lacksNodes(current) && nodes.lister.list().every(isOut);
    return {
      isDraining: total(idle) > 0 || hasNoNode,
      isEvacuating: (total(idle) > 0 && total(out) === total(placed)) || hasNoNode,
      stranded: total(idle, old),
    };
  }
}
