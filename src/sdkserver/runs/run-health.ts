/** Pauses a server's health checks while no process could ping, and gives each new process the initial delay. */
import type { Health } from "#api/agones/gameserver/gameserver.ts";
import type { Clock } from "#runtime/clock.ts";
import type { GameServerSession } from "../game-server-session.ts";

export class RunHealth {
  readonly #clock: Clock;
  readonly #session: () => GameServerSession;
  #isPaused = false;
  #cancelDelay: (() => void) | undefined;

  constructor(clock: Clock, session: () => GameServerSession) {
    this.#clock = clock;
    this.#session = session;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  pause(): void {
    this.#cancelDelay?.();
    this.#isPaused = true;
  }

  /** The kubelet applies the initial delay only when the container starts. Its first probe can come up to one period later. */
  startAfterDelay(health: Health | undefined): void {
    this.pause();
    const delayMs = ((health?.initialDelaySeconds ?? 0) + (health?.periodSeconds ?? 0)) * 1000;
    this.#cancelDelay = this.#clock.after(Math.min(delayMs, 2 ** 31 - 1), () => {
      this.#isPaused = false;
      // Otherwise the session would take the last run's mark for a restart, and wait for a first ping.
      this.#session().ping();
      this.#session().probe();
    });
  }
}
