import { LRUCache } from "lru-cache";
import type { Clock } from "#runtime/clock.ts";
import { keysToRecord, type Ticket } from "../write/ticket.ts";
import type { Line } from "../write/ticket-queue.ts";
import { Departures, FAST_MS, isSimilar, queueTimeMs, startBy } from "./deadlines.ts";
import { CAUTIOUS_MS, FleetWrites, MARGIN, OUTDATED_MS } from "./fleet-writes.ts";
import { Tally } from "./tally.ts";

/** The writes that run at once before any has been measured. */
const INITIAL_WRITES = 4;
/** A line of this many rounds of writes is never too long, in case a stall has distorted the measurement. */
const MIN_ROUNDS = 4;
const MAX_FLEETS = 4096;

/**
 * `probe`: the request starts although it may not fit, to find out. `wait`: it may fit once a running write has ended.
 * `refuse`: it would not fit even alone.
 */
export type Verdict = "start" | "probe" | "wait" | "refuse";

interface Write {
  readonly fleet: FleetWrites;
  readonly start: number;
  readonly steps: number;
}

interface Candidate {
  readonly ticket: Ticket;
  readonly fleet: FleetWrites;
  readonly namespaceWrites: number;
}

const byTurn = (a: Candidate, b: Candidate): number =>
  a.namespaceWrites - b.namespaceWrites || a.fleet.running - b.fleet.running || a.fleet.activeAt - b.fleet.activeAt;

const stepsOf = (ticket: Ticket): number => keysToRecord(ticket) + 1;
/** A request with an idempotency key records its result too, after it has given up its slot. */
const writesOf = (ticket: Ticket): number => stepsOf(ticket) + (ticket.beforeWrite ? 1 : 0);

/** Whether the request would end within `budgetMs` of its arrival, with writes of `ms` from `start`. */
const fits = (ticket: Ticket, start: number, ms: number, budgetMs: number): boolean =>
  start + ms * writesOf(ticket) * MARGIN.normal <= ticket.arrived + budgetMs;

/** A request with other selectors may soon get a server of another fleet, which has another speed. */
const staysInFleet = ({ selectors }: Ticket): boolean =>
  selectors.length === 1 || selectors.every(({ fleet }) => fleet !== undefined && fleet === selectors[0]?.fleet);

/**
 * Decides which request writes next. A write cannot be cancelled, and allocates a server even if its caller has left. So few writes
 * run at once, and none starts that is not expected to finish in time.
 *
 * Fleets take turns for the slots. A much slower write does not count against a fleet, once another write has shown that the whole
 * API server is not as slow.
 */
export class WriteLimiter {
  readonly departures = new Departures();
  readonly #max: number;
  readonly #clock: Clock;
  readonly #onTime: () => void;
  readonly #fleets = new LRUCache<string, FleetWrites>({ max: MAX_FLEETS, memoMethod: () => new FleetWrites() });
  readonly #running = new Set<Write>();
  readonly #byNamespace = new Tally<string>();
  /** The write that ended last, for any fleet. */
  #last = { ms: 0, concurrency: 0 };
  /** The start of the newest write that took its fleet's usual time. */
  #normalAt = Number.NEGATIVE_INFINITY;
  /** All fleets share the probes. The pause between them doubles until one succeeds. */
  #probes = { nextAt: Number.NEGATIVE_INFINITY, pauseMs: 0 };

  /** `onTime` is called when the passing of time may have changed a verdict. */
  constructor(max: number, clock: Clock, onTime: () => void) {
    this.#max = max;
    this.#clock = clock;
    this.#onTime = onTime;
  }

  get running(): number {
    return this.#running.size;
  }

