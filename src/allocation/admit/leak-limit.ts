import { LRUCache } from "lru-cache";
import { FAST_MS } from "./decide-start.ts";
import type { Job } from "./job.ts";

/** The limit rises by one in this time. */
const RECOVERY_MS = 4000;
/** A job whose calls take less than this share of its caller's time is not limited, so service resumes at once after a stall. */
const SAFE_SHARE = 1 / 8;
const MAX_NAMESPACES = 4096;

/** A namespace's latest leak. */
interface Leak {
  readonly at: number;
  readonly slots: number;
  readonly fleet: string;
  /** Several fleets have leaked, so the cause is not one fleet's. */
  readonly isShared: boolean;
}

const slotsAt = ({ slots, at }: Leak, now: number): number => Math.floor(slots + (now - at) / RECOVERY_MS);

/**
 * Call times cannot tell a slow API server from one that other replicas saturate. Callers that leave during their calls can, so
 * they halve the number of calls that run at once. Times are monotonic.
 */
export class LeakLimit {
  readonly #started = new WeakMap<Job, { readonly fleet: string; readonly at: number; readonly concurrency: number }>();
  readonly #leaks = new LRUCache<string, Leak>({ max: MAX_NAMESPACES });

  /** For a job whose calls are expected to take `share` of its caller's time. */
  slots(namespace: string, fleet: string, share: number, now: number): number {
    const leak = share > SAFE_SHARE ? this.#leaks.get(namespace) : undefined;
    return leak && (leak.isShared || leak.fleet === fleet) ? slotsAt(leak, now) : Number.POSITIVE_INFINITY;
  }

  started(job: Job, fleet: string, concurrency: number, now: number): void {
    this.#started.set(job, { fleet, at: now, concurrency });
  }

  /** A single or quick departure is usually a cancellation. */
  left(job: Job, now: number): void {
    const started = this.#started.get(job);
    if (!started || now - started.at < FAST_MS) return;
    const { fleet, concurrency } = started;
    const last = this.#leaks.get(job.namespace);
    const isRepeated = last !== undefined && now - last.at < RECOVERY_MS;
    const current = last ? slotsAt(last, now) : Number.POSITIVE_INFINITY;
    const slots = isRepeated ? Math.min(current, Math.max(1, Math.floor(concurrency / 2))) : current;
    const isShared = isRepeated && (last.isShared || last.fleet !== fleet);
    this.#leaks.set(job.namespace, { at: now, slots, fleet, isShared });
  }
}
