/** Random fleet scenarios, with actions by users, games and nodes over a faulty network. */
import * as fc from "fast-check";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { fleetOf, templateOf } from "./changes.ts";
import { Faults } from "./faults.ts";
import { missingConvergence } from "./goal.ts";
import { tried } from "./nodes.ts";
import { seededRandom, withSeededJitter } from "./random.ts";
import { Witness } from "./witness.ts";
import { openWorld, type World } from "./world.ts";

type Step =
  | { readonly type: "scale"; readonly replicas: number }
  | { readonly type: "update"; readonly version: string; readonly replicas?: number }
  | { readonly type: "allocate"; readonly count: number }
  | { readonly type: "game"; readonly which: number; readonly asks: (typeof REQUESTED_STATES)[number] }
  | { readonly type: "pod"; readonly which: number; readonly ends: (typeof ENDS)[number] }
  | { readonly type: "deleteServer"; readonly which: number }
  | { readonly type: "addNode" | "removeNode"; readonly node: number }
  | { readonly type: "restart" }
  | { readonly type: "kill"; readonly at: number }
  | { readonly type: "autoscale"; readonly buffer: number }
  | { readonly type: "crashes"; readonly how: World["nodes"]["gamesEnd"] }
  | { readonly type: "pass"; readonly ms: number };

const REQUESTED_STATES = ["RequestReady", "Allocated", "Reserved", "Shutdown", "Unhealthy"] as const;
const ENDS = ["Failed", "Succeeded", "deleted"] as const;

export interface Scenario {
  readonly seed: number;
  /** The fraction of the controllers' calls that fail. */
  readonly faultRate: number;
  readonly strategy: "RollingUpdate" | "Recreate";
  readonly scheduling: "Packed" | "Distributed";
  readonly maxSurge: string | number;
  readonly maxUnavailable: string | number;
  /** The gate RollingUpdateFix. */
  readonly fix: boolean;
  readonly replicas: number;
  readonly steps: readonly Step[];
}

const which = fc.nat({ max: 20 });
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 3, arbitrary: fc.record({ type: fc.constant("scale" as const), replicas: fc.nat({ max: 8 }) }) },
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant("update" as const),
      version: fc.constantFrom("1", "2", "3"),
      replicas: fc.option(fc.nat({ max: 8 }), { nil: undefined, freq: 3 }),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({ type: fc.constant("allocate" as const), count: fc.integer({ min: 1, max: 3 }) }),
  },
  {
    weight: 4,
    arbitrary: fc.record({ type: fc.constant("game" as const), which, asks: fc.constantFrom(...REQUESTED_STATES) }),
  },
  { weight: 2, arbitrary: fc.record({ type: fc.constant("pod" as const), which, ends: fc.constantFrom(...ENDS) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("deleteServer" as const), which }) },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constantFrom("addNode" as const, "removeNode" as const),
      node: fc.nat({ max: 2 }),
    }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("restart" as const) }) },
  { weight: 3, arbitrary: fc.record({ type: fc.constant("kill" as const), at: fc.nat({ max: 8 }) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("autoscale" as const), buffer: fc.nat({ max: 4 }) }) },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant("crashes" as const),
      how: fc.constantFrom(undefined, "Failed" as const, "Succeeded" as const, "FailedWhenReady" as const),
    }),
  },
  { weight: 4, arbitrary: fc.record({ type: fc.constant("pass" as const), ms: fc.integer({ min: 100, max: 3000 }) }) },
);

const share = fc.oneof(
  fc.constant("25%"),
  fc.integer({ min: 1, max: 99 }).map((percent) => `${percent}%`),
  fc.integer({ min: 1, max: 9 }),
);

/** Generates scenarios with `shortest` to `longest` steps. */
export const scenarios = (shortest: number, longest: number): fc.Arbitrary<Scenario> =>
  fc.record({
    seed: fc.nat(),
    faultRate: fc.constantFrom(0, 0.05, 0.2, 0.4),
    strategy: fc.constantFrom("RollingUpdate" as const, "RollingUpdate" as const, "Recreate" as const),
    scheduling: fc.constantFrom("Packed" as const, "Distributed" as const),
    maxSurge: share,
    maxUnavailable: share,
    fix: fc.boolean(),
    replicas: fc.nat({ max: 8 }),
    steps: fc.array(step, { minLength: shortest, maxLength: longest, size: "max" }),
  });

/** The long scenario that the soak runs for a seed. */
export async function soakScenario(seed: number): Promise<Scenario> {
  const [scenario] = await fc.sample(scenarios(100, 200), { seed, numRuns: 1 });
  if (!scenario) throw new Error("could not generate a scenario");
  return scenario;
}

const NAME = "arena";
/** A fleet must converge within this time, which includes the longest back-off after failed starts. */
const LIMIT_MS = 1_800_000;

/** A scenario's totals: the actions of users, games and nodes, the controllers' calls, and the injected faults. */
export interface ScenarioTotals {
  readonly steps: number;
  readonly calls: number;
  readonly faults: number;
}

/** Runs a scenario. Throws on the first violation, or if the fleet does not converge once the faults stop. */
export const runScenario = (scenario: Scenario): Promise<ScenarioTotals> =>
  withSeededJitter(scenario.seed, () => play(scenario));

