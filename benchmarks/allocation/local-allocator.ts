/** A new local cluster with Ready servers, and one connection to its allocator. */
import { once } from "node:events";
import { connect as connectHttp2, type OutgoingHttpHeaders } from "node:http2";
import { join } from "node:path";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { connect } from "#local/connection.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import { systemClock } from "#runtime/clock.ts";
import { inFolder, RunningCluster, START } from "../cluster.ts";
import { benchmarkServer, msPerOperation } from "./allocator-load.ts";

export interface LocalAllocator {
  readonly cluster: RunningCluster;
  /** Sends a REST request for the default namespace, and returns its HTTP status. */
  readonly post: (path: string, body: object, headers?: OutgoingHttpHeaders) => Promise<number>;
}

export const withLocalAllocator = <T>(
  checkout: string,
  servers: number,
  run: (allocator: LocalAllocator) => Promise<T>,
): Promise<T> =>
  inFolder(async (folder) => {
    await using cluster = await RunningCluster.start([...START, "--no-quick-start"], join(folder, "data"), checkout);
    await using cleanUp = new AsyncDisposableStack();
    const { client, close } = connect(cluster.dataDir, systemClock);
    cleanUp.defer(close);
    const url = (await readEndpoints(cluster.dataDir))?.allocatorUrl ?? "";
    const session = cleanUp.adopt(connectHttp2(url, { maxSessionMemory: 100 }), (each) => each.destroy());
    await msPerOperation(servers, 8, (index) => client.create(GAMESERVERS, benchmarkServer("ready", index)));
    await systemClock.sleep(500);
    const post: LocalAllocator["post"] = async (path, body, headers) => {
      const stream = session.request({ ":method": "POST", ":path": path, ...headers });
      stream.resume().end(JSON.stringify({ namespace: "default", ...body }));
      const [response] = await once(stream, "response");
      return response[":status"];
    };
    return await run({ cluster, post });
  });
