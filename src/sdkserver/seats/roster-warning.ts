/**
 * Warns of a game that reports its players with `UpdateList`, which confirms no seat. A game may also write back a list that it has
 * read, so the call alone is no fault: the warning waits until a seat is lost. Its state is in memory only, so it costs no write.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import { goesOn, namesOf, type RunningMatch } from "#rules/match/decide-match.ts";
import { isInMatch } from "#rules/match/read.ts";
import { heldValues, matchSuffix, seatHolds } from "#rules/match/seats.ts";

export interface RosterWarningOptions {
  /** The stored object with pending changes applied. */
  readonly counted: () => GameServer;
  readonly record: (message: string) => void;
}

/** A match in which the game has set the values of a list with held seats. */
interface Tracked extends RunningMatch {
  /** The held values that `UpdateList` has named, by list. */
  readonly kept: Map<string, ReadonlySet<string>>;
  hasWarned: boolean;
}

const REMEDY = "Append each player who connects with AppendListValue, and delete each who leaves with DeleteListValue";

export class RosterWarning {
  readonly #options: RosterWarningOptions;
  #match: Tracked | undefined;

  constructor(options: RosterWarningOptions) {
    this.#options = options;
  }

  /** Takes the values that the game has set, and the server before the call. */
  onRoster(list: string, roster: ReadonlySet<string>, before: GameServer): void {
    const held = heldIn(before, list);
    if (held.size === 0 || !isInMatch(before)) return;
    this.#match ??= { names: namesOf(before), server: before, kept: new Map(), hasWarned: false };
    this.#match.kept.set(list, held.intersection(roster));
  }

  /** Call it when a hold's time is up, before its expiry is submitted. */
  onExpiry(holdId: string): void {
    if (!this.#match) return;
    const hold = seatHolds(this.#options.counted()).find(({ id }) => id === holdId);
    if (hold?.values.some((value) => this.#match?.kept.get(hold.list)?.has(value)))
      this.#warnUnconfirmed(hold.list, "its expiry");
  }

  /** Call it with every new version of the server. */
  observe(server: GameServer): void {
    const match = this.#match;
    if (!match) return;
    const counted = this.#options.counted();
    for (const [list, values] of match.kept) {
      const unconfirmed = values.intersection(heldIn(counted, list));
      match.kept.set(list, unconfirmed);
      if (unconfirmed.size > 0 && storedEndReason(server) === "ClaimTimeout")
        this.#warnUnconfirmed(list, "the claim timeout");
    }
    if (!goesOn(match, server)) this.#match = undefined;
  }

  #warnUnconfirmed(list: string, time: string): void {
    const match = this.#match;
    if (!match || match.hasWarned) return;
    match.hasWarned = true;
    const problem = `UpdateList does not confirm seats, and one that it named in list ${JSON.stringify(list)} was still unconfirmed at ${time}`;
    this.#options.record(`${problem}. ${REMEDY}. ${matchSuffix(match.names.matchUids[0] ?? "")}`);
  }
}

const heldIn = (server: GameServer, list: string): ReadonlySet<string> => new Set(heldValues(seatHolds(server), list));
