/** Scenarios with every kind of caller and game, under random failures. */
import type { CallOptions, Outcome } from "./callers.ts";
import { checkRecovery } from "./final-checks.ts";
import { createFleets, type FleetOptions, patchFleet, release } from "./fleets.ts";
import type { Scenario } from "./run.ts";
import type { Simulation } from "./simulation.ts";

const CHART_RATE = { perSecond: 400, burst: 500 };
const LOAD_MS = 40_000;
const CLAIM_TIMEOUT_SECONDS = 5;
export const FLEETS = {
  fixed: { replicas: 12 },
  scaled: { replicas: 5, buffer: 5 },
  lobby: { replicas: 3, rooms: 2n },
  "lobby-merged": { replicas: 2, rooms: 20n, mergesAllocations: true },
};

/** One matchmaker with random habits. With a key, it repeats the request until it has a server. */
async function call(simulation: Simulation, fleet: string, reuses = false): Promise<void> {
  const { timeline, callers } = simulation;
  const keyed = timeline.chance(0.4);
  const request = callers.request({
    fleet,
    keyed,
    ...(reuses && !fleet.startsWith("lobby") && { world: timeline.chance(0.2) }),
    ...(timeline.chance(0.2) && { waitSeconds: timeline.pick([1, 5, 20]) }),
    ...(!fleet.startsWith("lobby") && timeline.chance(0.4) && { claimTimeoutSeconds: CLAIM_TIMEOUT_SECONDS }),
  });
  const send = (): Promise<Outcome> => {
    const patience: CallOptions = timeline.chance(0.4)
      ? {
          patienceMs: timeline.pick([20, 100, 1000]) * timeline.between(0.5, 2),
          announcesDeadline: timeline.chance(0.5),
        }
      : {};
    return request.send({ ...patience, losesResponse: timeline.chance(0.03) });
  };
  if (keyed && timeline.chance(0.15)) void send();
  let outcome = await send();
  for (let repeats = 0; keyed && repeats < 3 && outcome !== "Allocated" && outcome !== "UnAllocated"; repeats++) {
    await timeline.sleep(timeline.pick([0, 100, 2000]));
    outcome = await send();
  }
  if (keyed && timeline.chance(0.3)) {
    await timeline.sleep(timeline.between(0, 15_000));
    await send();
  }
  // By then the server may be several matches further.
  for (let late = 0; reuses && keyed && late < 2; late++) {
    await timeline.sleep(timeline.around(4000));
    await (timeline.chance(0.5) ? send() : request.confirm());
  }
}

/** Starts the fleets, then runs callers, games and each of `incidents` at its mean interval. */
export async function runLoad(
  simulation: Simulation,
  incidents: readonly Incident[],
  fleets: Readonly<Record<string, FleetOptions>> = FLEETS,
): Promise<void> {
  const { timeline, network, settings } = simulation;
  await createFleets(simulation, fleets);
  network.conditions.failureRates = settings.failureRates;
  simulation.gamesInterfere = true;
  const anyFleet = (): string => timeline.pick(Object.keys(fleets));
  const callOn = (fleet: string): void => void call(simulation, fleet, !!fleets[fleet]?.maxMatches);
  const burst = (): void => {
    const fleet = anyFleet();
    for (let callers = timeline.between(5, 25); callers > 0; callers--) callOn(fleet);
  };
  const stops = [
    timeline.repeat(150, () => callOn(anyFleet())),
    timeline.repeat(5000, burst),
    ...incidents.map(([intervalMs, incident]) => timeline.repeat(intervalMs, () => incident(simulation))),
  ];
  await timeline.sleep(LOAD_MS / 2);
  killAllocator(simulation);
  await timeline.sleep(LOAD_MS / 2);
  for (const stop of stops) stop();
}

type Incident = readonly [meanIntervalMs: number, run: (simulation: Simulation) => void];

const anyGame = ({ timeline, games }: Simulation) => timeline.pick([...games.values()]) as ReturnType<typeof games.get>;
const soon = ({ timeline }: Simulation, maxMs: number): number => timeline.now + timeline.between(0, maxMs);

const killAllocator = ({ timeline, allocators }: Simulation): void => timeline.pick(allocators).process.kill();

export const INCIDENTS: readonly Incident[] = [
  [10_000, killAllocator],
  [2000, (simulation) => anyGame(simulation)?.killSidecar()],
  [10_000, (simulation) => anyGame(simulation)?.crash()],
  [60_000, ({ leader }) => leader?.process.kill()],
  [120_000, ({ leader }) => leader?.terminate()],
  [60_000, (simulation) => cutOffLease(simulation)],
  [
    60_000,
    (simulation) => {
      simulation.network.downUntil = soon(simulation, 12_000);
    },
  ],
  [
    4000,
    (simulation) => {
      const { timeline, allocators, leader } = simulation;
      const program = timeline.pick([timeline.pick(allocators), leader, anyGame(simulation)?.sidecar]);
      if (program) program.link[timeline.chance(0.8) ? "stalledUntil" : "droppedUntil"] = soon(simulation, 5000);
    },
  ],
  [
    30_000,
    ({ timeline, network, settings }) => {
      network.conditions.capacity = settings.capacity / 10;
      timeline.after(timeline.between(0, 8000), () => {
        network.conditions.capacity = settings.capacity;
      });
    },
  ],
];

