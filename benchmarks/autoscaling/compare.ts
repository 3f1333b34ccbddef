/** Compares the adaptive buffer with the fixed and percentage buffers that miss as many requests on the same trace. */
import type { FleetAutoscaler, FleetAutoscalerSpec } from "#api/autoscaling/fleetautoscaler.ts";
import type { BufferPolicy } from "#api/autoscaling/policy.ts";
import type { SimulationResult } from "#replay/model.ts";
import { type RequestObserver, Simulation } from "#replay/simulate.ts";
import type { Case } from "./traces.ts";

/** Every autoscaler syncs each second, so the adaptive buffer gains nothing from reacting early. */
export const autoscalerOf = (
  buffer: Omit<BufferPolicy, "maxReplicas">,
  behavior?: FleetAutoscalerSpec["behavior"],
  seconds = 1,
): FleetAutoscaler => ({
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name: "arena" },
  spec: {
    fleetName: "arena",
    policy: { type: "Buffer", buffer: { ...buffer, maxReplicas: 100_000 } },
    sync: { type: "FixedInterval", fixedInterval: { seconds } },
    ...(behavior && { behavior }),
  },
});

export function play(
  autoscaler: FleetAutoscaler,
  { samples, scenario }: Case,
  onRequest?: RequestObserver,
): SimulationResult {
  const simulation = new Simulation(autoscaler, undefined, scenario);
  simulation.onRequest = onRequest;
  for (const sample of samples) simulation.add(sample);
  return simulation.finish();
}

export interface Match {
  readonly setting: number;
  readonly idleServerHours: number;
  readonly startingServerHours: number;
}

/** Searches whole settings from 1 to `max`, and interpolates between the two around the miss rate. */
function atMissRate(missPercent: number, max: number, run: (setting: number) => SimulationResult): Match {
  let low: { setting: number; result?: SimulationResult } = { setting: 0 };
  let high = { setting: 1, result: run(1) };
  while (high.result.missPercent > missPercent && high.setting < max) {
    const setting = Math.min(max, high.setting * 4);
    [low, high] = [high, { setting, result: run(setting) }];
  }
  if (high.result.missPercent > missPercent)
    return { setting: max, idleServerHours: Number.POSITIVE_INFINITY, startingServerHours: 0 };
  while (high.setting - low.setting > 1) {
    const setting = Math.floor((low.setting + high.setting) / 2);
    const result = run(setting);
    if (result.missPercent > missPercent) low = { setting, result };
    else high = { setting, result };
  }
  const [from, to] = [low.result ?? high.result, high.result];
  const share =
    (low.result && Math.log(from.missPercent / missPercent) / Math.log(from.missPercent / to.missPercent)) || 1;
  const between = (name: "idleServerHours" | "startingServerHours") => from[name] + share * (to[name] - from[name]);
  return {
    setting: low.setting + share,
    idleServerHours: between("idleServerHours"),
    startingServerHours: between("startingServerHours"),
  };
}

export const bestFixed = (missPercent: number, trace: Case): Match =>
  atMissRate(missPercent, 20_000, (bufferSize) => play(autoscalerOf({ bufferSize }), trace));

/** `minReplicas` is tuned too: the matches at the quietest time, plus these shares of the best fixed buffer. */
const MINIMUM_SHARES = [0, 0.3, 0.6, 1, 1.3];

export function bestPercentage(missPercent: number, trace: Case, fixedSize: number): Match {
  const quietest = Math.min(...trace.samples.map(({ value }) => value)) / trace.scenario.playersPerMatch;
  return MINIMUM_SHARES.map((share) => {
    const minReplicas = Math.ceil(quietest + share * fixedSize);
    return atMissRate(missPercent, 80, (percent) =>
      play(autoscalerOf({ bufferSize: `${percent}%`, minReplicas }), trace),
    );
  }).reduce(leastIdle);
}

/** Both bounds are tuned, as shares of the best fixed buffer. */
const BOUNDS = [
  [0.1, 1.1],
  [0.3, 1.1],
  [0.1, 1.5],
  [0.3, 1.5],
  [0.6, 1.5],
] as const;

/** A percentage with `minBufferSize` and `maxBufferSize`. */
export function bestBounded(missPercent: number, trace: Case, fixedSize: number): Match {
  return BOUNDS.map(([min, max]) => {
    const behavior = { minBufferSize: Math.ceil(min * fixedSize), maxBufferSize: Math.ceil(max * fixedSize) };
    return atMissRate(missPercent, 80, (percent) =>
      play(autoscalerOf({ bufferSize: `${percent}%`, minReplicas: 1 }, behavior), trace),
    );
  }).reduce(leastIdle);
}

export const leastIdle = (a: Match, b: Match): Match => (b.idleServerHours < a.idleServerHours ? b : a);
