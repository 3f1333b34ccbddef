/** What admission knows about a request, and how long the request may queue. */
import { hash } from "node:crypto";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { stringifyJson } from "#api/meta/json.ts";
import type { Deadline } from "#runtime/deadline.ts";
import type { Call, Timing } from "../call.ts";
import { overloaded, Refusal } from "../failure.ts";
import type { SortedList } from "../sorted-list.ts";

/** A request that needs a slot for API calls. */
export interface Job {
  /** The arrival order. */
  readonly sequence: number;
  readonly call: Call;
  readonly namespace: string;
  /** How many API calls it makes in its slot, one after another. */
  readonly calls: number;
  /** How many more follow before the caller has its response. */
  readonly laterCalls: number;
  /** When it is refused instead of queued any longer. */
  readonly startBy: Deadline;
  /** True if it has waited for a server. Its age is then no sign of overload. */
  readonly hasWaited?: boolean | undefined;
  /** True if it may soon move to another fleet's queue. The length of this queue is then no reason to refuse it. */
  readonly mayMove?: boolean;
}

/** The jobs that are queued for one fleet. */
export interface JobQueue<T extends Job> {
  /** The jobs in order of arrival. Only the first and the last are read, so those between them may be left out. */
  readonly ends: SortedList<T>;
  /** The number of jobs. Those that waited for a server do not count, because one server wakes them all. */
  length: number;
}

/** How long a request queues, and retries conflicts and API errors. */
export const RETRY_MS = 30_000;
/** Limits the end of a caller's time that is kept for the write and the network, and so is not spent in a queue. */
const MAX_RESERVE_MS = 1000;

const reserveMs = (budgetMs: number): number => Math.min(Math.max(0, budgetMs) / 3, MAX_RESERVE_MS);

/** The end of the time that a request may spend in queues, all together. */
export const queueDeadline = ({ arrived, deadline }: Timing): Deadline =>
  deadline.minus(reserveMs(deadline.at - arrived));

/** Keys outlive their request, so long ones are hashed. */
export function keyOf(value: object): string {
  const json = stringifyJson(value);
  return json.length > 512 ? hash("sha256", json) : json;
}

/** Identifies the fleets that a request selects: by name if its selectors have one, and otherwise by their labels. */
export function fleetsOf(namespace: string, { selectors = [] }: GameServerAllocationSpec): string {
  const fleets = selectors.map(({ matchLabels }) => matchLabels?.[FLEET_LABEL] ?? matchLabels ?? {});
  return keyOf([namespace, ...new Set(fleets)]);
}

const OVERLOAD = "requests for the API server to serve this one in time";
/** The refusal for a request without a key. It is one shared object, because a stack trace would be much of a refusal's cost. */
export const TRY_AGAIN = new Refusal(overloaded(`${OVERLOAD}: nothing was allocated, so try again`));
/** The refusal for a request with a key. It promises less, because an earlier request with that key may hold a server. */
export const REPEAT_KEY = new Refusal(overloaded(`${OVERLOAD}: repeat it with the same key`));

export const overloadFor = ({ idempotencyKey }: GameServerAllocationSpec): Refusal =>
  idempotencyKey ? REPEAT_KEY : TRY_AGAIN;
