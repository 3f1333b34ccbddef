/**
 * When a server's match began and when it last became Ready. Both are stored by writes that happen anyway, as
 * `TIME/LAST_ALLOCATED`. A value applies only while its second part equals `agones.dev/last-allocated`, so one that a
 * later allocation left behind is ignored without comparing clocks.
 */
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";

/** Set when an Allocated server is allocated again, which moves `agones.dev/last-allocated`. */
export const MATCH_START_ANNOTATION = "stadion.dev/match-start";
/** Set when a server becomes Ready after a match, or with `maxReadySeconds`. */
export const READY_SINCE_ANNOTATION = "stadion.dev/ready-since";

const lastAllocated = ({ metadata }: GameServer): string => metadata.annotations?.[LAST_ALLOCATED_ANNOTATION] ?? "";

function storedTime(server: GameServer, annotation: string): string | undefined {
  const [time, appliesTo] = server.metadata.annotations?.[annotation]?.split("/") ?? [];
  return appliesTo === lastAllocated(server) ? time : undefined;
}

const parseTime = (text: string | undefined): number | undefined => Date.parse(text ?? "") || undefined;

/**
 * When the server last changed to Allocated, in milliseconds since the epoch by the allocator's clock. Undefined if it has
 * been Ready since the last stamp, as when a direct update allocates a reused server.
 */
export const matchStart = (server: GameServer): number | undefined =>
  readySince(server) === undefined
    ? parseTime(storedTime(server, MATCH_START_ANNOTATION) ?? lastAllocated(server))
    : undefined;

/** True if the current match has had more than one allocation. */
export const wasAllocatedAgain = (server: GameServer): boolean =>
  storedTime(server, MATCH_START_ANNOTATION) !== undefined;

/** When the server became Ready, if that was stored and it has not been allocated since. */
export const readySince = (server: GameServer): number | undefined =>
  parseTime(storedTime(server, READY_SINCE_ANNOTATION));

/** The annotations of an allocation of `server` at `time`, in milliseconds since the epoch. */
export function allocationTimes(server: GameServer | undefined, time: number): Record<string, string> {
  const stamp = new Date(time).toISOString();
  const start = server?.status?.state === "Allocated" && matchStart(server);
  return {
    [LAST_ALLOCATED_ANNOTATION]: stamp,
    ...(start && { [MATCH_START_ANNOTATION]: `${new Date(start).toISOString()}/${stamp}` }),
  };
}

/** The annotation for a change of `server` to Ready at `time`. */
export const readyTime = (server: GameServer, time: number): Record<string, string> => ({
  [READY_SINCE_ANNOTATION]: `${new Date(time).toISOString()}/${lastAllocated(server)}`,
});
