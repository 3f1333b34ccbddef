import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted, isTerminal } from "#api/agones/gameserver/predicates.ts";

type Name = string | undefined;

/** By name, each server that has changed. It is undefined unless it is now Ready or in use. */
export type UpChanges = ReadonlyMap<Name, GameServer | undefined>;

/** The servers of a rollout's current set that have not ended. A pass looks only at those that have changed or are starting. */
export class NewServers {
  readonly #living = new Map<Name, GameServer>();
  readonly #notUp = new Map<Name, GameServer>();
  readonly #changed = new Set<Name>();

  living(): IteratorObject<GameServer> {
    return this.#living.values();
  }

  /** Those that are neither Ready nor in use. */
  notUp(): readonly GameServer[] {
    return [...this.#notUp.values()];
  }

  /** Starts again with the servers of another set. */
  replace(servers: readonly GameServer[]): void {
    for (const server of this.#living.values()) this.delete(server);
    for (const server of servers) this.add(server);
  }

  /** Takes a version that has entered the cache. Call `delete` for the previous one first. */
  add(server: GameServer): void {
    const { name } = server.metadata;
    this.touch(name);
    if (isTerminal(server) || isBeingDeleted(server)) return;
    this.#living.set(name, server);
    if (!isActive(server)) this.#notUp.set(name, server);
  }

  delete({ metadata: { name } }: GameServer): void {
    this.#notUp.delete(name);
    if (this.#living.delete(name)) this.touch(name);
  }

  /** Makes the next pass look at this server. */
  touch(name: Name): void {
    this.#changed.delete(name);
    this.#changed.add(name);
  }

  /** Returns the changes since the last call, oldest first. */
  takeChanges(): UpChanges {
    const upServer = (name: Name) => (this.#notUp.has(name) ? undefined : this.#living.get(name));
    const changes = new Map(this.#changed.values().map((name) => [name, upServer(name)]));
    this.#changed.clear();
    return changes;
  }
}
