import { LRUCache } from "lru-cache";
import { isSimilar } from "./decide-start.ts";
import type { Job } from "./job.ts";

/** For this long after a caller has left, others in its namespace are expected to be as impatient. */
const DEPARTURE_MS = 5000;
const MAX_NAMESPACES = 4096;

const budgetOf = ({ call }: Job): number => call.deadline.at - call.arrived;

/** A caller that leaves at its stated deadline must not replace what is known about those that state none. */
const groupOf = (job: Job): string => `${job.namespace}/${Number.isFinite(budgetOf(job))}`;

/** Many callers have a deadline that they do not send. The last one that left a namespace shows it. Times are monotonic. */
export class Departures {
  readonly #last = new LRUCache<string, { at: number; ageMs: number; budgetMs: number }>({ max: MAX_NAMESPACES });

  left(job: Job, now: number): void {
    if (!job.hasWaited)
      this.#last.set(groupOf(job), { at: now, ageMs: now - job.call.arrived, budgetMs: budgetOf(job) });
  }

  /** A caller that stays longer shows that the last departure was a cancellation rather than a timeout. */
  stayed(job: Job, now: number): void {
    const last = this.#last.get(groupOf(job));
    if (last && now - job.call.arrived > last.ageMs) this.#last.delete(groupOf(job));
  }

  /** After how long the caller is expected to leave, whatever it said. Infinite if nothing is known. */
  patienceMs(job: Job, now: number): number {
    const last = job.hasWaited ? undefined : this.#last.get(groupOf(job));
    const applies = last && now - last.at < DEPARTURE_MS && isSimilar(last.budgetMs, budgetOf(job));
    return applies ? last.ageMs : Number.POSITIVE_INFINITY;
  }
}
