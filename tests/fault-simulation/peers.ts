/** The gRPC connections from one cluster's allocators to those of another, and what can go wrong with them. */
import { Code, ConnectError, type Transport } from "@connectrpc/connect";
import { arrivingNow, newCall } from "#allocation/call.ts";
import { failureOf, Refusal } from "#allocation/failure.ts";
import { type Input, type Method, NEEDED_PERMISSION } from "#allocation/matches/service.ts";
import { type Connection, NOT_SENT } from "#allocation/route/remote-connection.ts";
import { Access } from "#allocation/serve/access.ts";
import { allocateCall } from "#allocation/serve/allocate-call.ts";
import type { Permission } from "#api/allocation/permissions.ts";
import { timeoutMs as parseTimeout } from "#net/grpc/grpc-timeout.ts";
import { RPC_CODES, type RpcCode } from "#net/grpc/rpc-error.ts";
import { type AllocationRequest, AllocationService } from "#proto/gen/allocation/allocation_pb.ts";
import { ErrorInfoSchema } from "#proto/gen/google/rpc/error_details_pb.ts";
import { HealthCheckResponse_ServingStatus as Serving } from "#proto/gen/grpc/health/v1/health_pb.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import type { Allocator } from "./programs.ts";
import type { Simulation } from "./simulation.ts";
import type { Process } from "./timeline.ts";

/** As in `RemoteConnection`. */
const CONNECT_TIMEOUT_MS = 5000;
/** TCP, TLS and the HTTP/2 settings. */
const HANDSHAKE_ROUND_TRIPS = 3;
/** Replicas are only ever killed. */
const NEVER_STOPS = new AbortController().signal;

/** A scenario may change these at any time. */
export interface PeerFaults {
  /** New connections fail at once, as with a closed port or an expired certificate. */
  refuses?: boolean;
  /** Whatever is sent in that direction is held until this time. */
  requestsHeldUntil?: number;
  responsesHeldUntil?: number;
  responseDelayMs?: number;
  /** The fraction of calls whose connection breaks after the allocator has run them. */
  responseLoss?: number;
  /** A proxy answers every call with HTTP 503. */
  proxyFails?: boolean;
  /** The fractions of allocations that fail at once, and that get no response. Health checks still pass. */
  failing?: number;
  hanging?: number;
}

/** Another cluster, as the network shows it. */
export class Peer {
  readonly cluster: Simulation;
  readonly oneWayMs: number;
  readonly connections = new Set<PeerConnection>();
  faults: PeerFaults = {};
  /** What it grants to the credentials of the policy. */
  permissions: readonly Permission[] = ["read", "end"];

  constructor(cluster: Simulation, oneWayMs: number) {
    this.cluster = cluster;
    this.oneWayMs = oneWayMs;
  }

  connect(client: Process): Connection {
    return new PeerConnection(this, client);
  }

  resetConnections(): void {
    for (const connection of this.connections) connection.reset();
  }
}

/** It stands in for `RemoteConnection`, and for the listener at the other end. It stays on one replica. */
class PeerConnection implements Connection {
  readonly ready: Promise<void>;
  readonly transport = { unary: this.#unary.bind(this) } as unknown as Transport;
  isUsable = true;
  readonly #peer: Peer;
  readonly #client: Process;
  readonly #broken = new AbortController();
  #server: Allocator | undefined;
  /** The arrival times of the last messages, since TCP keeps the order. */
  readonly #due = { request: 0, response: 0 };

  constructor(peer: Peer, client: Process) {
    this.#peer = peer;
    this.#client = client;
    peer.connections.add(this);
    client.killed.addEventListener("abort", () => this.#toServer(() => this.reset()), { signal: this.#broken.signal });
    this.ready = client.sleep(1).then(() => this.#handshake());
    this.ready.catch(() => this.reset());
  }

  retire(): void {
    this.isUsable = false;
  }

  reset(): void {
    this.retire();
    this.#peer.connections.delete(this);
    this.#broken.abort();
  }

  #handshake(): Promise<void> {
    const { timeline, allocators } = this.#peer.cluster;
    return new Promise((resolve, reject) => {
      const exchange = (left: number): void =>
        this.#toServer(() => {
          this.#server ??= timeline.pick(allocators.filter(({ ready }) => ready));
          if (this.#peer.faults.refuses || !this.#server?.ready || this.#broken.signal.aborted) {
            this.#toClient(() => reject(new Error("connection refused")));
            return;
          }
          const { signal } = this.#broken;
          if (left === 1) this.#server.process.killed.addEventListener("abort", () => this.reset(), { signal });
          this.#toClient(() => (left === 1 ? resolve() : exchange(left - 1)));
        });
      this.#client.after(CONNECT_TIMEOUT_MS, () => reject(new Error("timed out")));
      exchange(HANDSHAKE_ROUND_TRIPS);
    });
  }

