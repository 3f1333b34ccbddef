/** Status conditions (meta/v1 `Condition`). */
import { timeText } from "./time.ts";

export interface Condition {
  /** In CamelCase; one of each type in an object. */
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  /** A non-empty CamelCase reason. */
  readonly reason: string;
  /** A human-readable message. May be empty. */
  readonly message: string;
  /** When `status` last changed: RFC 3339, UTC, whole seconds. */
  readonly lastTransitionTime: string;
  /** The `metadata.generation` it was made from. */
  readonly observedGeneration?: number;
}

/**
 * Sets a condition, keeping the list sorted by type. `lastTransitionTime` becomes `now` (milliseconds since the epoch)
 * only if the status changes. Returns the same array if nothing changed.
 */
export function setCondition(
  conditions: readonly Condition[] | null | undefined,
  condition: Omit<Condition, "lastTransitionTime">,
  now: number,
): readonly Condition[] {
  const before = conditions?.find(({ type }) => type === condition.type);
  const others = (conditions ?? []).filter(({ type }) => type !== condition.type);
  const { type, status, reason, message, observedGeneration } = condition;
  const lastTransitionTime = before?.status === status ? before.lastTransitionTime : timeText(now);
  const set: Condition = {
    type,
    status,
    reason,
    message,
    lastTransitionTime,
    ...(observedGeneration !== undefined && { observedGeneration }),
  };
  const all = [...others, before && isSame(before, set) ? before : set].sort((a, b) => (a.type < b.type ? -1 : 1));
  const unchanged = conditions?.length === all.length && all.every((each, position) => each === conditions[position]);
  return unchanged && conditions ? conditions : all;
}

/** Returns the same array if it has no condition of this type. */
export const removeCondition = (conditions: readonly Condition[], type: string): readonly Condition[] =>
  conditionOf(conditions, type) ? conditions.filter((condition) => condition.type !== type) : conditions;

const isSame = (a: Condition, b: Condition): boolean =>
  a.status === b.status &&
  a.reason === b.reason &&
  a.message === b.message &&
  a.lastTransitionTime === b.lastTransitionTime &&
  a.observedGeneration === b.observedGeneration;

/** The condition of a type, if it was ever set. */
export function conditionOf(conditions: readonly Condition[] | null | undefined, type: string): Condition | undefined {
  return conditions?.find((condition) => condition.type === type);
}

/** The conditions whose reason just changed to one of the given reasons. Each merits one event. */
export function changedConditions(
  before: readonly Condition[] | null | undefined,
  after: readonly Condition[],
  reasons: ReadonlySet<string>,
): readonly Condition[] {
  return after.filter(({ type, reason }) => reasons.has(reason) && conditionOf(before, type)?.reason !== reason);
}
