/** Paces the requests of a burst, so that reading them does not stop the writes that serve them. */
import Denque from "denque";
import { MAX_PENDING_REQUESTS } from "#api/allocation/limits.ts";
import type { HttpResponse } from "#net/connect/dual-protocol-server.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Timing } from "../call.ts";
import { queueDeadline } from "./job.ts";

/** How many requests start in one turn of the event loop. Each adds about 0.3 ms to the turn, and a write takes several turns. */
const PER_TURN = 16;
/** Once the oldest request has been queued for this long, the newest goes first. */
const OVERLOAD_MS = 100;
/** A queue of this length is a burst. */
const BURST_LENGTH = 256;

/** A request whose body has not been read. */
export interface Unread {
  readonly timing: Timing;
  readonly response: Pick<HttpResponse, "once">;
  start(): void;
  refuse(): void;
}

interface Queued extends Unread {
  isClosed: boolean;
}

const isOver = ({ isClosed, timing }: Queued): boolean => isClosed || queueDeadline(timing).hasPassed;

/** Starts a few requests in each turn of the event loop. One whose time runs out first is refused unread, which costs little. */
export class Intake {
  readonly #queue = new Denque<Queued>();
  readonly #expired = new Denque<Queued>();
  readonly #clock: Clock;
  readonly #perTurn: number;
  readonly #perTurnInBurst: number;
  /** How many requests were started, and how many queued, in this turn. */
  #started = 0;
  #arrived = 0;
  #turn: NodeJS.Immediate | undefined;

  constructor(clock: Clock, perTurn = PER_TURN, perTurnInBurst = perTurn) {
    this.#perTurnInBurst = perTurnInBurst;
    this.#perTurn = perTurn;
    this.#clock = clock;
  }

  /** Starts a request if this turn has room, and otherwise queues it. A full queue refuses its oldest request. */
  accept(request: Unread): void {
    if (this.#hasRoom) {
      this.#start(request);
      return;
    }
    this.#arrived++;
    const queued = { ...request, isClosed: false };
    request.response.once("close", () => {
      queued.isClosed = true;
    });
    if (this.#queue.push(queued) > MAX_PENDING_REQUESTS) this.#drop(this.#queue.shift());
  }

  get #hasRoom(): boolean {
    return this.#started < (this.#queue.length < BURST_LENGTH ? this.#perTurn : this.#perTurnInBurst);
  }

  #start(request: Unread): void {
    this.#started++;
    this.#scheduleTurn();
    request.start();
  }

  #scheduleTurn(): void {
    this.#turn ??= setImmediate(() => this.#nextTurn());
  }

  /** Starts one turn's share of the queue, and sets expired requests aside. */
  #nextTurn(): void {
    const queue = this.#queue;
    const now = this.#clock.monotonic();
    this.#started = 0;
    this.#turn = undefined;
    for (let oldest = queue.peekFront(); oldest && this.#hasRoom; oldest = queue.peekFront()) {
      const isOldestNext = isOver(oldest) || now - oldest.timing.arrived < OVERLOAD_MS;
      const next = (isOldestNext ? queue.shift() : queue.pop()) as Queued;
      if (isOver(next)) this.#expired.push(next);
      else this.#start(next);
    }
    this.#refuseSome();
  }

  /**
   * Refuses a few more expired requests than have just arrived. A whole burst expires just as its last writes end, and
   * refusing it all at once would delay those.
   */
  #refuseSome(): void {
    for (let left = this.#perTurn + this.#arrived; left > 0; left--) this.#drop(this.#expired.shift());
    this.#arrived = 0;
    if (!this.#expired.isEmpty()) this.#scheduleTurn();
  }

  #drop(queued: Queued | undefined): void {
    if (queued && !queued.isClosed) queued.refuse();
  }
}
