/** Sends one call to several places at once, and collects their replies. */
import { create } from "@bufbuild/protobuf";
import { shown } from "#api/meta/quote.ts";
import { ForwardedSchema } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { isExact } from "#rules/match/decide-match.ts";
import type { Clock } from "#runtime/clock.ts";
import { TIMED_OUT } from "#runtime/deadline.ts";
import { type Input, type MatchCall, type Method, type Output, reasonOf, refusal } from "../service.ts";
import type { PlaceError } from "./decide-replies.ts";
import type { Place } from "./places.ts";
import { Unsupported } from "./remote.ts";

/**
 * How long to wait for the other clusters once one has found the match. It is longer for an ID, because that cluster
 * may have only a leaked server.
 */
const GRACE_MS = { id: 2000, world: 500 };
/** How long a cluster has for a read from its cache. */
const CACHED_MS = 2000;
/** How long a cluster that is down has for a read. It may only be slow, and a confirmation that is given up ends a match. */
const DOWN_MS = 500;

/** Makes the call to one place. */
export type Send<M extends Method> = (
  place: Place,
  method: M,
  request: Input<M>,
  call: MatchCall,
) => Promise<Output<M>>;

interface Question<M extends Method> {
  readonly method: M;
  readonly request: Input<M>;
  readonly cacheOnly?: boolean;
  /** By default, the request goes to the place unchanged. */
  readonly send?: Send<M> | undefined;
  /** Whether a reply has found the match. By default, none has. */
  readonly isFound?: (value: Output<M>, place: Place) => boolean;
}

export interface Failed extends PlaceError {
  readonly place: Place;
  readonly error: unknown;
  readonly isSilent?: boolean;
}

export interface Replies<T> {
  /** In order of arrival. */
  readonly values: readonly { readonly place: Place; readonly value: T }[];
  /** The places that failed or have not replied. `MATCH_NOT_FOUND` is not a failure. */
  readonly errors: readonly Failed[];
}

/**
 * Asks one or more places, and never rejects. After a reply for which `isFound` is true, or a shared server's refusal,
 * the others get `GRACE_MS`, and unreachable ones get no more time. Their calls continue, but they are reported as silent.
 */
export async function askPlaces<M extends Method>(
  places: readonly Place[],
  { method, request, cacheOnly = false, send, isFound }: Question<M>,
  call: MatchCall,
  clock: Clock,
): Promise<Replies<Output<M>>> {
  const values: { place: Place; value: Output<M> }[] = [];
  const errors: Failed[] = [];
  const pending = new Set(places);
  const done = Promise.withResolvers<void>();
  const isOnlyOne = "matchUid" in request && isExact(request);
  const forwarded = create(ForwardedSchema, { caller: call.callerName, cacheOnly });
  const graceMs = "matchId" in request && request.matchId ? GRACE_MS.id : GRACE_MS.world;
  const isUnreachable = ({ lookups }: Place): boolean => lookups === "none" || (lookups === "cache" && !cacheOnly);
  let cancel: (() => void) | undefined;
  const askOne = async (place: Place): Promise<void> => {
    const deadline =
      places.length === 1 ? call.deadline : call.deadline.atMost(timeoutMsFor(place, method, cacheOnly, call));
    const sent = { ...request, namespace: place.namespace, region: "", forwarded };
    try {
      const value = await deadline.run(places.length === 1 ? call.signal : undefined, (signal) => {
        const own = { ...call, deadline, signal };
        return send ? send(place, method, sent, own) : place.serve(method, sent, own);
      });
      values.push({ place, value });
      if (isFound?.(value, place)) cancel ??= clock.after(graceMs, done.resolve);
    } catch (error) {
      const failed = error === TIMED_OUT ? silent(place) : failureIn(place, error);
      if (failed.reason !== "MATCH_NOT_FOUND") errors.push(failed);
      if (failed.reason === "SERVER_SHARED") cancel ??= clock.after(graceMs, done.resolve);
    }
    pending.delete(place);
    if (pending.size === 0 || (cancel && (isOnlyOne || [...pending].every(isUnreachable)))) done.resolve();
  };
  for (const place of places) void askOne(place);
  await done.promise;
  cancel?.();
  return { values: [...values], errors: [...errors, ...[...pending].map(silent)] };
}

export const replyOf = <T>({ values }: Replies<T>, place: Place): T | undefined =>
  values.find((each) => each.place === place)?.value;

/** How many milliseconds one of several places gets. It leaves time to respond with what the others have said. */
const timeoutMsFor = (
  { isDown, lookups }: Place,
  method: Method,
  cacheOnly: boolean,
  { deadline }: MatchCall,
): number =>
  Math.min(
    deadline.remainingMs * 0.8,
    (method === "listMatches" && isDown) || (method === "getMatch" && lookups !== "all") ? DOWN_MS : Infinity,
    cacheOnly ? CACHED_MS : Infinity,
  );

const failureIn = (place: Place, error: unknown): Failed => ({
  place,
  error,
  reason: reasonOf(error),
  isUnsupported: error instanceof Unsupported,
});

function silent(place: Place): Failed {
  const error = refusal("ServiceUnavailable", "UNAVAILABLE", `cluster ${shown(place.cluster)} did not respond in time`);
  return { ...failureIn(place, error), isSilent: true };
}
