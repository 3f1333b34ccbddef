import { LRUCache } from "lru-cache";
import type { Clock } from "#runtime/clock.ts";
import { CallTimes, type Measurement, OUTDATED_MS } from "./call-times.ts";
import type { RecentNamespaces } from "./counts.ts";
import { Tally } from "./counts.ts";
import { CAUTIOUS_MS, CROWDED, decideStart, FAST_MS, fits, isSimilar, type Verdict } from "./decide-start.ts";
import type { Departures } from "./departures.ts";
import { type Job, type Line, reserveMs } from "./job.ts";
import { LeakLimit } from "./leak-limit.ts";

/** The calls that run at once before any has been measured. */
const INITIAL_SLOTS = 4;
/** A line of this many rounds of calls is never too long, in case a stall has distorted the measurement. On the aggregated API, every burst does. */
const MIN_ROUNDS = { direct: 4, aggregated: 8 };
/** It takes this many hanging calls in a row to show that the next would hang too. */
const HANGING_CALLS = 2;
const MAX_FLEETS = 4096;

export interface LaneOptions {
  readonly slots: number;
  /** Its jobs finish work that is under way, so they start whenever a slot is free. */
  readonly isFinishing?: boolean;
  /** While this is true, the fleet runs one call at a time. */
  readonly yields?: ((fleet: string) => boolean) | undefined;
  /** Its jobs rarely get a server, so they must not crowd the API server while other namespaces use it. */
  readonly isBackground?: boolean;
  readonly namespaces: RecentNamespaces;
  readonly departures: Departures;
  readonly clock: Clock;
}

interface Running {
  readonly times: CallTimes;
  readonly start: number;
  readonly calls: number;
}

interface Candidate<T> {
  readonly job: T;
  readonly times: CallTimes;
  readonly inNamespace: number;
}

const byTurn = <T>(a: Candidate<T>, b: Candidate<T>): number =>
  a.inNamespace - b.inNamespace || a.times.running - b.times.running || a.times.activeAt - b.times.activeAt;

/** On the aggregated API, the way back takes about as long as a call. */
const callsLeft = ({ calls, laterCalls, call }: Job): number => calls + laterCalls + (call.caller.viaApiServer ? 1 : 0);

export const mayBeLate = ({ call }: Pick<Job, "call">): boolean =>
  call.caller.viaApiServer === true && Number.isFinite(call.deadline.at);

/**
 * The slots for one kind of API call. A call cannot be cancelled, and takes effect even if its caller has left. So few run at once,
 * and none starts that is not expected to finish in time.
 *
 * Namespaces take turns for the slots, and within each its fleets. A much slower call does not count against a fleet, once another
 * has shown that the whole API server is not as slow.
 */
export class Lane {
  /** Called when the passing of time may have changed a verdict. */
  onTime = (): void => {};
  readonly leaks = new LeakLimit();
  readonly #options: LaneOptions;
  readonly #clock: Clock;
  readonly #fleets = new LRUCache<string, CallTimes>({ max: MAX_FLEETS, memoMethod: () => new CallTimes() });
  /** Oldest first. */
  readonly #running = new Set<Running>();
  readonly #byNamespace = new Tally<string>();
  /** The call that ended last, for any fleet. */
  #last: Measurement = { ms: 0, concurrency: 0 };
  /** The start of the newest call that took its fleet's usual time. */
  #normalAt = Number.NEGATIVE_INFINITY;
  /** All fleets share the probes. The pause between them doubles until one succeeds. */
  #probes = { nextAt: Number.NEGATIVE_INFINITY, pauseMs: 0 };

  constructor(options: LaneOptions) {
    this.#options = options;
    this.#clock = options.clock;
  }

  get running(): number {
    return this.#running.size;
  }

