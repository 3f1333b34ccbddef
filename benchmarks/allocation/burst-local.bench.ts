/**
 * Bursts of keyed REST allocations on one connection to `stadion start`. Each is the first on a new cluster with 30 Ready servers.
 * Every request states a deadline of 1 s. The figure is the servers that no caller got, against 30, in the worst of five bursts of each size.
 *
 * With `--baseline`, that checkout's figures follow with the prefix `baseline-`.
 */
import { randomUUID } from "node:crypto";
import { ROOT } from "../cluster.ts";
import { type Benchmark, type Figure, withBaseline } from "../figure.ts";
import { withLocalAllocator } from "./local-allocator.ts";

const SERVERS = 30;
const CALLERS = [30, 100, 600, 2000];
const ROUNDS = 5;
const REQUEST = { gameServerSelectors: [{ matchLabels: { group: "ready" } }] };

export const benchmark: Benchmark = async (report, { baseline }) => {
  const figures = await measure(ROOT, report);
  return baseline ? withBaseline(figures, await measure(baseline, (line) => report(`baseline: ${line}`))) : figures;
};

async function measure(checkout: string, report: (progress: string) => void): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const callers of CALLERS) {
    const served: number[] = [];
    while (served.length < ROUNDS) served.push(await firstBurst(checkout, callers));
    report(`${callers} callers: served ${served.join(", ")}`);
    const value = SERVERS - Math.min(...served);
    figures.push({ name: `burst-local-${callers}-unused`, value, unit: "servers", against: SERVERS, target: 0 });
  }
  return figures;
}

/** Returns how many callers got a server. */
const firstBurst = (checkout: string, callers: number): Promise<number> =>
  withLocalAllocator(checkout, SERVERS, async ({ post }) => {
    const allocate = () =>
      post("/gameserverallocation", REQUEST, { "grpc-timeout": "1S", "idempotency-key": randomUUID() });
    return (await Promise.all(Array.from({ length: callers }, allocate))).filter((status) => status === 200).length;
  });
