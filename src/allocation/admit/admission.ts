/** Limits the API calls that requests cause. Every call takes a slot here first. Each kind of call has its own `Lane` of slots. */
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import type { Call } from "../call.ts";
import { SortedList } from "../sorted-list.ts";
import { RecentFleets, Tally } from "./counts.ts";
import { fleetsOf, type Job, type JobQueue, overloadFor, queueDeadline, RETRY_MS } from "./job.ts";
import { Lane } from "./lane.ts";

/**
 * The kinds of call. For `laterCalls` see `Job`, and for `isFinishing` see `LaneOptions`. With `outlivesCaller`, the
 * call is made even if its caller has left.
 */
const KINDS = {
  /** Reads and updates for a confirmation. Nothing else shares these slots, because a late confirmation ends a match. */
  confirm: { slots: 16, laterCalls: 0, isFinishing: true, outlivesCaller: false },
  /** Marks a match's server as current or replaced. */
  replace: { slots: 16, laterCalls: 0, isFinishing: true, outlivesCaller: false },
  /** Ends a match. */
  end: { slots: 8, laterCalls: 0, isFinishing: true, outlivesCaller: false },
  /** Labels a server whose caller did not wait for its load. */
  abandon: { slots: 2, laterCalls: 0, isFinishing: true, outlivesCaller: false },
  /** Calls for a request that another kind has admitted, such as storing its result or removing its pin. */
  record: { slots: 64, laterCalls: 0, isFinishing: true, outlivesCaller: true },
  /** Pins an idempotency key to a cluster, so that its repeats go there too. A read and the call to that cluster follow. */
  pin: { slots: 16, laterCalls: 2, isFinishing: false, outlivesCaller: false },
  /** Looks for an earlier result of a key. */
  lookup: { slots: 16, laterCalls: 0, isFinishing: false, outlivesCaller: false },
} as const;

export type CallKind = keyof typeof KINDS;

/** The request for which a call is made. */
export interface Requester {
  readonly namespace: string;
  /** The fleets that it selects, from `fleetsOf`. */
  readonly fleets: string;
  readonly spec: GameServerAllocationSpec;
  readonly call: Call;
  readonly hasWaited?: boolean | undefined;
}

export function requesterOf({ metadata: { namespace = "" }, spec = {} }: GameServerAllocation, call: Call): Requester {
  return { namespace, fleets: fleetsOf(namespace, spec), spec, call };
}

interface Queued extends Job {
  start(): void;
}

const NEVER_ABORTS = new AbortController().signal;

/** The slots and queues of one process. */
export class Admission {
  /** The slots for updates of game servers. The dispatcher keeps their queues, because a request selects its server only at its turn. */
  readonly updates: Lane;
  /** Counts the requests in those queues, by `fleetsOf`. While a fleet has any, pinning more keys would only lengthen its queue. */
  readonly awaitingUpdate = new Tally<string>();
  /** The fleets that have made updates, by `fleetsOf`. Lookups rarely lead to a server, so they give way to those. */
  readonly updating = new RecentFleets();
  readonly #clock: Clock;
  readonly #lanes = new Map<CallKind, { readonly lane: Lane; readonly queues: Map<string, JobQueue<Queued>> }>();
  #sequence = 0;

  constructor(maxUpdates: number, clock: Clock) {
    this.#clock = clock;
    this.updates = new Lane({ slots: maxUpdates, clock });
  }

  /** Runs `task`, which makes one API call, in its turn. Rejects without running it if the caller leaves or the turn would be too late. */
  async run<T>(kind: CallKind, requester: Requester, task: () => Promise<T>): Promise<T> {
    const job = this.#job(kind, requester);
    const { lane, queues } = this.#laneOf(kind);
    job.call.signal.throwIfAborted();
    const isFree = queues.size === 0 && lane.canStart(job, requester.fleets);
    const end = isFree ? lane.start(job, requester.fleets) : await this.#waitForSlot(kind, job, requester);
    try {
      return await task();
    } finally {
      end();
      this.#advance(kind);
    }
  }

  /** Describes one call as a job, and decides how long it may queue. */
  #job(kind: CallKind, { namespace, call: own, hasWaited }: Requester): Job {
    const { laterCalls, isFinishing, outlivesCaller } = KINDS[kind];
    const never = Deadline.after(this.#clock);
    const call = outlivesCaller ? { ...own, signal: NEVER_ABORTS, deadline: never } : own;
    const limit = isFinishing || hasWaited ? call.deadline : queueDeadline(call);
    const startBy = outlivesCaller ? never : limit.atMost(RETRY_MS);
    return { sequence: this.#sequence++, call, namespace, calls: 1, laterCalls, startBy, hasWaited };
  }

  /**
   * Queues a job until it gets a slot, and resolves with the function that releases it. Rejects if time runs out or the
   * caller leaves.
   */
  #waitForSlot(kind: CallKind, job: Job, { fleets, spec }: Requester): Promise<() => void> {
    const { lane, queues } = this.#laneOf(kind);
    const { signal } = job.call;
    const { promise, resolve, reject } = Promise.withResolvers<() => void>();
    const queue = queues.getOrInsertComputed(fleets, () => ({
      ends: new SortedList<Queued>((a, b) => a.sequence - b.sequence),
      length: 0,
    }));
    const leave = (): void => {
      cancel();
      signal.removeEventListener("abort", refuse);
      queue.ends.delete(queued);
      if (--queue.length === 0) queues.delete(fleets);
    };
    const start = (): void => {
      leave();
      resolve(lane.start(job, fleets));
    };
    const refuse = (): void => {
      leave();
      lane.lost(job);
      reject(signal.aborted ? signal.reason : overloadFor(spec));
    };
    const queued = { ...job, start };
    const cancel = job.startBy.onExpiry(refuse);
    if (signal !== NEVER_ABORTS) signal.addEventListener("abort", refuse);
    queue.ends.add(queued);
    queue.length++;
    this.#advance(kind);
    return promise;
  }

  /** Starts every queued job of this kind that can start now. */
  #advance(kind: CallKind): void {
    const { lane, queues } = this.#laneOf(kind);
    for (let job = lane.next(queues); job; job = lane.next(queues)) job.start();
  }

  /** The lane of one kind of call, and its queues by fleet. */
  #laneOf(kind: CallKind): { readonly lane: Lane; readonly queues: Map<string, JobQueue<Queued>> } {
    return this.#lanes.getOrInsertComputed(kind, () => {
      const clock = this.#clock;
      const lane = new Lane({
        ...KINDS[kind],
        yields: (fleets) => kind === "pin" && this.awaitingUpdate.of(fleets) > 0,
        isBackground: (fleets) => kind === "lookup" && this.updating.hasOtherThan(fleets, clock.monotonic()),
        clock,
      });
      lane.onTime = () => this.#advance(kind);
      return { lane, queues: new Map() };
    });
  }
}