const FLEET_CHANGES: readonly Incident[] = [
  [
    20_000,
    (simulation) => void patchFleet(simulation, "fixed", { replicas: simulation.timeline.pick([0, 6, 12, 20]) }),
  ],
  [
    30_000,
    (simulation) => {
      const { timeline } = simulation;
      const version = timeline.pick(["1", "2", "3"]);
      void release(simulation, timeline.pick(["fixed", "scaled"]), version);
    },
  ],
];

/** The leader can no longer renew its Lease, while its other requests still succeed. */
function cutOffLease({ leader, timeline }: Simulation): void {
  if (leader) leader.leaseLink.droppedUntil = timeline.now + 30_000;
}

/** A healthy control plane, with failed requests and kills among the allocators. Claims must therefore time out promptly. */
export const steady: Scenario = {
  settings: (timeline) => ({
    allocators: 3,
    allocatorRate: CHART_RATE,
    controllerRate: CHART_RATE,
    capacity: 2000,
    latencyMs: 2,
    writeLatencyMs: timeline.pick([3, 15]),
    watchLagMs: timeline.pick([2, 30]),
    skewMs: timeline.pick([0, 1000]),
    failureRates: { allocator: 0.05 },
  }),
  run: async (simulation) => {
    const { timeline, records, settings } = simulation;
    timeline.repeat(500, () => {
      for (const { allocation, stored } of records.servers.values()) {
        if (!allocation?.request.claimTimeoutMs || allocation.confirmedAt !== undefined || !stored) continue;
        const { committedAt, request } = allocation;
        // A repeat restarts the claim, but at most doubles it.
        const addedMs = Math.min(request.claimTimeoutMs, Math.max(0, (request.lastFinishedAt ?? 0) - committedAt));
        // The check, the sidecar's paced reply and the shutdown take three writes.
        const limit = committedAt + addedMs + request.claimTimeoutMs + settings.skewMs + 1500;
        const isStuck = simulation.games.get(allocation.server.name)?.sidecar.link.droppedUntil;
        if (timeline.now > limit && !isStuck)
          records.violation("an unconfirmed claim times out promptly", allocation.request.id, allocation.server);
      }
    });
    await runLoad(simulation, [[10_000, killAllocator]]);
    await checkRecovery(simulation);
    for (const { id, allocations, claimTimeoutMs } of records.requests.values())
      for (const { committedAt, returnedAt = 0, reclaimedAt, server } of allocations) {
        const restartedAt = Math.min(returnedAt, committedAt + claimTimeoutMs);
        // A renewal that would add less than a tenth is skipped.
        if (reclaimedAt && reclaimedAt < restartedAt + 0.9 * claimTimeoutMs - 2 * settings.skewMs - 100)
          records.violation("a repeat restarts the claim", id, server);
      }
  },
};

/** Everything at once: a slow API, throttling, lag, skew, failed requests, outages, kills, leader changes and rollouts. */
export const chaos: Scenario = {
  settings: (timeline) => {
    const failureRate = timeline.pick([0, 0.02, 0.1]);
    return {
      allocators: timeline.pick([1, 2, 3]),
      allocatorRate: timeline.pick([CHART_RATE, { perSecond: 20, burst: 10 }]),
      controllerRate: timeline.pick([CHART_RATE, { perSecond: 50, burst: 20 }]),
      capacity: timeline.pick([300, 2000]),
      latencyMs: timeline.pick([1, 10]),
      writeLatencyMs: timeline.pick([3, 20, 100]),
      watchLagMs: timeline.pick([2, 50, 300]),
      skewMs: timeline.pick([0, 200, 3000]),
      failureRates: { allocator: failureRate, controller: failureRate, sidecar: failureRate },
    };
  },
  run: async (simulation) => {
    const { timeline } = simulation;
    timeline.after(timeline.between(10_000, 30_000), () => simulation.leader?.terminate());
    await runLoad(simulation, [...INCIDENTS, ...FLEET_CHANGES]);
    await checkRecovery(simulation);
    await checkAllocatorsServe(simulation);
  },
};

/** Whatever a replica learned during the failures must not make it refuse callers afterwards. */
async function checkAllocatorsServe(simulation: Simulation): Promise<void> {
  const { allocators, callers, records, network, timeline } = simulation;
  Object.assign(network.conditions, { capacity: 2000, latencyMs: 1, writeLatencyMs: 3, watchLagMs: 2 });
  await createFleets(simulation, { spare: { replicas: allocators.length } });
  await timeline.sleep(5000);
  for (const allocator of allocators) {
    const request = callers.request({ fleet: "spare" });
    const outcome = await request.send({ allocator, patienceMs: 1000, announcesDeadline: true });
    if (outcome !== "Allocated")
      records.violation("an idle allocator serves a request", `${allocator.process.name}: ${outcome}`);
  }
}

/** The leader loses its Lease in the middle of a throttled scale-up. */
export const failover: Scenario = {
  settings: (timeline) => ({
    ...steady.settings(timeline),
    allocators: 1,
    controllerRate: { perSecond: timeline.pick([4, 8]), burst: 5 },
    failureRates: {},
  }),
  run: async (simulation) => {
    const { timeline } = simulation;
    await createFleets(simulation, { fixed: { replicas: 2 } });
    cutOffLease(simulation);
    await timeline.sleep(timeline.between(4000, 8000));
    await patchFleet(simulation, "fixed", { replicas: 50 });
    await checkRecovery(simulation);
  },
};
