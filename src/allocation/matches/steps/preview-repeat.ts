/** Gives a dry run with the ID of a running match that match's server. It reads only the cache. */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { withoutParameters } from "#rules/allocation/parameters.ts";
import { previewRepeat } from "#rules/allocation/repeat.ts";
import { allocationResponse } from "#rules/allocation/response.ts";
import { allocated, type Step } from "../../outcome.ts";
import type { MatchIndex } from "../local/match-index.ts";

export const previewingRepeats =
  (index: Pick<MatchIndex, "running">, gates: FeatureGates): Step =>
  async (request, call, next) => {
    const server = call.dryRun && !request.spec?.confirm && previewRepeat(request, (query) => index.running(query));
    if (!server) return next(request, call);
    const result = { state: "Allocated", gameServer: withoutParameters(server), replayed: true } as const;
    return allocated(allocationResponse(request, result, gates));
  };
