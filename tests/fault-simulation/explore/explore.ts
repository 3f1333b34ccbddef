/** One run with the features of a seed: traffic under faults, then time to recover, and then a few more matches. */

import { tried } from "#tests/controller-harness/nodes.ts";
import { createPolicy } from "../fleets.ts";
import type { Entry, History } from "../judge/history.ts";
import { judge, storyOf } from "../judge/judge.ts";
import { Peer } from "../peers.ts";
import { runScenario } from "../run.ts";
import type { Settings } from "../simulation.ts";
import { diceFor } from "../timeline.ts";
import { AwkwardGame } from "./awkward-game.ts";
import { Backends } from "./backends.ts";
import { Context, FAR, HOME, TRAFFIC_MS } from "./context.ts";
import { evictionDeadline } from "./evictions.ts";
import { injectFaults } from "./faults.ts";
import { type Feature, featuresOf } from "./features.ts";
import { carryRequests } from "./http.ts";
import { knownFailureOf } from "./known-failures.ts";
import { graceMsOf, Operator } from "./operator.ts";
import { startRaces } from "./races.ts";
import { recordRollouts, recordVersions } from "./stored-versions.ts";
import { startTypedUpdates, updateWithoutNulls } from "./typed-updates.ts";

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

export interface Load {
  /** Each further round repeats the traffic, without faults. */
  readonly rounds?: number;
  /** The autoscaler's `bufferSize`. */
  readonly buffer?: number;
  /** The size of each fleet without an autoscaler. */
  readonly replicas?: number;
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

/** The home region forwards requests to the far one. In a mesh, each forwards to the other, with equal priorities. */
async function connectRegions({ has, clusters, oneWayMs }: Context): Promise<void> {
  for (const [from, cluster] of [...clusters].filter(([region]) => region === HOME || has("mesh")))
    for (const [to, other] of clusters) {
      const peer = new Peer(other, oneWayMs);
      if (has("default-permissions")) peer.permissions = [];
      if (to !== from) cluster.peers.set(to, peer);
      await createPolicy(cluster, to, to === HOME || has("mesh") ? 0 : 1);
    }
}

async function play(context: Context, { rounds = 1, ...sizes }: Load): Promise<void> {
  const { has, home, clusters, record } = context;
  for (const [region, cluster] of clusters)
    cluster.workload = {
      newGame: (pod, launch) => new AwkwardGame(context, pod, launch),
      observe: recordVersions(context, region),
      observeFleet: recordRollouts(context, region),
    };
  if (has("regions")) await connectRegions(context);
  const operators = [...clusters].map(([region, cluster]) => new Operator(context, region, cluster, sizes));
  const verdict = () => judge(operators.map((operator) => ({ ...operator.inspect(), at: 0 })));
  for (const operator of operators) await operator.install();
  await context.waitUntil(RECOVERY_MS, () => !verdict().some(({ rule }) => rule === "each fleet refills"));

  const backends = new Backends(context);
  const partiesLeave = (): Promise<void> =>
    home.expectWithin(RECOVERY_MS, "every call finishes", () => [...backends.unfinished][0]);
  context.hasTraffic = true;
  context.timeline.after(TRAFFIC_MS, () => Object.assign(context, { hasTraffic: false }));
  context.during("parties", PARTY_INTERVAL_MS, () => backends.serveParty());
  startTypedUpdates(context);
  startRaces(context, backends);
  await Promise.all([injectFaults(context), ...operators.map((operator) => operator.operate())]);
  for (let round = 2; round <= rounds; round++) {
    context.during(`parties of round ${round}`, PARTY_INTERVAL_MS, () => backends.serveParty());
    await context.timeline.sleep(TRAFFIC_MS);
  }

  await Promise.all(operators.map((operator) => operator.finish()));
  await partiesLeave();
  // A game that has just quit may be about to exit, although its server is Ready.
  const isQuiet = (): boolean =>
    (context.history.findLast(({ type }) => type === "quit")?.at ?? 0) < context.timeline.now - 4000;
  const recover = (limitMs: number) => context.waitUntil(limitMs, () => isQuiet() && verdict().length === 0, 2000);
  if (!(await recover(RECOVERY_MS)))
    await recover(evictionDeadline(verdict(), context.history, graceMsOf(context)) - context.timeline.now);
  for (const operator of operators) record(operator.inspect());
  context.hasSettled = true;
  // A plain request does not wait, so the allocators must have seen the last Ready server.
  if (has("plain")) await context.timeline.sleep(1000);
  for (let party = 0; party < FINAL_PARTIES; party++) home.supervise("a party", backends.serveParty(true));
  await partiesLeave();
  await backends.follower?.stop();
  if (has("typed-server-updates")) await tried(updateWithoutNulls(context));
  // An SDK call is recorded when it returns, so the history must not end between its write and its response.
  await context.timeline.sleep(1000);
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
