/** Asks all clusters at once which of them has a named match. */
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Call } from "../call.ts";
import type { Allocate } from "../outcome.ts";
import type { Cluster } from "./cluster.ts";

/** A cluster that hangs delays a new match by this much, until its probes fail. */
const MAX_SEARCH_MS = 1000;
const BRIEF_OUTAGE_MS = 1500;
const RETRY_MS = 250;

/**
 * Undefined if none has said so in time. The search has only the request's selectors, so it changes no counter, list or label
 * in a cluster that ignores dry runs.
 */
export async function findMatch<Target extends { readonly cluster: Cluster }>(
  { spec: { selectors, excludeServers, scheduling } = {}, ...request }: GameServerAllocation,
  targets: readonly Target[],
  call: Call,
  local: Allocate,
): Promise<Target | undefined> {
  const search = { ...request, spec: { selectors, excludeServers, scheduling } };
  const deadline = call.deadline.atMost(Math.min(MAX_SEARCH_MS, call.deadline.remainingMs / 3));
  const dryRun = { ...call, deadline, waitUntil: deadline.atMost(0), dryRun: true, isSearch: true };
  const ask = async (target: Target, signal: AbortSignal): Promise<Target> =>
    (await target.cluster.finds(search, { ...dryRun, signal }, local)) ? target : Promise.reject();
  return deadline
    .run(call.signal, (signal) => Promise.any(targets.map((each) => ask(each, signal))))
    .catch(() => undefined);
}

/** Repeats the search in clusters that have just failed, and leaves time for the allocation. */
export async function findMatchAfterOutage<Target extends { readonly cluster: Cluster }>(
  request: GameServerAllocation,
  targets: readonly Target[],
  call: Call,
  { local, clock }: { readonly local: Allocate; readonly clock: Clock },
): Promise<Target | undefined> {
  const end = call.deadline.atMost(Math.min(BRIEF_OUTAGE_MS, (2 * call.deadline.remainingMs) / 3));
  while (end.remainingMs >= RETRY_MS && !call.signal.aborted) {
    await clock.sleep(RETRY_MS);
    const home = await findMatch(request, targets, call, local);
    if (home) return home;
  }
  return undefined;
}
