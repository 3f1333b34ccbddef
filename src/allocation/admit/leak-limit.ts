import { LRUCache } from "lru-cache";
import { FAST_MS, SAFE_SHARE } from "./decide-start.ts";
import type { Job } from "./job.ts";

/** The limit rises by one in this time. */
const RECOVERY_MS = 4000;
const MAX_ENTRIES = 4096;
/** The scope of a limit once several fleets of a namespace have leaked. */
const ALL_FLEETS = "*";

/**
 * Call times cannot tell a slow API server from one that other replicas saturate. Callers that leave during their calls can, so
 * they halve the number of calls that run at once. Times are monotonic.
 */
export class LeakLimit {
  readonly #started = new WeakMap<Job, { readonly fleet: string; readonly at: number; readonly concurrency: number }>();
  readonly #lastLeaks = new LRUCache<string, { readonly at: number; readonly scope: string }>({ max: MAX_ENTRIES });
  readonly #limits = new LRUCache<string, { readonly at: number; readonly slots: number }>({ max: MAX_ENTRIES });

  /** For a job whose calls are expected to take `share` of its caller's time. */
  slots(namespace: string, fleet: string, share: number, now: number): number {
    return share > SAFE_SHARE
      ? Math.min(this.#limit(namespace, fleet, now), this.#limit(namespace, ALL_FLEETS, now))
      : Number.POSITIVE_INFINITY;
  }

  started(job: Job, fleet: string, concurrency: number, now: number): void {
    this.#started.set(job, { fleet, at: now, concurrency });
  }

  /** A single or quick departure is usually a cancellation. */
  left(job: Job, now: number): void {
    const started = this.#started.get(job);
    if (!started || now - started.at < FAST_MS) return;
    const { fleet, concurrency } = started;
    const { namespace } = job;
    const last = this.#lastLeaks.get(namespace);
    const isRepeated = last !== undefined && now - last.at < RECOVERY_MS;
    const scope = isRepeated && last.scope !== fleet ? ALL_FLEETS : fleet;
    this.#lastLeaks.set(namespace, { at: now, scope });
    if (!isRepeated) return;
    const slots = Math.min(this.#limit(namespace, scope, now), Math.max(1, Math.floor(concurrency / 2)));
    this.#limits.set(`${namespace}/${scope}`, { at: now, slots });
  }

  #limit(namespace: string, scope: string, now: number): number {
    const limit = this.#limits.get(`${namespace}/${scope}`);
    return limit ? Math.floor(limit.slots + (now - limit.at) / RECOVERY_MS) : Number.POSITIVE_INFINITY;
  }
}
