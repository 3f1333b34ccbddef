import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { objectKey } from "#api/meta/object.ts";
import { podEvidence, startingServers, timeLeft } from "#rules/fleet/start-problems.ts";
import { runStart } from "#rules/gameserver/reuse.ts";
import type { Clock } from "#runtime/clock.ts";
import type { ControllerInformers } from "../informers.ts";
import type { Observation } from "./decide-health.ts";
import type { NewServers } from "./new-servers.ts";

type Starts = Pick<Observation, "replacing" | "stuck" | "sinceLastStart" | "isPlaced">;

/** Tracks how the new servers of one rollout start, and how many only replace allocated ones. Times are monotonic. */
export class StartTracker {
  readonly #informers: ControllerInformers;
  readonly #clock: Clock;
  /** When a server was last seen to become Ready. */
  #lastStart = -Infinity;
  /** How long that server took. */
  #startMs = 0;
  /** When servers were allocated during the last `#startMs`. */
  #allocatedAt: number[] = [];

  constructor(informers: ControllerInformers, clock: Clock) {
    this.#informers = informers;
    this.#clock = clock;
  }

  /** Takes a server that has just become Ready. */
  noteStart(server: GameServer, now: number): void {
    this.#lastStart = now;
    this.#startMs = this.#clock.now() - (runStart(server) ?? Number.NaN);
  }

  noteAllocation(): void {
    this.#allocatedAt.push(this.#clock.monotonic());
  }

  /** Returns how the starts of these servers are going. */
  observe(servers: NewServers, now: number): Starts {
    this.#allocatedAt = this.#allocatedAt.filter((time) => now - time < this.#startMs);
    const podOf = (server: GameServer): Pod | undefined => this.#informers.pods.lister.get(objectKey(server));
    const timing = { ...podEvidence(podOf), now: this.#clock.now() };
    return {
      replacing: this.#allocatedAt.length,
      stuck: startingServers(servers.notUp()).filter((server) => timeLeft(server, timing) <= 0).length,
      sinceLastStart: now - this.#lastStart,
      isPlaced: servers.living().some((server) => podOf(server)?.spec.nodeName),
    };
  }
}
