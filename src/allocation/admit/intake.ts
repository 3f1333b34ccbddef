/** Paces the requests of a burst, so that reading them does not stop the writes that serve them. */
import Denque from "denque";
import { MAX_PENDING_REQUESTS } from "#api/allocation/limits.ts";
import type { HttpHandler, HttpRequest, HttpResponse } from "#net/connect/dual-protocol-server.ts";
import { timeoutMs } from "#net/grpc/grpc-timeout.ts";
import type { Clock } from "#runtime/clock.ts";
import { queueTimeMs } from "./deadlines.ts";

/** A write takes several turns of the event loop, and each request that is read adds about 0.3 ms to a turn. */
const PER_TURN = 16;
/** Once the oldest request has been queued for this long, the newest goes first. */
const OVERLOAD_MS = 100;
/** The header's largest number of milliseconds. */
const MAX_TIMEOUT_MS = 99_999_999;

interface Queued {
  readonly request: HttpRequest;
  readonly response: HttpResponse;
  readonly handler: HttpHandler;
  readonly arrived: number;
  /** Infinite if the caller sent no deadline. */
  readonly timeoutMs: number;
  isClosed: boolean;
}

/** Starts a few requests in each turn of the event loop. One whose time runs out first is refused unread, which costs little. */
export class Intake {
  readonly #queue = new Denque<Queued>();
  readonly #refuse: HttpHandler;
  readonly #clock: Clock;
  /** In this turn. */
  #started = 0;

  constructor(refuse: HttpHandler, clock: Clock) {
    this.#refuse = refuse;
    this.#clock = clock;
  }

  accept(request: HttpRequest, response: HttpResponse, handler: HttpHandler): void {
    if (this.#started < PER_TURN) {
      this.#start(request, response, handler);
      return;
    }
    const timeout = timeoutMs(request.headers["grpc-timeout"]) ?? Number.POSITIVE_INFINITY;
    const queued = {
      request,
      response,
      handler,
      arrived: this.#clock.monotonic(),
      timeoutMs: timeout,
      isClosed: false,
    };
    response.once("close", () => {
      queued.isClosed = true;
    });
    if (this.#queue.push(queued) > MAX_PENDING_REQUESTS) this.#drop(this.#queue.shift());
  }

  #start(request: HttpRequest, response: HttpResponse, handler: HttpHandler): void {
    if (this.#started++ === 0) setImmediate(() => this.#nextTurn());
    handler(request, response);
  }

  #nextTurn(): void {
    const queue = this.#queue;
    const now = this.#clock.monotonic();
    const isOver = (each: Queued): boolean => each.isClosed || now - each.arrived >= queueTimeMs(each.timeoutMs);
    this.#started = 0;
    for (let oldest = queue.peekFront(); oldest && this.#started < PER_TURN; oldest = queue.peekFront()) {
      const next = (isOver(oldest) || now - oldest.arrived < OVERLOAD_MS ? queue.shift() : queue.pop()) as Queued;
      if (isOver(next)) this.#drop(next);
      else {
        const leftMs = Math.ceil(next.timeoutMs - (now - next.arrived));
        if (leftMs <= MAX_TIMEOUT_MS) next.request.headers["grpc-timeout"] = `${leftMs}m`;
        this.#start(next.request, next.response, next.handler);
      }
    }
  }

  #drop(queued: Queued | undefined): void {
    if (queued && !queued.isClosed) this.#refuse(queued.request, queued.response);
  }
}
