/** Parses the `grpc-timeout` header, such as `500m`. The REST listener accepts it too. */

import { MAX_TIMER_MS } from "#runtime/clock.ts";

const UNIT_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/** Returns milliseconds, capped at 24 days, or `undefined` for a missing or invalid header. */
export function timeoutMs(header: string | readonly string[] | undefined): number | undefined {
  const [, amount, unit = ""] = /^(\d{1,8})([HMSmun])$/.exec(typeof header === "string" ? header : "") ?? [];
  return amount === undefined ? undefined : Math.min(Number(amount) * (UNIT_MS[unit] ?? 1), MAX_TIMER_MS);
}