  verdict(job: Job, fleet: string): Verdict {
    const now = this.#clock.monotonic();
    const times = this.#fleets.memo(fleet);
    const { similar, competing } = this.#count(times, now);
    if (this.#options.isFinishing) return similar < this.#options.slots ? "start" : "wait";
    const { last, running, usualMs, fastestMs } = times;
    // Unless it has just measured fast calls of its own, a fleet adds at most one call to what has just worked.
    const worked =
      running > 0 && last && usualMs * callsLeft(job) < FAST_MS
        ? Infinity
        : Math.max(INITIAL_SLOTS, this.#last.concurrency + 1);
    const likelyEnd = this.#likelyEnd(job, now);
    const share = (Math.max(usualMs, last?.ms ?? 0) * callsLeft(job)) / (likelyEnd - job.call.arrived);
    const slots = Math.min(this.#options.slots, worked, this.leaks.slots(job.namespace, fleet, share, now));
    if (similar >= slots || (running > 0 && this.#options.yields?.(fleet))) return "wait";
    if (this.#options.isBackground && this.#options.namespaces.hasOtherThan(job.namespace, now)) {
      const share = !last || last.ms > CROWDED * fastestMs ? 1 : last.concurrency + 1;
      if (this.#byNamespace.of(job.namespace) >= share) return "wait";
    }
    return decideStart(
      {
        competing,
        slots,
        isIdle: similar === 0,
        isOutdated: times.isOutdated(now),
        isProbeDue: now >= this.#probes.nextAt,
        recentConcurrency: times.recentConcurrency,
        fastestMs,
        usualMs,
        last: last && { ...last, growth: Math.max(1, competing / last.concurrency) },
        hangingMs: this.#hangingMs(times, now),
        anyFleetMs: this.#last.ms,
      },
      {
        calls: callsLeft(job),
        leftMs: job.call.deadline.at - now,
        likelyLeftMs: likelyEnd - now,
        patienceMs: likelyEnd - job.call.arrived,
        queuedMs: job.hasWaited ? 0 : now - job.call.arrived,
        mayBeLate: mayBeLate(job),
      },
    );
  }

  /** The queued job whose turn it is: that of the namespace, and then the fleet, with the fewest running calls. */
  next<T extends Job>(lines: ReadonlyMap<string, Line<T>>, skip?: ReadonlySet<T>): T | undefined {
    let best: Candidate<T> | undefined;
    for (const [fleet, line] of lines) {
      const job = this.ends(line).find((end) => !skip?.has(end) && this.verdict(end, fleet) !== "wait");
      if (!job) continue;
      const candidate = { job, times: this.#fleets.memo(fleet), inNamespace: this.#byNamespace.of(job.namespace) };
      if (!best || byTurn(candidate, best) < 0) best = candidate;
    }
    return best?.job;
  }

  /** The last job of a line that is too long to reach it in time, even with every slot. */
  excess<T extends Job>(lines: ReadonlyMap<string, Line<T>>): T | undefined {
    for (const [fleet, { ends, length }] of lines) {
      const { last } = ends;
      const rounds = length / this.#options.slots;
      if (!last || last.mayMove || rounds <= MIN_ROUNDS[mayBeLate(last) ? "aggregated" : "direct"]) continue;
      const times = this.#fleets.memo(fleet);
      const callMs = Math.max(times.usualMs, this.#hangingMs(times, this.#clock.monotonic()));
      if ((rounds - 1) * callMs * last.calls > last.startBy.remainingMs) return last;
    }
    return undefined;
  }

  /**
   * The jobs of a line that may go next, the best first. Under overload the oldest is always about to leave, so the newest goes
   * first once the oldest has used half of its time in the queue. Jobs that waited for a server are never overtaken.
   */
  ends<T extends Job>({ ends: { first, last } }: Line<T>): T[] {
    if (!first || !last) return [];
    if (first.hasWaited) return [first];
    const now = this.#clock.monotonic();
    const { arrived } = first.call;
    const patienceMs = this.#options.departures.patienceMs(first, now);
    const limitMs = Math.min(first.startBy.at - arrived, patienceMs - reserveMs(patienceMs));
    return now - arrived > limitMs / 2 ? [last, first] : [first, last];
  }

  /** Takes a slot. Call the returned function when the job's calls have ended. */
  start(job: Job, fleet: string): () => void {
    const clock = this.#clock;
    const isProbe = this.verdict(job, fleet) === "probe";
    const times = this.#fleets.memo(fleet);
    const running = { times, start: clock.monotonic(), calls: job.calls };
    const { start, calls } = running;
    if (isProbe) this.#pauseProbes(start);
    this.#running.add(running);
    this.#options.namespaces.called(job.namespace, start);
    const measure = times.start(start);
    const { competing } = this.#count(times, start);
    // A fleet that is too slow in any case must not limit the others.
    const ownMs = Math.max(times.usualMs, this.#hangingMs(times, start));
    if (ownMs < this.#likelyEnd(job, start) - job.call.arrived) this.leaks.started(job, fleet, competing, start);
    const uncount = this.#byNamespace.add(job.namespace);
    const age = (): void => {
      cancelAging = clock.after(clock.monotonic() - start, age);
      this.onTime();
    };
    let cancelAging = clock.after(FAST_MS * calls, age);
    return () => {
      const now = clock.monotonic();
      const ms = (now - start) / calls;
      if (isSimilar(ms, times.usualMs)) this.#normalAt = Math.max(this.#normalAt, start);
      const measured = { ms, concurrency: Math.ceil((competing + this.#count(times, now).competing) / 2) };
      if (!times.isOvertaken(start)) this.#last = measured;
      measure(measured, now);
      this.#running.delete(running);
      uncount();
      cancelAging();
      if (!this.#options.isFinishing && !job.call.signal.aborted) this.#options.departures.stayed(job, now);
      if (isProbe && fits(ms, callsLeft(job), this.#likelyEnd(job, now) - start))
        this.#probes = { nextAt: now, pauseMs: 0 };
    };
  }

  /** Call when a job is refused because of its verdict. */
  refused(fleet: string): void {
    this.#fleets.memo(fleet).refusals++;
  }

  /** When the caller is expected to leave. A quick departure is usually a cancellation. */
  #likelyEnd(job: Job, now: number): number {
    const { arrived, deadline } = job.call;
    return Math.min(deadline.at, arrived + Math.max(CAUTIOUS_MS, this.#options.departures.patienceMs(job, now)));
  }

  /** How long the fleet's calls have been running without an answer to them or to a later one. */
  #hangingMs(own: CallTimes, now: number): number {
    let needed = Math.min(HANGING_CALLS, this.#options.slots);
    for (const { times, start, calls } of this.#running)
      if (times === own && start > own.measuredFrom && --needed === 0) return (now - start) / calls;
    return 0;
  }

  #pauseProbes(now: number): void {
    const lastMs = now - this.#probes.nextAt > OUTDATED_MS ? 0 : this.#probes.pauseMs;
    const pauseMs = Math.min(OUTDATED_MS, 2 * lastMs || FAST_MS);
    this.#probes = { nextAt: now + pauseMs, pauseMs };
    // Timers can fire a little early.
    this.#clock.after(pauseMs + 1, () => this.onTime());
  }

  /** `similar`: the fleet's own running calls and those of a similar speed. `competing` adds those that are slow for an unknown reason. */
  #count(own: CallTimes, now: number): { readonly similar: number; readonly competing: number } {
    let [similar, unexplained] = [0, 0];
    for (const { times, start, calls } of this.#running) {
      if (times === own || isSimilar(own.usualMs, Math.max(times.usualMs, (now - start) / calls))) similar++;
      else if (start > this.#normalAt && isSimilar(own.usualMs, times.usualMs)) unexplained++;
    }
    return { similar, competing: similar + unexplained };
  }
}
