/** What admission knows about a request, and how long the request may queue. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { Deadline } from "#runtime/deadline.ts";
import type { Call, Timing } from "../call.ts";
import { overloaded, Refusal } from "../failure.ts";
import { keyOf } from "../select/select.ts";
import type { SortedList } from "../select/sorted-list.ts";

/** A request that needs a slot for API calls. */
export interface Job {
  /** The arrival order. */
  readonly sequence: number;
  readonly call: Call;
  readonly namespace: string;
  /** The calls that it makes in its slot, one after another. */
  readonly calls: number;
  /** Those that follow before the caller has its response. */
  readonly laterCalls: number;
  /** When it is refused instead of queued any longer. */
  readonly startBy: Deadline;
  /** It has waited for a server, so its age is no sign of overload. */
  readonly hasWaited?: boolean | undefined;
  /** It may soon need a slot for another fleet instead, which has another speed. */
  readonly mayMove?: boolean;
}

/** The jobs that are queued for one fleet. */
export interface Line<T extends Job> {
  /** In order of arrival. Only the first and the last are read, so those between them may be left out. */
  readonly ends: SortedList<T>;
  /** Jobs that waited for a server are left out, because one server wakes them all. */
  length: number;
}

/** How long a request queues, and retries conflicts and API errors. */
export const RETRY_MS = 30_000;
/** A third of a caller's time, and at most this much, is not spent in a queue. It covers the write and the network. */
const MAX_RESERVE_MS = 1000;

const reserveMs = (budgetMs: number): number => Math.min(Math.max(0, budgetMs) / 3, MAX_RESERVE_MS);

/** The end of the time that a request may spend in queues, all together. */
export const queueDeadline = ({ arrived, deadline }: Timing): Deadline =>
  deadline.minus(reserveMs(deadline.at - arrived));

/** Identifies the fleets that a request selects: by name if its selectors have one, and otherwise by their labels. */
export function fleetsOf(namespace: string, { selectors = [] }: GameServerAllocationSpec): string {
  const fleets = selectors.map(({ matchLabels }) => matchLabels?.[FLEET_LABEL] ?? matchLabels ?? {});
  return keyOf([namespace, ...new Set(fleets)]);
}

const OVERLOAD = "requests for the API server to serve this one in time";
/** Shared, because a stack trace would be a noticeable part of the cost of a refusal. */
export const TRY_AGAIN = new Refusal(overloaded(`${OVERLOAD}: nothing was allocated, so try again`));
/** An earlier request with the same key may hold a server. */
export const REPEAT_KEY = new Refusal(overloaded(`${OVERLOAD}: repeat it with the same key`));

export const overloadFor = ({ idempotencyKey }: GameServerAllocationSpec): Refusal =>
  idempotencyKey ? REPEAT_KEY : TRY_AGAIN;
