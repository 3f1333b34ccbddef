/** What the replies of several clusters mean for one call. */
import type { Reason } from "#api/allocation/error-info.ts";
import { isExact, type Query } from "#rules/match/decide-match.ts";

/** Why a place gave no reply. */
export interface PlaceError {
  readonly reason: Reason | undefined;
  /** Its cluster does not have the method. The reason is then `BAD_POLICY`, as for refused credentials. */
  readonly isUnsupported: boolean;
}

/** What the places that did reply have said about the match. */
export type Known =
  { readonly type: "nothing" } | { readonly type: "running"; readonly generation: number } | { readonly type: "over" };

/** The best server that a place has for a match ID. */
interface Resolved {
  readonly state: string;
  readonly generation: number;
}

/** Whether a request has a match ID, but no server or match UID. Several clusters can then have a server for it. */
export const isById = (request: Query): boolean => Boolean(request.matchId) && !isExact(request);

const blocksAlways = ({ reason }: PlaceError): boolean => reason !== "BAD_POLICY";

/** The places that refused permission, and must be asked whether they have the match. That question needs none. */
export const decideProbes = <E extends PlaceError>(errors: readonly E[], request: Query): E[] =>
  isById(request) && !errors.some(blocksAlways) ? errors.filter(({ isUnsupported }) => !isUnsupported) : [];

/**
 * The error that must fail the call: that of a place which may have the match. `probes` has an entry for each error from
 * `decideProbes`, which is undefined if the place did not reply.
 */
export function decideBlocker<E extends PlaceError>(
  errors: readonly E[],
  probes: ReadonlyMap<E, Resolved | undefined>,
  known: Known,
): E | undefined {
  return errors.find(blocksAlways) ?? errors.find((each) => probes.has(each) && mayHaveMatch(probes.get(each), known));
}

function mayHaveMatch(reply: Resolved | undefined, known: Known): boolean {
  switch (known.type) {
    case "nothing":
      return reply?.state !== "Ended";
    case "running":
      return (reply?.generation ?? 0) > known.generation;
    case "over":
      return reply?.state === "Running";
  }
}

/** Identifies the current server of a match ID in a confirmation. */
export interface Rank {
  readonly generation: number;
  readonly nonce: string;
}

/** The higher of the caller's rank and the best running server's. Without a fleet, the caller's may be that of another fleet's match. */
export const decideRank = (request: Rank & { readonly fleet: string }, found: Rank): Rank =>
  request.fleet && request.generation > found.generation ? request : found;

/** Outranks the running servers if all were leaked by a call whose match is over, so that a late confirmation keeps none of them. */
export function decideLeaked(best: Rank, servers: readonly (Rank & { readonly state: string })[]): Rank {
  const { generation, nonce } = best;
  const isOver = nonce !== "" && servers.some((each) => each.state === "Ended" && each.nonce === nonce);
  const hasOthers = servers.some((each) => each.state === "Running" && each.nonce !== nonce);
  return isOver && !hasOthers ? { generation: generation + 1, nonce } : best;
}
