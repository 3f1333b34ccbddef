/** Names the Ready servers that stay for their players, for the commands that wait for a release or a drain. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { formatDuration } from "#api/meta/duration.ts";
import { byName } from "#api/meta/object-order.ts";
import { countedPlayers, playerWaitOf } from "#rules/gameserver/player-wait.ts";

const MAX_NAMED = 20;

/** `end` and `now` are in milliseconds since the epoch. */
export const secondsLeft = (end: number, now: number): number => Math.max(0, Math.ceil((end - now) / 1000));

/** Describes each waiting server once, and again when its players or its limit change. */
export class PlayerWaitReport {
  readonly #print: (line: string) => void;
  readonly #printed = new Map<string | undefined, string>();

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  update(servers: readonly GameServer[], now: number): void {
    const changed = servers.toSorted(byName).flatMap((server) => {
      const [wait, players] = [playerWaitOf(server), countedPlayers(server)];
      const { name, uid } = server.metadata;
      if (!wait || players === 0 || this.#printed.get(uid) === `${players} ${wait.end}`) return [];
      this.#printed.set(uid, `${players} ${wait.end}`);
      const left = formatDuration(secondsLeft(wait.end, now) * 1000);
      return `Server ${name} has ${players} ${players === 1 ? "player" : "players"}. It stops when it is empty, or in ${left}.`;
    });
    for (const line of changed.slice(0, MAX_NAMED)) this.#print(line);
    if (changed.length > MAX_NAMED) this.#print(`${changed.length - MAX_NAMED} more servers wait for their players.`);
  }
}
