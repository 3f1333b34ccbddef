import type { RecentRequests } from "#api/allocation/coordination.ts";
import { timeText } from "#api/meta/time.ts";
import { bucketOf, groupKey, isRecent, type RequestKind } from "#rules/allocation/recent-requests.ts";

/** Callers choose selectors and fleet names, so a new group loses detail as a namespace's groups reach these numbers. */
export const MAX_GROUPS = { withSelectors: 32, withName: 96, withServedFleet: 256 } as const;
/** A longer group loses its selectors. */
const MAX_KEY_LENGTH = 1024;

interface Group {
  kind: RequestKind;
  lastAt: number;
  readonly counts: Map<string, number>;
}

/** The requests of the last minutes in one namespace. Times are milliseconds since the epoch. */
export class RequestCounts {
  readonly #groups = new Map<string, Group>();

  add(kind: RequestKind, now: number): void {
    this.#add(kind, now, [[bucketOf(now), 1]]);
  }

  /** Takes over the requests that could not be reported in `namespace`. */
  merge(other: RequestCounts, namespace: string): void {
    for (const { kind, lastAt, counts } of other.#groups.values()) this.#add({ ...kind, namespace }, lastAt, counts);
  }

  /** Forgets the requests that are no longer recent, and returns true if there are none left. */
  expire(now: number): boolean {
    for (const [key, { counts }] of this.#groups) {
      for (const bucket of counts.keys()) if (!isRecent(bucket, now)) counts.delete(bucket);
      if (counts.size === 0) this.#groups.delete(key);
    }
    return this.#groups.size === 0;
  }

  list(): RecentRequests[] {
    return [...this.#groups.values()].map(({ kind, lastAt, counts }) => ({
      ...kind,
      lastTime: timeText(lastAt),
      counts: Object.fromEntries(counts),
    }));
  }

  #add(kind: RequestKind, at: number, counts: Iterable<readonly [string, number]>): void {
    const group = this.#groupOf(kind);
    group.lastAt = Math.max(group.lastAt, at);
    for (const [bucket, count] of counts) group.counts.set(bucket, (group.counts.get(bucket) ?? 0) + count);
  }

  #groupOf(kind: RequestKind): Group {
    const {
      outcome,
      multiCluster,
      passedOn,
      retried,
      rejected,
      reason,
      message,
      privateParameter,
      selectors,
      ...named
    } = kind;
    const bare = { outcome, multiCluster, passedOn, retried, rejected, reason, message, privateParameter };
    const max = outcome === "Served" ? MAX_GROUPS.withServedFleet : MAX_GROUPS.withName;
    return (
      (selectors && this.#find(kind, MAX_GROUPS.withSelectors)) ??
      this.#find({ ...bare, ...named }, max) ??
      (this.#find(bare, Number.POSITIVE_INFINITY) as Group)
    );
  }

  /** Adds the group if there are fewer than `max`. */
  #find(kind: RequestKind, max: number): Group | undefined {
    const key = groupKey(kind);
    if (!this.#groups.has(key) && (this.#groups.size >= max || key.length > MAX_KEY_LENGTH)) return undefined;
    const group = this.#groups.getOrInsertComputed(key, () => ({ kind, lastAt: 0, counts: new Map() }));
    group.kind = kind;
    return group;
  }
}
