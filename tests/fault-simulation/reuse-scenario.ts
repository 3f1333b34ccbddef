/** The callers and failures of `chaos`, on fleets with reuse. Then a release and a drain, while callers keep the servers busy. */
import { versionOf } from "#tests/controller-harness/changes.ts";
import { cordon } from "#tests/controller-harness/node-changes.ts";
import { checkRecovery } from "./final-checks.ts";
import { type FleetOptions, patchFleet, release } from "./fleets.ts";
import { chaos, FLEETS, INCIDENTS, runLoad } from "./mixed-scenarios.ts";
import type { ServerRecord } from "./records.ts";
import type { Scenario } from "./run.ts";
import type { Simulation } from "./simulation.ts";

/** Several times as long as a probation and a few matches. */
const FINISH_MS = 120_000;
const LATE_CALLS = 40;
/** Longer than a set's first pause of reuse. */
const EXTRA_MS = 180_000;

export const reuse: Scenario = {
  settings: chaos.settings,
  run: async (simulation) => {
    const { timeline, network } = simulation;
    const reusing = (fleet: FleetOptions): FleetOptions => ({ ...fleet, maxMatches: timeline.pick([4, 1000, 1000]) });
    const fleets = Object.fromEntries(Object.entries(FLEETS).map(([name, fleet]) => [name, reusing(fleet)]));
    await runLoad(simulation, INCIDENTS, fleets);
    await checkRecovery(simulation);

    Object.assign(network.conditions, { capacity: 2000, latencyMs: 1, writeLatencyMs: 3, watchLagMs: 2 });
    await patchFleet(simulation, "fixed", { replicas: 12 });
    const fleet = timeline.pick(["fixed", "scaled"]);
    const stop = timeline.repeat(400, () => void simulation.callers.request({ fleet }).send());
    await timeline.sleep(5000);
    await release(simulation, fleet, "final");
    const inFleet = ({ stored }: ServerRecord): boolean => stored?.metadata.labels?.pool === fleet;
    await expectGone(simulation, "a release finishes", (server) =>
      Boolean(inFleet(server) && server.stored && versionOf(server.stored) !== "final"),
    );
    const node = [...simulation.records.servers.values()].findLast(inFleet)?.stored?.status?.nodeName ?? "node-0";
    simulation.records.cordonedNode = node;
    await cordon(simulation.client, node);
    await expectGone(simulation, "a drain finishes", ({ stored }) => stored?.status?.nodeName === node);
    // A game that hangs makes its set pause reuse, so the run may have had few restarts so far.
    const until = timeline.now + EXTRA_MS;
    while ((simulation.records.totals["late calls"] ?? 0) < LATE_CALLS && timeline.now < until)
      await timeline.sleep(1000);
    stop();
    await checkRecovery(simulation);
  },
};

/** A match that is already running may never end, as when its caller has left. */
function expectGone(simulation: Simulation, rule: string, mustGo: (server: ServerRecord) => boolean): Promise<void> {
  const { records, timeline } = simulation;
  const since = timeline.now;
  return simulation.expectWithin(FINISH_MS, rule, () => {
    const left = records.servers.values().find((each) => mustGo(each) && (each.allocatedSince ?? since) >= since);
    return left && [`${left.name} remains`, ...left.history.slice(-15)].join("\n    ");
  });
}
