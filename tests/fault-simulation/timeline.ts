/** Virtual time, and the processes that live in it. */
import { setMaxListeners } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import { crc32 } from "node:zlib";
import type { Clock } from "#runtime/clock.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";

const EPOCH = Date.UTC(2030, 0, 1);

interface Timer {
  readonly due: number;
  readonly order: number;
  callback: (() => void) | undefined;
}

/** A seeded sequence of random choices. */
export class Dice {
  readonly random: () => number;

  constructor(seed: number) {
    this.random = seededRandom(seed);
  }

  chance(probability: number): boolean {
    return this.random() < probability;
  }

  between(min: number, max: number): number {
    return min + this.random() * (max - min);
  }

  /** An exponentially distributed value, such as the time between independent arrivals. */
  around(mean: number): number {
    return -mean * Math.log(1 - this.random());
  }

  pick<T>(values: readonly T[]): T {
    return values[Math.floor(this.random() * values.length)] as T;
  }
}

/** A sequence of its own for one purpose, so that other choices do not shift it. */
export const diceFor = (seed: number, purpose: string): Dice => new Dice(crc32(`${seed} ${purpose}`));

/** Runs one timer at a time and lets promises settle after each. All randomness comes from here, so a seed fixes the run. */
export class Timeline extends Dice {
  /** True time, in milliseconds since the start. */
  now = 0;
  readonly #seed: number;
  /** A binary heap. `FakeClock` sorts all timers for each one that it fires, which is too slow for thousands. */
  readonly #timers: Timer[] = [];
  #order = 0;

  constructor(seed: number) {
    super(seed);
    this.#seed = seed;
  }

  /** The same throughout a run. Seed 1 gets the first case, and consecutive seeds cover them all. */
  caseOf<T>(cases: readonly T[]): T {
    return cases.at((this.#seed - 1) % cases.length) as T;
  }

  after(ms: number, callback: () => void): () => void {
    const timer: Timer = { due: this.now + Math.max(0, ms), order: this.#order++, callback };
    const timers = this.#timers;
    let index = timers.length;
    for (; index > 0 && isEarlier(timer, timers[(index - 1) >> 1]); index = (index - 1) >> 1)
      timers[index] = timers[(index - 1) >> 1] as Timer;
    timers[index] = timer;
    return () => {
      timer.callback = undefined;
    };
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Calls `callback` at random times, `meanMs` apart on average, until the returned function is called. */
  repeat(meanMs: number, callback: () => void, dice: Dice = this): () => void {
    let cancel: () => void;
    const schedule = (): void => {
      cancel = this.after(dice.around(meanMs), () => {
        schedule();
        callback();
      });
    };
    schedule();
    return () => cancel();
  }

  /** Advances time until `script` settles. */
  async run<T>(script: Promise<T>): Promise<T> {
    let settled = false;
    void Promise.allSettled([script]).then(() => {
      settled = true;
    });
    await nextTurn();
    while (!settled) {
      const { due, callback } = this.#pop();
      if (!callback) continue;
      this.now = due;
      callback();
      await nextTurn();
    }
    return script;
  }

  #pop(): Timer {
    const timers = this.#timers;
    const [first, last] = [timers[0], timers.pop()];
    if (!first || !last) throw new Error("the simulation is deadlocked: no timer is pending");
    if (first === last) return first;
    for (let index = 0; ;) {
      const left = 2 * index + 1;
      const child = isEarlier(timers[left + 1], timers[left]) ? left + 1 : left;
      const moves = isEarlier(timers[child], last);
      timers[index] = moves ? (timers[child] as Timer) : last;
      if (!moves) return first;
      index = child;
    }
  }
}

const isEarlier = (a: Timer | undefined, b: Timer | undefined): boolean =>
  a !== undefined && b !== undefined && (a.due - b.due || a.order - b.order) < 0;

/** `cluster` is Kubernetes itself and its users. */
export type Role = "allocator" | "controller" | "sidecar" | "cluster";

/** One process and its clock. After `kill`, none of its timers fire and it receives nothing. */
export class Process implements Clock {
  readonly name: string;
  readonly role: Role;
  readonly #timeline: Timeline;
  readonly #skewMs: number;
  readonly #startedAt: number;
  readonly #killed = new AbortController();
  readonly killed = this.#killed.signal;
  /** Its timers are held back until this true time. */
  pausedUntil = 0;

  constructor(timeline: Timeline, role: Role, name: string, skewMs = 0) {
    this.name = name;
    this.role = role;
    this.#timeline = timeline;
    this.#skewMs = skewMs;
    this.#startedAt = timeline.now;
    setMaxListeners(0, this.killed);
  }

  kill(): void {
    this.#killed.abort();
  }

  /** Awaits a call into this process. Resolves to undefined if it is killed first. */
  unlessKilled<T>(call: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const disconnect = (): void => resolve(undefined);
      this.killed.addEventListener("abort", disconnect);
      call.then(resolve, reject).finally(() => this.killed.removeEventListener("abort", disconnect));
    });
  }

  now(): number {
    return Math.floor(EPOCH + this.#timeline.now + this.#skewMs);
  }

  monotonic(): number {
    return this.#timeline.now - this.#startedAt;
  }

  /** As in Node.js, a timer takes at least 1 ms. */
  after(ms: number, callback: () => void): () => void {
    const fire = (): void => {
      const pauseMs = this.pausedUntil - this.#timeline.now;
      if (pauseMs > 0) cancel = this.#timeline.after(pauseMs, fire);
      else if (!this.killed.aborted) callback();
    };
    let cancel = this.#timeline.after(Math.max(1, ms), fire);
    return () => cancel();
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => {
        cancel();
        reject(signal?.reason);
      };
      const cancel = this.after(ms, () => {
        signal?.removeEventListener("abort", abort);
        resolve();
      });
      signal?.addEventListener("abort", abort, { once: true });
    });
  }
}
