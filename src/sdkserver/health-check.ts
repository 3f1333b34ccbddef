/** Counts a game server's missed health pings. */
import type { Health } from "#api/agones/gameserver/gameserver.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";

export interface HealthCheckOptions {
  readonly clock: Clock;
  /** Logs each missed ping. */
  readonly log: Logger;
  /**
   * True if the SDK server restarted while the game was running. Checks then resume only at the next ping, because some
   * clients never reopen their Health stream.
   */
  readonly resumed: boolean;
  /** True while health checks do not apply. */
  readonly paused: (hasPinged: boolean) => boolean;
  /** Called after every check that finds the failure threshold reached. */
  readonly onUnhealthy: () => void;
  /** Called once, when a resumed server would have missed its first ping. */
  readonly onSuspended: () => void;
}

const DEFAULT_PERIOD_SECONDS = 5;
const DEFAULT_THRESHOLD = 3;

export class HealthCheck {
  readonly #options: HealthCheckOptions;
  #suspended: boolean;
  #told = false;
  #pinged = false;
  #lastPing = 0;
  #failures = 0;
  #threshold = DEFAULT_THRESHOLD;
  #periodMs = 0;
  #started = false;
  #cancel: (() => void) | undefined;

  constructor(options: HealthCheckOptions) {
    this.#options = options;
    this.#suspended = options.resumed;
  }

  /** Records a health ping. */
  ping(): void {
    this.#pinged = true;
    this.#lastPing = this.#options.clock.monotonic();
    this.#failures = 0;
    this.#suspended = false;
  }

  /**
   * Starts checking, with the first ping due in one period. The game container's first probe calls this, so an image
   * pull or slow start does not count as a failure. Later calls are ignored, so changed settings, including `disabled`,
   * do not affect a running server.
   */
  start(health: Health | undefined): void {
    if (this.#started) return;
    this.#started = true;
    if (health?.disabled) return;
    this.#periodMs = (positive(health?.periodSeconds) ?? DEFAULT_PERIOD_SECONDS) * 1000;
    this.#threshold = positive(health?.failureThreshold) ?? DEFAULT_THRESHOLD;
    this.#lastPing = this.#options.clock.monotonic();
    this.#next();
  }

  /** Has the effect of `resumed` for a restart detected later, unless a ping has already arrived. */
  suspend(): void {
    this.#suspended ||= !this.#pinged;
  }

  /** Has the effect of `resumed` when the game has lost its connection through no fault of its own. */
  awaitReconnect(): void {
    this.#suspended = true;
    this.#told = false;
  }

  get healthy(): boolean {
    return this.#failures < this.#threshold;
  }

  stop(): void {
    this.#started = true;
    this.#cancel?.();
  }

  #next(): void {
    const due = this.#options.clock.monotonic() + this.#periodMs;
    this.#cancel = this.#options.clock.after(this.#periodMs, () => {
      // If the timer is more than a period late, this process was stalled and pings may still be unread.
      if (this.#options.clock.monotonic() <= due + this.#periodMs) this.#check();
      this.#next();
    });
  }

  #check(): void {
    const now = this.#options.clock.monotonic();
    if (this.#options.paused(this.#pinged)) {
      // The game gets its full allowance again after a pause.
      this.#lastPing = now;
      this.#failures = 0;
      return;
    }
    if (now <= this.#lastPing + this.#periodMs) return;
    if (this.#suspended) {
      if (!this.#told) this.#options.onSuspended();
      this.#told = true;
      return;
    }
    this.#failures++;
    const missed = { failures: this.#failures, failureThreshold: this.#threshold };
    this.#options.log.warn(missed, "GameServer Health Check failed");
    if (!this.healthy) this.#options.onUnhealthy();
  }
}

const positive = (value: number | undefined): number | undefined => (value && value > 0 ? value : undefined);
