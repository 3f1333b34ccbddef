/** Carries the Node.js client's requests to an allocator's REST handler, in place of sockets and a load balancer. */
import { AsyncLocalStorage } from "node:async_hooks";
import { EventEmitter } from "node:events";
import http from "node:http";
import type { HttpRequest, HttpResponse } from "#net/connect/dual-protocol-server.ts";
import type { Peer } from "#net/connect/peer.ts";
import { ALLOCATION_PATH } from "../../../clients/node/src/transport.ts";
import { replaceMembers } from "../globals.ts";
import type { Allocator } from "../programs.ts";
import type { Context } from "./context.ts";

const LATENCY_MS = 5;
/** TCP and TLS. */
const HANDSHAKE_ROUND_TRIPS = 2;
/** As in the client. */
const IDLE_MS = 50_000;
const PEER = { address: "backend", accepted: () => {}, rejected: () => {} } as unknown as Peer;

export const urlOf = (region: string): string => `http://${region}.invalid`;

/** The region of the backend that is making a call. */
export const callerRegion = new AsyncLocalStorage<string>();

/** Collects the routes of a backend's call. Each is the region and the key of an attempt to allocate. */
export const callRoutes = new AsyncLocalStorage<Set<string>>();

/** An idle connection in an agent's pool, where the client can close it. */
interface IdleSocket {
  destroy(): void;
}

/** Returns a function that undoes it. */
export const carryRequests = (context: Context): (() => void) =>
  replaceMembers(http, {
    request: (url: string, options: http.RequestOptions) => new Exchange(context, new URL(url), options),
  });

/** As much of a `ClientRequest` as the client uses. */
class Exchange extends EventEmitter {
  readonly reusedSocket: boolean;
  readonly #region: string;
  readonly #distanceMs: number;
  readonly #pool: { idle?: readonly IdleSocket[] };
  readonly #context: Context;
  readonly #url: URL;
  readonly #options: http.RequestOptions;
  readonly #response = new EventEmitter();
  readonly #closed = new AbortController();

  constructor(context: Context, url: URL, options: http.RequestOptions) {
    super();
    this.#context = context;
    this.#url = url;
    this.#options = options;
    this.#region = url.hostname.split(".")[0] ?? "";
    this.#distanceMs = callerRegion.getStore() === this.#region ? 0 : context.oneWayMs;
    this.#pool = (options.agent as http.Agent).freeSockets;
    const socket = this.#pool.idle?.at(-1);
    this.reusedSocket = socket !== undefined;
    socket?.destroy();
  }

  end(body = ""): void {
    if (body && this.#url.pathname === ALLOCATION_PATH)
      callRoutes.getStore()?.add(`${this.#region} ${JSON.parse(body).idempotencyKey}`);
    const socket = new EventEmitter();
    this.emit("socket", socket);
    if (this.reusedSocket) this.#send(body);
    else
      this.#reach(2 * HANDSHAKE_ROUND_TRIPS, () => {
        socket.emit("connect");
        this.#send(body);
      });
  }

  /** Calls `arrive` after this many one-way trips, if an allocator can be reached. */
  #reach(trips: number, arrive: (allocator: Allocator) => void): void {
    const { timeline, clusters, deadRegions } = this.#context;
    this.#later(() => {
      const allocator = timeline.pick(clusters.get(this.#region)?.allocators.filter(({ ready }) => ready) ?? []);
      if (allocator && !deadRegions.has(this.#region)) arrive(allocator);
      else if (deadRegions.get(this.#region) !== "silent") this.#break();
    }, trips);
  }

  #send(body: string): void {
    const { timeline, requestLoss } = this.#context;
    this.#reach(1, (allocator) => {
      const loss = timeline.chance(requestLoss.get(this.#region) ?? 0) && timeline.pick(["503", "reset", "silence"]);
      if (loss === "503") return this.#respond(503, {}, "no healthy upstream");
      allocator.process.killed.addEventListener("abort", () => this.#break(), { signal: this.#closed.signal });
      this.#serve(allocator, body, (...response) => {
        if (loss === "reset") this.#break();
        else if (!loss) this.#respond(...response);
      });
    });
  }

  destroy(): void {
    this.#closed.abort();
    this.#context.timeline.after(LATENCY_MS + this.#distanceMs, () => this.#response.emit("close"));
  }

  #serve({ serve }: Allocator, body: string, respond: (status: number, headers: object, text: string) => void): void {
    const req = {
      ...this.#options,
      url: this.#url.pathname + this.#url.search,
      complete: true,
      async *[Symbol.asyncIterator]() {
        yield Buffer.from(body);
      },
    };
    const headers = new Headers();
    const response = Object.assign(this.#response, {
      req,
      statusCode: 0,
      writableEnded: false,
      setHeader: (name: string, value: string): void => headers.set(name, value),
      writeHead: (status: number, more: Record<string, string>): void => {
        response.statusCode = status;
        for (const [name, value] of Object.entries(more)) headers.set(name, value);
      },
      end: (text: string): void => {
        response.writableEnded = true;
        respond(response.statusCode, Object.fromEntries(headers), text);
      },
    });
    serve?.(req as unknown as HttpRequest, response as unknown as HttpResponse, PEER);
  }

  #respond(statusCode: number, headers: object, text: string): void {
    this.#later(() => {
      const message = Object.assign(new EventEmitter(), { statusCode, headers });
      this.emit("response", message);
      message.emit("data", Buffer.from(text));
      this.#keepConnection();
      message.emit("end");
      this.destroy();
    });
  }

  #keepConnection(): void {
    const pool = this.#pool;
    const socket: IdleSocket = {
      destroy: () => Object.assign(pool, { idle: pool.idle?.filter((each) => each !== socket) }),
    };
    pool.idle = [...(pool.idle ?? []), socket];
    this.#context.timeline.after(IDLE_MS, socket.destroy);
  }

  #break(): void {
    this.#later(() => this.emit("error", new Error("connection reset")));
  }

  #later(arrive: () => void, trips = 1): void {
    const { timeline } = this.#context;
    timeline.after(
      trips * this.#distanceMs + timeline.around(LATENCY_MS),
      () => this.#closed.signal.aborted || arrive(),
    );
  }
}
