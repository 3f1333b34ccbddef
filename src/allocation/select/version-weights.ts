import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { fleetKey, fleetOf } from "#rules/fleet/children.ts";
import { allocationWeight } from "#rules/gameserver/eligibility.ts";
import type { CompiledSelector } from "./candidate-index.ts";
import type { Matcher } from "./ranking.ts";
import type { Ticket } from "./ticket.ts";

/** Multiples of this, modulo 1, spread evenly, so that even a few allocations follow the weights. */
const GOLDEN_RATIO = 0.618_033_988_749_895;

interface WeightedFleet {
  /** The sets that have a weight, by name. The others share the rest. */
  readonly sets: Map<string, GameServerSet>;
  /** From 0 to 1. */
  lastDraw: number;
}

/** The version of a fleet that a request should get. */
export interface Turn {
  readonly fleet: string;
  readonly isCanary: boolean;
  /** Equal keys mean equal matchers. */
  readonly key: string;
  readonly matches: Matcher;
}

/** Knows the sets that have an allocation weight, and divides a fleet's allocations between its versions during a canary release. */
export class VersionWeights {
  readonly #fleets = new Map<string, WeightedFleet>();
  readonly #random: () => number;

  constructor(random: () => number) {
    this.#random = random;
  }

  /** Replaces `old` with `set`. Either is undefined if the set did not exist or was deleted. */
  replace(old: GameServerSet | undefined, set: GameServerSet | undefined): void {
    const before = old && this.#fleets.get(fleetKey(old));
    before?.sets.delete(old?.metadata.name ?? "");
    if (set && allocationWeight(set) !== undefined)
      this.#fleets
        .getOrInsertComputed(fleetKey(set), () => ({ sets: new Map(), lastDraw: this.#random() }))
        .sets.set(set.metadata.name ?? "", set);
    if (old && before?.sets.size === 0) this.#fleets.delete(fleetKey(old));
  }

  /** The server's set, if it has a weight. */
  setOf(server: GameServer): GameServerSet | undefined {
    return this.#fleetOf(server)?.sets.get(setNameOf(server));
  }

  /** The version whose turn it is, unless that is the version of `selected`. */
  otherTurn(ticket: Ticket, selected: GameServer): Turn | undefined {
    const weighted = this.#fleetOf(selected);
    const canaries = weighted && [...weighted.sets.values()].filter((set) => allocationWeight(set));
    if (!weighted || !canaries?.length) return undefined;
    if (ticket.draw === undefined) {
      weighted.lastDraw = (weighted.lastDraw + GOLDEN_RATIO) % 1;
      ticket.draw = weighted.lastDraw;
    }
    const canary = setAt(canaries, ticket.draw * 100);
    const isCanary = canary !== undefined;
    // A ranking keeps the matcher, so it must not depend on later weights.
    const names = (canary ? [canary] : canaries).map(({ metadata }) => metadata.name);
    const fleet = fleetOf(selected);
    const matches: Matcher = (server) => fleetOf(server) === fleet && names.includes(setNameOf(server)) === isCanary;
    return matches(selected) ? undefined : { fleet, isCanary, key: `${isCanary ? "in" : "notin"} ${names}`, matches };
  }

  #fleetOf(server: GameServer): WeightedFleet | undefined {
    return this.#fleets.size > 0 ? this.#fleets.get(fleetKey(server)) : undefined;
  }
}

export const narrowed = (selector: CompiledSelector, { fleet, key, matches }: Turn): CompiledSelector => ({
  ...selector,
  fleet,
  matches: (server) => matches(server) && selector.matches(server),
  selectorKey: `${selector.selectorKey} ${key}`,
});

const setNameOf = ({ metadata }: GameServer): string => metadata.labels?.[GAMESERVERSET_LABEL] ?? "";

/** The set whose share covers `percent`, or undefined for the rest. */
function setAt(sets: readonly GameServerSet[], percent: number): GameServerSet | undefined {
  let covered = 0;
  return sets.find((set) => {
    covered += allocationWeight(set) ?? 0;
    return percent < covered;
  });
}
