/** Whether one particular match takes a party, and what that changes on its server. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ErrorInfo, Reason } from "#api/allocation/error-info.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { memberOf } from "#api/meta/json.ts";
import { shown } from "#api/meta/quote.ts";
import { drainWarning } from "../gameserver/drain.ts";
import { REACHABLE } from "../gameserver/eligibility.ts";
import { namesOf } from "../match/decide-match.ts";
import { isWhollyReplaced, markOf } from "../match/marks.ts";
import { isInMatch, readMatch } from "../match/read.ts";
import { transition } from "../match/transition.ts";
import { type Applied, withActions } from "./apply.ts";
import { ANNOTATIONS_BUDGET, seatClauses } from "./hold-seats.ts";
import type { Host } from "./join-world.ts";
import { isKeptForCheck } from "./selectors.ts";

export interface Party {
  readonly players: readonly string[];
  readonly list: string;
  readonly holdSeconds: number;
}

/** A party, and the match that it joins. */
export interface Join extends Party {
  /** A version of the match's server. */
  readonly server: GameServer;
  readonly matchUid: string;
  /** The ID by which the caller knows the match, if any. */
  readonly matchId: string;
}

/** The `metadata.state` of a refusal that the end of the load resolves. */
export const LOADING = "Loading";

export const seatsOf = ({ players, list, holdSeconds }: Party): Pick<GameServerAllocationSpec, "lists"> => ({
  lists: { [list]: { addValues: players, holdSeconds } },
});

/**
 * True if the server lists every player of the party, and its drain's deadline has not passed. A drain waits for their match until
 * then. Afterwards the game sends its players away, and may still list them.
 */
export function passesDrain({ players, list }: Party, server: GameServer, now: number): boolean {
  const listed = new Set(memberOf(server.status?.lists, list)?.values);
  return players.every((player) => listed.has(player)) && now < (drainWarning(server)?.deadline ?? Infinity);
}

/** The server is gone, or does not show the match. */
export const MATCH_HAS_ENDED: ErrorInfo = { reason: "SERVER_ENDED" };

/** Why this version of the server does not take the party, if it does not. `message` continues a sentence about the match. */
export function refusalOfMatch(join: Join, server: GameServer, now: number): ErrorInfo | undefined {
  const match = readMatch(server);
  const isSame = match.uid === join.matchUid || namesOf(server).matchUids.includes(join.matchUid);
  if (!isSame || !isInMatch(server)) return MATCH_HAS_ENDED;
  // Without an ID, the caller may mean any match of a shared server.
  if (join.matchId ? markOf(server, join.matchId).replaced : isWhollyReplaced(server))
    return refuse("SERVER_ENDED", "has ended: Replaced");
  if (isKeptForCheck(server, {})) return refuse("MATCH_UNAVAILABLE", "belongs to stadion check");
  const list = memberOf(server.status?.lists, join.list);
  if (!list) {
    const others = Object.keys(server.status?.lists ?? {}).map((name) => shown(name));
    const hint = others.length > 0 ? `only ${others.slice(0, 5).join(", ")}` : "declare it in the template's lists";
    return refuse("INVALID_REQUEST", `has no list ${shown(join.list)}: ${hint}`);
  }
  const [inList, inAnnotations] = seatClauses(seatsOf(join));
  if (!inList?.matches(server)) {
    const taken = `${list.values?.length ?? 0} of ${list.capacity ?? 0n}`;
    return refuse("MATCH_FULL", `has no room for the party: ${taken} seats in the list ${shown(join.list)} are taken`);
  }
  if (!inAnnotations?.matches(server)) {
    const limit = `${ANNOTATIONS_BUDGET / 1024} KiB`;
    return refuse("MATCH_FULL", `has no room for the party: its annotations and held seats would exceed ${limit}`);
  }
  if (now >= (match.pendingClaim?.latest ?? Infinity))
    return refuse("MATCH_UNAVAILABLE", "is about to end, because no player has arrived within its claim timeout");
  // Until the game has loaded, its server may be shut down, so nobody gets its address.
  if (match.pendingLoad)
    return { reason: "MATCH_UNAVAILABLE", metadata: { message: "is still loading", state: LOADING } };
  return undefined;
}

/** The same, with what the allocator knows of the server's node and process. */
export function refusalOfHost(join: Join, { server, eligibility, isLiving }: Host, now: number): ErrorInfo | undefined {
  const ofMatch = refusalOfMatch(join, server, now);
  if (ofMatch?.reason === "SERVER_ENDED") return ofMatch;
  if (!REACHABLE.includes(eligibility)) return refuse("MATCH_UNAVAILABLE", `takes no players: ${eligibility.reason}`);
  return isLiving ? ofMatch : refuse("MATCH_UNAVAILABLE", "takes no players: its game is not running");
}

const refuse = (reason: Reason, message: string): ErrorInfo => ({ reason, metadata: { message } });

/** Holds the party's seats, as one update. */
export function applyJoin(server: GameServer, party: Party, now: number): Applied {
  const joined = transition(server, { type: "AddPlayers", holdSeconds: party.holdSeconds, now });
  return withActions(server, joined, seatsOf(party));
}
