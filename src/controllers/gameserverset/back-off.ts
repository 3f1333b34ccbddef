import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { startProblemsOf } from "#rules/fleet/diagnose.ts";
import { shortageOf } from "../fleet/decide-health.ts";

const FIRST_DELAY_MS = 1_000;
/** The longest delay while players may be waiting for the set's servers. */
export const SHORT_DELAY_MS = 4_000;
const LONG_DELAY_MS = 600_000;
/** Clean shutdowns count no further, so that `stadion run` does not give up on a game that may work. */
const MAX_SHUTDOWN_ROUNDS = 3;
/** More than a node holds by default, so that one bad node cannot take every attempt. */
const MAX_ATTEMPTS = 128;
/** An attempt is no longer counted once it has outlived the failed ones by this much. */
const MARGIN_MS = 2_000;

/** How many servers players need from a set: its replicas, or 0 while the fleet's stable revision can serve in its place. */
export function neededReplicas(set: GameServerSet, fleet: Fleet | undefined, sets: readonly GameServerSet[]): number {
  const stable = sets.find(({ metadata }) => metadata.name === fleet?.status?.rollout?.stableGameServerSet);
  if (!stable?.spec.replicas || stable.metadata.name === set.metadata.name) return set.spec.replicas;
  // If the stable revision only lacks room, failing servers would compete with it for that.
  return startProblemsOf(stable).length > 0 && !shortageOf(stable, true) ? set.spec.replicas : 0;
}

/**
 * Paces a set's creations during one series of failed starts. Each failed round doubles a delay.
 *
 * - If players need the servers, the delay stays short, because an outage can end at any moment. The number of
 *   simultaneous attempts limits the cost instead.
 * - Otherwise the delay grows to minutes, and one server is tried at a time.
 * - A game that shuts down cleanly may work, so it gets one server after each short delay.
 *
 * `needed` is the result of `neededReplicas`. Times are milliseconds since the epoch.
 */
export class BackOff {
  rounds = 0;
  #failures = 0;
  #longestLifeMs = 0;
  #hasShutDown = false;
  #delayMs = 0;
  #delayStart = Number.NEGATIVE_INFINITY;

  /** Counts a server that failed `lifeMs` after it appeared. */
  onFailed(lifeMs: number): void {
    this.#failures++;
    this.#longestLifeMs = Math.max(this.#longestLifeMs, lifeMs);
  }

  /** Doubles the delay. `hasShutDown` is true if the round's first failure was a clean shutdown after Ready. */
  onFailedRound(hasShutDown: boolean, needed: number, now: number): void {
    this.rounds = Math.min(this.rounds + 1, hasShutDown ? MAX_SHUTDOWN_ROUNDS : Infinity);
    this.#hasShutDown = hasShutDown;
    this.#delayMs = Math.min(this.#maxDelayMs(needed), 2 * this.#delayMs || FIRST_DELAY_MS);
    if (!hasShutDown) this.#delayStart = now;
  }

  /** Restarts the delay if servers are tried one at a time. */
  onCreating(needed: number, now: number): void {
    if (this.#triesOne(needed)) this.#delayStart = now;
  }

  delayMs(needed: number): number {
    return Math.min(this.#delayMs, this.#maxDelayMs(needed));
  }

  /** Milliseconds until the delay has passed. */
  timeLeft(needed: number, now: number): number {
    return Math.max(0, this.#delayStart + this.delayMs(needed) - now);
  }

  /**
   * For each server that may still fail like the others, the milliseconds until it has outlived them. It then either works
   * or hangs, and neither must hold up the rest. `ages` are those of the servers whose start has no outcome yet.
   */
  attempts(ages: readonly number[]): readonly number[] {
    return ages.map((ms) => this.#longestLifeMs + MARGIN_MS - ms).filter((ms) => ms > 0);
  }

  /** How many servers may be created once the delay has passed. */
  budget(needed: number, ages: readonly number[]): number {
    if (this.#triesOne(needed)) return 1;
    // A few crashes must not slow down a large scale-up.
    if (needed === 0 || this.#hasShutDown || this.#failures <= needed / 2) return Infinity;
    const limit = Math.min(MAX_ATTEMPTS, Math.max(1, Math.floor(needed / 2)));
    return Math.max(0, limit - this.attempts(ages).length);
  }

  #triesOne(needed: number): boolean {
    return this.rounds > 1 && (needed === 0 || this.#hasShutDown);
  }

  #maxDelayMs(needed: number): number {
    return needed > 0 || this.#hasShutDown ? SHORT_DELAY_MS : LONG_DELAY_MS;
  }
}
