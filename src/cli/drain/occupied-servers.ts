/** Finds the Ready servers whose players a drain waits for. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isInSet } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { Node } from "#api/core/node.ts";
import { controllerOf, type KubeObject } from "#api/meta/object.ts";
import { isForbidden, unlessNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import { allowedPlayerWait, hasPlayers, playerWaitOf } from "#rules/gameserver/player-wait.ts";

export interface Occupied {
  readonly server: GameServer;
  /** When the wait ends at the latest, in milliseconds since the epoch. */
  readonly end: number;
}

/**
 * A set records the wait of a server that it is going to stop. Any other, such as a standalone one, gets the same time from
 * when the drain first saw its players.
 */
export class OccupiedServers {
  readonly #client: Reader;
  /** By UID. Undefined for a server whose fleet has no safeguards. */
  readonly #since = new Map<string | undefined, number | undefined>();

  constructor(client: Reader) {
    this.#client = client;
  }

  async among(servers: readonly GameServer[], node: Node | undefined, now: number): Promise<Occupied[]> {
    const found: Occupied[] = [];
    for (const server of servers) {
      const recorded = playerWaitOf(server);
      if (recorded) found.push({ server, end: recorded.end });
      else if (hasPlayers(server)) {
        const since = await this.#sinceOf(server, now);
        const end = since === undefined ? now : allowedPlayerWait(server, { node, since }).end;
        if (end > now) found.push({ server, end });
      }
    }
    return found;
  }

  async #sinceOf(server: GameServer, now: number): Promise<number | undefined> {
    const { uid } = server.metadata;
    if (!this.#since.has(uid))
      this.#since.set(uid, safeguardsOf(await this.#ownerOf(server)).awaitsPlayers ? now : undefined);
    return this.#since.get(uid);
  }

  /** The server's Fleet, or its set if that has none. Undefined if it cannot be read. */
  async #ownerOf(server: GameServer): Promise<KubeObject | undefined> {
    if (!isInSet(server)) return undefined;
    const { namespace = "" } = server.metadata;
    try {
      const set = await unlessNotFound(this.#client.get(GAMESERVERSETS, namespace, controllerOf(server)?.name ?? ""));
      const fleet = set && controllerOf(set);
      return fleet ? await unlessNotFound(this.#client.get(FLEETS, namespace, fleet.name)) : set;
    } catch (error) {
      if (isForbidden(error)) return undefined;
      throw error;
    }
  }
}
