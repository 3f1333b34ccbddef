/** Makes a match ID's key last as long as its match, by restoring an expired record from the running server. */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { statusError } from "#api/meta/status.ts";
import { withoutParameters } from "#rules/allocation/parameters.ts";
import { repeatedServer, requireSameParameters } from "#rules/allocation/repeat.ts";
import { allocationResponse } from "#rules/allocation/response.ts";
import { markOf } from "#rules/match/marks.ts";
import { matchIdIn } from "#rules/match/names.ts";
import { isSameMatch, readMatch } from "#rules/match/read.ts";
import { requesterOf } from "../../admit/admission.ts";
import { RETRY_MS } from "../../admit/job.ts";
import { type KeyContext, KeyRecord, retrying } from "../../keys/key-record.ts";
import { allocated, type Step } from "../../outcome.ts";
import type { MatchIndex } from "../this-cluster/match-index.ts";

export const restoreKey =
  (index: Pick<MatchIndex, "running">, keys: KeyContext, gates: FeatureGates): Step =>
  async (request, call, next) => {
    const { spec = {} } = request;
    const cached = call.followsMatch && !spec.confirm && repeatedServer(request, (query) => index.running(query));
    if (!cached) return next(request, call);
    const record = new KeyRecord(keys, "server", requesterOf(request, call));
    const restored = await retrying(keys.clock, call.deadline.atMost(RETRY_MS), call.signal, async () => {
      if (await record.read("lookup")) return undefined;
      const server = await record.readServer(cached.metadata.name ?? "");
      if (!isSameMatch(cached, server) || markOf(server, matchIdIn(spec.metadata)).replaced) return undefined;
      requireSameParameters(server, spec);
      if (spec.wasm && readMatch(server).wasJoined)
        throw statusError(
          "Conflict",
          "spec.wasm: the match is running, but its key has expired, and a later allocation may have replaced the plugin's result",
        );
      if (!call.dryRun) await record.restore(server);
      return server;
    });
    if (!restored || !call.dryRun) return next(request, call);
    // The real request would find the restored record.
    const result = { state: "Allocated", gameServer: withoutParameters(restored), replayed: true } as const;
    return allocated(allocationResponse(request, result, gates));
  };
