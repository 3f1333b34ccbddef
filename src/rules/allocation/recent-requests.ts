/** How the requests of the last minutes are grouped and counted in an AllocationDemand. */
import type { RecentRequests } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { namedFleets } from "./selectors.ts";

export const RECENT_MS = 300_000;
export const BUCKET_MS = 30_000;

/** What the requests of a group have in common. */
export type RequestKind = Omit<RecentRequests, "counts" | "lastTime">;

/** Equal for the kinds of one group, whose messages may differ. */
export function groupKey(kind: RequestKind): string {
  const { outcome, namespace = null, fleet = null, selectors = null, rejected = null, reason = null } = kind;
  const flags = [kind.multiCluster, kind.passedOn, kind.retried].map((flag) => (flag ? 1 : 0));
  return stringifyJson([outcome, namespace, fleet, flags, rejected, reason, selectors, kind.privateParameter ?? null]);
}

/** The result of a call. A player was left without a match unless it is `Served`, `NoRoom` or `PassedOn`. Each `Retried` cancels an `Overloaded`. */
export type CallResult = Exclude<RequestKind["outcome"], "Forwarded"> | "PassedOn" | "Rejected" | "Retried";

/** Undefined for callers that the cluster does not know, because anyone can send those requests, and for notes about other calls. */
export function resultOf({
  outcome,
  passedOn,
  rejected,
  retried,
  privateParameter,
}: RequestKind): CallResult | undefined {
  if (privateParameter) return undefined;
  if (retried) return "Retried";
  if (rejected) return rejected === "KnownCaller" ? "Rejected" : undefined;
  if (outcome === "Forwarded") return "Served";
  return passedOn && outcome !== "NoRoom" ? "PassedOn" : outcome;
}

/** The fields of an AllocationDemand that hold the groups. Both are set, because a report is written as a merge patch. */
export function reportOf(groups: readonly RecentRequests[]): Record<"recent" | "otherRecent", RecentRequests[]> {
  const isCall = (group: RecentRequests): boolean => !group.retried && resultOf(group) !== undefined;
  return { recent: groups.filter(isCall), otherRecent: groups.filter((group) => !isCall(group)) };
}

/** The key in `counts` for a time in milliseconds since the epoch. */
export const bucketOf = (time: number): string => String((Math.floor(time / BUCKET_MS) * BUCKET_MS) / 1000);

/** True until the end of the bucket is `withinMs` ago. */
export const isRecent = (bucket: string, now: number, withinMs = RECENT_MS): boolean =>
  Number(bucket) * 1000 + BUCKET_MS > now - withinMs;

export const countOf = ({ counts }: RecentRequests, now: number, withinMs = RECENT_MS): number =>
  Object.entries(counts).reduce((sum, [bucket, count]) => (isRecent(bucket, now, withinMs) ? sum + count : sum), 0);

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
    if (!action?.holdSeconds) return [];
    // A request that sets the capacity needs only the list.
    if (action.capacity != null) return [[name, own ?? {}] as const];
    const needed = BigInt(action.addValues?.length ?? 0);
    return needed > (own?.minAvailable ?? 0n) ? [[name, { ...own, minAvailable: needed }] as const] : [];
  });
  return seats.length > 0 ? { ...selector, lists: { ...selector?.lists, ...Object.fromEntries(seats) } } : selector;
}
