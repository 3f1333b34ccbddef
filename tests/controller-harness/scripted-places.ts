/** The match services of other clusters, with replies that a test writes. */
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { Place } from "#allocation/matches/clusters/places.ts";
import { resolution } from "#allocation/matches/messages.ts";
import { type MatchCall, type Method, outputOf, refusal } from "#allocation/matches/service.ts";
import { type MatchRequest, MatchServerSchema } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { LOCAL_SOURCE } from "#rules/allocation/response.ts";
import type { Clock } from "#runtime/clock.ts";
import type { FakeClock } from "#runtime/testing/fake-clock.ts";

/** The fields of a response, an error, or a function that returns either. `afterMs` delays it. */
export type Reply = object | ((request: MatchRequest) => object);

/** `all` is the reply to the methods that are not listed. Without it, the cluster has no match. */
export type Script = Partial<Record<Method | "all", Reply>> & Partial<Pick<Place, "namespace" | "isDown" | "lookups">>;

export interface ScriptedPlace extends Place {
  readonly asked: { readonly method: Method; readonly request: MatchRequest; readonly call: MatchCall }[];
  /** The requests that it got for one method. */
  got(method: Method): MatchRequest[];
}

export const SILENT = { afterMs: 1e9 };
export const NOT_FOUND = refusal("NotFound", "MATCH_NOT_FOUND", "no such match");

export type ServerFields = MessageInitShape<typeof MatchServerSchema>;

/** The reply to a lookup. By default, a server runs the match in the fleet `arena`. */
export const servers = (...all: readonly ServerFields[]): object =>
  resolution(
    all.map((each) =>
      create(MatchServerSchema, { state: "Running", fleet: "arena", matchUid: `${each.gameServerName}-uid`, ...each }),
    ),
  );

const WITHOUT_MATCH: Script = { resolveMatch: servers(), endMatch: { result: "NotFound" }, listMatches: {} };

/** The cluster's name is also its region and source. The one named `local` is this cluster. */
export function scriptedPlace(cluster: string, script: Script, clock: Clock): ScriptedPlace {
  const { namespace = "default", isDown = false, lookups = "all" } = script;
  const asked: ScriptedPlace["asked"] = [];
  const serve = async (method: Method, request: MatchRequest, call: MatchCall): Promise<unknown> => {
    asked.push({ method, request, call });
    const given = script[method] ?? script.all ?? WITHOUT_MATCH[method] ?? NOT_FOUND;
    const reply = typeof given === "function" ? given(request) : given;
    if (reply.afterMs) await clock.sleep(reply.afterMs, call.signal);
    if (reply instanceof Error) throw reply;
    return create(outputOf(method), reply);
  };
  return {
    cluster,
    namespace,
    region: cluster === LOCAL_SOURCE ? "" : cluster,
    sources: [cluster],
    isDown,
    lookups,
    serve: serve as Place["serve"],
    asked,
    got: (method) => asked.filter((each) => each.method === method).map(({ request }) => request),
  };
}

/** Lets a minute pass. Resolves with the fields of the result, or its `error`, and the time that it took. */
export async function timed<T extends object>(
  clock: FakeClock,
  running: Promise<T>,
): Promise<Partial<T> & { error?: string; ms?: number }> {
  const started = clock.monotonic();
  let result: object = { error: "it has not finished" };
  const record = (fields: object): void => {
    result = { ...fields, ms: clock.monotonic() - started };
  };
  running.then(record, (error: Error) => record({ error: error.message }));
  await clock.advance(60_000);
  return result;
}
