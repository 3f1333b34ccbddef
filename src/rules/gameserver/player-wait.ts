/**
 * A Ready server can have players who connected to it directly. If the wrapper counts them, a set that no longer wants the server
 * waits for them to leave. The wait is recorded on the server, so no restart extends it.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import type { Node } from "#api/core/node.ts";
import { timeText } from "#api/meta/time.ts";
import { PLAYER_WAIT_ANNOTATION, WRAPPER_PLAYERS_ANNOTATION } from "../match/keys.ts";
import { isUnreachable, type NodeTaints, nodeDeparture, withoutMaintenance } from "./leaving-node.ts";
import { gracePeriodMs } from "./stopping.ts";

/** Bots and idle players count too, so the wait needs a limit. */
const MAX_WAIT_MS = 600_000;

/** Milliseconds since the epoch. */
export interface PlayerWait {
  readonly start: number;
  readonly end: number;
}

const isReady = (server: GameServer): boolean => server.status?.state === "Ready" && !isBeingDeleted(server);

/** The players that the wrapper has counted on a Ready server. 0 for any other server. */
export function countedPlayers(server: GameServer): number {
  const count = Number(server.metadata.annotations?.[WRAPPER_PLAYERS_ANNOTATION]);
  return count > 0 && isReady(server) ? count : 0;
}

export const hasPlayers = (server: GameServer): boolean => countedPlayers(server) > 0;

/** Undefined unless the server is waiting. */
export function playerWaitOf(server: GameServer): PlayerWait | undefined {
  const record = server.metadata.annotations?.[PLAYER_WAIT_ANNOTATION];
  if (record === undefined || !isReady(server)) return undefined;
  const [start = Number.NaN, end = Number.NaN] = record.split("/").map(Date.parse);
  return Number.isNaN(start + end) ? undefined : { start, end };
}

/** True if the server only stays for its players. Like one that is being deleted, it is no replica of its set. */
export const waitsForPlayers = (server: GameServer): boolean => playerWaitOf(server) !== undefined;

/** Records the wait, or removes its record. Returns `server` itself if nothing changes. */
export function withPlayerWait(server: GameServer, wait: PlayerWait | undefined): GameServer {
  const record = wait && `${timeText(wait.start)}/${timeText(wait.end)}`;
  if (record === server.metadata.annotations?.[PLAYER_WAIT_ANNOTATION]) return server;
  const { [PLAYER_WAIT_ANNOTATION]: _, ...others } = server.metadata.annotations ?? {};
  const annotations = record ? { ...others, [PLAYER_WAIT_ANNOTATION]: record } : others;
  return { ...server, metadata: { ...server.metadata, annotations } };
}

interface WaitSnapshot {
  readonly node: Node | undefined;
  readonly taints?: NodeTaints | undefined;
  /** When the wait begins, unless it has begun. */
  readonly since: number;
}

/** The wait that the server's node allows, which may be over. The game must still have its grace period before the node stops. */
export function allowedPlayerWait(server: GameServer, { node, taints, since }: WaitSnapshot): PlayerWait {
  const stored = playerWaitOf(server);
  const start = Math.min(since, stored?.start ?? since);
  const none = { start, end: start };
  if (!node || isUnreachable(node)) return none;
  // Only `stadion drain` stops a node without a deadline and still waits for its servers.
  const other = nodeDeparture(withoutMaintenance(node), taints, since);
  if (other?.terminating && other.deadline === undefined) return none;
  const deadline = nodeDeparture(node, taints, since)?.deadline ?? Infinity;
  // A notice counts from when it was first seen, which only the record still shows.
  const promised = other?.terminating ? (stored?.end ?? Infinity) : Infinity;
  return { start, end: Math.min(start + MAX_WAIT_MS, deadline - gracePeriodMs(server), promised) };
}
