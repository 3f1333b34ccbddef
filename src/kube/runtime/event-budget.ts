import type { EventType } from "#api/core/event.ts";
import type { Clock } from "#runtime/clock.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";

/** The limit that an event exceeded: the shared budget, its object's rate, or its recorder's queue. */
export type DropCause = "budget" | "object" | "queue";

/** Enough to start 25 servers at once, and then to replace one every five seconds, without losing an event. */
export const RATE = { burst: 75, refillMs: 1000 };

/** Limits the Normal events of GameServers, which would otherwise add several API requests to every match. */
export interface EventBudget {
  take(): boolean;
  /** Called for every event that a recorder drops because of a limit. */
  onDropped?: (type: EventType, cause: DropCause) => void;
}

const budgets = new WeakMap<object, EventBudget>();

/** The budget that all recorders of an API client share. A program has one such client. */
export function eventBudgetOf(client: object, clock: Clock): EventBudget {
  return budgets.getOrInsertComputed(client, () => {
    const bucket = new TokenBucket(RATE, clock);
    return { take: () => bucket.take() };
  });
}
