import type { Event, EventType, ObjectReference } from "#api/core/event.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { timeText } from "#api/meta/time.ts";
import type { Clock } from "#runtime/clock.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";

/** A recurring event for one object, stored as a single Event with a count. */
export interface EventSeries {
  readonly key: string;
  readonly involved: ObjectReference;
  readonly type: EventType;
  readonly reason: string;
  readonly message: string;
  readonly first: string;
  last: string;
  count: number;
  /** The stored Event. Absent until it is created. */
  stored?: { readonly namespace: string; readonly name: string };
  /** Whether a write is due. */
  due: boolean;
  /** Whether a write is in flight. */
  writing?: boolean;
}

/** Events of a cluster-scoped object are kept here. */
const DEFAULT_NAMESPACE = "default";
/** Size of the LRU caches of series and objects. */
const MAX_ENTRIES = 4096;
/** The rate limit for an object's Normal events, and for each reason of its Warnings. */
export const RATE = { burst: 25, refillMs: 300_000 };

/** Merges identical events into series, and rate-limits each object. */
export class EventCorrelator {
  readonly #clock: Clock;
  readonly #series = new Map<string, EventSeries>();
  readonly #buckets = new Map<string, TokenBucket>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get(key: string): EventSeries | undefined {
    return this.#series.get(key);
  }

  /** Counts an event. Returns `undefined` if the object is rate-limited, so that the event is not written yet. */
  observe(object: KubeObject, type: EventType, reason: string, message: string): EventSeries | undefined {
    const involved = referenceTo(object);
    const source = JSON.stringify([involved.kind, involved.namespace, involved.name, involved.uid]);
    const key = JSON.stringify([source, type, reason, message]);
    const now = timeText(this.#clock.now());
    const series = this.#series.get(key) ?? {
      key,
      involved,
      type,
      reason,
      message,
      first: now,
      last: now,
      count: 0,
      due: false,
    };
    series.count++;
    series.last = now;
    remember(this.#series, key, series, ({ due, writing }) => !due && !writing);
    // A fleet's frequent scaling must not hide its rarer events. A GameServer's Normal events are all routine.
    const isRoutine = type === "Normal" && involved.kind === "GameServer";
    return this.#admits(isRoutine ? source : `${source} ${type} ${reason}`) ? series : undefined;
  }

  #admits(source: string): boolean {
    const bucket = this.#buckets.get(source) ?? new TokenBucket(RATE, this.#clock);
    remember(this.#buckets, source, bucket, () => true);
    return bucket.take();
  }
}

/** Marks the entry as most recent, and evicts the oldest evictable entry if the cache is full. `lru-cache` cannot protect entries. */
function remember<V>(entries: Map<string, V>, key: string, value: V, canEvict: (value: V) => boolean): void {
  entries.delete(key);
  entries.set(key, value);
  if (entries.size <= MAX_ENTRIES) return;
  for (const [oldest, entry] of entries) {
    if (!canEvict(entry)) continue;
    entries.delete(oldest);
    return;
  }
}

function referenceTo({ apiVersion, kind, metadata }: KubeObject): ObjectReference {
  const { namespace, name, uid, resourceVersion } = metadata;
  return { apiVersion, kind, ...(namespace && { namespace }), name, uid, resourceVersion };
}

/** Builds the Event for a series, named `<object name>.<suffix>`. */
export function eventOf(series: EventSeries, suffix: string, component: string): Event {
  const { involved, type, reason, message, first, last, count } = series;
  const namespace = involved.namespace ?? DEFAULT_NAMESPACE;
  return {
    apiVersion: "v1",
    kind: "Event",
    // Names are limited to 253 bytes.
    metadata: { namespace, name: `${(involved.name ?? "").slice(0, 252 - suffix.length)}.${suffix}` },
    involvedObject: involved,
    type,
    reason,
    message,
    source: { component },
    firstTimestamp: first,
    lastTimestamp: last,
    count,
    reportingComponent: component,
    reportingInstance: "",
  };
}
