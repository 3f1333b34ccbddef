/** Times of the wire: RFC 3339, as `metav1.Time` reads and prints them. */

const pattern = /^(\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2})(?:[.,]\d+)?(?:Z|([+-])(\d{2}):(\d{2}))$/;

/** True for an RFC 3339 timestamp with an offset. An empty string is invalid. */
export const isTime = (text: string): boolean => secondOf(text) !== undefined;

/**
 * The same instant in UTC, truncated to seconds (`2030-05-01T08:00:00Z`). Undefined if the text is invalid or the UTC
 * year does not have four digits.
 */
export function canonicalTime(text: string): string | undefined {
  const second = secondOf(text);
  const canonical = second === undefined ? "" : timeText(second);
  return pattern.test(canonical) ? canonical : undefined;
}

/** Milliseconds since the epoch, without a fraction of a second. Offsets reach to a whole day, as Go reads them. */
function secondOf(text: string): number | undefined {
  const [, local, sign, hours = "0", minutes = "0"] = pattern.exec(text) ?? [];
  if (local === undefined || Number(hours) > 24 || Number(minutes) > 60) return undefined;
  const second = Date.parse(`${local}Z`);
  // JavaScript rolls February 30 over into March, and hour 24 into the next day.
  if (Number.isNaN(second) || !new Date(second).toISOString().startsWith(local)) return undefined;
  return second - (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/** Milliseconds since the epoch as text, in UTC and whole seconds. */
export function timeText(milliseconds: number): string {
  return `${new Date(milliseconds).toISOString().slice(0, -5)}Z`;
}

/** Milliseconds since the epoch. Undefined for a missing or invalid time. */
export const parseTime = (text: string | null | undefined): number | undefined => Date.parse(text ?? "") || undefined;
