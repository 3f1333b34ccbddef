/**
 * Allocation while other callers read matches as fast as they can, through the gRPC service of `stadion start`. Each figure is the
 * median time of one caller's allocations, beside 256 reads in flight that are repeated at once, even after a refusal.
 *
 * - `read-flood-get`: the readers find running matches.
 * - `read-flood-miss`: they ask for IDs that do not exist, which needs the API server.
 * - `read-flood-list`: they list pages of 500.
 *
 * Baseline: the same allocations without readers. The benchmark fails if any allocation is refused.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { encodeEnvelope } from "@connectrpc/connect/protocol";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { connect } from "#local/connection.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { systemClock } from "#runtime/clock.ts";
import { inFolder, RunningCluster, START } from "../cluster.ts";
import { type Benchmark, type Figure, median } from "../figure.ts";
import { benchmarkServer, type Call, LoadClient, msPerOperation, scaled, startMatch } from "./allocator-load.ts";

const READERS = 256;
const MATCHES = 500;
const CALLS = scaled(100);
/** Long enough to use up the readers' bursts. */
const WARM_UP_MS = 3000;

type Methods = typeof MatchService.method;

function read<M extends "getMatch" | "listMatches">(method: M, fields: MessageInitShape<Methods[M]["input"]>): Call {
  const { name, input } = MatchService.method[method];
  const message = create(input, { namespace: "default", ...fields } as never);
  return { path: `/${MatchService.typeName}/${name}`, body: encodeEnvelope(0, toBinary(input, message)) };
}

const FLOODS: Readonly<Record<string, (serial: number) => Call>> = {
  get: (serial) => read("getMatch", { matchId: `match-${serial % MATCHES}` }),
  miss: (serial) => read("getMatch", { matchId: `absent-${serial}` }),
  list: () => read("listMatches", { pageSize: 500 }),
};

export const benchmark: Benchmark = (report) =>
  inFolder(async (folder) => {
    await using cluster = await RunningCluster.start([...START, "--no-quick-start"], join(folder, "data"));
    const { client, close } = connect(cluster.dataDir, systemClock);
    await msPerOperation(MATCHES + CALLS * (Object.keys(FLOODS).length + 1), 32, (index) =>
      client.create(GAMESERVERS, benchmarkServer("ready", index)),
    ).finally(close);
    const urls = [(await readEndpoints(cluster.dataDir))?.allocatorUrl ?? ""];
    using matchmaker = new LoadClient(urls);
    let matches = 0;
    const allocate = (): Promise<void> => matchmaker.call(startMatch(`match-${matches++}`));
    await msPerOperation(MATCHES, 8, allocate);

    const measure = async (name: string): Promise<number> => {
      const times: number[] = [];
      while (times.length < CALLS) times.push(await msPerOperation(1, 1, allocate));
      report(`${name}: the slowest of ${CALLS} allocations took ${Math.round(Math.max(...times))} ms`);
      return median(times);
    };
    const against = await measure("no readers");
    const figures: Figure[] = [];
    for (const [name, next] of Object.entries(FLOODS)) {
      using readers = new LoadClient(urls);
      let [sent, served, isOver] = [0, 0, false];
      const reader = async (): Promise<void> => {
        while (!isOver)
          await readers.call(next(sent++)).then(
            () => served++,
            () => {},
          );
      };
      const started = performance.now();
      const flood = Promise.all(Array.from({ length: READERS }, reader));
      await sleep(WARM_UP_MS);
      const value = await measure(name).finally(() => (isOver = true));
      const perSecond = (count: number): number => Math.round((1000 * count) / (performance.now() - started));
      report(`${name}: ${perSecond(sent)} reads a second, of which ${perSecond(served)} succeeded`);
      await flood;
      figures.push({ name: `read-flood-${name}`, value, unit: "ms", against, target: null });
    }
    return figures;
  });
