/** The spans of match calls. They hold no world, player or label. */
import type { Match } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { failureOf } from "../failure.ts";
import { ATTRIBUTES, type TracingOptions, within } from "../report/tracing.ts";
import type { ServeMatches } from "./service.ts";

/** The fields that the requests and responses of several calls have. */
type Named = Partial<Pick<Match, "fleet" | "matchId" | "gameServerName" | "state">> & { readonly result?: string };

export function tracedMatches(serve: ServeMatches, { tracer, clock }: TracingOptions): ServeMatches {
  if (!tracer) return serve;
  return async (method, request, call) => {
    const name = method.charAt(0).toUpperCase() + method.slice(1);
    const span = tracer.start(name, call.caller, clock.monotonic() - call.arrived);
    const asked = request as Named;
    const attributes = (result: string, found: Named = {}) => ({
      [ATTRIBUTES.namespace]: request.namespace,
      [ATTRIBUTES.fleet]: found.fleet || asked.fleet || undefined,
      [ATTRIBUTES.matchId]: asked.matchId || found.matchId || undefined,
      [ATTRIBUTES.server]: found.gameServerName || asked.gameServerName || undefined,
      [ATTRIBUTES.result]: result,
    });
    try {
      const response = await serve(method, request, within(span, call));
      const found = response as Named;
      span.end(attributes(found.result || found.state || "OK", found));
      return response;
    } catch (error) {
      const { reason } = failureOf(error).info;
      // A call asks every cluster, and all but one of them do not have its match.
      span.end(attributes(reason), reason === "MATCH_NOT_FOUND" ? undefined : reason);
      throw error;
    }
  };
}
