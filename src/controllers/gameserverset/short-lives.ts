import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";

/** Safely below the idle timeout of a game that recycles its server after as little as 10 seconds. */
const SHORT_MS = 8000;
/** An operator or a drain can end a few new servers by chance. */
const REPEATING_AFTER = 3;

/** What is known of one run of a server. */
export interface Life {
  readonly generation: number;
  readyAt?: number;
  /** It has had a match, or has been Ready for `SHORT_MS`. */
  wasUseful?: boolean;
}

/**
 * Detects a set whose servers keep ending just after Ready without a match, whatever their exit code. The first such end in a
 * generation begins the next one, so servers that end together count once. A useful server that began during a series ends it.
 * Times are milliseconds since the epoch.
 */
export class ShortLives {
  #generation = 0;
  /** The generation in which the current series began, or the next one will. */
  #first = 0;

  get isRepeating(): boolean {
    return this.#generation - this.#first >= REPEATING_AFTER;
  }

  begin(): Life {
    return { generation: this.#generation };
  }

  /** The server's game has called Ready. */
  onUp(life: Life, server: GameServer, now: number): void {
    life.readyAt ??= now;
    life.wasUseful ||= server.status?.state === "Allocated" || now - life.readyAt >= SHORT_MS;
    if (life.wasUseful && life.generation > this.#first) this.#first = this.#generation;
  }

  /** For a server that has called Ready. Returns true if its end counts as a failed start. */
  onEnded(life: Life, server: GameServer, now: number): boolean {
    this.onUp(life, server, now);
    const isOrdered = server.status?.state === "Shutdown" && storedEndReason(server) !== undefined;
    if (life.wasUseful || isOrdered) return false;
    if (life.generation === this.#generation) this.#generation++;
    return this.isRepeating;
  }

  /** Milliseconds until this server ends the series by staying up; undefined if it cannot. */
  endsAfter({ generation, readyAt, wasUseful }: Life, now: number): number | undefined {
    return readyAt === undefined || wasUseful || generation <= this.#first ? undefined : readyAt + SHORT_MS - now;
  }
}
