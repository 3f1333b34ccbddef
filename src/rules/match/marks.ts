/** What allocators have decided about a server for each of its match IDs. maintainers/adr/0027-a-match-id-has-one-current-server.md has the rules. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { annotate } from "./edit.ts";
import { MARKS_ANNOTATION, NONCE_ANNOTATION } from "./keys.ts";
import { matchLabelOf } from "./names.ts";
import { readMatch } from "./read.ts";

/** Ranks one server among those that have the same match ID, as after a crash or a failover. */
export interface Mark {
  /** The highest is the current server. Each lost server adds 2, and a result that was delivered after a failover adds 1. */
  readonly generation: number;
  /** The idempotency key that took the server. Empty for the ID's first key. */
  readonly key: string;
  readonly replaced: boolean;
}

/** An update of a mark. `replayed` says that a second call has got the server, which removes its nonce. */
export type MarkChange = Partial<Mark & { readonly replayed: boolean }>;

export const UNMARKED: Mark = { generation: 0, key: "", replaced: false };

/** True if the higher generation is a replacement. A failover alone does not show that the lower one has no players. */
export const isReplacedBy = (lower: number, higher: number): boolean => Math.floor(lower / 2) < Math.floor(higher / 2);

/** True if a call has reported that it returned the server after a failover. */
export const isDelivered = (generation: number): boolean => generation % 2 === 1;

/** The server's marks, by the label value of each ID. Undefined if its current match has none. */
export function matchMarks(server: GameServer): ReadonlyMap<string, Mark> | undefined {
  const [uid, ...entries] = server.metadata.annotations?.[MARKS_ANNOTATION]?.split(",") ?? [];
  if (!uid || uid !== readMatch(server).uid) return undefined;
  return new Map(
    entries.map((entry) => {
      const [label = "", generation, key = "", state] = entry.split(":");
      return [label, { generation: Number(generation) || 0, key, replaced: state === "replaced" }];
    }),
  );
}

/** The server's mark for a match ID, or for that ID's label value. */
export const markOf = (server: GameServer, matchId: string | undefined): Mark =>
  (matchId && matchMarks(server)?.get(matchLabelOf(matchId))) || UNMARKED;

/** True if every match on the server has moved to another. */
export function isWhollyReplaced(server: GameServer): boolean {
  const marks = matchMarks(server);
  if (!marks || readMatch(server).world) return false;
  const { labels, isComplete } = readMatch(server).hosted;
  return isComplete && labels.length > 0 && labels.every((label) => marks.get(label)?.replaced);
}

/** True if only a request that names the server's match can reach it. Its free slots are therefore no buffer. */
export const isClosedToBackfills = (server: GameServer): boolean =>
  readMatch(server).world !== undefined || isWhollyReplaced(server);

/** The ID of the client's call that took the server. Empty if it is unknown, or another call has got the server too. */
export const nonceOf = ({ metadata }: GameServer): string => metadata.annotations?.[NONCE_ANNOTATION] ?? "";

interface Origin {
  readonly generation: number;
  readonly nonce: string;
}

/**
 * Whether `other` is known to be unused: `current` has replaced it, or one call took both. A call that fails over
 * returns only its last server.
 */
export const isUnusedBeside = (other: Origin, current: Origin): boolean =>
  isReplacedBy(other.generation, current.generation) || (other.nonce !== "" && other.nonce === current.nonce);

/**
 * Whether a server that is not current may still have players. Its nonce counts only until it is confirmed, because it
 * has then not leaked.
 */
export function mayHavePlayers(server: GameServer, matchId: string, current: Origin): boolean {
  const { generation, replaced } = markOf(server, matchId);
  const nonce = readMatch(server).needsConfirmation ? nonceOf(server) : "";
  return !replaced && !isUnusedBeside({ generation, nonce }, current);
}

/** Returns the server with the mark of one ID updated. A generation never falls, and a replacement is never undone. */
export function withMark(server: GameServer, matchId: string, change: MarkChange): GameServer {
  const { uid, idLabels } = readMatch(server);
  if (!uid) return server;
  const before = markOf(server, matchId);
  const marks = new Map(matchMarks(server)).set(matchLabelOf(matchId), {
    generation: Math.max(before.generation, change.generation ?? 0),
    key: before.key || (change.key ?? ""),
    replaced: before.replaced || Boolean(change.replaced),
  });
  const entries = [...marks]
    .filter(([label]) => idLabels.includes(label))
    .map(([label, { generation, key, replaced }]) => `${label}:${generation}:${key}${replaced ? ":replaced" : ""}`);
  return annotate(server, {
    [MARKS_ANNOTATION]: [uid, ...entries].join(),
    ...(change.replayed && { [NONCE_ANNOTATION]: undefined }),
  });
}
