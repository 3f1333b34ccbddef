/** Runs one scenario with one seed. */
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { virtualizeGlobals } from "./globals.ts";
import { flood, shortage, slowFleet } from "./isolation-scenarios.ts";
import { chaos, failover, steady } from "./mixed-scenarios.ts";
import { closedLoop, slowUpdates } from "./ordinary-scenarios.ts";
import { burst, keyedBurst, overload } from "./overload-scenarios.ts";
import { partialOutage } from "./partial-outage-scenario.ts";
import { processorFailover } from "./processor-scenario.ts";
import { brokenRegion, darkRegion, regionStorm } from "./region-scenario.ts";
import { reuse } from "./reuse-scenario.ts";
import { type Settings, Simulation } from "./simulation.ts";
import { sustained } from "./sustained-scenario.ts";
import { Process, Timeline } from "./timeline.ts";

export interface Scenario {
  /** The endpoints of further clusters. */
  peers?(timeline: Timeline): readonly string[];
  settings(timeline: Timeline): Settings;
  run(simulation: Simulation): Promise<void>;
}

export const SCENARIOS = {
  steady,
  chaos,
  reuse,
  failover,
  "processor-failover": processorFailover,
  "slow-updates": slowUpdates,
  "closed-loop": closedLoop,
  burst,
  "keyed-burst": keyedBurst,
  overload,
  sustained,
  flood,
  shortage,
  "slow-fleet": slowFleet,
  "dark-region": darkRegion,
  "broken-region": brokenRegion,
  "partial-outage": partialOutage,
  "region-storm": regionStorm,
};
export type ScenarioName = keyof typeof SCENARIOS;

export interface Result {
  /** Describes each violation and how to repeat the run. Undefined if there was none. */
  readonly failure: string | undefined;
  readonly totals: Readonly<Record<string, number>>;
  /** Equal for two runs that committed the same changes at the same times. */
  readonly digest: string;
}

export const repeatCommand = (name: ScenarioName, seed: number): string =>
  `npm run test:soak -- fault-simulation --scenario ${name} --seed ${seed} --runs 1`;

/** Run one at a time, because it replaces the process's timers and randomness. */
export async function runScenario(scenario: Scenario, seed: number): Promise<Simulation> {
  const timeline = new Timeline(seed);
  const settings = scenario.settings(timeline);
  const clock = new Process(timeline, "cluster", "cluster");
  const restoreGlobals = virtualizeGlobals(timeline, clock);
  try {
    const openApi = (uidPrefix: string) => openTestApi({ clock, random: timeline.random, uidPrefix });
    const simulation = new Simulation(timeline, clock, await openApi("home"), settings);
    for (const endpoint of scenario.peers?.(timeline) ?? []) simulation.addPeer(endpoint, await openApi(endpoint));
    await timeline
      .run(simulation.start().then(() => scenario.run(simulation)))
      .catch((error: Error) => simulation.records.violation("the scenario completes", `${error.stack}`));
    await simulation.api.close();
    for (const { cluster } of simulation.peers.values()) await cluster.api.close();
    return simulation;
  } finally {
    restoreGlobals();
  }
}

export async function simulate(name: ScenarioName, seed: number): Promise<Result> {
  const simulation = await runScenario(SCENARIOS[name], seed);
  const { records, network, digest, settings } = simulation;
  const violations = [...records.violations].map(([rule, { first, count }]) => `Violated ${count}×: ${rule}\n${first}`);
  const report = [
    `Scenario ${name} failed with seed ${seed}. To repeat it: ${repeatCommand(name, seed)}`,
    `Settings: ${JSON.stringify({ ...settings, ...simulation.variant })}`,
    ...violations,
  ];
  return {
    failure: violations.length > 0 ? report.join("\n") : undefined,
    totals: { ...records.totals, "API requests": network.totals.requests, "API failures": network.totals.failures },
    digest: digest.copy().digest("hex"),
  };
}
