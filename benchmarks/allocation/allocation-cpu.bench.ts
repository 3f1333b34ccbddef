/**
 * The allocator's CPU time for each allocation of a Ready server, over gRPC, with 32 callers and a local cluster's API server.
 * The requests have no key, so they are the cheapest, and show an added cost most clearly. With tracing, every span is exported.
 *
 * Baseline: the allocator of `--baseline`, or else this one without tracing. The allocators take turns, after a round that warms
 * them up, and a figure is the median of `--runs` rounds, which are at least five.
 *
 * - `allocation-cpu`: without tracing. Its target is the baseline's most costly round.
 * - `allocation-cpu-traced`: with tracing. Its target is 15% more than the baseline.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { connect } from "#local/connection.ts";
import { systemClock } from "#runtime/clock.ts";
import { inFolder, RunningCluster, START } from "../cluster.ts";
import { type Benchmark, median } from "../figure.ts";
import { benchmarkServer, LoadClient, msPerOperation, scaled, TAKE_READY } from "./allocator-load.ts";
import { Replica } from "./allocator-replica.ts";

const CALLERS = 32;
/** In each turn. Their spans are one batch. */
const ALLOCATIONS = scaled(256);
/** For the caches before a round, and for Events and spans after it. */
const SETTLE_MS = 500;

export const benchmark: Benchmark = (report, { baseline, runs = 0 }) =>
  inFolder(async (folder) => {
    await using cluster = await RunningCluster.start([...START, "--no-quick-start"], join(folder, "data"));
    await using cleanUp = new AsyncDisposableStack();
    const { client, close } = connect(cluster.dataDir, systemClock);
    cleanUp.defer(close);
    let exports = 0;
    const collector = cleanUp.use(
      createServer((request, response) => request.resume().on("end", () => response.end() && exports++)),
    );
    await once(collector.listen(0, "127.0.0.1"), "listening");
    const endpoint = `http://127.0.0.1:${(collector.address() as AddressInfo).port}`;
    const options = {
      ...(baseline && { baseline: { checkout: baseline } }),
      off: { env: { OTEL_SDK_DISABLED: "true" } },
      on: {
        env: {
          OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: endpoint,
          OTEL_BSP_SCHEDULE_DELAY: "60000",
          OTEL_BSP_MAX_EXPORT_BATCH_SIZE: `${ALLOCATIONS}`,
        },
      },
    };
    const ways = Object.entries(options).map(([name, own]) => ({
      name,
      replica: cleanUp.use(new Replica(name, cluster.dataDir, folder, own)),
      costs: [] as number[],
    }));
    for (const { replica } of ways) await replica.start();

    let servers = 0;
    for (let round = 0; round <= Math.max(5, runs); round++)
      for (const { replica, costs } of [...ways.slice(round % ways.length), ...ways.slice(0, round % ways.length)]) {
        await msPerOperation(ALLOCATIONS, 8, () => client.create(GAMESERVERS, benchmarkServer("ready", servers++)));
        await systemClock.sleep(SETTLE_MS);
        using load = new LoadClient([replica.url]);
        const before = replica.cpuMs();
        await msPerOperation(ALLOCATIONS, CALLERS, () => load.call(TAKE_READY));
        await systemClock.sleep(SETTLE_MS);
        if (round > 0) costs.push((replica.cpuMs() - before) / ALLOCATIONS);
      }
    if (exports === 0) throw new Error("no span was exported");

    for (const { name, costs } of ways) report(`${name}: ${costs.map((ms) => ms.toFixed(2)).join(", ")} ms`);
    const [base = [], off = [], on = []] = [ways[0], ways.at(-2), ways.at(-1)].map((way) => way?.costs);
    const against = median(base);
    const spread = Number((Math.max(...base) / against).toPrecision(3));
    return [
      { name: "allocation-cpu", value: median(off), unit: "ms", against, target: spread },
      { name: "allocation-cpu-traced", value: median(on), unit: "ms", against, target: 1.15 },
    ];
  });
