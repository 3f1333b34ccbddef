/** Load for the allocator benchmarks. `BENCH_SCALE`, such as 0.1, scales the number of requests. */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import { create, toBinary } from "@bufbuild/protobuf";
import { encodeEnvelope } from "@connectrpc/connect/protocol";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { AllocationRequestSchema } from "#proto/gen/allocation/allocation_pb.ts";
import type { RequestInit } from "#tests/process-harness/allocator-clients.ts";

export const scaled = (count: number): number => Math.ceil(count * Number(process.env.BENCH_SCALE ?? 1));

export interface Call {
  readonly path: string;
  readonly body: Uint8Array;
}

/** Servers are grouped by what is measured on them. Only the `merged` group allows merged writes. */
export type Group = "ready" | "counters" | "merged";

export const allocation = (request: RequestInit): Call => ({
  path: "/allocation.AllocationService/Allocate",
  body: encodeEnvelope(0, toBinary(AllocationRequestSchema, create(AllocationRequestSchema, request))),
});

export const TAKE_READY: Call = allocation({
  namespace: "default",
  gameServerSelectors: [{ matchLabels: { group: "ready" } }],
});

/** Adds a session to an Allocated server that has room. */
export const increment = (group: Group): Call =>
  allocation({
    namespace: "default",
    gameServerSelectors: [{ matchLabels: { group }, gameServerState: 1, counters: { sessions: { minAvailable: 1n } } }],
    counters: { sessions: { action: "Increment", amount: 1n } },
  });

/** A development server, which needs no Pod. */
export function benchmarkServer(group: Group, index: number): GameServer {
  const counters = { sessions: { count: 0n, capacity: 1_000_000n } };
  const port = 20_000 + index;
  return {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: {
      name: `${group}-${index}`,
      namespace: "default",
      labels: { group },
      annotations: {
        "agones.dev/dev-address": "127.0.0.1",
        ...(group === "merged" && { "stadion.dev/merge-allocations": "true" }),
      },
    },
    spec: {
      ports: [{ name: "game", portPolicy: "Static", hostPort: port, containerPort: 7654 }],
      counters,
      template: { spec: { containers: [{ name: "game", image: "game:1" }] } },
    },
    status: {
      state: group === "ready" ? "Ready" : "Allocated",
      address: "127.0.0.1",
      nodeName: "node",
      ports: [{ name: "game", port }],
      counters,
    },
  };
}

/** Sends encoded calls to replicas in turn. A full gRPC client would use as much CPU as the server under test. */
export class LoadClient implements Disposable {
  readonly #sessions: readonly ClientHttp2Session[];
  #turn = 0;

  constructor(urls: readonly string[]) {
    this.#sessions = urls.map((url) => connect(url).on("error", () => {}));
  }

  /** Rejects unless the status is OK. */
  call({ path, body }: Call): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (headers: IncomingHttpHeaders): void => {
        if (headers["grpc-status"] === "0") resolve();
        else if (headers["grpc-status"]) reject(new Error(decodeURIComponent(`${headers["grpc-message"]}`)));
      };
      this.#sessions[this.#turn++ % this.#sessions.length]
        ?.request({ ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" })
        .on("response", settle)
        .on("trailers", settle)
        .on("error", reject)
        .resume()
        .end(body);
    });
  }

  [Symbol.dispose](): void {
    for (const session of this.#sessions) session.destroy();
  }
}

/** Runs `count` operations, `callers` at a time. Returns the elapsed milliseconds per operation: the inverse of throughput. */
export async function msPerOperation(
  count: number,
  callers: number,
  operation: (index: number) => Promise<unknown>,
): Promise<number> {
  let next = 0;
  const started = performance.now();
  const caller = async (): Promise<void> => {
    while (next < count) await operation(next++);
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return (performance.now() - started) / count;
}
