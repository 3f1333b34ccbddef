/**
 * A backend follows 10,000 matches with the Node.js client's `endedMatches`, while 20 end and 20 start each second. Two allocator
 * processes serve it, on a local cluster's API server and controllers. The servers are development servers, which have no process.
 * A match ends as with `Shutdown()`. `--servers` sets the number of matches, and `BENCH_SCALE` scales the duration.
 *
 * - `delay`: the p99 from the write that ends a match to the backend. Baseline: the client's round of 500 ms. Target: 1 s.
 * - `requests`: the API reads that the loop adds while matches only end. Baseline: the number of ends. Target: none.
 * - `unknown`: the ends without an outcome while each replica is restarted in turn. Baseline: the number of ends. Target: none.
 * - `cpu`: the allocators' CPU time in each second. Baseline: the same load without the loop. Target: 150 ms more.
 * - `allocation`: the p99 of an allocation. Baseline: the same load without the loop. Target: 10 ms more.
 * - `memory`: the allocators' heaps after a collection. Baseline: their size without the loop, with as many ends. Target: 5 MiB more.
 *
 * An end that is early, wrong or never heard fails the benchmark.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "#local/connection.ts";
import { systemClock } from "#runtime/clock.ts";
import { inFolder, RunningCluster, START } from "../cluster.ts";
import type { Benchmark, Figure } from "../figure.ts";
import { msPerOperation, scaled } from "./allocator-load.ts";
import { Replica } from "./allocator-replica.ts";
import { Load } from "./ended-matches-load.ts";

const SECONDS = scaled(60);
const SPARE_SERVERS = 40;
const MIB = 1.048576;

const p99 = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[Math.ceil(0.99 * values.length) - 1] ?? 0;
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

export const benchmark: Benchmark = (report, { servers: [matches = 10_000] = [] }) =>
  inFolder(async (folder) => {
    await using cluster = await RunningCluster.start([...START, "--no-quick-start"], join(folder, "data"));
    await using cleanUp = new AsyncDisposableStack();
    const { client: api } = cleanUp.adopt(connect(cluster.dataDir, systemClock), (each) => each.close());
    const replicas = ["a", "b"].map((name) => cleanUp.use(new Replica(name, cluster.dataDir, folder)));
    for (const replica of replicas) await replica.start();
    const load = cleanUp.use(
      new Load(
        api,
        replicas.map(({ url }) => url),
      ),
    );
    await msPerOperation(matches + SPARE_SERVERS, 8, () => load.addServer());
    await msPerOperation(matches, 16, () => load.allocate());
    report(`${matches} matches are running`);

    const total = async (read: (replica: Replica) => number | Promise<number>) =>
      sum(await Promise.all(replicas.map(read)));
    const measure = async (name: string, seconds: number, allocates: boolean) => {
      const [heap, requests] = [await total((each) => each.heapMB()), await total((each) => each.requests())];
      const cpu = await total((each) => each.cpuMs());
      const allocations = await load.play(seconds, allocates);
      const cpuMs = ((await total((each) => each.cpuMs())) - cpu) / seconds;
      const added = (await total((each) => each.requests())) - requests;
      const heapMB = await total((each) => each.heapMB());
      report(
        `${name}: ${cpuMs.toFixed(0)} ms of CPU time a second, ${added} API reads, ${heapMB.toFixed(1)} MB of heap`,
      );
      return { cpuMs, allocationMs: p99(allocations), requests: added, heapMB, growthMB: heapMB - heap };
    };
    await load.play(scaled(10), true);
    const quietAlone = await measure("only ends, without the loop", scaled(5), false);
    const alone = await measure("without the loop", SECONDS, true);
    load.follow();
    const followed = await measure("with the loop", SECONDS, true);
    const steady = await load.heard();
    const quiet = await measure("only ends, with the loop", scaled(5), false);
    const quietEnds = await load.heard();

    let isUpgraded = false;
    const upgrade = async (): Promise<void> => {
      for (const replica of replicas) await sleep(1000).then(() => replica.restart());
    };
    const upgrading = upgrade().finally(() => {
      isUpgraded = true;
    });
    await Promise.all([upgrading, load.play(() => isUpgraded, true)]);
    const upgraded = await load.heard();
    report(
      `during the upgrade: ${upgraded.length} ends, p99 ${p99(upgraded.map(({ delayMs }) => delayMs)).toFixed(0)} ms`,
    );

    const figure = (name: string, value: number, unit: Figure["unit"], against: number, limit: number): Figure => ({
      ...{ name: `ended-matches-${name}`, value, unit, against },
      target: Number((limit / against).toPrecision(3)),
    });
    // Remembered ends take memory with or without the loop.
    const expectedMB = alone.heapMB + alone.growthMB;
    return [
      figure("delay", p99(steady.map(({ delayMs }) => delayMs)), "ms", 500, 1000),
      figure("requests", Math.max(0, quiet.requests - quietAlone.requests), "requests", quietEnds.length, 0),
      figure("unknown", upgraded.filter(({ outcome }) => outcome === "Unknown").length, "matches", upgraded.length, 0),
      figure("cpu", followed.cpuMs, "ms", alone.cpuMs, alone.cpuMs + 150),
      figure("allocation", followed.allocationMs, "ms", alone.allocationMs, alone.allocationMs + 10),
      figure("memory", followed.heapMB, "MB", expectedMB, expectedMB + 5 * MIB),
    ];
  });
