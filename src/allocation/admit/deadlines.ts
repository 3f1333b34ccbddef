/** How long requests may queue, and how long their callers are expected to stay. Times are monotonic milliseconds. */
import { LRUCache } from "lru-cache";
import type { Ticket } from "../write/ticket.ts";

/** A third of a caller's time, and at most this much, is not spent in the queue. It covers the write and the network. */
const MAX_RESERVE_MS = 1000;
/** For this long after a caller has left, others in its namespace are expected to be as impatient. */
const DEPARTURE_MS = 5000;
const MAX_NAMESPACES = 4096;
/** Times below this are all alike. */
export const FAST_MS = 250;

export const isSimilar = (aMs: number, bMs: number): boolean =>
  aMs === bMs || Math.max(aMs, bMs) < Math.max(FAST_MS, 4 * Math.min(aMs, bMs));

/** How much of its time a request may spend in a queue. */
export const queueTimeMs = (budgetMs: number): number => budgetMs - Math.min(budgetMs / 3, MAX_RESERVE_MS);

/** When the retries or the caller's stated time end, whichever is first. */
const expiresAt = ({ arrived, timeoutMs, deadline }: Ticket): number => Math.min(deadline, arrived + timeoutMs);

/** The time after which the request is refused instead of queued any longer. */
export const startBy = (ticket: Ticket): number =>
  ticket.hasWaited ? expiresAt(ticket) : Math.min(ticket.deadline, ticket.arrived + queueTimeMs(ticket.timeoutMs));

/** Whether a write for the request would still be of use. */
export const isWanted = (ticket: Ticket, now: number): boolean => !ticket.signal?.aborted && now < expiresAt(ticket);

/** Many callers have a deadline that they do not send. The last one that left a namespace shows it. */
export class Departures {
  readonly #last = new LRUCache<string, { at: number; ageMs: number; timeoutMs: number }>({ max: MAX_NAMESPACES });

  left({ namespace, hasWaited, arrived, timeoutMs }: Ticket, now: number): void {
    if (!hasWaited) this.#last.set(namespace, { at: now, ageMs: now - arrived, timeoutMs });
  }

  /** A caller that stays longer shows that the last departure was a cancellation rather than a timeout. */
  stayed({ namespace, arrived }: Ticket, now: number): void {
    const last = this.#last.get(namespace);
    if (last && now - arrived > last.ageMs) this.#last.delete(namespace);
  }

  /** After how long the caller is expected to leave, whatever it said. Infinite if nothing is known. */
  patienceMs({ namespace, timeoutMs, hasWaited }: Ticket, now: number): number {
    const last = hasWaited ? undefined : this.#last.get(namespace);
    const applies = last && now - last.at < DEPARTURE_MS && isSimilar(last.timeoutMs, timeoutMs);
    return applies ? last.ageMs : Number.POSITIVE_INFINITY;
  }
}