  #unary(...[method, signal, , headers, input]: Parameters<Transport["unary"]>): Promise<{ message: unknown }> {
    if (!this.isUsable) return Promise.reject(new ConnectError(NOT_SENT, Code.Unavailable));
    const { timeline } = this.#peer.cluster;
    const { promise, resolve, reject } = Promise.withResolvers<{ message: unknown }>();
    const [left, settled] = [new AbortController(), new AbortController()];
    const on = (event: AbortSignal | undefined, listener: () => void): void =>
      event?.addEventListener("abort", listener, { signal: settled.signal });
    on(signal, () => {
      reject(new ConnectError("cancelled", Code.Canceled));
      this.#toServer(() => left.abort());
    });
    on(this.#broken.signal, () => {
      this.#client.after(0, () => reject(new ConnectError("connection reset", Code.Unavailable)));
      left.abort();
    });
    const respond = (settle: () => void): void => {
      if (timeline.chance(this.#peer.faults.responseLoss ?? 0)) this.reset();
      else if (!this.#broken.signal.aborted) this.#toClient(settle);
    };
    const timeoutMs = parseTimeout(new Headers(headers).get("grpc-timeout") ?? undefined);
    this.#toServer(() => {
      if (this.#broken.signal.aborted) return;
      const request = method.parent === AllocationService ? (input as AllocationRequest) : undefined;
      const served =
        method.parent === MatchService
          ? this.#serveMatches(method.localName as Method, input as Input<Method>, left, timeoutMs)
          : this.#serve(request, left, timeoutMs);
      served.then(
        (message) => respond(() => resolve({ message })),
        (error: unknown) => respond(() => reject(error)),
      );
    });
    return promise.finally(() => settled.abort());
  }

  async #serveMatches(
    method: Method,
    request: Input<Method>,
    { signal }: AbortController,
    timeoutMs?: number,
  ): Promise<unknown> {
    const { matches, process } = this.#server as Allocator;
    const call = {
      ...newCall({}, { timing: arrivingNow(process, timeoutMs), signal }, process),
      callerName: this.#client.name,
    };
    const access = new Access({
      gates,
      clock: process,
      log,
      clientPermissions: new Map([["*", this.#peer.permissions]]),
    });
    const identity = { caller: { name: this.#client.name }, sender: { address: this.#client.name } };
    const permitted = access.permit(identity, request.namespace, NEEDED_PERMISSION[method]);
    const reply = "code" in permitted ? Promise.reject(new Refusal(permitted)) : matches(method, request, call);
    return reply.catch((error: unknown) => {
      const { code, message, info } = failureOf(error);
      const details = [{ desc: ErrorInfoSchema, value: { ...info, domain: "stadion.dev" } }];
      throw new ConnectError(message, RPC_CODES[code as RpcCode], {}, details);
    });
  }

  /** Without a request, it is a health check. */
  async #serve(request: AllocationRequest | undefined, left: AbortController, timeoutMs?: number): Promise<unknown> {
    const { allocate, checkApi, process } = this.#server as Allocator;
    if (this.#peer.faults.proxyFails) throw new ConnectError("HTTP 503", Code.Unavailable);
    if (!request)
      return checkApi().then(
        () => ({ status: Serving.SERVING }),
        () => ({ status: Serving.NOT_SERVING }),
      );
    const { failing, hanging } = this.#peer.faults;
    const { timeline } = this.#peer.cluster;
    if (hanging && timeline.chance(hanging)) return new Promise(() => {});
    if (failing && timeline.chance(failing))
      throw new ConnectError("internal error", Code.Internal, { "grpc-status": "13" });
    const deadline = new ConnectError("the operation timed out", Code.DeadlineExceeded);
    const cancel = timeoutMs === undefined ? undefined : process.after(timeoutMs, () => left.abort(deadline));
    const options = { allocate, gates, clock: process, log };
    const call = allocateCall(options, new Access(options), NEVER_STOPS);
    const identity = { caller: { name: this.#client.name }, sender: { address: this.#client.name } };
    const arrival = { ...arrivingNow(process, timeoutMs), identity };
    const { response, error } = await call({ request, arrival, signal: left.signal });
    cancel?.();
    if (!error) return response;
    const { code, message, errorInfo } = error;
    const details = [{ desc: ErrorInfoSchema, value: { ...errorInfo, domain: "stadion.dev" } }];
    const trailers = { "grpc-status": `${code}`, "grpc-message": encodeURIComponent(message) };
    throw left.signal.aborted ? deadline : new ConnectError(message, code, trailers, details);
  }

  #toServer(arrive: () => void): void {
    const { cluster, oneWayMs, faults } = this.#peer;
    cluster.timeline.after(this.#delay("request", oneWayMs, faults.requestsHeldUntil), arrive);
  }

  #toClient(arrive: () => void): void {
    const { oneWayMs, faults } = this.#peer;
    const delayMs = oneWayMs + (faults.responseDelayMs ?? 0);
    this.#client.after(this.#delay("response", delayMs, faults.responsesHeldUntil), arrive);
  }

  #delay(direction: "request" | "response", delayMs: number, heldUntil = 0): number {
    const { timeline } = this.#peer.cluster;
    const due = Math.max(timeline.now, heldUntil) + delayMs + timeline.around(1);
    this.#due[direction] = Math.max(due, this.#due[direction] + 0.001);
    return this.#due[direction] - timeline.now;
  }
}
