/** The match calls of `LocalCluster` that take a result, as the host process runs them. */
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import type { Connection } from "#local/connection.ts";
import { StadionError } from "#operations/errors.ts";
import { callMatches } from "#operations/match-calls.ts";
import { MATCH_UID_ANNOTATION } from "#rules/match/keys.ts";
import { matchIdIn } from "#rules/match/names.ts";
import type { JoinOptions, Match, MatchOptions } from "./match-types.ts";
import { checkOptions, MATCH_NAME, NAME, NAMES, POSITIVE } from "./parameters.ts";
import type { HostRequest } from "./protocol.ts";
import type { Allocation } from "./types.ts";

export function joinMatch(
  { transport }: Connection,
  { match, options }: HostRequest["params"],
  signal: AbortSignal,
): Promise<JsonObject> {
  const party = checkOptions<JoinOptions>(options, { players: NAMES, list: NAME, holdSeconds: POSITIVE });
  return callMatches(transport, "joinMatch", { ...nameOf(match), ...party }, signal);
}

export const findMatch = (
  { transport }: Connection,
  { match }: HostRequest["params"],
  signal: AbortSignal,
): Promise<JsonObject> => callMatches(transport, "getMatch", { ...nameOf(match) }, signal);

function nameOf(match: unknown): MatchOptions {
  const name = isJsonObject(match) && "state" in match ? nameOfResult(match as never) : match;
  return checkOptions<MatchOptions>(name, MATCH_NAME, "match");
}

/** A `Match` does not say which namespace it is from, so its caller can add that. */
function nameOfResult(
  result: Partial<Omit<Match & MatchOptions, "state"> & Pick<Allocation, "metadata">>,
): MatchOptions {
  const { namespace, region, gameServerName, metadata } = result;
  const { matchUid = metadata?.annotations?.[MATCH_UID_ANNOTATION], matchId = matchIdIn(metadata) } = result;
  if (!matchUid)
    throw new StadionError("Usage", "the result names no match: allocate with a matchId, a world or an idempotencyKey");
  const fields = Object.entries({ namespace, region, gameServerName, matchUid, matchId });
  return Object.fromEntries(fields.filter(([, value]) => value));
}
