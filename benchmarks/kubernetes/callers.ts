/** Matchmakers that allocate, by default a Ready server of one fleet. They use HTTP/2 directly, since a full client would take CPU from the servers. */
import { once } from "node:events";
import { type ClientHttp2Session, connect, constants, type OutgoingHttpHeaders } from "node:http2";
import { setTimeout as sleep } from "node:timers/promises";
import type { ConnectionOptions } from "node:tls";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { encodeEnvelope } from "@connectrpc/connect/protocol";
import {
  AllocationRequestSchema,
  AllocationResponseSchema,
  GameServerSelector_GameServerState as State,
} from "#proto/gen/allocation/allocation_pb.ts";
import { ALLOCATIONS_PATH, type Installation, type Replica } from "#tests/kubernetes/rig/installation.ts";
import { FLEET_SELECTOR } from "#tests/kubernetes/rig/objects.ts";
import { readKubeconfig } from "#tests/process-harness/api.ts";

export type Outcome =
  | { readonly type: "served"; readonly name: string }
  | { readonly type: "refused"; readonly reason: string }
  | { readonly type: "timedOut" };

export interface Deadline {
  readonly ms: number;
  /** Whether the request states the deadline. The caller cancels the stream at the deadline in either case. */
  readonly sent: boolean;
}

export interface Request {
  readonly matchLabels?: Readonly<Record<string, string>>;
  /** Selects an Allocated server. */
  readonly joins?: boolean;
  readonly idempotencyKey?: string;
  readonly claimTimeoutSeconds?: number;
  readonly loadSeconds?: number;
  readonly confirm?: boolean;
}

interface Protocol {
  body(request: Request): Uint8Array | string;
  headers(timeoutMs: number | undefined): OutgoingHttpHeaders;
  /** `headers` includes the trailers. */
  outcome(headers: Readonly<Record<string, unknown>>, body: Buffer): Outcome;
}

/** Enough that no request waits for a free stream. */
const API_CONNECTIONS = 16;
const GRPC_DEADLINE_EXCEEDED = "4";
const GRPC_PREFIX_BYTES = 5;

export class Callers implements Disposable {
  /** Connections that the server closed. Each is opened again on its next use. */
  closedConnections = 0;
  readonly #connections: { readonly url: string; session?: ClientHttp2Session }[];
  readonly #tls: ConnectionOptions;
  readonly #protocol: Protocol;
  readonly #defaultBody: Uint8Array | string;
  #turn = 0;

  private constructor(urls: readonly string[], tls: ConnectionOptions, protocol: Protocol) {
    this.#connections = urls.map((url) => ({ url }));
    this.#tls = tls;
    this.#protocol = protocol;
    this.#defaultBody = protocol.body({});
  }

