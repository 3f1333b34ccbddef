import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { MAX_PENDING_REQUESTS } from "#api/allocation/limits.ts";
import type { Clock } from "#runtime/clock.ts";
import { DemandPublisher, type DemandPublisherOptions } from "../report/demand-publisher.ts";
import { SortedList } from "../sorted-list.ts";

/** The callers of one fleet are told to come back at about this rate, so that their retries leave the API server time for other work. */
const RETRIES_PER_SECOND = 200;
const MAX_DELAY_SECONDS = 10;
/** Kubernetes clients repeat a request this often. The delay is long enough for that to cover the wait that they asked for. */
const CLIENT_RETRIES = 10;
/** How late a caller may come back before it stops counting. */
const GRACE_MS = 2000;

interface Caller {
  readonly dueAt: number;
  readonly serial: number;
  readonly forget: () => void;
}

/** The callers of one fleet. */
interface Callers {
  readonly all: SortedList<Caller>;
  readonly byKey: Map<string, Caller>;
}

const noCallers = (): Callers => ({
  all: new SortedList((a, b) => a.dueAt - b.dueAt || a.serial - b.serial),
  byKey: new Map(),
});

/** Reports callers that wanted to wait, and were told to come back instead, as demand for the autoscaler. */
export class ReturningCallers {
  readonly #clock: Clock;
  readonly #demand: DemandPublisher;
  readonly #fleets = new Map<string, Callers>();
  #count = 0;
  #serial = 0;

  constructor(options: DemandPublisherOptions) {
    this.#clock = options.clock;
    this.#demand = new DemandPublisher(options);
  }

  /** Counts a refused caller, and returns the seconds after which it should come back. */
  expect(namespace: string, fleet: string, spec: GameServerAllocationSpec): number {
    if (this.#count >= MAX_PENDING_REQUESTS) return MAX_DELAY_SECONDS;
    const { idempotencyKey: key, waitSeconds = 0 } = spec;
    if (key) this.#fleets.get(fleet)?.byKey.get(key)?.forget();
    const { all, byKey } = this.#fleets.getOrInsertComputed(fleet, noCallers);
    const wanted = Math.max(waitSeconds / CLIENT_RETRIES, all.size / RETRIES_PER_SECOND);
    const seconds = Math.min(MAX_DELAY_SECONDS, Math.ceil(wanted));
    const uncount = this.#demand.add(namespace, spec);
    const forget = (): void => {
      cancel();
      uncount();
      this.#count--;
      if (key) byKey.delete(key);
      all.delete(caller);
      if (all.size === 0) this.#fleets.delete(fleet);
    };
    const cancel = this.#clock.after(seconds * 1000 + GRACE_MS, forget);
    const caller = { dueAt: this.#clock.monotonic() + seconds * 1000, serial: this.#serial++, forget };
    this.#count++;
    if (key) byKey.set(key, caller);
    all.add(caller);
    return seconds;
  }

  /**
   * Stops counting a caller that has come back. It is found by its key. Any other request stands in for the first
   * caller that is due, because that one may now ask another replica.
   */
  arrived(fleet: string, { idempotencyKey: key = "" }: GameServerAllocationSpec): void {
    const callers = this.#fleets.get(fleet);
    const first = callers?.all.first;
    (callers?.byKey.get(key) ?? (first && first.dueAt <= this.#clock.monotonic() ? first : undefined))?.forget();
  }
}
