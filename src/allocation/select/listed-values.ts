import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { deleteFrom } from "#api/meta/set-map.ts";

/** Finds the servers that have a value in any of their lists. */
export class ListedValues {
  readonly #servers = new Map<string | undefined, GameServer>();
  /** The UIDs of servers, by value. */
  readonly #byValue = new Map<string, Set<string | undefined>>();

  /** Replaces the version of a server, or removes the server. */
  update(uid: string | undefined, server: GameServer | undefined): void {
    const old = this.#servers.get(uid);
    if (server) this.#servers.set(uid, server);
    else this.#servers.delete(uid);
    if (old?.status?.lists === server?.status?.lists) return;
    const [before, after] = [valuesOf(old), valuesOf(server)];
    for (const value of before.difference(after)) deleteFrom(this.#byValue, value, uid);
    for (const value of after.difference(before)) this.#byValue.getOrInsertComputed(value, () => new Set()).add(uid);
  }

  *serversWith(value: string): Generator<GameServer> {
    for (const uid of this.#byValue.get(value) ?? []) yield this.#servers.get(uid) as GameServer;
  }
}

const valuesOf = (server: GameServer | undefined): Set<string> =>
  new Set(Object.values(server?.status?.lists ?? {}).flatMap(({ values }) => values ?? []));
