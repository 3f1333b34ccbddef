/** Decides when a finding becomes a notice, so that a crash loop or a flapping problem causes no flood. */
import { type Condition, type Failure, type Notice, noticeOf, UNREACHABLE } from "#diagnosis/notices.ts";

export const TIMES = {
  /** Failures are collected until none has come for this long. */
  quietMs: 10_000,
  /** The longest that the first of them waits. */
  collectMs: 60_000,
  /** The least time between two notices about failures with the same fleet and cause. */
  repeatMs: 15 * 60_000,
  /** A restart or an upgrade takes less. */
  unreachableMs: 30_000,
  /** How long a problem must be gone before it is over. */
  resolvedMs: 60_000,
} as const;

/** Undefined while the cluster cannot be reached. */
export type Findings =
  | {
      readonly conditions: readonly Condition[];
      readonly failures: readonly Failure[];
      /** For a condition that is no longer present: the text that says that it is over, or undefined if it may last. */
      readonly resolutionOf: Resolve;
    }
  | undefined;

type Resolve = (condition: Condition) => string | undefined;

interface Burst {
  readonly firstAt: number;
  lastAt: number;
  count: number;
}

const keyOf = ({ kind, namespace, fleet }: Condition | Failure): string => `${kind} ${namespace}/${fleet}`;
const idOf = ({ kind, id }: Failure): string => `${kind} ${id}`;

export class Announcer {
  readonly #since: number;
  /** The conditions that were announced, with the last time at which each was not known to be over. */
  readonly #ongoing = new Map<string, { readonly condition: Condition; seenAt: number }>();
  /** Failures that were announced, and are still known. */
  #told = new Set<string>();
  readonly #bursts = new Map<string, Burst>();
  readonly #toldAt = new Map<string, number>();
  #reachedAt: number | undefined;

  /** Failures from before `since`, in milliseconds since the epoch, are ignored. */
  constructor(since: number) {
    // Some times have no fraction.
    this.#since = since - (since % 1000);
  }

  /** `now` is a monotonic time. */
  observe(findings: Findings, now: number): Notice[] {
    this.#reachedAt = findings ? now : (this.#reachedAt ?? now);
    if (!findings) {
      const isUnreachable = now - this.#reachedAt >= TIMES.unreachableMs;
      return this.#changes(isUnreachable ? [UNREACHABLE] : [], () => undefined, now);
    }
    const { conditions, failures, resolutionOf } = findings;
    return [...this.#changes(conditions, resolutionOf, now), ...this.#failures(failures, now)];
  }

  #changes(conditions: readonly Condition[], resolutionOf: Resolve, now: number): Notice[] {
    const notices: Notice[] = [];
    for (const condition of conditions) {
      const { resolvedText: _, ...notice } = condition;
      if (!this.#ongoing.has(keyOf(condition))) notices.push({ ...notice, state: "Ongoing" });
      this.#ongoing.set(keyOf(condition), { condition, seenAt: now });
    }
    for (const [key, ongoing] of this.#ongoing) {
      const text = ongoing.seenAt === now ? undefined : resolutionOf(ongoing.condition);
      if (text === undefined) ongoing.seenAt = now;
      if (text === undefined || now - ongoing.seenAt < TIMES.resolvedMs) continue;
      const { kind, namespace, fleet } = ongoing.condition;
      notices.push({ kind, state: "Resolved", namespace, fleet, text });
      this.#ongoing.delete(key);
    }
    return notices;
  }

  #failures(all: readonly Failure[], now: number): Notice[] {
    this.#told = this.#told.intersection(new Set(all.map(idOf)));
    const fresh = all.filter((each) => each.time >= this.#since && !this.#told.has(idOf(each)));
    const groups = Map.groupBy(fresh, (each) => `${keyOf(each)} ${each.cause}`);
    for (const key of this.#bursts.keys()) if (!groups.has(key)) this.#bursts.delete(key);
    for (const [key, time] of this.#toldAt) if (now - time >= TIMES.repeatMs) this.#toldAt.delete(key);
    return [...groups].flatMap(([key, failures]) => {
      const burst = this.#bursts.getOrInsert(key, { firstAt: now, lastAt: now, count: 0 });
      if (failures.length !== burst.count) Object.assign(burst, { lastAt: now, count: failures.length });
      const isComplete = now - burst.lastAt >= TIMES.quietMs || now - burst.firstAt >= TIMES.collectMs;
      if (!isComplete || this.#toldAt.has(key)) return [];
      for (const failure of failures) this.#told.add(idOf(failure));
      this.#toldAt.set(key, now);
      this.#bursts.delete(key);
      return noticeOf(failures as [Failure, ...Failure[]]);
    });
  }
}
