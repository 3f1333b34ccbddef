/** The matches that the dashboard has seen end. The cluster stores only those that failed. */
import { LRUCache } from "lru-cache";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { LoggedMatch } from "#api/core/logged-match.ts";
import { describeMatch, matchEnd } from "#rules/match/describe.ts";
import { isInMatch, readMatch } from "#rules/match/read.ts";
import { MAX_ENDED } from "./protocol.ts";

export type KnownMatch = LoggedMatch & { readonly world?: string };

export const knownMatch = (server: GameServer): KnownMatch => ({
  ...describeMatch(server),
  world: readMatch(server).world,
});

export class EndedMatches {
  // Normal endings must not push out a failure.
  readonly #failed = new LRUCache<string, KnownMatch>({ max: MAX_ENDED });
  readonly #others = new LRUCache<string, KnownMatch>({ max: MAX_ENDED });

  get all(): KnownMatch[] {
    return [...this.#failed.values(), ...this.#others.values()];
  }

  /** Ignores a match that is still running. */
  add(match: KnownMatch): void {
    if (match.end) (match.end.failed ? this.#failed : this.#others).set(match.matchUid, match);
  }

  /** `later` is undefined if the server was removed. */
  observe(server: GameServer, later: GameServer | undefined, now: number): void {
    const end = isInMatch(server) && matchEnd(server, later, now);
    if (end) this.add({ ...knownMatch(server), end });
  }
}
