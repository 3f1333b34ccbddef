/** What the games, backends, operators and faults of one run share. */

import type { GamePod } from "../game-pod.ts";
import type { Entry, Observation } from "../judge/history.ts";
import type { Simulation } from "../simulation.ts";
import { type Dice, diceFor, type Timeline } from "../timeline.ts";
import type { Feature } from "./features.ts";

export const FLEET = "arena";
export const [HOME, FAR] = ["eu", "us"];
/** For this long, parties arrive and faults occur. */
export const TRAFFIC_MS = 70_000;
/** From the start of a restore's outage until the snapshot replaces the stored objects. */
export const ROLLBACK_MS = 3000;

export class Context {
  readonly timeline: Timeline;
  /** By region. */
  readonly clusters: ReadonlyMap<string, Simulation>;
  readonly home: Simulation;
  readonly history: Entry[];
  /** The fraction of the backends' requests to each region that go wrong. */
  readonly requestLoss = new Map<string, number>();
  /** The regions that nothing reaches any more, and what a caller sees of each. */
  readonly deadRegions = new Map<string, "refused" | "silent">();
  /** The servers whose sidecar cannot reach the API server. Their players stay until it can. */
  readonly partitioned = new Set<string>();
  /** The time that a packet takes between the regions. */
  readonly oneWayMs: number;
  /** Parties arrive, and faults may begin. */
  hasTraffic = false;
  /** The fleets have had their time to recover, and no further fault occurs. */
  hasSettled = false;
  readonly #listeners = new Set<(entry: Entry) => void>();
  readonly #seed: number;
  readonly #features: readonly Feature[];

  constructor(home: Simulation, seed: number, features: readonly Feature[], history: Entry[]) {
    this.timeline = home.timeline;
    this.home = home;
    this.clusters = new Map([
      [HOME, home],
      ...[...home.peers].map(([region, { cluster }]) => [region, cluster] as const),
    ]);
    this.history = history;
    this.#seed = seed;
    this.#features = features;
    this.oneWayMs = this.dice("distance").between(0, 50) + (this.has("distant") ? 90 : 10);
  }

  /** True if the run has any of them. */
  readonly has = (...features: Feature[]): boolean => features.some((each) => this.#features.includes(each));

  readonly record = (observation: Observation): void => {
    const entry = { ...observation, at: this.timeline.now };
    this.history.push(entry);
    for (const listener of this.#listeners) listener(entry);
  };

  /** Calls `listener` with each new entry, so that a fault can strike at the worst moment. The result stops that early. */
  onEntry(listener: (entry: Entry) => void): () => void {
    const stop = (): void => void this.#listeners.delete(listener);
    this.#listeners.add(listener);
    this.timeline.after(TRAFFIC_MS, stop);
    return stop;
  }

  clusterOf(server: string): Simulation | undefined {
    return this.clusters.values().find(({ games }) => games.has(server));
  }

  podOf(server: string): GamePod | undefined {
    return this.clusterOf(server)?.games.get(server);
  }

  dice(purpose: string): Dice {
    return diceFor(this.#seed, purpose);
  }

  /** Runs `action` at random times while the traffic lasts. */
  during(purpose: string, meanMs: number, action: (dice: Dice) => unknown): void {
    const dice = this.dice(purpose);
    const act = (): void => this.home.supervise(purpose, Promise.try(action, dice).then());
    this.timeline.after(TRAFFIC_MS, this.timeline.repeat(meanMs, act, this.dice(`times of ${purpose}`)));
  }

  /** Resolves with false if the time runs out first. */
  async waitUntil(limitMs: number, condition: () => unknown, intervalMs = 500): Promise<boolean> {
    const deadline = this.timeline.now + limitMs;
    while (!condition()) {
      if (this.timeline.now >= deadline) return false;
      await this.timeline.sleep(intervalMs);
    }
    return true;
  }
}
