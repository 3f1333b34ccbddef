/** Repeats `GetMatch` until a match has an outcome. */
import type { JsonObject } from "#api/meta/json.ts";
import { isRejected, isThrottled, StatusError } from "#api/meta/status.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { errorInfoIn } from "#operations/allocation-failure.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";

export const POLL_MS = 250;
export const RETRY_MS = 1000;

type Names = Partial<Record<"namespace" | "region" | "gameServerName" | "matchUid", string | undefined>>;

export interface WaitOptions {
  readonly getMatch: (request: Names, signal: AbortSignal) => Promise<JsonObject>;
  /** Called once for each outage. */
  readonly warn: (message: string) => void;
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

export const isMiss = (error: unknown): boolean => errorInfoIn(error)?.reason === "MATCH_NOT_FOUND";

/** Resolves with the ended match. Rejects if the match was never found, or the request is refused. */
export async function waitForEnd(request: Names, options: WaitOptions): Promise<JsonObject> {
  const { warn, signal, clock } = options;
  /** The match as it was last seen running. */
  let running: JsonObject | undefined;
  let isFailing = false;
  for (;;) {
    try {
      const match = await lookUp(request, running, options);
      if (match.outcome) return match;
      if (match.state !== "Ended") running = match;
      isFailing = false;
    } catch (error) {
      const isOutage = error instanceof StatusError && (!isRejected(error) || isThrottled(error));
      if (signal.aborted || !(isOutage || (running && error instanceof TransportError))) throw error;
      if (!isFailing) warn(`${messageOf(error)}; retrying`);
      isFailing = true;
    }
    await clock.sleep(isFailing ? RETRY_MS : POLL_MS, signal);
  }
}

/** Follows the match to a replacement, but not to a new match with its name. */
async function lookUp(request: Names, last: JsonObject | undefined, options: WaitOptions): Promise<JsonObject> {
  const getMatch = (names: Names): Promise<JsonObject> => options.getMatch(names, options.signal);
  if (!last) return getMatch(request);
  const found = await getMatch(request).catch((error: unknown) => (isMiss(error) ? undefined : Promise.reject(error)));
  const isLast = found?.matchUid === last.matchUid;
  if (found && (isLast ? found.outcome !== "Unknown" : Number(found.generation) > Number(last.generation)))
    return found;
  // Only its server's name and its UID find the record of a match.
  const { gameServerName, matchUid, matchId, world, fleet, region } = last;
  const names = { matchId, world, fleet, region, gameServerName, matchUid } as JsonObject;
  return getMatch({ namespace: request.namespace, region, gameServerName, matchUid } as Names).then(
    (match) => ({ ...match, ...names }),
    (error: unknown) => (isMiss(error) ? { ...names, ...FORGOTTEN } : Promise.reject(error)),
  );
}

const FORGOTTEN = { state: "Ended", outcome: "Unknown", endReason: "Unknown", endCause: "Unknown", ports: [] };
