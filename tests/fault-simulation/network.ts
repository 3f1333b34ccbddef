/** Everything between a process's API client and the embedded API server: connections, latency, slots, capacity, watch lag and failures. */
import { EventEmitter, on } from "node:events";
import type { ApiHandler } from "#api/meta/exchange.ts";
import type { KubeObject, WatchEvent } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import { retryingTransport } from "#kube/transport/retrying-transport.ts";
import { type Transport, TransportError, type TransportRequest } from "#kube/transport/transport.ts";
import type { HttpTransport } from "#kube/transport/transport-http.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { Seats } from "./seats.ts";
import type { Process, Role, Timeline } from "./timeline.ts";

/** A scenario may change these at any time. */
export interface Conditions {
  /** Requests per second that the API server can process. */
  capacity: number;
  /** The mean delay in each direction. */
  latencyMs: number;
  /** The mean additional delay before a write is committed. */
  writeLatencyMs: number;
  /** The mean delay of a watch event. */
  watchLagMs: number;
  /** The fraction of each role's requests that fail. */
  failureRates: Partial<Record<Role, number>>;
}

const FAILURES = ["throttled", "lost request", "lost response", "error after commit", "late arrival"] as const;
/** As in the HTTP transport. */
export const REQUEST_TIMEOUT_MS = 30_000;
const MAX_LATE_ARRIVAL_MS = 200;

export class Network {
  readonly timeline: Timeline;
  readonly conditions: Conditions;
  /** Called when a write leaves a process, after which nothing can recall it. */
  readonly onWriteSent: ((sender: Process, request: TransportRequest) => void)[] = [];
  readonly totals = { requests: 0, failures: 0 };
  /** The sender of the request that the API server executed last. It executes one for each timer, so this names a change's author. */
  author: Process | undefined;
  /** The API server refuses connections until this time. */
  downUntil = 0;
  /** The time that admission webhooks add to a request. */
  admissionDelayMs = (_request: TransportRequest): number => 0;
  /** Chooses requests whose connection is reset before they arrive. */
  losesRequest = (_request: TransportRequest): boolean => false;
  /** Chooses requests whose connection is reset first, and which arrive later. */
  delaysRequest = (_request: TransportRequest): boolean => false;
  /** The same happens once to each of these, even during an outage. */
  readonly lateRequests = new Set<TransportRequest>();
  /** Chooses requests that an admission policy refuses. */
  deniesRequest = (_sender: Process, _request: TransportRequest): boolean => false;
  readonly seats: Seats;
  readonly #server: Transport;
  /** Requests in progress, by the value of `#work` at which each finishes. */
  readonly #jobs: { readonly finish: number; readonly run: () => void }[] = [];
  /** The work done so far for a request that was always in progress. */
  #work = 0;
  #workedUntil = 0;
  #cancelFinish = (): void => {};

  constructor(timeline: Timeline, handler: ApiHandler, conditions: Conditions) {
    this.timeline = timeline;
    this.conditions = conditions;
    this.seats = new Seats(timeline);
    this.#server = inProcessTransport(handler, { username: "admin", groups: ["system:masters"] });
  }