  verdict(ticket: Ticket, fleetKey: string): Verdict {
    const now = this.#clock.monotonic();
    const fleet = this.#fleets.memo(fleetKey);
    const { similar, competing } = this.#count(fleet, now);
    // Without a current measurement of its own, a fleet adds at most one write to what has just worked.
    const worked = Math.max(INITIAL_WRITES, this.#last.concurrency + 1);
    const limit = fleet.running > 0 && fleet.isMeasured ? this.#max : Math.min(this.#max, worked);
    if (similar >= limit) return "wait";

    const isOutdated = fleet.isOutdated(now);
    const isIdle = fleet.running === 0 || isOutdated;
    const probe = isIdle && now >= this.#probes.nextAt ? "probe" : "wait";
    if (!fits(ticket, now, fleet.usualMs, ticket.timeoutMs)) return isIdle && !isOutdated ? "refuse" : probe;
    if (competing === 0) return "start";

    const likelyMs = this.#likelyMs(ticket, now);
    const fearedMs = isSimilar(this.#last.ms, fleet.usualMs) ? fleet.usualMs : Math.max(this.#last.ms, fleet.usualMs);
    if (competing >= limit || !fits(ticket, now, fearedMs, likelyMs)) return probe;
    return fleet.hasRoom(writesOf(ticket), ticket.arrived + likelyMs - now, competing) ? "start" : probe;
  }

  /** The queued request whose turn it is. The namespace with the fewest running writes goes first, and within it the same for fleets. */
  next(lines: ReadonlyMap<string, Line>, skip: ReadonlySet<Ticket>): Ticket | undefined {
    let best: Candidate | undefined;
    for (const [fleetKey, line] of lines) {
      const ticket = this.ends(line).find((end) => !skip.has(end) && this.verdict(end, fleetKey) !== "wait");
      if (!ticket) continue;
      const fleet = this.#fleets.memo(fleetKey);
      const candidate = { ticket, fleet, namespaceWrites: this.#byNamespace.of(ticket.namespace) };
      if (!best || byTurn(candidate, best) < 0) best = candidate;
    }
    return best?.ticket;
  }

  /** The last request of a line that is too long to reach it in time, even with every slot. */
  excess(lines: ReadonlyMap<string, Line>): Ticket | undefined {
    for (const [fleetKey, { ends, length }] of lines) {
      const rounds = length / this.#max;
      if (rounds <= MIN_ROUNDS || !ends.last || !staysInFleet(ends.last)) continue;
      const turnAt = this.#clock.monotonic() + (rounds - 1) * this.#fleets.memo(fleetKey).usualMs * stepsOf(ends.last);
      if (turnAt > startBy(ends.last)) return ends.last;
    }
    return undefined;
  }

  /**
   * The requests of a line that may go next, the best first. Under overload the oldest is always about to leave, so the newest goes
   * first once the oldest has used half of its time in the queue. Requests that waited for a server are never overtaken.
   */
  ends({ ends: { first, last } }: Line): Ticket[] {
    if (!first || !last) return [];
    if (first.hasWaited) return [first];
    const now = this.#clock.monotonic();
    const limitMs = Math.min(startBy(first) - first.arrived, queueTimeMs(this.departures.patienceMs(first, now)));
    return now - first.arrived > limitMs / 2 ? [last, first] : [first, last];
  }

  /** Takes a slot. Call the returned function when the write has ended. */
  start(ticket: Ticket, fleetKey: string): () => void {
    const clock = this.#clock;
    const isProbe = this.verdict(ticket, fleetKey) === "probe";
    const fleet = this.#fleets.memo(fleetKey);
    const write = { fleet, start: clock.monotonic(), steps: stepsOf(ticket) };
    if (isProbe) this.#pauseProbes(write.start);
    this.#running.add(write);
    const measure = fleet.start(write.start);
    const { competing } = this.#count(fleet, write.start);
    const uncount = this.#byNamespace.add(ticket.namespace);
    const age = (): void => {
      cancelAging = clock.after(clock.monotonic() - write.start, age);
      this.#onTime();
    };
    let cancelAging = clock.after(FAST_MS * write.steps, age);
    return () => {
      const now = clock.monotonic();
      const ms = (now - write.start) / write.steps;
      if (isSimilar(ms, fleet.usualMs)) this.#normalAt = Math.max(this.#normalAt, write.start);
      const measured = { ms, concurrency: Math.ceil((competing + this.#count(fleet, now).competing) / 2) };
      if (!fleet.isOvertaken(write.start)) this.#last = measured;
      measure(measured, now);
      this.#running.delete(write);
      uncount();
      cancelAging();
      if (!ticket.signal?.aborted) this.departures.stayed(ticket, now);
      if (isProbe && fits(ticket, write.start, ms, this.#likelyMs(ticket, now)))
        this.#probes = { nextAt: now, pauseMs: 0 };
    };
  }

  /** Call when a request is refused because of its verdict. */
  refused(fleetKey: string): void {
    this.#fleets.memo(fleetKey).refusals++;
  }

  /** How long the caller is expected to stay in all. A quick departure is usually a cancellation. */
  #likelyMs(ticket: Ticket, now: number): number {
    return Math.min(ticket.timeoutMs, Math.max(CAUTIOUS_MS, this.departures.patienceMs(ticket, now)));
  }

  #pauseProbes(now: number): void {
    const lastMs = now - this.#probes.nextAt > OUTDATED_MS ? 0 : this.#probes.pauseMs;
    const pauseMs = Math.min(OUTDATED_MS, 2 * lastMs || FAST_MS);
    this.#probes = { nextAt: now + pauseMs, pauseMs };
    // Timers can fire a little early.
    this.#clock.after(pauseMs + 1, this.#onTime);
  }

  /** `similar`: the fleet's own running writes and those of a similar speed. `competing` adds those that are slow for an unknown reason. */
  #count(own: FleetWrites, now: number): { readonly similar: number; readonly competing: number } {
    let [similar, unexplained] = [0, 0];
    for (const { fleet, start, steps } of this.#running) {
      if (fleet === own || isSimilar(own.usualMs, Math.max(fleet.usualMs, (now - start) / steps))) similar++;
      else if (start > this.#normalAt && isSimilar(own.usualMs, fleet.usualMs)) unexplained++;
    }
    return { similar, competing: similar + unexplained };
  }
}
