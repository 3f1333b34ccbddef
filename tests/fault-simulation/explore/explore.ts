/** One run with the features of a seed: traffic under faults, then time to recover, and then a few more matches. */

import type { Entry, History } from "#check/judge/history.ts";
import { judge, storyOf } from "#check/judge/judge.ts";
import { createPolicy } from "../fleets.ts";
import { runScenario } from "../run.ts";
import { stateOf } from "../server-oracle.ts";
import type { Settings, Workload } from "../simulation.ts";
import { diceFor } from "../timeline.ts";
import { AwkwardGame, TICKET } from "./awkward-game.ts";
import { Backends } from "./backends.ts";
import { Context, FAR, HOME, TRAFFIC_MS } from "./context.ts";
import { injectFaults } from "./faults.ts";
import { type Feature, featuresOf } from "./features.ts";
import { carryRequests } from "./http.ts";
import { knownFailureOf } from "./known-failures.ts";
import { Operator } from "./operator.ts";
import { startTypedUpdates } from "./typed-updates.ts";

const CHART_RATE = { perSecond: 400, burst: 500 };
const PARTY_INTERVAL_MS = 1800;
/** Longer than a set's longest pause after failed starts, and than a release. */
const RECOVERY_MS = 400_000;
const FINAL_PARTIES = 3;

export interface Failure {
  readonly rule: string;
  readonly story: readonly string[];
  /** Its name in `known-failures.ts`. */
  readonly known?: string | undefined;
}

export interface Exploration {
  readonly history: History;
  readonly failures: readonly Failure[];
}

interface Load {
  /** Each further round repeats the traffic, without faults. */
  readonly rounds?: number;
  /** The autoscaler's `bufferSize`. */
  readonly buffer?: number;
}

function settingsOf(seed: number, features: readonly Feature[]): Settings {
  const dice = diceFor(seed, "settings");
  return {
    allocators: 2,
    allocatorRate: CHART_RATE,
    controllerRate: CHART_RATE,
    capacity: 2000,
    latencyMs: dice.pick([1, 5]),
    writeLatencyMs: dice.pick([3, 20]),
    watchLagMs: dice.pick([2, 30, 100]),
    skewMs: features.includes("clock-skew") ? 3000 : 0,
    failureRates: {},
    hasProcessor: features.includes("processor"),
  };
}

function workloadOf(context: Context, region: string): Workload {
  const states = new Map<string, string>();
  return {
    newGame: (pod, launch) => new AwkwardGame(context, pod, launch),
    observe: (server, stored) => {
      const state = stateOf(stored) ?? "";
      if (state === states.get(server) || /^(PortAllocation|Creating|Starting|RequestReady)$/.test(state)) return;
      states.set(server, state);
      const match = state === "Allocated" ? stored?.metadata.annotations?.[TICKET] : undefined;
      context.record({ type: "became", server, state, region, match });
    },
  };
}

async function play(context: Context, { rounds = 1, buffer }: Load): Promise<void> {
  const { has, home, clusters, record } = context;
  for (const [region, cluster] of clusters) cluster.workload = workloadOf(context, region);
  if (has("default-permissions")) for (const peer of home.peers.values()) peer.permissions = [];
  if (has("regions"))
    for (const [priority, region] of [HOME, FAR].entries()) await createPolicy(home, region, priority);
  const operators = [...clusters].map(([region, cluster]) => new Operator(context, region, cluster, buffer));
  const verdict = () => judge(operators.map((operator) => ({ ...operator.inspect(), at: 0 })));
  for (const operator of operators) await operator.install();
  await context.waitUntil(RECOVERY_MS, () => !verdict().some(({ rule }) => rule === "each fleet refills"));

  const backends = new Backends(context);
  const partiesLeave = (): Promise<void> =>
    home.expectWithin(RECOVERY_MS, "every call finishes", () => [...backends.unfinished][0]);
  context.during("parties", PARTY_INTERVAL_MS, () => backends.serveParty());
  startTypedUpdates(context);
  await Promise.all([injectFaults(context), ...operators.map((operator) => operator.operate())]);
  for (let round = 2; round <= rounds; round++) {
    context.during(`parties of round ${round}`, PARTY_INTERVAL_MS, () => backends.serveParty());
    await context.timeline.sleep(TRAFFIC_MS);
  }

  await Promise.all(operators.map((operator) => operator.finish()));
  await partiesLeave();
  await context.waitUntil(RECOVERY_MS, () => verdict().length === 0, 2000);
  for (const operator of operators) record(operator.inspect());
  context.hasSettled = true;
  for (let party = 0; party < FINAL_PARTIES; party++) home.supervise("a party", backends.serveParty(true));
  await partiesLeave();
}

export async function explore(
  seed: number,
  features: readonly Feature[] = featuresOf(seed),
  load: Load = {},
): Promise<Exploration> {
  const history: Entry[] = [];
  const { records } = await runScenario(
    {
      peers: () => (features.includes("regions") || features.includes("failover") ? [FAR] : []),
      settings: () => settingsOf(seed, features),
      run: (home) => {
        const context = new Context(home, seed, features, history);
        const restoreHttp = carryRequests(context);
        return play(context, load).finally(restoreHttp);
      },
    },
    seed,
  );
  const judged = judge(history).map((violation) => ({
    rule: violation.rule,
    story: storyOf(violation, history),
    known: knownFailureOf(violation, history, features),
  }));
  const ofCluster = [...records.violations].map(([rule, { first }]) => ({ rule, story: first.split("\n") }));
  return { history, failures: [...ofCluster, ...judged] };
}

export const describeFailure = ({ rule, story }: Failure): string => [`Violated: ${rule}`, ...story].join("\n");
