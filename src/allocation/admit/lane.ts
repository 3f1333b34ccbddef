/**
 * Decides when a queued API call may start. It is an adaptive concurrency limit, like TCP's congestion window.
 *
 * - The window is how many calls may run at once. It grows while they are fast, up to the number of slots.
 * - A round is one window of calls.
 * - A request is lost if its caller leaves, or it is refused for lack of time.
 * - A probe is a call that starts against these rules, to measure the API server again.
 *
 * Times are monotonic milliseconds. maintainers/adr/0012-overload-is-refused-early.md says why each rule is needed.
 */
import { LRUCache } from "lru-cache";
import type { Clock } from "#runtime/clock.ts";
import { Tally } from "./counts.ts";
import { type Job, type JobQueue, RETRY_MS } from "./job.ts";

const INITIAL_WINDOW = 4;
/** After this long without a call, the window starts again. */
const IDLE_MS = 1000;
/** While jobs need less than this share of their remaining time, the window doubles in each round of calls. Otherwise it grows by one. */
const LIGHT_LOAD = 0.4;
/** A job needs this multiple of its calls' expected time, because calls vary. */
const MARGIN = 2;
/** A call is slow if it takes this long, and this multiple of the usual time. */
const SLOW = { ms: 250, factor: 4 };
/** The pause between probes, unless one succeeds. It is longer while requests are being lost, because each probe may leak a server. */
const PROBE_PAUSE_MS = { normal: 250, afterLoss: 1000 };
/** How long a lost request is used to estimate the timeouts of other callers in its namespace. */
const LOSS_MS = 2000;
/** The shortest timeout that a caller is assumed to have. One that leaves sooner has probably cancelled. */
const MIN_PATIENCE_MS = 1000;
/** A queue of this many rounds of calls is never too long, because a burst slows the calls that are measured. */
const MIN_ROUNDS = { direct: 4, aggregated: 8 };
/**
 * Caps the window at `share` of the slots once a caller without a deadline has waited `waitMs`, and its calls take
 * `callMs`. Such callers may give up together, and every running call then leaks a server.
 */
const NO_DEADLINE = { share: 0.7, waitMs: 500, callMs: 125 };
/** The API server is crowded when a call takes this multiple of the fastest. */
const CROWDED = 2;
/** How often queued jobs are checked if no call ends. */
const RECHECK_MS = 25;
const MAX_ENTRIES = 4096;

export interface LaneOptions {
  readonly slots: number;
  /** True if its jobs finish work that is under way. They start whenever a slot is free. */
  readonly isFinishing?: boolean;
  /** While this is true, the fleet runs one call at a time. */
  readonly yields?: ((fleet: string) => boolean) | undefined;
  /** While this is true, the fleet's calls must not slow the API server down. */
  readonly isBackground?: ((fleet: string) => boolean) | undefined;
  readonly clock: Clock;
}

/** One fleet's running calls, and the durations of its recent ones. */
interface Fleet {
  running: number;
  startedAt: number;
  lastMs?: number;
  /** The faster of its last two calls. */
  usualMs: number;
  /** The same for two calls that did not overlap, so that one stall cannot slow both. */
  steadyMs: number;
}

interface Candidate<T> {
  readonly job: T;
  readonly fleet: Fleet;
  readonly inNamespace: number;
}

/** Orders candidates fairly: fewest running calls in the namespace, then in the fleet, then the fleet that started one longest ago. */
const byTurn = <T>(a: Candidate<T>, b: Candidate<T>): number =>
  a.inNamespace - b.inNamespace || a.fleet.running - b.fleet.running || a.fleet.startedAt - b.fleet.startedAt;

/** The time that a job needs for all its remaining calls, with the margin. */
const neededMs = ({ calls, laterCalls }: Job, callMs: number): number => MARGIN * (calls + laterCalls) * callMs;

/**
 * The slots for one kind of API call. A call cannot be cancelled, and takes effect even if its caller has left. So only a window
 * of calls runs at once, and each must be expected to finish in time.
 */
