/**
 * The time for each join while 256 callers join running matches on a local cluster, over gRPC. It is the inverse of the
 * joins served in a second. Each join holds one seat by the match's ID, for a new player.
 *
 * Baseline: an allocation that selects the match by its label `match` and holds the same seat. The two alternate in rounds,
 * each on matches of its own, and the figure has the median rounds.
 *
 * Phases: `spread` has 512 matches, `crowded` has 8, and `merged` has 8 that allow merged writes. `--runs` sets the rounds.
 */
import { join } from "node:path";
import { create, toBinary } from "@bufbuild/protobuf";
import { encodeEnvelope } from "@connectrpc/connect/protocol";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { connect } from "#local/connection.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import { JoinMatchRequestSchema } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { systemClock } from "#runtime/clock.ts";
import { inFolder, RunningCluster, START } from "../cluster.ts";
import { type Benchmark, type Figure, median, selectPhases } from "../figure.ts";
import { allocation, benchmarkServer, type Call, LoadClient, msPerOperation, scaled } from "./allocator-load.ts";

const CALLERS = 256;
const PHASES = {
  spread: { matches: 512, joins: 2048, merges: false },
  crowded: { matches: 8, joins: 768, merges: false },
  merged: { matches: 8, joins: 2048, merges: true },
};
/** At least 0.9 times as many joins a second. */
const TARGET = 1 / 0.9;
const HOLD_SECONDS = 3600;
const namespace = "default";

const WAYS = {
  call: (matchId: string, player: string): Call => {
    const request = { namespace, matchId, players: [player], holdSeconds: HOLD_SECONDS };
    return {
      path: "/stadion.matches.v1.MatchService/JoinMatch",
      body: encodeEnvelope(0, toBinary(JoinMatchRequestSchema, create(JoinMatchRequestSchema, request))),
    };
  },
  selector: (match: string, player: string): Call =>
    allocation({
      namespace,
      gameServerSelectors: [{ matchLabels: { match }, gameServerState: 1 }],
      lists: { players: { addValues: [player], holdSeconds: HOLD_SECONDS } },
    }),
};

function lobbyServer(index: number, merges: boolean): GameServer {
  const { metadata, spec, status, ...rest } = benchmarkServer("ready", index);
  const lists = { players: { capacity: 1000n } };
  const annotations = { ...metadata.annotations, ...(merges && { "stadion.dev/merge-allocations": "true" }) };
  return { ...rest, metadata: { ...metadata, annotations }, spec: { ...spec, lists }, status: { ...status, lists } };
}

export const benchmark: Benchmark = async (report, options) => {
  const figures: Figure[] = [];
  for (const phase of selectPhases(Object.keys(PHASES) as (keyof typeof PHASES)[], options)) {
    const { call, selector } = await inFolder((folder) =>
      measure(folder, PHASES[phase], Math.max(3, options.runs ?? 0)),
    );
    const rates = (times: readonly number[]): string => times.map((ms) => Math.round(1000 / ms)).join(", ");
    report(`${phase}: ${rates(call)} joins a second, against ${rates(selector)} with a selector`);
    figures.push({ name: `join-${phase}`, value: median(call), unit: "ms", against: median(selector), target: TARGET });
  }
  return figures;
};

/** The milliseconds for each join, in every round after one that warms up. */
async function measure(
  folder: string,
  { matches, joins, merges }: (typeof PHASES)[keyof typeof PHASES],
  rounds: number,
): Promise<Record<keyof typeof WAYS, number[]>> {
  await using cluster = await RunningCluster.start([...START, "--no-quick-start"], join(folder, "data"));
  await using cleanUp = new AsyncDisposableStack();
  const { client, close } = connect(cluster.dataDir, systemClock);
  cleanUp.defer(close);
  using load = new LoadClient([(await readEndpoints(cluster.dataDir))?.allocatorUrl ?? ""]);
  const times = { call: [] as number[], selector: [] as number[] };
  let servers = 0;
  for (let round = 0; round <= rounds; round++)
    for (const way of round % 2 ? (["call", "selector"] as const) : (["selector", "call"] as const)) {
      const idOf = (index: number): string => `${way}-${round}-${index % matches}`;
      await msPerOperation(matches, 8, () => client.create(GAMESERVERS, lobbyServer(servers++, merges)));
      await msPerOperation(matches, 8, (index) =>
        load.call(allocation({ namespace, matchId: idOf(index), waitSeconds: 10 })),
      );
      const calls = Array.from({ length: scaled(joins) }, (_, index) =>
        WAYS[way](idOf(index), `player-${round}-${index}`),
      );
      await systemClock.sleep(1000);
      const ms = await msPerOperation(calls.length, CALLERS, (index) => load.call(calls[index] as Call));
      if (round > 0) times[way].push(ms);
    }
  return times;
}
