/** The latest memory and CPU of the servers. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import type { Cluster } from "#diagnosis/checks.ts";
import { readUsage, type UsageOf } from "#operations/server-usage.ts";
import type { Clock } from "#runtime/clock.ts";

/** metrics-server samples every 15 seconds at most. */
const REFRESH_MS = { local: 2000, kubernetes: 15_000 };
/** The pause after a refusal that will probably last. */
const REFUSED_MS = 60_000;
const TIMEOUT_MS = 10_000;

/**
 * Returns the last result, and refreshes it in the background. Nothing is read while no page asks.
 * The result is undefined without the metrics API or its permission, and once it is too old to be shown as current.
 */
export function followUsage({ client, agent }: Cluster, clock: Clock, namespace?: string): () => UsageOf | undefined {
  const refreshMs = agent ? REFRESH_MS.local : REFRESH_MS.kubernetes;
  let last: { readonly usageOf: UsageOf; readonly time: number } | undefined;
  let dueAt = -Infinity;
  const refresh = async (): Promise<void> => {
    dueAt = Infinity;
    try {
      const read = await readUsage(client, namespace, AbortSignal.timeout(TIMEOUT_MS));
      const known = new WeakMap<GameServer, ReturnType<UsageOf>>();
      last = { usageOf: (server) => known.getOrInsertComputed(server, read), time: clock.monotonic() };
      dueAt = last.time + refreshMs;
    } catch (error) {
      dueAt = clock.monotonic() + (isForbidden(error) || isNotFound(error) ? REFUSED_MS : refreshMs);
    }
  };
  return () => {
    if (clock.monotonic() >= dueAt) void refresh();
    return last && clock.monotonic() - last.time <= 2 * refreshMs + TIMEOUT_MS ? last.usageOf : undefined;
  };
}
