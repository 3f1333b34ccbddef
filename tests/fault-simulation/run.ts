/** Runs one scenario with one seed. */
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { flood, shortage, slowFleet } from "./isolation-scenarios.ts";
import { matches } from "./match-scenario.ts";
import { chaos, failover, steady } from "./mixed-scenarios.ts";
import { burst, overload } from "./overload-scenarios.ts";
import { partialOutage } from "./partial-outage-scenario.ts";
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
  matches: matches(),
  "reuse-matches": matches(1000),
  burst,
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

/** Replaces `Math.random` while it runs, because the product's jitter and names default to it. Run one at a time. */
export async function simulate(name: ScenarioName, seed: number): Promise<Result> {
  const scenario = SCENARIOS[name];
  const timeline = new Timeline(seed);
  const settings = scenario.settings(timeline);
  const clock = new Process(timeline, "cluster", "cluster");
  const { random } = Math;
  Math.random = timeline.random;
  try {
    const openApi = () => openTestApi({ clock, random: timeline.random });
    const api = await openApi();
    const simulation = new Simulation(timeline, clock, api, settings);
    for (const endpoint of scenario.peers?.(timeline) ?? []) simulation.addPeer(endpoint, await openApi());
    const { records, network, digest } = simulation;
    await timeline
      .run(simulation.start().then(() => scenario.run(simulation)))
      .catch((error: Error) => records.violation("the scenario completes", `${error.stack}`));
    const violations = [...records.violations].map(
      ([rule, { first, count }]) => `Violated ${count}×: ${rule}\n${first}`,
    );
    const report = [
      `Scenario ${name} failed with seed ${seed}. To repeat it: ${repeatCommand(name, seed)}`,
      `Settings: ${JSON.stringify({ ...settings, ...simulation.variant })}`,
      ...violations,
    ];
    await api.close();
    for (const { cluster } of simulation.peers.values()) await cluster.api.close();
    return {
      failure: violations.length > 0 ? report.join("\n") : undefined,
      totals: { ...records.totals, "API requests": network.totals.requests, "API failures": network.totals.failures },
      digest: digest.copy().digest("hex"),
    };
  } finally {
    Math.random = random;
  }
}
