import type { EventType } from "#api/core/event.ts";
import { EVENTS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import {
  isAlreadyExists,
  isNamespaceTerminating,
  isNotFound,
  isObjectNotFound,
  isThrottled,
  StatusError,
} from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import type { Writer } from "../client.ts";
import { TransportError } from "../transport/transport.ts";
import { type Controller, createController, ExpectedRetry } from "./controller.ts";
import { eventBudgetOf } from "./event-budget.ts";
import { EventCorrelator, type EventSeries, eventOf } from "./event-series.ts";
import { fastThenSlow } from "./rate-limiter.ts";

/** Records Kubernetes Events on a best-effort basis. Never blocks or throws. */
export interface EventRecorder {
  event(object: KubeObject, type: EventType, reason: string, message: string): void;
  /** Reports an urgent API request. Normal events are held back until such requests pause, for up to 30 seconds. */
  postpone?(): void;
}

export interface EventRecorderOptions {
  /** `source.component`, for instance `gameserver-controller`. */
  readonly component: string;
  readonly clock: Clock;
  readonly log: Logger;
  /** Returns a number from 0 to 1, to keep event names unique across recorders. Default `Math.random`. */
  readonly random?: () => number;
}

/** Normal events are delayed so that the work they describe goes first and duplicates merge into one write. */
const HOLD_MS = 1000;
/** The pause in urgent requests that postponed events wait for. */
const QUIET_MS = 250;
const MAX_POSTPONE_MS = 30_000;
/** Each type has its own workers, so that a Warning never waits behind Normal events. */
const WORKERS: Readonly<Record<EventType, number>> = { Normal: 4, Warning: 4 };
/** Maximum queued events. Further events are dropped, with a single warning. */
export const MAX_WAITING = 4000;
/** Maximum write attempts while the API server is unreachable. */
const MAX_ATTEMPTS = 12;
/** Time allowed to flush queued events at shutdown. */
const FLUSH_MS = 2000;

/**
 * Writes events in the background: warnings immediately, and others after a second. Flushes for up to 2 s at shutdown.
 * Repeats of the same object, reason and message increment one Event's count. Each object is limited to a burst of 25
 * events of each type and reason, then one every 5 minutes. A GameServer's Normal events share one limit, and also need the `EventBudget`.
 */
export function createEventRecorder(
  client: Pick<Writer, "create" | "patch">,
  { component, clock, log, random = Math.random }: EventRecorderOptions,
): EventRecorder & Runnable {
  const correlator = new EventCorrelator(clock);
  const budget = eventBudgetOf(client, clock);
  const due = { Normal: new Set<EventSeries>(), Warning: new Set<EventSeries>() };
  const waiting = (): number => due.Normal.size + due.Warning.size;
  const limiter = fastThenSlow(200, 10_000);
  let sequence = Math.floor(random() * 1_000_000);
  let full = false;
  let busyUntil = 0;
  const dueSince = new WeakMap<EventSeries, number>();

  /** Postponing stops well before the queue is full, so that it does not cause events to be dropped. */
  const isPostponed = (series: EventSeries): boolean =>
    series.type === "Normal" &&
    waiting() < MAX_WAITING / 2 &&
    clock.monotonic() < Math.min(busyUntil, (dueSince.get(series) ?? 0) + MAX_POSTPONE_MS);

  const create = async (series: EventSeries): Promise<void> => {
    sequence = (sequence + 1) % 1_000_000;
    const suffix = (BigInt(clock.now()) * 1_000_000n + BigInt(sequence)).toString(16);
    const { metadata } = await client.create(EVENTS, eventOf(series, suffix, component));
    series.stored = { namespace: metadata.namespace ?? "", name: metadata.name ?? "" };
  };

  const store = async (series: EventSeries): Promise<void> => {
    if (series.stored) {
      const { namespace, name } = series.stored;
      const patch: JsonObject = { count: series.count, lastTimestamp: series.last };
      try {
        await client.patch(EVENTS, namespace, name, { type: "merge", patch });
        return;
      } catch (error) {
        // Events expire after about an hour. Create a new one for the series.
        if (!isNotFound(error)) throw error;
      }
    }
    await create(series).catch((error: unknown) => {
      if (!isAlreadyExists(error)) throw error;
      return create(series);
    });
  };

  const write = async (series: EventSeries): Promise<void> => {
    settle(series, false);
    series.writing = true;
    try {
      await store(series);
    } catch (error) {
      // The namespace was deleted, and its events with it.
      if (isNamespaceTerminating(error) || isObjectNotFound(error)) return;
      if (isTransient(error) && limiter.failures(series.key) < MAX_ATTEMPTS) {
        settle(series, true);
        throw new ExpectedRetry("the API server could not be reached", { cause: error });
      }
      log.warn({ error, component, reason: series.reason }, "failed to write event");
    } finally {
      series.writing = false;
    }
  };

  const settle = (series: EventSeries, waits: boolean): void => {
    series.due = waits;
    if (waits) due[series.type].add(series);
    else due[series.type].delete(series);
  };

  /** Returns false if the queue is full. A Warning then replaces the oldest Normal event, if there is one. */
  const makeSpace = (object: KubeObject, type: EventType): boolean => {
    const wasFull = full;
    full = waiting() >= MAX_WAITING;
    if (!full) return true;
    if (!wasFull) log.warn({ component, object: objectKey(object) }, "event queue is full, dropping events");
    const [oldest] = type === "Warning" ? due.Normal : [];
    if (oldest) settle(oldest, false);
    budget.onDropped?.(oldest?.type ?? type, "queue");
    return oldest !== undefined;
  };

  const writersOf = (type: EventType): Controller =>
    createController({
      name: `${type} events ${component}`,
      reconcile: async (key) => {
        const series = correlator.get(key);
        if (!series?.due) return;
        if (isPostponed(series)) return { requeueAfterMs: HOLD_MS };
        await write(series);
      },
      workers: WORKERS[type],
      limiter,
      clock,
      log,
    });
  const writers = { Normal: writersOf("Normal"), Warning: writersOf("Warning") };

  return {
    name: `events ${component}`,
    postpone: () => {
      busyUntil = clock.monotonic() + QUIET_MS;
    },
    event: (object, type, reason, message) => {
      const series = correlator.observe(object, type, reason, message);
      if (!series) return budget.onDropped?.(type, "object");
      if (series.due) return;
      if (type === "Normal" && object.kind === "GameServer" && !budget.take())
        return budget.onDropped?.(type, "budget");
      if (!makeSpace(object, type)) return;
      settle(series, true);
      dueSince.set(series, clock.monotonic());
      writers[type].enqueueAfter(series.key, type === "Normal" ? HOLD_MS : 0);
    },
    run: async (signal) => {
      await Promise.all([writers.Warning.run(signal), writers.Normal.run(signal)]);
      const enough = new AbortController();
      const flush = (async () => {
        for (const series of [...due.Warning, ...due.Normal])
          if (!enough.signal.aborted) await write(series).catch(() => settle(series, false));
      })();
      await Promise.race([flush, clock.sleep(FLUSH_MS, enough.signal).catch(() => {})]);
      enough.abort();
    },
  };
}

const isTransient = (error: unknown): boolean =>
  error instanceof TransportError || isThrottled(error) || (error instanceof StatusError && error.status.code >= 500);
