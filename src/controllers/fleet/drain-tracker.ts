import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import type { Node } from "#api/core/node.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { controllerOf } from "#api/meta/object.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import { type NodeTaints, nodeAvailability } from "#rules/gameserver/leaving-node.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { type ControllerInformers, serversOfFleet } from "../informers.ts";
import type { Health, Observation } from "./decide-health.ts";
import type { Revisions } from "./decide-revision.ts";

type Drains = Pick<Observation, "sinceDrain" | "sinceShortage" | "stranded" | "isEvacuating">;

/** Tracks node drains and shortages during one rollout, so that the delays they cause are not blamed on the build. */
export class DrainTracker {
  readonly #informers: ControllerInformers;
  readonly #taints: NodeTaints | undefined;
  /** When the last drain, and the last evacuation or shortage of nodes, ended; infinite while one lasts. */
  #drainEnd = -Infinity;
  #shortageEnd = -Infinity;

  constructor(informers: ControllerInformers, taints: NodeTaints | undefined) {
    this.#informers = informers;
    this.#taints = taints;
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
    const { nodes } = this.#informers;
    const isOut = (node: Node | undefined): boolean => !!node && nodeAvailability(node, this.#taints) !== "Available";
    const placed = serversOfFleet(this.#informers, fleet).filter(({ status }) => status?.nodeName);
    const byNode = Map.groupBy(placed, ({ status }) => status?.nodeName ?? "");
    const out = [...byNode].flatMap(([name, servers]) => (isOut(nodes.lister.get(name)) ? servers : []));
    const idle = out.filter((server) => isDeletable(server) && !isBeingDeleted(server) && !waitsForPlayers(server));
    const hasNoNode = lacksNodes(current) && nodes.lister.list().every(isOut);
    return {
      isDraining: idle.length > 0 || hasNoNode,
      isEvacuating: (idle.length > 0 && out.length === placed.length) || hasNoNode,
      stranded: idle.filter((server) => controllerOf(server)?.uid !== current?.metadata.uid).length,
    };
  }
}