  /** Executes a request once it has a slot, and calls `reject` if it gets none. Kubernetes' own requests need none. */
  admit(sender: Process, request: TransportRequest, call: (server: Transport) => void, reject: () => void): void {
    const run = (release: () => void): void =>
      this.#execute(sender, request, (server) => {
        call(server);
        release();
      });
    if (sender.role === "cluster") run(ignore);
    else this.seats.take(sender.role, run, reject);
  }

  /**
   * Executes a request once the server has done the work for it. Like a busy CPU, the server shares its capacity among all
   * requests in progress, so an overload slows every one. Leases and Kubernetes' own requests cost nothing.
   */
  #execute(sender: Process, request: TransportRequest, call: (server: Transport) => void): void {
    const { timeline } = this;
    const { method, path } = request;
    const delayMs = (): number => this.admissionDelayMs(request) + timeline.around(this.conditions.writeLatencyMs);
    const run = (): void =>
      void timeline.after(method === "GET" ? 0 : delayMs(), () => {
        this.author = sender;
        call(this.#server);
      });
    if (sender.role === "cluster" || path.includes("/leases")) {
      run();
      return;
    }
    this.#advanceWork();
    const finish = this.#work + timeline.between(0.5, 1.5);
    this.#jobs.splice(this.#jobs.findLastIndex((job) => job.finish <= finish) + 1, 0, { finish, run });
    this.#scheduleFinish();
  }

  #advanceWork(): void {
    const { now } = this.timeline;
    if (this.#jobs.length > 0) this.#work += (now - this.#workedUntil) / this.#msPerUnitOfWork();
    this.#workedUntil = now;
  }

  #msPerUnitOfWork(): number {
    return (1000 * this.#jobs.length) / this.conditions.capacity;
  }

  #scheduleFinish(): void {
    this.#cancelFinish();
    const [next] = this.#jobs;
    if (!next) return;
    this.#cancelFinish = this.timeline.after((next.finish - this.#work) * this.#msPerUnitOfWork(), () => {
      this.#advanceWork();
      this.#jobs.shift()?.run();
      this.#scheduleFinish();
    });
  }
}

/** One connection pool of a process. It stands in for `httpsTransport`. */
export class Link {
  readonly transport: HttpTransport;
  /** Requests are dropped without an error until this time. */
  droppedUntil = 0;
  /** Watch events are held back until this time. */
  stalledUntil = 0;
  /** Until this time, a watch expires in place of its next event. */
  expiresUntil = 0;
  /** The revision up to which the process has been sent all GameServer changes. */
  deliveredRevision = 0;
  readonly #network: Network;
  readonly #process: Process;

  constructor(network: Network, process: Process, connections: number) {
    this.#network = network;
    this.#process = process;
    const pool = new Semaphore(connections);
    this.transport = retryingTransport(
      {
        exchange: (request) => pool.run(() => this.#exchange(request), request.signal),
        watch: (request) => {
          // A list reaches the cache only after the check for a restore. The watch that follows shows that it has.
          this.#noteDelivery(request, request.query?.resourceVersion);
          return this.#watch(request);
        },
        text: () => Promise.reject(new Error("text streams are not simulated")),
        close: async () => {},
      },
      process,
    );
  }

  async #exchange(request: TransportRequest): ReturnType<Transport["exchange"]> {
    return await this.#send(request, (server) => server.exchange({ ...request, signal: undefined }));
  }

