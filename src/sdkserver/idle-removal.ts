/** Tells whether a server was removed while idle. An ended server no longer shows the state that it was in. */
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { isTerminal } from "#api/agones/gameserver/predicates.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { readMatch } from "#rules/match/read.ts";
import type { NewestGameServer } from "./newest-game-server.ts";

export class IdleRemoval {
  readonly #newest: NewestGameServer;
  #lastState: GameServerState | undefined;
  #isOwnEnd = false;

  constructor(newest: NewestGameServer) {
    this.#newest = newest;
    newest.subscribe((server) => {
      if (server && !isTerminal(server)) this.#lastState = server.status?.state;
    });
  }

  /** The game has called `Shutdown()`. That is no removal, unless the server was ending already. */
  onShutdown(): void {
    this.#isOwnEnd = !this.hasHappened;
  }

  get hasHappened(): boolean {
    const { current, gone } = this.#newest;
    if (!current || !(gone || hasEnded(current))) return false;
    const reason = storedEndReason(current);
    // The last state that was seen may be older than a return to Ready.
    if (reason === "ScaledDown") return true;
    if (reason ? reason === "MatchEnded" : this.#isOwnEnd) return false;
    return this.#lastState ? this.#lastState !== "Allocated" : readMatch(current).startedAt === undefined;
  }
}
