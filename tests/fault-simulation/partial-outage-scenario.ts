/** Half or more of the preferred cluster's calls fail or hang, while its health checks pass and another cluster is healthy. */
import type { TransportRequest } from "#kube/transport/transport.ts";
import type { Outcome } from "./callers.ts";
import { createPolicy, createPool } from "./fleets.ts";
import type { Peer } from "./peers.ts";
import type { Allocator } from "./programs.ts";
import { MIN_TRIAL_INTERVAL_MS } from "./region-oracle.ts";
import type { Scenario } from "./run.ts";
import type { Simulation } from "./simulation.ts";

const [PREFERRED, HEALTHY] = ["us", "home"];
const FLEET = "pool";
const PER_SECOND = 12;
const CALM_MS = 2000;
const OUTAGE_MS = 15_000;
const MOVE_WITHIN_MS = 5000;
/** A request that takes longer has suffered from the outage, even if it gets a server. */
const SLOW_MS = 1000;
const MAX_SLOW_FRACTION = 0.05;
const HANG_MS = 20_000;
const SERVERS = 280;

const isUpdate = ({ method, path }: TransportRequest): boolean => method === "PUT" && path.includes("/gameservers/");

const FAULTS = {
  "calls fail": ({ faults }, fraction) => Object.assign(faults, { failing: fraction }),
  "calls hang": ({ faults }, fraction) => Object.assign(faults, { hanging: fraction }),
  "updates fail": ({ cluster: { network, timeline } }, fraction) => {
    network.losesRequest = (request) => isUpdate(request) && timeline.chance(fraction);
  },
  "updates hang": ({ cluster: { network, timeline } }, fraction) => {
    network.admissionDelayMs = (request) => (isUpdate(request) && timeline.chance(fraction) ? HANG_MS : 0);
  },
} satisfies Record<string, (peer: Peer, fraction: number) => unknown>;

const CASES = [0.5, 0.9].flatMap((fraction) =>
  (Object.keys(FAULTS) as (keyof typeof FAULTS)[]).map((fault) => ({ fault, fraction })),
);

interface Call {
  readonly allocator: Allocator;
  /** Since the start of the outage. */
  readonly sentAt: number;
  readonly tookMs: number;
  readonly outcome: Outcome;
  readonly region: string | undefined;
}

export const partialOutage: Scenario = {
  peers: () => [PREFERRED],
  settings: (timeline) => ({
    allocators: timeline.pick([1, 2, 3]),
    allocatorRate: { perSecond: 400, burst: 500 },
    controllerRate: { perSecond: 400, burst: 500 },
    capacity: 2000,
    latencyMs: 1,
    writeLatencyMs: timeline.pick([3, 10]),
    watchLagMs: timeline.pick([2, 50]),
    skewMs: 3000,
    failureRates: {},
  }),
  run: async (simulation) => {
    const { timeline, callers, allocators, peers, variant } = simulation;
    const peer = peers.get(PREFERRED) as Peer;
    const { fault, fraction } = timeline.caseOf(CASES);
    const [keyed, patienceMs] = [timeline.chance(0.75), timeline.pick([3000, 10_000])];
    Object.assign(variant, { fault, fraction, keyed, patienceMs });
    const setUp = async (cluster: Simulation, region: string, priority: number): Promise<void> => {
      cluster.matchesEnd = false;
      await createPolicy(simulation, region, priority);
      await createPool(cluster, FLEET, SERVERS, region);
    };
    await Promise.all([setUp(peer.cluster, PREFERRED, 0), setUp(simulation, HEALTHY, 1)]);

    const outageAt = timeline.now + CALM_MS;
    const send = async (): Promise<Call> => {
      const [allocator, start] = [timeline.pick(allocators), timeline.now];
      let region: string | undefined;
      const outcome = await callers.request({ fleet: FLEET, keyed, multiCluster: true }).send({
        allocator,
        patienceMs,
        announcesDeadline: true,
        onResponse: (result) => {
          if (result.type === "allocated") region = result.response.status?.region;
        },
      });
      return { allocator, sentAt: start - outageAt, tookMs: timeline.now - start, outcome, region };
    };
    const calls: Promise<Call>[] = [];
    const stop = timeline.repeat(1000 / PER_SECOND, () => calls.push(send()));
    await timeline.sleep(CALM_MS);
    FAULTS[fault](peer, fraction);
    await timeline.sleep(OUTAGE_MS);
    stop();
    check(simulation, await Promise.all(calls));
  },
};

/**
 * After five seconds, only single trials may fail. A cluster that hides its failures with retries may stay in use, and an unlucky
 * request then needs many retries. So a small share may be slow.
 */
function check({ records }: Simulation, calls: readonly Call[]): void {
  const late = calls.filter(({ sentAt }) => sentAt >= MOVE_WITHIN_MS);
  const affected = late.filter(({ outcome, tookMs }) => outcome !== "Allocated" || tookMs > SLOW_MS);
  Object.assign(records.totals, {
    "served by the preferred cluster before": calls.filter(({ sentAt, region }) => sentAt < 0 && region === PREFERRED)
      .length,
    "requests after five seconds": late.length,
    "of those, moved": late.filter(({ region }) => region === HEALTHY).length,
    "of those, failed or slow": affected.length,
  });
  const areFewSlow = affected.length <= late.length * MAX_SLOW_FRACTION;
  const trials = areFewSlow ? affected.filter(({ outcome }) => outcome !== "Allocated") : affected;
  for (const [{ process }, own] of Map.groupBy(trials, ({ allocator }) => allocator))
    if (own.some(({ sentAt }, index) => sentAt - (own[index - 1]?.sentAt ?? -Infinity) < MIN_TRIAL_INTERVAL_MS))
      records.violation(
        "requests leave a partly failed cluster within five seconds, apart from one trial in five seconds",
        `${process.name}: ${own.map(describe).join("; ")}`,
      );
}

const describe = ({ sentAt, tookMs, outcome, region = "no region" }: Call): string =>
  `sent at ${Math.round(sentAt)} ms, ${outcome} in ${region} after ${Math.round(tookMs)} ms`;
