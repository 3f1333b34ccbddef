/** Serves `JoinMatch` for all clusters. It finds the match's cluster first, so that only one at a time is asked to hold seats. */
import { create } from "@bufbuild/protobuf";
import {
  ForwardedSchema,
  type JoinMatchRequest,
  type Match,
  type MatchRequest,
} from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { isExact } from "#rules/match/decide-match.ts";
import type { Clock } from "#runtime/clock.ts";
import {
  describeMatch,
  type MatchCall,
  nameIn,
  reasonOf,
  refusal,
  type ServeMatches,
  withinLimit,
} from "../service.ts";
import type { Send } from "./ask.ts";
import { MatchFinder } from "./find.ts";
import { type FindPlaces, isLocal, type Place } from "./places.ts";

interface Home {
  readonly place: Place;
  readonly match: Match;
}

export function joinAcrossClusters(
  local: ServeMatches,
  placesOf: FindPlaces,
  clock: Clock,
): (request: JoinMatchRequest, call: MatchCall) => Promise<Match> {
  const finder = new MatchFinder(local, placesOf, clock);

  /** Finds the match by the rules of `getMatch`, with calls that need no permission. */
  const locate = async (name: MatchRequest, call: MatchCall): Promise<Home> => {
    // If two places report the same match and region, the later reply wins.
    const homes = new Map<string, Place>();
    const send: Send<"getMatch"> = async (place, _method, request, own) => {
      const match = await place.serve("locateMatch", request, own);
      homes.set(`${match.matchUid} ${place.region}`, place);
      return match;
    };
    const match = await withinLimit(call, (limited) => finder.find(name, limited, send));
    const place = homes.get(`${match.matchUid} ${match.region}`);
    if (match.state !== "Ended" && place) return { place, match };
    throw refusal("Gone", "SERVER_ENDED", `${describeMatch(name)} has ended: ${match.endReason}`);
  };

  const joinIn = async (place: Place, request: JoinMatchRequest, call: MatchCall): Promise<Match> => {
    const forwarded = create(ForwardedSchema, { caller: call.callerName });
    const match = await place.serve(
      "joinMatch",
      { ...request, namespace: place.namespace, region: "", forwarded },
      call,
    );
    return Object.assign(match, { region: place.region });
  };

  return async (request, call) => {
    const name = nameIn(request);
    const [only, other] = name.region ? [] : await placesOf(name, call);
    if (only && !other && isLocal(only)) return joinIn(only, request, call);
    const first = await locate(name, call);
    const joinAt = ({ place, match }: Home): Promise<Match> => joinIn(place, { ...request, fleet: match.fleet }, call);
    return joinAt(first).catch(async (error: unknown) => {
      if (isExact(name) || !["SERVER_ENDED", "MATCH_NOT_FOUND"].includes(reasonOf(error) ?? "")) throw error;
      // The match may just have moved to another cluster.
      const second = await locate(name, call);
      return second.match.matchUid === first.match.matchUid ? Promise.reject(error) : joinAt(second);
    });
  };
}
