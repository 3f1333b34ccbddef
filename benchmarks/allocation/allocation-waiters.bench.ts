/**
 * The allocation engine alone: the CPU time for each new Ready server while 200 requests wait, beside 10,000 Allocated servers.
 * Each request prefers an Allocated server that only it selects. The baseline is the same beside 1,000 servers.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { type Benchmark, type Figure, median } from "../figure.ts";
import { bareCall, bareEngine, bareRequest, bareServer } from "./bare-engine.ts";

const WAITERS = 200;
const ROUNDS = 15;
const SERVERS_PER_ROUND = 20;

const CASES: Readonly<Record<string, (id: string) => GameServerSelector>> = {
  label: (id) => ({ matchLabels: { match: id } }),
  "list-value": (id) => ({ lists: { players: { containsValue: id } } }),
};

export const benchmark: Benchmark = async () => {
  const figures: Figure[] = [];
  for (const [name, own] of Object.entries(CASES)) {
    const fleets = [10_000, 1000].map((size) => ({ measure: waitersBeside(size, own), times: [] as number[] }));
    for (let round = 0; round < ROUNDS; round++) for (const { measure, times } of fleets) times.push(await measure());
    const [value = 0, against = 0] = fleets.map(({ times }) => median(times));
    figures.push({ name: `allocation-waiters-${name}`, value, unit: "ms", against, target: 2 });
  }
  return figures;
};

/** Returns a function that replaces the requests that were served, and measures one round. */
function waitersBeside(size: number, own: (id: string) => GameServerSelector): () => Promise<number> {
  const { engine, add } = bareEngine();
  for (let each = 0; each < size; each++) add(bareServer(each, { state: "Allocated" }));
  let serial = size;
  const waiting: Promise<unknown>[] = [];
  return async () => {
    while (waiting.length < WAITERS) {
      const selectors = [{ ...own(`id-${serial++}`), gameServerState: "Allocated" }, {}];
      const request = bareRequest({ selectors, waitSeconds: 50 });
      waiting.push(engine.take(request, bareCall(request)));
    }
    await nextTurn();
    const started = process.threadCpuUsage();
    for (let each = 0; each < SERVERS_PER_ROUND; each++) {
      add(bareServer(serial++, {}));
      await waiting.shift();
    }
    const { user, system } = process.threadCpuUsage(started);
    return (user + system) / 1000 / SERVERS_PER_ROUND;
  };
}
