/** The inputs and results of a simulation. */

export interface DemandSample {
  /** Milliseconds since the epoch. Each sample is later than the one before. */
  readonly time: number;
  /** Concurrent players at that time, or the allocations from then until the next sample. */
  readonly value: number;
}

export interface Scenario {
  readonly unit: "players" | "allocations";
  readonly playersPerMatch: number;
  /** The mean length. Lengths are spread evenly from half of it to one and a half times it. */
  readonly matchSeconds: number;
  readonly serverStartSeconds: number;
  readonly serversPerNode: number;
  /** Zero means that a node is always available. */
  readonly nodeStartSeconds: number;
  /** How long a request waits for a server before it is missed. */
  readonly waitSeconds: number;
  /** How many requests arrive together, on average. With 1, arrivals are a Poisson process. */
  readonly burstiness: number;
  readonly seed: number;
}

/** Averages over the time until the next point, except `missed`, which is a sum. All but `missed` are in servers. */
export interface SeriesPoint {
  /** Milliseconds since the epoch. */
  readonly time: number;
  /** How much of that time the trace covers. Periods that lie wholly in a gap have no point. */
  readonly seconds: number;
  readonly inUse: number;
  readonly idle: number;
  /** Everything that is not in use: idle servers and starting ones. */
  readonly buffer: number;
  readonly missed: number;
}

export interface SimulationResult {
  /** The time that the trace covers, without its gaps. */
  readonly hours: number;
  readonly requests: number;
  readonly missed: number;
  readonly missPercent: number;
  /** Requests that were served after a wait. */
  readonly waited: number;
  /** Over all served requests. The percentile is rounded up, by at most a thousandth of `waitSeconds`. */
  readonly waitSeconds: { readonly mean: number; readonly p95: number; readonly max: number };
  /** The time that servers were Ready without a match. Free slots count as fractions of a server. */
  readonly idleServerHours: number;
  readonly startingServerHours: number;
  /** Idle, starting and in use together. */
  readonly serverHours: number;
  readonly nodeHours: number;
  readonly peakServers: number;
  readonly newPods: number;
  /** How often the autoscaler changed the fleet's size. */
  readonly scaleWrites: number;
  /** At most `MAX_POINTS` points, whatever the trace's length. */
  readonly series: readonly SeriesPoint[];
}

/** The requests that were missed while the autoscaler was at a limit. */
export interface MissesAtLimit {
  /** The policy's `maxReplicas` or `maxCapacity`. */
  maximum: number;
  /** The adaptive buffer's. */
  maxBufferSize: number;
}

export const MAX_POINTS = 1024;

/** The autoscaler cannot be simulated. The message is shown to users. */
export class SimulationError extends Error {
  override readonly name = "SimulationError";
  readonly code = "SimulationFailed";
}

/** The demand is beyond a limit, whichever autoscaler is simulated. */
export class DemandError extends SimulationError {}
