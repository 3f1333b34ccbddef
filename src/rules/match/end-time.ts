/** Reads what the write that ended a match has stored about it. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { ENDED_BY_ANNOTATION } from "#api/endings/end-reason.ts";
import { runOf } from "../gameserver/reuse.ts";
import { MATCH_END_ANNOTATION } from "./keys.ts";

export interface StoredEnd {
  /** Milliseconds since the epoch, by the writer's clock. Show it, but do not compare it with this process's clock. */
  readonly time: number;
  readonly matchUid: string;
  /** The run whose process stops. Undefined if the process goes on, as after `Ready()`. */
  readonly run: number | undefined;
}

/** The end of the server's last match that has one stored. Agones' components and those of 0.11.0 store none. */
export function storedEnd({ metadata }: GameServer): StoredEnd | undefined {
  const [text = "", matchUid, run] = metadata.annotations?.[MATCH_END_ANNOTATION]?.split(",") ?? [];
  const time = Date.parse(text);
  return time && matchUid ? { time, matchUid, run: Number(run) || undefined } : undefined;
}

/** The stored end of the match that has these UIDs. */
export function storedEndOf(matchUids: readonly string[], server: GameServer): StoredEnd | undefined {
  const end = storedEnd(server);
  return end && matchUids.includes(end.matchUid) ? end : undefined;
}

/** Why the stored end has reset its server. The server names the caller until its next match. */
export const causeOfReset = (server: GameServer, { run }: StoredEnd): "Completed" | "MatchEnded" =>
  run === runOf(server) - 1 && server.metadata.annotations?.[ENDED_BY_ANNOTATION] !== undefined
    ? "MatchEnded"
    : "Completed";
