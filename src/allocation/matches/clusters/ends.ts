/** Serves `CheckMatches` for all clusters. No cluster's failure, and no bad entry, hides the other matches' ends. */
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { MAX_KEY_LENGTH } from "#api/allocation/limits.ts";
import { isDns1123Subdomain } from "#api/meta/names.ts";
import { shown } from "#api/meta/quote.ts";
import {
  type CheckErrorSchema,
  type CheckMatchesRequest,
  type CheckMatchesResponse,
  CheckMatchesResponseSchema,
  ForwardedSchema,
  type Match,
} from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { LOCAL_SOURCE } from "#rules/allocation/response.ts";
import { isMatchUid } from "#rules/match/decide-check.ts";
import { TIMED_OUT } from "#runtime/deadline.ts";
import { failureOf } from "../../failure.ts";
import { type MatchCall, reasonOf } from "../service.ts";
import { type FindPlaces, isLocal, type Place } from "./places.ts";
import { Unsupported } from "./remote.ts";

/** How long another cluster has to respond. One that is down gets less, so that it hardly delays the others' ends. */
const TIMEOUT_MS = { up: 2000, down: 250 };

type CheckError = MessageInitShape<typeof CheckErrorSchema> & { readonly cluster?: string };

/** The matches that no cluster has claimed yet, and what the clusters have said. */
interface Search {
  /** The servers' names, by match UID. */
  readonly unclaimed: Map<string, string>;
  readonly ended: Match[];
  readonly failures: { readonly place: Place; readonly error: unknown }[];
}

export async function checkClusters(
  placesOf: FindPlaces,
  request: CheckMatchesRequest,
  call: MatchCall,
): Promise<CheckMatchesResponse> {
  const search: Search = { unclaimed: new Map(), ended: [], failures: [] };
  const invalid: CheckError[] = [];
  // `Object.entries` is several times slower on a large dictionary.
  for (const matchUid of Object.keys(request.matches)) {
    const name = request.matches[matchUid] as string;
    const message = problemOf(matchUid, name);
    if (!message) search.unclaimed.set(matchUid, name);
    else
      invalid.push({ matchUid: matchUid.slice(0, MAX_KEY_LENGTH).toWellFormed(), reason: "INVALID_REQUEST", message });
  }
  const { places, unasked } = await placesFor(placesOf, request, call);
  // This cluster responds at once, and the others need not hear of its matches.
  for (const group of [places.filter(isLocal), places.filter((place) => !isLocal(place))])
    await askAll(group, search, request, call);

  const { unclaimed, ended, failures } = search;
  if (failures[0] && failures.length === places.length && places.every(isLocal)) throw failures[0].error;
  const errors = unclaimed.size > 0 ? [...unasked, ...failures.map(errorOf)] : [];
  return create(CheckMatchesResponseSchema, {
    ended,
    missing: errors.length === 0 ? [...unclaimed.keys()] : [],
    unreachable: errors.map(({ cluster = "" }) => cluster),
    errors: [...invalid, ...errors],
  });
}

function problemOf(matchUid: string, name: string): string | undefined {
  if (!isMatchUid(matchUid)) return `matchUid: ${shown(matchUid)}: must be that of an allocation or a match`;
  const [problem] = isDns1123Subdomain(name);
  return problem && `gameServerName: ${shown(name)}: ${problem}`;
}

/** The places that the caller may ask, and an error for each other place that may have its matches. */
async function placesFor(
  placesOf: FindPlaces,
  { namespace, region, source }: CheckMatchesRequest,
  { caller }: MatchCall,
): Promise<{ places: Place[]; unasked: CheckError[] }> {
  const isAllowed = (place: Place): boolean => caller.namespaces?.includes(place.namespace) ?? true;
  const ownPlaces = async (): Promise<Place[]> =>
    (await placesOf({ namespace, region: "" }, { caller })).filter(isLocal).map((place) => ({ ...place, region }));
  try {
    const all = await placesOf({ namespace, region }, { caller: {} });
    const unasked = all
      .filter((place) => !isAllowed(place))
      .map(({ cluster }) => ({
        cluster,
        reason: "PERMISSION_DENIED",
        message: `the policy of cluster ${shown(cluster)} leads to a namespace that the token may not read`,
      }));
    const places = all.filter(isAllowed);
    if (!source || all.some(({ sources }) => sources.includes(source))) return { places, unasked };
    // The matches may still be running in a cluster whose policy was deleted, or now leads elsewhere.
    const message = `no policy in namespace ${namespace} leads to ${shown(source)}, where these matches were allocated`;
    return {
      places: source === LOCAL_SOURCE ? [...(await ownPlaces()), ...places] : places,
      unasked: [...unasked, { cluster: source, reason: "UNKNOWN_REGION", message }],
    };
  } catch (error) {
    if (reasonOf(error) !== "UNKNOWN_REGION") throw error;
    // A result gets its region from the cluster that forwarded it, and this one may have no policy for that.
    return {
      places: await ownPlaces(),
      unasked: [{ cluster: region, reason: "UNKNOWN_REGION", message: failureOf(error).message }],
    };
  }
}

/** Asks the places about the unclaimed matches. Resolves when all have responded, or every match is claimed. */
async function askAll(
  places: readonly Place[],
  { unclaimed, ended, failures }: Search,
  request: CheckMatchesRequest,
  call: MatchCall,
): Promise<void> {
  if (unclaimed.size === 0 || places.length === 0) return;
  // An ordinary object would get a new hidden class for each key, which is slower than the whole check.
  const matches: Record<string, string> = Object.create(null);
  for (const [matchUid, name] of unclaimed) matches[matchUid] = name;
  const forwarded = create(ForwardedSchema, { caller: call.callerName });
  const claimed = Promise.withResolvers<void>();
  const ask = async (place: Place): Promise<void> => {
    const limitMs = isLocal(place) ? Infinity : TIMEOUT_MS[place.isDown ? "down" : "up"];
    const deadline = call.deadline.atMost(Math.min(limitMs, call.deadline.remainingMs * 0.8));
    const sent = { ...request, namespace: place.namespace, region: "", source: "", matches, forwarded };
    try {
      const reply = await deadline.run(call.signal, (signal) =>
        place.serve("checkMatches", sent, { ...call, deadline, signal }),
      );
      for (const match of reply.ended)
        if (unclaimed.delete(match.matchUid)) ended.push(Object.assign(match, { region: place.region }));
      const missing = new Set(reply.missing);
      for (const matchUid of unclaimed.keys()) if (!missing.has(matchUid)) unclaimed.delete(matchUid);
      if (unclaimed.size === 0) claimed.resolve();
    } catch (error) {
      failures.push({ place, error });
    }
  };
  await Promise.race([claimed.promise, Promise.all(places.map(ask))]);
}

function errorOf({ place: { cluster }, error }: Search["failures"][number]): CheckError {
  const named = `cluster ${shown(cluster)}`;
  if (error === TIMED_OUT) return { cluster, reason: "UNAVAILABLE", message: `${named} did not respond in time` };
  if (error instanceof Unsupported)
    return {
      cluster,
      reason: "BAD_POLICY",
      message: `${named} cannot check matches: it runs Agones or an earlier Stadion`,
    };
  const { info, message } = failureOf(error);
  return { cluster, reason: info.reason, message };
}
