/**
 * The allocation engine alone, with writes that succeed at once: the time for one request in a fleet of 100,000 servers, 100 to a node.
 * The baseline is the same request in a fleet a tenth of that size. `BENCH_SERVERS` sets the larger size.
 *
 * `dense` fills Allocated servers before Ready ones, in a fleet where half of the servers are full.
 */
import type { AllocationEngine } from "#allocation/write/engine.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { type Benchmark, type Figure, median } from "../figure.ts";
import { bareCall, bareEngine, bareRequest, bareServer } from "./bare-engine.ts";

const SERVERS = Number(process.env.BENCH_SERVERS ?? 100_000);
const ROUNDS = 40;
/** All rounds together take 80% of the smaller fleet's Ready servers. */
const REQUESTS = Math.ceil(SERVERS / 25 / ROUNDS);

const matchLabels = { "agones.dev/fleet": "arena" };
const priorities = [{ type: "Counter", key: "rooms", order: "Ascending" }] as const;
const CASES: Readonly<Record<string, GameServerAllocationSpec>> = {
  packed: {},
  "packed-priorities": { priorities },
  distributed: { scheduling: "Distributed" },
  "distributed-priorities": { scheduling: "Distributed", priorities },
  dense: {
    priorities,
    selectors: ["Allocated", "Ready"].map((gameServerState) => ({
      matchLabels,
      gameServerState,
      counters: { rooms: { minAvailable: 1n } },
    })),
    counters: { rooms: { action: "Increment", amount: 1n } },
  },
};

export const benchmark: Benchmark = async (report) => {
  const figures: Figure[] = [];
  for (const [name, spec] of Object.entries(CASES)) {
    report(name);
    const fleets = [SERVERS, SERVERS / 10].map((size) => ({ engine: engineWith(size), times: [] as number[] }));
    for (let round = 0; round < ROUNDS; round++)
      for (const { engine, times } of fleets) times.push(await timePerRequest(engine, spec));
    const [value = 0, against = 0] = fleets.map(({ times }) => median(times));
    figures.push({ name: `allocation-engine-${name}`, value, unit: "ms", against, target: 1.5 });
  }
  return figures;
};

async function timePerRequest(engine: AllocationEngine, spec: GameServerAllocationSpec): Promise<number> {
  const request = bareRequest({ selectors: [{ matchLabels }], ...spec });
  const started = performance.now();
  for (let each = 0; each < REQUESTS; each++) {
    const outcome = await engine.take(request, bareCall(request));
    if (outcome.type !== "allocated") throw new Error(`a request failed: ${outcome.failure.message}`);
  }
  return (performance.now() - started) / REQUESTS;
}

function engineWith(size: number): AllocationEngine {
  const { engine, add } = bareEngine();
  for (let each = 0; each < size; each++) {
    const full = each % 2 === 0;
    const counters = { rooms: { count: full ? 10n : BigInt(each % 7), capacity: 10n } };
    add(bareServer(each, { state: full ? "Allocated" : "Ready", counters }));
  }
  return engine;
}
