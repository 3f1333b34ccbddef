/** The match service of a process in front of the processor. It has no caches until its first call. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { shareEqualParts } from "#kube/caches/cache-transforms.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import { Admission } from "../admit/admission.ts";
import { RestorePause } from "../admit/restore-pause.ts";
import type { ApiCheck } from "../route/api-check.ts";
import { ClusterMonitor, type ClusterOptions } from "../route/cluster-monitor.ts";
import { watchStoppedPods } from "./this-cluster/game-exits.ts";
import { type Matches, type MatchServiceOptions, matchService } from "./wire.ts";

export type OnDemandOptions = ClusterOptions &
  Pick<MatchServiceOptions, "metrics"> & { readonly systemNamespace?: string };

export function matchesOnDemand(checkApi: ApiCheck, options: OnDemandOptions): Matches & Runnable {
  const { client, clock, log, random, systemNamespace: namespace } = options;
  const needed = Promise.withResolvers<readonly Runnable[]>();
  let matches: Matches | undefined;
  const start = (): Matches => {
    if (matches) return matches;
    const restores = namespace ? new RestorePause({ client, namespace, clock, log }) : undefined;
    const cache = { clock, log, random, acceptList: restores?.acceptList, transform: shareEqualParts<GameServer>() };
    const gameServers = createInformer(client, GAMESERVERS, cache);
    const pods = watchStoppedPods(client, { clock, log, random });
    const policies = new ClusterMonitor(checkApi, options);
    // This process has no engine, so it allocates no server itself.
    const admission = new Admission(0, clock);
    matches = matchService({
      client,
      admission,
      gameServers,
      pods,
      policies,
      restores,
      metrics: options.metrics,
      clock,
    });
    needed.resolve([gameServers, pods, policies]);
    return matches;
  };
  return {
    name: "match service",
    serve: (method, request, call) => start().serve(method, request, call),
    placesOf: (where, call) => start().placesOf(where, call),
    run: async (signal) => {
      const runnables = await Promise.race([needed.promise, aborted(signal)]);
      if (runnables) await Promise.all(runnables.map((each) => each.run(signal)));
    },
  };
}
