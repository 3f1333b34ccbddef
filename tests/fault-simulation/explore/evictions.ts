/** An evicted game that neither exits nor calls `Shutdown()` keeps its server Allocated for the whole grace period. */
import { type History, select } from "../judge/history.ts";
import type { Violation } from "../judge/judge.ts";

/** From the end of the grace period until the server has been replaced. */
const REPLACEMENT_MS = 60_000;

/** The time by which a fleet must have recovered, if only such servers are wrong with it. Otherwise zero. */
export function evictionDeadline(violations: readonly Violation[], history: History, graceMs: number): number {
  const deadlines = violations.map(({ rule, entry: { server } }) => {
    if (rule !== "no server leaks") return 0;
    const [eviction] = select(history, "fault", { fault: "eviction", server });
    if (!eviction || select(history, "closed", { server }).some(({ at }) => at >= eviction.at)) return 0;
    return eviction.at + graceMs + REPLACEMENT_MS;
  });
  return deadlines.includes(0) ? 0 : Math.max(0, ...deadlines);
}
