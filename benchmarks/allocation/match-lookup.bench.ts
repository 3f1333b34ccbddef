/**
 * The match service alone, without a listener: the time to find one match by its ID, and to list a page of 50, among 10,000 running
 * matches. The baseline is the same call among 100. Both include the JSON encoding of the response.
 */
import { create, toJsonString } from "@bufbuild/protobuf";
import { matchService } from "#allocation/matches/match-service.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Client } from "#kube/client.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { systemClock } from "#runtime/clock.ts";
import { type Benchmark, type Figure, median } from "../figure.ts";
import { bareCall, bareRequest, bareServer } from "./bare-engine.ts";

const SIZES = [10_000, 100];
const ROUNDS = 60;
const CALLS = { getMatch: 200, listMatches: 4 };

export const benchmark: Benchmark = async (report) => {
  const figures: Figure[] = [];
  for (const [method, name] of [
    ["getMatch", "match-lookup"],
    ["listMatches", "match-list-page"],
  ] as const) {
    report(name);
    const clusters = SIZES.map((size) => ({ measure: clusterWith(size), times: [] as number[] }));
    for (let round = 0; round < ROUNDS; round++)
      for (const { measure, times } of clusters) times.push(await measure(method));
    const [value = 0, against = 0] = clusters.map(({ times }) => median(times));
    figures.push({ name, value, unit: "ms", against, target: 1.5 });
  }
  return figures;
};

/** Returns a function that measures one round. It has no client, so a call that left the cache would fail. */
function clusterWith(size: number): (method: keyof typeof CALLS) => Promise<number> {
  const gates = featureGates();
  const addHandler = (handler: InformerHandler<GameServer>) => {
    for (let serial = 0; serial < size; serial++) {
      const match = { match: `match-${serial}` };
      const server = bareServer(serial, { address: "10.0.0.1", ports: [{ name: "play", port: 7000 }] });
      handler.add?.(
        applyAllocation(server, { metadata: { labels: match, annotations: match } }, Date.now(), gates).gameServer,
      );
    }
    return () => {};
  };
  // Each call skips a second, so that the budget of lists never runs out.
  let skippedMs = 0;
  const { serve } = matchService({
    client: {} as Client,
    gameServers: { synced: true, ready: async () => {}, addHandler },
    policies: { mayHavePolicies: () => false } as never,
    clock: { ...systemClock, monotonic: () => systemClock.monotonic() + skippedMs },
  });
  return async (method) => {
    const { input, output } = MatchService.method[method];
    const started = performance.now();
    for (let each = 0; each < CALLS[method]; each++) {
      skippedMs += 1000;
      const fields = {
        namespace: "default",
        fleet: "arena",
        matchId: `match-${Math.floor(Math.random() * size)}`,
        pageSize: 50,
      };
      const call = { ...bareCall(bareRequest({})), callerName: "benchmark" };
      toJsonString(output, (await serve(method, create(input, fields) as never, call)) as never);
    }
    return (performance.now() - started) / CALLS[method];
  };
}
