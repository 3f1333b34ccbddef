/**
 * Bursts of keyed REST allocations on one connection to `stadion start`, which has 30 Ready servers for each. Every request states a
 * deadline of 1 s. The figure is the servers that no caller got, against 30, in the worst of five bursts of each size.
 *
 * With `--baseline`, that checkout's figures follow with the prefix `baseline-`.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2";
import { join } from "node:path";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { connect } from "#local/connection.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import { systemClock } from "#runtime/clock.ts";
import { inFolder, ROOT, RunningCluster, START } from "../cluster.ts";
import { type Benchmark, type Figure, withBaseline } from "../figure.ts";
import { benchmarkServer, msPerOperation } from "./allocator-load.ts";

const SERVERS = 30;
const CALLERS = [30, 100, 600, 2000];
const ROUNDS = 5;

export const benchmark: Benchmark = async (report, { baseline }) => {
  const figures = await measure(ROOT, report);
  return baseline ? withBaseline(figures, await measure(baseline, (line) => report(`baseline: ${line}`))) : figures;
};

const measure = (checkout: string, report: (progress: string) => void): Promise<Figure[]> =>
  inFolder(async (folder) => {
    await using cluster = await RunningCluster.start([...START, "--no-quick-start"], join(folder, "data"), checkout);
    await using cleanUp = new AsyncDisposableStack();
    const { client, close } = connect(cluster.dataDir, systemClock);
    cleanUp.defer(close);
    const url = (await readEndpoints(cluster.dataDir))?.allocatorUrl ?? "";
    const session = cleanUp.adopt(connectHttp2(url, { maxSessionMemory: 100 }), (each) => each.destroy());
    let bursts = 0;
    const burst = async (callers: number): Promise<number> => {
      const first = SERVERS * bursts++;
      const labels = { burst: `${bursts}` };
      await msPerOperation(SERVERS, 8, (index) => {
        const server = benchmarkServer("ready", first + index);
        return client.create(GAMESERVERS, { ...server, metadata: { ...server.metadata, labels } });
      });
      await systemClock.sleep(500);
      const results = await Promise.all(Array.from({ length: callers }, () => isServed(session, labels)));
      return results.filter(Boolean).length;
    };
    const figures: Figure[] = [];
    for (const callers of CALLERS) {
      const served: number[] = [];
      while (served.length < ROUNDS) served.push(await burst(callers));
      report(`${callers} callers: served ${served.join(", ")}`);
      const value = SERVERS - Math.min(...served);
      figures.push({ name: `burst-local-${callers}-unused`, value, unit: "servers", against: SERVERS, target: 0.2 });
    }
    return figures;
  });

async function isServed(session: ClientHttp2Session, matchLabels: Record<string, string>): Promise<boolean> {
  const headers = { ":method": "POST", ":path": "/gameserverallocation", "grpc-timeout": "1S" };
  const stream = session.request({ ...headers, "idempotency-key": randomUUID() });
  stream.resume().end(JSON.stringify({ namespace: "default", gameServerSelectors: [{ matchLabels }] }));
  const [response] = await once(stream, "response");
  return response[":status"] === 200;
}
