import { ALLOCATION_WEIGHT_LABEL, FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import { fleetKey, fleetOf } from "#api/agones/fleet/children.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import type { CompiledSelector } from "./candidate-index.ts";
import type { Ticket } from "./ticket.ts";

/** Multiples of this, modulo 1, spread evenly, so that even a few allocations follow the weights. */
const GOLDEN_RATIO = 0.618_033_988_749_895;

interface WeightedFleet {
  /** Percentages, by GameServerSet name. Sets without a weight share the rest. */
  readonly weights: Map<string, number>;
  /** From 0 to 1. */
  lastDraw: number;
}

/** Divides a fleet's allocations from Ready between its versions during a canary release. */
export class VersionWeights implements InformerHandler<GameServerSet> {
  readonly #fleets = new Map<string, WeightedFleet>();
  readonly #random: () => number;

  constructor(random: () => number) {
    this.#random = random;
  }

  add(set: GameServerSet): void {
    const { name = "", labels } = set.metadata;
    const weight = Number.parseInt(labels?.[ALLOCATION_WEIGHT_LABEL] ?? "", 10);
    if (!(weight >= 0) || !labels?.[FLEET_LABEL]) return;
    this.#fleets
      .getOrInsertComputed(fleetKey(set), () => ({ weights: new Map(), lastDraw: this.#random() }))
      .weights.set(name, weight);
  }

  update(set: GameServerSet, old: GameServerSet): void {
    const [now, before] = [set, old].map(
      (each) => `${fleetKey(each)} ${each.metadata.labels?.[ALLOCATION_WEIGHT_LABEL]}`,
    );
    if (now === before) return;
    this.delete(old);
    this.add(set);
  }

  delete(set: GameServerSet): void {
    const weights = this.#fleets.get(fleetKey(set))?.weights;
    if (weights?.delete(set.metadata.name ?? "") && weights.size === 0) this.#fleets.delete(fleetKey(set));
  }

  /** If the Ready server `selected` is not of the version whose turn it is, returns the selector narrowed to that version. */
  redirect(ticket: Ticket, selector: CompiledSelector, selected: GameServer): CompiledSelector | undefined {
    const weighted = this.#fleets.size > 0 && this.#fleets.get(fleetKey(selected));
    if (!weighted) return undefined;
    if (ticket.draw === undefined) {
      weighted.lastDraw = (weighted.lastDraw + GOLDEN_RATIO) % 1;
      ticket.draw = weighted.lastDraw;
    }
    const { weights } = weighted;
    const wanted = setAt(weights, ticket.draw * 100);
    // A ranking keeps the matcher, so it must not depend on later weights.
    const sets = wanted ? [wanted] : [...weights.keys()];
    const isWanted = ({ metadata }: GameServer): boolean =>
      sets.includes(metadata.labels?.[GAMESERVERSET_LABEL] ?? "") === (wanted !== undefined);
    if (isWanted(selected)) return undefined;
    const fleet = fleetOf(selected);
    return {
      ...selector,
      fleet,
      matches: (server) => fleetOf(server) === fleet && isWanted(server) && selector.matches(server),
      selectorKey: `${selector.selectorKey} ${wanted ? "in" : "notin"} ${sets}`,
    };
  }
}

/** The set whose share covers `percent`, or undefined for the rest. */
function setAt(weights: ReadonlyMap<string, number>, percent: number): string | undefined {
  let covered = 0;
  for (const [name, weight] of weights) {
    covered += weight;
    if (percent < covered) return name;
  }
  return undefined;
}
