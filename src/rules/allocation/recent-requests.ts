/** How the requests of the last minutes are grouped and counted in an AllocationDemand. */
import type { RecentRequests } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { namedFleets } from "./match.ts";

export const RECENT_MS = 300_000;
export const BUCKET_MS = 30_000;

/** What the requests of a group have in common. */
export type RequestKind = Omit<RecentRequests, "counts" | "lastTime">;

/** The key in `counts` for a time in milliseconds since the epoch. */
export const bucketOf = (time: number): string => String((Math.floor(time / BUCKET_MS) * BUCKET_MS) / 1000);

/** True until the end of the bucket is five minutes ago. */
export const isRecent = (bucket: string, now: number): boolean => Number(bucket) * 1000 + BUCKET_MS > now - RECENT_MS;

export const countOf = ({ counts }: RecentRequests, now: number): number =>
  Object.entries(counts).reduce((sum, [bucket, count]) => (isRecent(bucket, now) ? sum + count : sum), 0);

export interface RequestTarget {
  /** The fleet of the first selector that is limited to one. */
  readonly fleet: string | undefined;
  /** Those that take a Ready server. Empty if the request only joins a running match. */
  readonly selectors: GameServerSelector[];
}

/** The selectors for running matches are left out, because they often name a match or a player. */
export function targetOf({ selectors, preferred, required, lists }: GameServerAllocationSpec): RequestTarget {
  const all = selectors?.length ? selectors : [...(preferred ?? []), required ?? {}];
  const starting = all.filter((selector) => selector?.gameServerState !== "Allocated");
  const named = (starting.length > 0 ? starting : all).map((selector) => namedFleets(selector ?? {}));
  const fleet = named.find((fleets) => fleets?.length === 1 && fleets[0])?.[0];
  return { fleet, selectors: starting.map((each) => withSeats(each, lists)) };
}

/** A server must have room for the seats that a request holds, which makes them a condition like the others. */
function withSeats(selector: GameServerSelector, lists: GameServerAllocationSpec["lists"]): GameServerSelector {
  const seats = Object.entries(lists ?? {}).flatMap(([name, action]) => {
    const own = selector?.lists?.[name];
    const needed = BigInt(action?.holdSeconds && action.capacity == null ? (action.addValues?.length ?? 0) : 0);
    return needed > (own?.minAvailable ?? 0n) ? [[name, { ...own, minAvailable: needed }] as const] : [];
  });
  return seats.length > 0 ? { ...selector, lists: { ...selector?.lists, ...Object.fromEntries(seats) } } : selector;
}
