import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { deleteFrom } from "#api/meta/set-map.ts";
import { byWorldClaim } from "#rules/allocation/join-world.ts";
import { readMatch } from "#rules/match/read.ts";

export const worldId = (namespace: string | undefined, key: string): string => `${namespace}/${key}`;

/** Finds the server of each named world. A cache that is partly out of date may show several, and a restore can leave several. */
export class WorldHosts<Entry extends { readonly server: GameServer }> {
  readonly #byWorld = new Map<string, Set<Entry>>();
  readonly #worlds = new Map<Entry, string>();
  readonly #listeners: ((world: string) => void)[] = [];

  /** Calls `listener` when a world's server changes in any way. The listener must not change the cache. */
  subscribe(listener: (world: string) => void): void {
    this.#listeners.push(listener);
  }

  of(world: string): Entry | undefined {
    return [...(this.#byWorld.get(world) ?? [])].sort((a, b) => byWorldClaim(a.server, b.server))[0];
  }

  /** `server` is undefined once it has been deleted. */
  update(entry: Entry, server: GameServer | undefined): void {
    const key = server && readMatch(server).world;
    const [before, after] = [this.#worlds.get(entry), key && worldId(server.metadata.namespace, key)];
    if (before && before !== after) {
      this.#worlds.delete(entry);
      deleteFrom(this.#byWorld, before, entry);
      for (const listener of this.#listeners) listener(before);
    }
    if (!after) return;
    this.#worlds.set(entry, after);
    this.#byWorld.getOrInsertComputed(after, () => new Set()).add(entry);
    for (const listener of this.#listeners) listener(after);
  }
}