  /** Creates GameServerAllocations through the Kubernetes API. */
  static aggregated(kubeconfig: string): Promise<Callers> {
    const { server, authority, token } = readKubeconfig(kubeconfig);
    const allocation = { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation" };
    const protocol: Protocol = {
      body: ({ matchLabels = FLEET_SELECTOR, joins, ...spec }) => {
        const selectors = [{ matchLabels, gameServerState: joins ? "Allocated" : undefined }];
        return JSON.stringify({ ...allocation, spec: { ...spec, selectors } });
      },
      headers: (timeoutMs) => ({
        ":path": `${ALLOCATIONS_PATH}${timeoutMs ? `?timeout=${timeoutMs / 1000}s` : ""}`,
        authorization: `Bearer ${token}`,
        "content-type": "application/json",
      }),
      outcome: ({ ":status": code }, body) => {
        if (code === 504) return { type: "timedOut" };
        if (code !== 200 && code !== 201) return { type: "refused", reason: `HTTP ${code}` };
        const { state, gameServerName } = JSON.parse(body.toString()).status;
        return state === "Allocated" ? { type: "served", name: gameServerName } : { type: "refused", reason: state };
      },
    };
    return new Callers(Array(API_CONNECTIONS).fill(server), { ca: authority }, protocol).#connect();
  }

  /** Calls the allocators in turn with the chart's client certificate, over one connection for each. */
  static grpc(installation: Installation, allocators: readonly Replica[]): Promise<Callers> {
    const { "tls.crt": cert, "tls.key": key } = installation.secret("allocator-client.default");
    const ca = installation.secret("allocator-tls-ca")["tls-ca.crt"];
    const protocol: Protocol = {
      body: ({ matchLabels = FLEET_SELECTOR, joins, ...fields }) => {
        const gameServerSelectors = [{ matchLabels, gameServerState: joins ? State.ALLOCATED : State.READY }];
        const request = create(AllocationRequestSchema, { ...fields, namespace: "default", gameServerSelectors });
        return encodeEnvelope(0, toBinary(AllocationRequestSchema, request));
      },
      headers: (timeoutMs) => ({
        ":path": "/allocation.AllocationService/Allocate",
        "content-type": "application/grpc",
        te: "trailers",
        ...(timeoutMs && { "grpc-timeout": `${timeoutMs}m` }),
      }),
      outcome: ({ "grpc-status": code }, body) => {
        if (code === GRPC_DEADLINE_EXCEEDED) return { type: "timedOut" };
        if (code !== "0") return { type: "refused", reason: `gRPC ${code}` };
        const { gameServerName } = fromBinary(AllocationResponseSchema, body.subarray(GRPC_PREFIX_BYTES));
        return { type: "served", name: gameServerName };
      },
    };
    const urls = allocators.map(({ port }) => `https://127.0.0.1:${port("grpcPort")}`);
    return new Callers(urls, { ca, cert, key, servername: "agones-allocator.agones-system.svc" }, protocol).#connect();
  }

  async #connect(): Promise<this> {
    await Promise.all(this.#connections.map(() => once(this.#nextSession(), "connect")));
    return this;
  }

  #nextSession(): ClientHttp2Session {
    const connection = this.#connections[this.#turn++ % this.#connections.length];
    if (!connection) throw new Error("there is no server to call");
    if (connection.session?.closed || connection.session?.destroyed) this.closedConnections++;
    else if (connection.session) return connection.session;
    connection.session = connect(connection.url, { ...this.#tls, maxSessionMemory: 100 }).on("error", () => {});
    return connection.session;
  }

  allocate(deadline?: Deadline, request?: Request): Promise<Outcome> {
    const { promise, resolve } = Promise.withResolvers<Outcome>();
    const protocol = this.#protocol;
    const headers = { ":method": "POST", ...protocol.headers(deadline?.sent ? deadline.ms : undefined) };
    const stream = this.#nextSession().request(headers);
    const response: Record<string, unknown> = {};
    const chunks: Buffer[] = [];
    const cancel = (): void => {
      resolve({ type: "timedOut" });
      stream.close(constants.NGHTTP2_CANCEL);
    };
    const timer = deadline && setTimeout(cancel, deadline.ms);
    stream
      .on("response", (received) => Object.assign(response, received))
      .on("trailers", (received) => Object.assign(response, received))
      .on("data", (chunk: Buffer) => chunks.push(chunk))
      .on("error", () => {})
      .on("close", () => {
        clearTimeout(timer);
        const complete = !stream.rstCode && response[":status"];
        resolve(complete ? protocol.outcome(response, Buffer.concat(chunks)) : { type: "refused", reason: "reset" });
      })
      .end(request ? protocol.body(request) : this.#defaultBody);
    return promise;
  }

  [Symbol.dispose](): void {
    for (const { session } of this.#connections) session?.destroy();
  }
}

/** Starts `perSecond` operations a second for `seconds`, without waiting for earlier ones. */
export async function atRate<T>(perSecond: number, seconds: number, operation: () => Promise<T>): Promise<T[]> {
  const started = performance.now();
  const total = Math.round(perSecond * seconds);
  const results: Promise<T>[] = [];
  while (results.length < total) {
    const due = Math.min(total, ((performance.now() - started) / 1000) * perSecond);
    while (results.length < due) {
      const result = operation();
      // A failure is reported below, once all have started.
      result.catch(() => {});
      results.push(result);
    }
    await sleep(5);
  }
  return Promise.all(results);
}