  #noteDelivery({ path, query }: TransportRequest, resourceVersion: unknown): void {
    if (path.endsWith("/gameservers") && !query?.labelSelector) this.deliveredRevision = Number(resourceVersion);
  }

  /** Aborting or timing out stops the wait for the response. The server still executes the request. */
  #send<T>(request: TransportRequest, call: (server: Transport) => Promise<T>): Promise<T> {
    const [network, process] = [this.#network, this.#process];
    const { timeline, conditions } = network;
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const { signal, timeoutMs = REQUEST_TIMEOUT_MS } = request;
    if (process.killed.aborted) return promise;
    request.beforeSend?.();
    signal?.throwIfAborted();
    const abort = (): void => reject(signal?.reason);
    signal?.addEventListener("abort", abort);
    const cancelTimeout = process.after(timeoutMs, () => reject(new TransportError("timed out")));
    const respond = (settle: () => void): void => void process.after(timeline.around(conditions.latencyMs), settle);
    const fail = (error: unknown): void => respond(() => reject(error));
    const arrive = (delayMs: number, onResult: (value: T) => void, onError: (error: unknown) => void): void =>
      void timeline.after(delayMs + timeline.around(conditions.latencyMs), () =>
        network.admit(
          process,
          request,
          (server) => void call(server).then(onResult, onError),
          () => onError(statusError("TooManyRequests", "no seat is free")),
        ),
      );

    network.totals.requests++;
    if (request.method !== "GET") for (const listener of network.onWriteSent) listener(process, request);
    const failure = this.#chooseFailure(request);
    if (failure) network.totals.failures++;
    const reset = (): void => fail(new TransportError("connection reset"));
    const serverError = (): void => fail(statusError("InternalError", "etcd request timed out"));
    if (!failure) arrive(0, (value) => respond(() => resolve(value)), fail);
    else if (failure === "throttled") fail(statusError("TooManyRequests", "slow down"));
    else if (failure === "denied") fail(statusError("Forbidden", "denied by an admission policy"));
    else if (failure === "lost request") reset();
    else if (failure === "lost response") arrive(0, reset, reset);
    else if (failure === "error after commit") arrive(0, serverError, serverError);
    else if (failure === "late arrival") {
      reset();
      arrive(timeline.between(0, MAX_LATE_ARRIVAL_MS), ignore, ignore);
    }
    return promise.finally(() => {
      cancelTimeout();
      signal?.removeEventListener("abort", abort);
    });
  }

  #chooseFailure(request: TransportRequest): (typeof FAILURES)[number] | "dropped" | "denied" | undefined {
    const { timeline, downUntil } = this.#network;
    if (this.#process.role === "cluster") return undefined;
    if (timeline.now < this.droppedUntil) return "dropped";
    if (this.#network.lateRequests.delete(request)) return "late arrival";
    if (timeline.now < downUntil || this.#network.losesRequest(request)) return "lost request";
    if (this.#network.deniesRequest(this.#process, request)) return "denied";
    if (this.#network.delaysRequest(request)) return "late arrival";
    return timeline.chance(this.#failureRate) ? timeline.pick(FAILURES) : undefined;
  }

  get #failureRate(): number {
    return this.#network.conditions.failureRates[this.#process.role] ?? 0;
  }

  async #watch(request: TransportRequest): ReturnType<Transport["watch"]> {
    const closed = new AbortController();
    const signal = AbortSignal.any([closed.signal, this.#process.killed, ...(request.signal ? [request.signal] : [])]);
    const source = await this.#send(request, (server) => server.watch({ ...request, signal })).catch((error) => {
      closed.abort();
      throw error;
    });
    const stream = new EventEmitter();
    const deliveries = on(stream, "batch", { close: ["end"] });
    const end = (): void => void stream.emit("end");
    if (request.signal?.aborted) end();
    request.signal?.addEventListener("abort", end);
    void this.#forward(request, source, stream);
    return (async function* () {
      try {
        for await (const [batch] of deliveries) {
          if (batch instanceof Error) throw batch;
          yield batch as readonly WatchEvent[];
        }
      } finally {
        request.signal?.removeEventListener("abort", end);
        closed.abort();
      }
    })();
  }

  /** Delivers events in order but late. A watch may break, or expire so that the process must list again. */
  async #forward(
    request: TransportRequest,
    source: AsyncIterable<readonly WatchEvent[]>,
    stream: EventEmitter,
  ): Promise<void> {
    const { timeline, conditions } = this.#network;
    const isCluster = this.#process.role === "cluster";
    let due = 0;
    const deliver = (emit: () => void): void => {
      const lag = isCluster ? 0 : timeline.around(conditions.watchLagMs);
      const heldUntil = Math.max(this.stalledUntil, this.droppedUntil, isCluster ? 0 : this.#network.downUntil);
      // The increment keeps the order despite rounding.
      due = Math.max(due + 0.001, timeline.now + lag, heldUntil);
      timeline.after(due - timeline.now, () => this.#process.killed.aborted || emit());
    };
    try {
      for await (const batch of source) {
        if (timeline.now < this.expiresUntil) throw statusError("Expired", "too old");
        if (timeline.chance(this.#failureRate / 10))
          throw timeline.chance(0.5) ? new TransportError("connection reset") : statusError("Expired", "too old");
        deliver(() => {
          const last = batch.at(-1);
          if (stream.emit("batch", batch) && last && last.type !== "ERROR")
            this.#noteDelivery(request, (last.object as unknown as KubeObject).metadata.resourceVersion);
        });
      }
      deliver(() => stream.emit("end"));
    } catch (error) {
      deliver(() => stream.emit("batch", error));
    }
  }
}

const ignore = (): void => {};
