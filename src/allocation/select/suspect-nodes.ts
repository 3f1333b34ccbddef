/**
 * A caller excludes a server that its players have lost. The cause may be the node, which looks Ready for almost a minute after
 * it has died. That request therefore tries other nodes first.
 */
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { comparePriorities } from "#rules/gameserver/priorities.ts";
import type { Deadline } from "#runtime/deadline.ts";
import type { Matcher, Preference } from "./ranking.ts";

const MAX_WAIT_MS = 1000;

export interface SuspectNodes {
  /** Whether the server is on one of them. */
  readonly host: Matcher;
  /** Until then, the request waits for a shared server on another node that is being written. */
  readonly waitUntil: Deadline;
}

/** No player can have lost such a server. */
const isUnused = ({ metadata, status }: GameServer): boolean =>
  status?.state === "Ready" && metadata.annotations?.[LAST_ALLOCATED_ANNOTATION] === undefined;

/** `excluded` needs only the servers that still exist, because a GameServer on a dead node stays as long as its Pod. */
export function suspectNodes(excluded: readonly GameServer[], startBy: Deadline): SuspectNodes | undefined {
  const nodes = new Set(excluded.flatMap((server) => (!isUnused(server) && server.status?.nodeName) || []));
  if (nodes.size === 0) return undefined;
  return {
    host: ({ status }) => nodes.has(status?.nodeName ?? ""),
    waitUntil: startBy.atMost(Math.min(MAX_WAIT_MS, startBy.remainingMs / 2)),
  };
}

/** The servers that a request takes instead of `best`: those on other nodes that its priorities do not rank lower. */
export const alternativesTo =
  (best: GameServer, { host }: SuspectNodes, { priorities }: Preference): Matcher =>
  (server) =>
    !host(server) && comparePriorities(priorities, server, best) <= 0;
