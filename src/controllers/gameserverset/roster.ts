import { REPLACES_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { testRunMs } from "#rules/gameserver/launch.ts";
import { PLAYER_WAIT_ANNOTATION } from "#rules/match/keys.ts";
import type { OwnWrites } from "../own-writes.ts";
import { isMarkedIdle } from "./decide-replacements.ts";
import { addToTotals, emptyTotals, type Totals } from "./decide-status.ts";
import type { StartFailures } from "./start-failures.ts";

type Name = string | undefined;
type FailuresOf = (server: GameServer) => Pick<StartFailures, "hasStarted" | "resume">;

/** The servers that a pass only counts. Use it before the next `await`, because any event changes it. */
export interface Steady {
  readonly count: number;
  readonly totals: Readonly<Totals>;
  /** Lists those that are Ready, for a scale-down. */
  readonly ready: () => readonly GameServer[];
}

const replacedBy = ({ metadata }: GameServer): Name => metadata.annotations?.[REPLACES_ANNOTATION];

const needsNothing = (server: GameServer): boolean =>
  isActive(server) &&
  !isBeingDeleted(server) &&
  !isMarkedIdle(server) &&
  server.metadata.annotations?.[PLAYER_WAIT_ANNOTATION] === undefined &&
  testRunMs(server) === undefined;

/**
 * Divides a set's servers, so that the cost of a pass does not depend on the size of the set. A steady server has started,
 * is Ready or in use, and needs nothing from its set, so a pass only counts it. Any change makes it visible again.
 */
export class Roster {
  readonly #set: GameServerSet;
  readonly #own: OwnWrites<GameServer>;
  readonly #failuresOf: FailuresOf;
  /** Each cached server is in one of these three. */
  readonly #visible = new Map<Name, GameServer>();
  readonly #ready = new Map<Name, GameServer>();
  readonly #inUse = new Map<Name, GameServer>();
  readonly #totals = emptyTotals();

  constructor(set: GameServerSet, own: OwnWrites<GameServer>, failuresOf: FailuresOf) {
    this.#set = set;
    this.#own = own;
    this.#failuresOf = failuresOf;
  }

  /** Takes a version that has entered the cache. Call `delete` for the previous one first. */
  add(server: GameServer): void {
    this.#visible.set(server.metadata.name, server);
  }

  delete({ metadata: { name } }: GameServer): void {
    this.#show(name);
    this.#visible.delete(name);
  }

  /** Returns the servers as the controller's own writes have left them. A replacement and its marked server are both visible. */
  read(): { readonly servers: readonly GameServer[]; readonly steady: Steady } {
    for (const name of this.#own.namesAhead(this.#set)) this.#show(name);
    for (const server of this.#latest()) this.#show(replacedBy(server));
    const count = this.#ready.size + this.#inUse.size;
    return { servers: this.#latest(), steady: { count, totals: this.#totals, ready: () => [...this.#ready.values()] } };
  }

  setSteadyAside(): void {
    const ahead = new Set(this.#own.namesAhead(this.#set));
    const exists = (name: Name): boolean =>
      [this.#visible, this.#ready, this.#inUse, ahead].some((each) => each.has(name));
    for (const [name, server] of this.#visible) {
      if (!needsNothing(server) || exists(replacedBy(server)) || !this.#failuresOf(server).hasStarted(server)) continue;
      this.#visible.delete(name);
      (server.status?.state === "Ready" ? this.#ready : this.#inUse).set(name, server);
      addToTotals(this.#totals, server, 1);
    }
  }

  #latest(): readonly GameServer[] {
    return this.#own.ownedBy(this.#set, [...this.#visible.values()]);
  }

  #show(name: Name): void {
    const server = this.#ready.get(name) ?? this.#inUse.get(name);
    if (!server) return;
    this.#ready.delete(name);
    this.#inUse.delete(name);
    addToTotals(this.#totals, server, -1);
    this.#visible.set(name, server);
    this.#failuresOf(server).resume(server);
  }
}
