/** The requests and results of the calls that find, confirm and end matches. */
import type { End } from "./known-ends.ts";
import { check, checkNames, keepingNames, refuseUnknown } from "./request.ts";
import { type Body, mapValues, toServer } from "./response.ts";
import type { EndedMatch, ListMatchesRequest, Match, MatchName } from "./types.ts";

/** The allocator checks that the fields name one match. */
export function toMatchRequest(match: MatchName, defaultNamespace: string): object {
  check(typeof match === "object" && match, `the match must be an object, such as { fleet, matchId }: ${match}`);
  const { namespace, fleet, matchId, world, region, name, matchUid, endpoint, source: _source, ...unknown } = match;
  // A result has other fields, and empty ones. Elsewhere they are mistakes that would widen the request.
  if (!(name && endpoint)) {
    refuseUnknown(unknown, "the match");
    // A result's region is empty unless its request had several clusters.
    checkNames({ namespace, fleet, matchId, world, region: region === "" ? undefined : region, name, matchUid });
  }
  // Without it, the request would also name the world's next session on that server.
  check(
    !(name && endpoint && world) || matchUid,
    "the result has no matchUid: a client in another language may have stored it",
  );
  return { namespace: namespace || defaultNamespace, fleet, matchId, world, region, gameServerName: name, matchUid };
}

export function toListRequest(
  request: ListMatchesRequest,
  defaultNamespace: string,
): ListMatchesRequest & { namespace: string } {
  const { namespace = defaultNamespace, fleet, region, labels, includeValues, pageSize, ...rest } = request;
  const { freeSeats, list, timeoutMs: _timeoutMs, signal: _signal, ...unknown } = rest;
  refuseUnknown(unknown, "the request");
  checkNames({ namespace, fleet, region, list });
  // Without free seats, there is no filter to send.
  const seats = freeSeats === 0 ? {} : { freeSeats, list };
  return { namespace, fleet, region, labels: keepingNames(labels), includeValues, pageSize, ...seats };
}

export function toMatch(body: Body, namespace: string, endpoint: string): Match {
  return {
    ...toServer(body, endpoint),
    state: body.state ?? "Ended",
    namespace,
    fleet: body.fleet ?? "",
    matchId: body.matchId ?? "",
    world: body.world ?? "",
    matchUid: body.matchUid ?? "",
    labels: body.labels ?? {},
    annotations: body.annotations ?? {},
    lists: mapValues(body.lists, ({ values = [], count = 0, capacity }) => ({
      values,
      count,
      capacity: Number(capacity ?? 0),
    })),
    shared: body.shared ?? false,
    draining: body.draining ?? false,
    startedAt: body.startedAt ?? "",
    endedAt: body.endedAt ?? "",
    endReason: body.endReason ?? "",
    endedBy: body.endedBy ?? "",
    outcome: body.outcome ?? "",
    endCause: body.endCause || (body.endReason ?? ""),
    matchIdLabels: body.matchIdLabels ?? [],
    stopResult: body.stopResult ?? "",
    stopFailure: body.stopFailure ?? "",
    stopExitCode: body.stopExitCode ?? 0,
    endedAtExact: body.endedAtExact ?? false,
    times: body.times ?? {},
    stoppedAt: body.stoppedAt ?? "",
  };
}

export function toEndedMatch({ place, result, name, matchUid, body }: End): EndedMatch {
  const ended = toMatch(body, place.namespace, place.endpoint);
  return {
    ...ended,
    state: "Ended",
    outcome: ended.outcome || "Unknown",
    endCause: ended.endCause ?? "",
    name,
    matchUid,
    matchId: result.matchId ?? "",
    fleet: result.fleet || ended.fleet,
    world: result.world || ended.world,
    region: place.region || ended.region,
  };
}
