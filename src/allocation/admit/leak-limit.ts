import { LRUCache } from "lru-cache";
import { FAST_MS } from "./decide-start.ts";
import type { Job } from "./job.ts";

/** The limit rises by one in this time. */
const RECOVERY_MS = 4000;
/** A job whose calls take less than this share of its caller's time is not limited, so service resumes at once after a stall. */
const SAFE_SHARE = 1 / 8;
const MAX_NAMESPACES = 4096;

/**
 * Call times cannot tell a slow API server from one that other replicas saturate. Callers that leave during their calls can, so
 * they halve the number of calls beside which their namespace starts another. Times are monotonic.
 */
export class LeakLimit {
  readonly #started = new WeakMap<Job, { readonly at: number; readonly concurrency: number }>();
  readonly #limits = new LRUCache<string, { readonly slots: number; readonly at: number }>({ max: MAX_NAMESPACES });
  #leakedAt = Number.NEGATIVE_INFINITY;

  /** For a job whose calls are expected to take `share` of its caller's time. */
  slots(namespace: string, share: number, now: number): number {
    const limit = share > SAFE_SHARE ? this.#limits.get(namespace) : undefined;
    return limit ? Math.floor(limit.slots + (now - limit.at) / RECOVERY_MS) : Number.POSITIVE_INFINITY;
  }

  started(job: Job, concurrency: number, now: number): void {
    this.#started.set(job, { at: now, concurrency });
  }

  /** A single or quick departure is usually a cancellation. */
  left(job: Job, now: number): void {
    const started = this.#started.get(job);
    if (!started || now - started.at < FAST_MS) return;
    const { namespace } = job;
    const slots = Math.min(Math.max(1, Math.floor(started.concurrency / 2)), this.slots(namespace, 1, now));
    if (now - this.#leakedAt < RECOVERY_MS) this.#limits.set(namespace, { slots, at: now });
    this.#leakedAt = now;
  }
}
