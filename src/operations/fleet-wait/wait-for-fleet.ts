import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { byName } from "#api/meta/object-order.ts";
import { hasGivenUp, rolloutState } from "#rules/fleet/rollout.ts";
import { StadionError } from "../errors.ts";
import { stadionAt } from "../hints.ts";
import { Outage } from "../outage.ts";
import { PlayerWaitReport } from "../player-waits.ts";
import { Silence } from "../silent-game.ts";
import { FleetChanges } from "./fleet-changes.ts";
import type { WaitOptions } from "./options.ts";
import { Progress, standingOf } from "./progress.ts";
import { isReady, pendingChange, sizeOf, surplusOf, withoutReplacedWaits } from "./server-counts.ts";
import { StartFailures } from "./start-failures.ts";
import { Subjects } from "./warnings.ts";

/** Delay before troubleshooting hints are printed. */
const SLOW_MS = 15_000;

/** Its code is `TimedOut`, which is how the wait would have ended later. */
export class StartsFailError extends StadionError {}

/**
 * Waits until a fleet has its desired number of Ready servers and no surplus, printing progress and warnings. Returns
 * the servers sorted by name.
 */
export async function waitForFleet(options: WaitOptions): Promise<readonly GameServer[]> {
  const { client, namespace, fleet, terminal, clock, signal, timeoutMs } = options;
  const started = clock.monotonic();
  let helped = false;
  const look = async () =>
    Promise.all([
      (await options.readTarget?.()) ?? options,
      client.get(FLEETS, namespace, fleet),
      client.list(GAMESERVERS, { namespace, labelSelector: `${FLEET_LABEL}=${fleet}`, signal }),
    ]);
  const outage = new Outage(options);
  const about = new Subjects(options);
  const [progress, failures] = [new Progress(options), new StartFailures(options, about)];
  const silence = new Silence(client, terminal, options.explainSilence);
  const players = new PlayerWaitReport((line) => terminal.err(line));
  using changes = new FleetChanges(options);
  for (;;) {
    const changed = changes.next();
    let seen: Awaited<ReturnType<typeof look>>;
    try {
      seen = await look();
      outage.over();
    } catch (error) {
      if (clock.monotonic() - started >= timeoutMs) throw error;
      await outage.waitToRetry(error);
      signal.throwIfAborted();
      continue;
    }
    const [target, current, { items }] = seen;
    about.see(items);
    const wanted = sizeOf(current);
    // A development server can have the fleet's label without belonging to the fleet.
    const existing = items.filter((server) => !server.metadata.deletionTimestamp && !isDevelopment(server));
    const living = withoutReplacedWaits(existing, current, target);
    const ready = living.filter((server) => isReady(server, target.isCurrent));
    players.update(existing, clock.now());
    const pending = options.pendingOf?.(current) ?? pendingChange(target, living);
    const waited = clock.monotonic() - started;
    const done = ready.length >= wanted && surplusOf(ready, wanted) === 0 && !pending;
    progress.print(living, ready, wanted, waited, done);
    if (done) return ready.toSorted(byName);

    const standing = `${standingOf(fleet, ready, wanted)} after ${Math.round(waited / 1000)} s`;
    const isFailing = await failures.look(current, items, target, waited);
    const { cause } = failures;
    if (options.failFast && isFailing)
      throw new StartsFailError("TimedOut", `${standing}, and its game keeps failing: ${cause}`);
    if (options.failFast && hasGivenUp(current))
      throw new StadionError("TimedOut", `${standing}, and its new build has failed: ${rolloutState(current).message}`);
    const awaited = living.filter((server) => target.isCurrent?.(server) !== false);
    const isOver = waited >= timeoutMs;
    const notReady = await silence.look(awaited, { waited, isOver, startsFail: cause !== undefined });
    if (isOver) throw new StadionError("TimedOut", [standing, cause ?? notReady ?? pending].filter(Boolean).join("; "));
    if (waited > SLOW_MS && !helped) {
      helped = true;
      terminal.err(stillWaiting(options));
    }
    await changed;
    signal.throwIfAborted();
  }
}

function stillWaiting({ dataDir, fleet, namespace }: WaitOptions): string {
  const stadion = stadionAt(dataDir);
  return [
    `  Still waiting. For the likely cause, run: ${stadion} why fleet/${fleet} -n ${namespace}`,
    `  For details, run: ${stadion} get events -n ${namespace}   and: ${stadion} logs fleet/${fleet} -n ${namespace}`,
  ].join("\n");
}
