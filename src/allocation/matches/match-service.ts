/** Builds the match service on a cache of GameServers. maintainers/adr/0020-matches-are-found-on-their-servers.md has its design. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { oneLine } from "#api/meta/printable.ts";
import type { Client } from "#kube/client.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { Clock } from "#runtime/clock.ts";
import { TIMED_OUT } from "#runtime/deadline.ts";
import type { Admission } from "../admit/admission.ts";
import type { RestorePause } from "../admit/restore-pause.ts";
import type { EngineMetrics } from "../write/engine.ts";
import { AcrossClusters } from "./across-clusters.ts";
import { CheckBudget } from "./check-budget.ts";
import { checkRequest } from "./check-request.ts";
import { type FindPlaces, findPlaces, type Policies } from "./clusters.ts";
import { ListBudget } from "./list-budget.ts";
import { LocalEnds, type ServerCache } from "./local-ends.ts";
import { LocalMatches } from "./local-matches.ts";
import { MatchIndex } from "./match-index.ts";
import { DEFAULT_PAGE_SIZE, refusal, type ServeMatches, serving } from "./service.ts";

/** The longest that a call may take, even if its caller would wait longer. */
export const MAX_CALL_MS = 10_000;
const MAX_CALLER_LENGTH = 128;

export interface MatchServiceOptions {
  readonly client: Client;
  readonly gameServers: Pick<Informer<GameServer>, "addHandler" | "synced" | "ready"> & ServerCache;
  readonly admission: Admission;
  readonly policies: Policies;
  readonly restores?: RestorePause | undefined;
  readonly metrics?: Pick<EngineMetrics, "abandoned"> | undefined;
  readonly clock: Clock;
}

export interface Matches {
  readonly serve: ServeMatches;
  readonly placesOf: FindPlaces;
}

export function matchService(options: MatchServiceOptions): Matches & { readonly index: MatchIndex } {
  const { client, admission, gameServers, policies, restores, metrics, clock } = options;
  const index = new MatchIndex(clock, () => gameServers.isStale === true);
  gameServers.addHandler(index);
  const ends = new LocalEnds(index, gameServers, clock);
  const inCluster = serving(new LocalMatches(index, ends, client, admission, clock, () => metrics?.abandoned()));
  const local: ServeMatches = async (method, request, call) => {
    if (!gameServers.synced) await gameServers.ready();
    restores?.throwIfPaused();
    return inCluster(method, request, call);
  };
  const placesOf = findPlaces(local, policies);
  const across = serving(new AcrossClusters(local, placesOf, clock));
  const budget = new ListBudget(clock);
  const checks = new CheckBudget(clock);

  const serve: ServeMatches = async (method, request, call) => {
    checkRequest(request);
    if ("matches" in request) checks.spend(call.callerName, Object.keys(request.matches).length);
    const { forwarded } = request;
    const names = [forwarded?.caller ?? [], call.callerName].flat();
    const callerName = names.map((name) => oneLine(name.slice(0, MAX_CALLER_LENGTH).toWellFormed())).join(" via ");
    const deadline = call.deadline.atMost(MAX_CALL_MS);
    const run = (signal: AbortSignal) =>
      (forwarded ? local : across)(method, request, { ...call, deadline, signal, callerName });
    return deadline
      .run(call.signal, (signal) =>
        "pageSize" in request
          ? budget.spend(call, request.pageSize || DEFAULT_PAGE_SIZE, () => run(signal))
          : run(signal),
      )
      .catch((error: unknown) => {
        throw error === TIMED_OUT
          ? refusal("ServiceUnavailable", "UNAVAILABLE", "the call did not finish in time")
          : error;
      });
  };
  return { serve, placesOf, index };
}