async function play(scenario: Scenario): Promise<ScenarioTotals> {
  const { seed, faultRate, strategy, scheduling, maxSurge, maxUnavailable, fix, replicas, steps } = scenario;
  const faults = new Faults(faultRate, seededRandom(seed));
  let witness: Witness | undefined;
  const world = await openWorld({
    seed,
    gates: featureGates({ RollingUpdateFix: fix }),
    wrapClient: (client, clock) => {
      witness ??= new Witness(world.api.objects, clock, faults);
      return faults.client(witness.client(client), clock);
    },
  });
  const check = (): void => {
    witness?.check();
    if (witness && witness.violations.length > 0) throw new Error(witness.violations.join("; "));
  };
  const restart = async (): Promise<void> => {
    await world.stopControllers();
    world.startControllers();
  };
  try {
    world.startControllers();
    for (const node of ["node-0", "node-1"]) await world.nodes.add(node);
    const options = {
      strategy: {
        type: strategy,
        ...(strategy === "RollingUpdate" && { rollingUpdate: { maxSurge, maxUnavailable } }),
      },
      scheduling,
    };
    await world.api.client.create(FLEETS, fleetOf(NAME, replicas, "1", options));
    for (const each of steps) {
      if (each.type === "restart") await restart();
      else if (each.type === "kill") faults.killAt = each.at;
      else await take(world, each);
      await world.pass(100);
      if (faults.died) await restart();
      check();
    }
    faults.rate = 0;
    if (faults.died) await restart();
    faults.killAt = undefined;
    world.nodes.gamesEnd = undefined;
    if ((await world.all(NODES)).length === 0) await world.nodes.add("node-0");
    await world.passUntil(async () => {
      check();
      return missingConvergence(world, NAME);
    }, LIMIT_MS);
    return { steps: steps.length, calls: faults.calls, faults: faults.met };
  } finally {
    faults.rate = 0;
    witness?.stop();
    await world.close();
  }
}

async function take(world: World, step: Exclude<Step, { readonly type: "restart" | "kill" }>): Promise<void> {
  switch (step.type) {
    case "scale":
      return world.scale(NAME, step.replicas);
    case "update":
      return world.changeFleet(NAME, (fleet) => ({
        ...fleet,
        spec: {
          ...fleet.spec,
          template: templateOf(step.version),
          ...(step.replicas !== undefined && { replicas: step.replicas }),
        },
      }));
    case "allocate":
      for (let each = 0; each < step.count; each++) await world.allocate(NAME).catch(() => undefined);
      return;
    case "game":
      return game(world, step.asks, step.which);
    case "pod":
      return endPod(world, step.ends, step.which);
    case "deleteServer": {
      const server = pick(await world.servers(), step.which);
      if (server) await tried(world.api.client.delete(GAMESERVERS, "default", server.metadata.name ?? ""));
      return;
    }
    case "addNode":
    case "removeNode": {
      const name = `node-${step.node}`;
      const there = (await world.all(NODES)).some(({ metadata }) => metadata.name === name);
      if (step.type === "addNode" && !there) await world.nodes.add(name);
      if (step.type === "removeNode" && there) await world.nodes.remove(name);
      return;
    }
    case "autoscale":
      return autoscale(world, step.buffer);
    case "crashes":
      world.nodes.gamesEnd = step.how;
      return;
    case "pass":
      return world.pass(step.ms);
  }
}

/** Adds an autoscaler to the fleet, or removes them all. */
async function autoscale(world: World, buffer: number): Promise<void> {
  const { client } = world.api;
  const there = await world.all(FLEETAUTOSCALERS);
  if (buffer === 0)
    for (const { metadata } of there) await client.delete(FLEETAUTOSCALERS, "default", metadata.name ?? "");
  else
    await client.create(FLEETAUTOSCALERS, {
      apiVersion: "autoscaling.agones.dev/v1",
      kind: "FleetAutoscaler",
      metadata: { name: `auto-${there.length}-${buffer}-${world.clock.now()}`, namespace: "default" },
      spec: {
        fleetName: NAME,
        policy: { type: "Buffer", buffer: { bufferSize: buffer, minReplicas: 0, maxReplicas: 8 } },
        sync: { type: "FixedInterval", fixedInterval: { seconds: 5 } },
      },
    });
}

/** A running game requests a state through its SDK, which accepts anything before a terminal state. */
async function game(world: World, asks: (typeof REQUESTED_STATES)[number], which: number): Promise<void> {
  const isRunning = ({ metadata, status }: GameServer): boolean =>
    !metadata.deletionTimestamp && ["Scheduled", "Ready", "Allocated", "Reserved"].includes(status?.state ?? "");
  const server = pick((await world.servers()).filter(isRunning), which);
  if (server) await world.nodes.setState(server, asks);
}

async function endPod(world: World, ends: (typeof ENDS)[number], which: number): Promise<void> {
  const pod = pick(await world.nodes.pods(), which);
  // A terminal state does not change.
  const over = pod?.status?.phase === "Failed" || pod?.status?.phase === "Succeeded";
  if (!pod || (over && ends !== "deleted")) return;
  if (ends !== "deleted") await world.nodes.setStatus(pod, { phase: ends });
  else await tried(world.api.client.delete(PODS, "default", pod.metadata.name ?? ""));
}

const pick = <T>(from: readonly T[], which: number): T | undefined => from[which % Math.max(1, from.length)];