export class Lane {
  /** Called when a job may be able to start because time has passed. */
  onTime = (): void => {};
  readonly #options: LaneOptions;
  readonly #clock: Clock;
  readonly #fleets = new LRUCache<string, Fleet>({
    max: MAX_ENTRIES,
    memoMethod: () => ({ running: 0, startedAt: Number.NEGATIVE_INFINITY, usualMs: 0, steadyMs: 0 }),
  });
  /** The last request that each namespace has lost, and the time that its caller had. */
  readonly #losses = new LRUCache<string, { readonly at: number; readonly patienceMs: number }>({ max: MAX_ENTRIES });
  readonly #running = new Set<{ readonly fleet: Fleet; readonly start: number }>();
  readonly #byNamespace = new Tally<string>();
  #window: number;
  #isRecheckDue = false;
  #lastMs = 0;
  #endedAt = 0;
  #fastestMs = Number.POSITIVE_INFINITY;
  /** The start of the newest call that has ended in time. */
  #workedAt = Number.NEGATIVE_INFINITY;
  #probe = { at: Number.NEGATIVE_INFINITY, pauseMs: 0 };

  constructor(options: LaneOptions) {
    this.#options = options;
    this.#clock = options.clock;
    this.#window = this.#largestWindow;
  }

  get running(): number {
    return this.#running.size;
  }

  /** Whether a job of the fleet `name` may start now, within the window or as a probe. */
  canStart(job: Job, name: string): boolean {
    const fleet = this.#fleets.memo(name);
    if (fleet.running >= (this.#options.yields?.(name) ? 1 : this.#options.slots)) return false;
    return this.#fits(job, fleet) || this.#mayProbe(job, fleet);
  }

  /** The queued job whose turn it is: that of the namespace, and then the fleet, with the fewest running calls. */
  next<T extends Job>(queues: ReadonlyMap<string, JobQueue<T>>, skip?: ReadonlySet<T>): T | undefined {
    let best: Candidate<T> | undefined;
    for (const [name, queue] of queues) {
      const job = this.ends(queue).find((end) => !skip?.has(end) && this.canStart(end, name));
      if (!job) continue;
      const candidate = { job, fleet: this.#fleets.memo(name), inNamespace: this.#byNamespace.of(job.namespace) };
      if (!best || byTurn(candidate, best) < 0) best = candidate;
    }
    if (!best && queues.size > 0) this.#recheckLater();
    return best?.job;
  }

  /** Finds a job to refuse early: the last of a queue that is too long to reach it in time, even with every slot. */
  findJobToRefuse<T extends Job>(queues: ReadonlyMap<string, JobQueue<T>>): T | undefined {
    for (const [name, { ends, length }] of queues) {
      const { last } = ends;
      const rounds = length / this.#options.slots;
      if (!last || last.mayMove || rounds <= MIN_ROUNDS[last.call.caller.viaApiServer ? "aggregated" : "direct"])
        continue;
      const { usualMs, steadyMs } = this.#fleets.memo(name);
      // A sudden slowdown is expected to last for only a few rounds, and never to outlast a patient caller.
      const suddenMs = Math.min((MIN_ROUNDS.direct - 1) * usualMs * last.calls, MIN_PATIENCE_MS);
      if (Math.max(suddenMs, (rounds - 1) * steadyMs * last.calls) > last.startBy.remainingMs) return last;
    }
    return undefined;
  }

  /**
   * The jobs of a queue that may go next, the best first. That is normally the oldest. Under overload it is the newest,
   * because the oldest one's caller is about to leave.
   */
  ends<T extends Job>({ ends: { first, last } }: JobQueue<T>): T[] {
    if (!first || !last) return [];
    if (first.hasWaited) return [first];
    const isOverloaded = this.#clock.monotonic() - first.call.arrived > this.#patienceMs(first) / 3;
    return isOverloaded ? [last, first] : [first, last];
  }

  /**
   * Takes a slot. Call the returned function when the job's calls have ended: it releases the slot, and adapts the
   * window to their duration.
   */
  start(job: Job, name: string): () => void {
    const clock = this.#clock;
    if (this.running === 0 && clock.monotonic() - this.#endedAt > IDLE_MS) this.#window = this.#largestWindow;
    const [fleet, start, window] = [this.#fleets.memo(name), clock.monotonic(), this.#window];
    const running = { fleet, start };
    const previousMs = fleet.lastMs ?? 0;
    if (!this.#fits(job, fleet)) {
      this.#probe = {
        at: start,
        pauseMs: PROBE_PAUSE_MS[Number.isFinite(this.#patienceMs(job)) ? "afterLoss" : "normal"],
      };
    }
    this.#running.add(running);
    fleet.running++;
    fleet.startedAt = start;
    const uncount = this.#byNamespace.add(job.namespace);
    return () => {
      this.#running.delete(running);
      fleet.running--;
      uncount();
      const ms = (clock.monotonic() - start) / job.calls;
      fleet.usualMs = Math.min(ms, fleet.lastMs ?? 0);
      fleet.steadyMs = Math.min(ms, previousMs);
      fleet.lastMs = ms;
      this.#lastMs = ms;
      this.#endedAt = clock.monotonic();
      // It rises slowly, in case the API server has become slower for good.
      this.#fastestMs = Math.min(Math.max(1, ms), this.#fastestMs * 1.001);
      const load = this.#loadOf(job, ms);
      const crowding = ms / (CROWDED * this.#fastestMs);
      const isBackground = this.#options.isBackground?.(name);
      const shareLeft = job.hasWaited ? 1 : 1 - (start - job.call.arrived) / this.#budgetMs(job);
      this.#resize(window, isBackground ? Math.max(load, crowding) : load, shareLeft);
      if (crowding > 1 && this.#mayLeaveUnannounced(job, ms))
        this.#window = Math.min(this.#window, Math.ceil(NO_DEADLINE.share * this.#options.slots));
      if (load >= MARGIN) return;
      this.#workedAt = Math.max(this.#workedAt, start);
      if (start >= this.#probe.at) this.#probe.pauseMs = 0;
    };
  }

  /** Records a lost job, and how long its caller was willing to wait. */
  lost({ namespace, call, hasWaited }: Job): void {
    const at = this.#clock.monotonic();
    // An early refusal does not show that its caller was about to leave.
    const until = call.signal.aborted ? at : call.deadline.atMost(RETRY_MS).at;
    if (!hasWaited) this.#losses.set(namespace, { at, patienceMs: until - call.arrived });
  }

  /** The share of its time that a finished job needed, with the margin. One whose caller has timed out needed all of it. */
  #loadOf(job: Job, callMs: number): number {
    if (this.#options.isFinishing) return 0;
    const hasTimedOut = job.call.signal.aborted && this.#clock.monotonic() - job.call.arrived >= MIN_PATIENCE_MS;
    return Math.max(neededMs(job, callMs) / this.#budgetMs(job), hasTimedOut ? MARGIN : 0);
  }

  /**
   * Shrinks the window if `load` is above 1, and otherwise grows it. `before` is the window at the call's start, so
   * that one round shrinks it only once. `shareLeft` is the share of its time that the job had left then.
   */
  #resize(before: number, load: number, shareLeft: number): void {
    const window = this.#window;
    if (load > 1) this.#window = Math.max(1, Math.min(window, before / (2 * load)));
    else this.#window = Math.min(this.#largestWindow, window + (load < LIGHT_LOAD * shareLeft ? 1 : 1 / window));
  }

  /**
   * The limit on the window's growth. It stays near the number of running calls, because a larger window has not been
   * shown to be safe.
   */
  get #largestWindow(): number {
    const { slots, isFinishing } = this.#options;
    return isFinishing ? slots : Math.min(slots, INITIAL_WINDOW + this.#running.size);
  }

  /** Whether the job's caller has no deadline, and has waited long enough that it may give up. */
  #mayLeaveUnannounced({ call, calls, laterCalls, hasWaited }: Job, callMs: number): boolean {
    if (this.#options.isFinishing || hasWaited || Number.isFinite(call.deadline.at)) return false;
    return (
      this.#clock.monotonic() - call.arrived > NO_DEADLINE.waitMs && callMs * (calls + laterCalls) > NO_DEADLINE.callMs
    );
  }

  /** Whether the window has room for the job, and the job is expected to finish before its caller leaves. */
  #fits(job: Job, own: Fleet): boolean {
    const now = this.#clock.monotonic();
    const slowMs = Math.max(SLOW.ms, SLOW.factor * own.usualMs);
    let competing = 0;
    // A hanging call counts until a later one has shown that the API server works.
    for (const { fleet, start } of this.#running)
      if (fleet.usualMs < slowMs && (now - start < slowMs || start >= this.#workedAt)) competing++;
    if (competing + 1 > this.#window) return false;
    const callMs = own.lastMs ?? this.#lastMs;
    return this.#options.isFinishing || now + neededMs(job, callMs) <= job.call.arrived + this.#budgetMs(job);
  }

  /** Whether a job that does not fit may start as a probe. Only a call can show that the API server has recovered. */
  #mayProbe(job: Job, { running, startedAt }: Fleet): boolean {
    const now = this.#clock.monotonic();
    if ((running > 0 && now - startedAt < SLOW.ms) || now - this.#probe.at < this.#probe.pauseMs) return false;
    if (job.hasWaited || now - Math.max(startedAt, this.#probe.at) >= PROBE_PAUSE_MS.afterLoss) return true;
    // While the measurements are recent, the job needs a fair chance.
    const [ageMs, budgetMs] = [now - job.call.arrived, this.#budgetMs(job)];
    return ageMs <= budgetMs / 3 || (this.#running.size === 0 && ageMs + neededMs(job, this.#fastestMs) <= budgetMs);
  }

  /** How long the caller is expected to stay, from its arrival. */
  #budgetMs(job: Job): number {
    const { deadline, arrived } = job.call;
    return Number.isFinite(deadline.at) ? deadline.at - arrived : this.#patienceMs(job);
  }

  /**
   * Estimates a caller's timeout from the last lost request in its namespace, because many callers send no deadline.
   * Infinite without a recent loss, or once this caller has stayed twice as long.
   */
  #patienceMs({ namespace, call, hasWaited }: Job): number {
    const now = this.#clock.monotonic();
    const loss = hasWaited ? undefined : this.#losses.get(namespace);
    const applies = loss && now - loss.at < LOSS_MS && now - call.arrived < 2 * loss.patienceMs;
    return applies ? Math.max(MIN_PATIENCE_MS, loss.patienceMs) : Number.POSITIVE_INFINITY;
  }

  #recheckLater(): void {
    if (this.#isRecheckDue) return;
    this.#isRecheckDue = true;
    this.#clock.after(RECHECK_MS, () => {
      this.#isRecheckDue = false;
      this.onTime();
    });
  }
}
