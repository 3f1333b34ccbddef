import type { GameServer } from "#api/agones/gameserver/gameserver.ts";

/** A GameServer's age when it entered its current state. */
interface Entry {
  readonly state: string;
  readonly age: number;
}

/**
 * Measures how long GameServers spend in each state. States entered before this process started have no known duration,
 * except a server's first, which starts at its creation.
 */
export class StateDurations {
  readonly #entries = new Map<string, Entry>();

  /**
   * Seconds that `old` spent in its state before changing to `server`; undefined if unknown. `now` is in milliseconds.
   */
  left(old: GameServer, server: GameServer, now: number): number | undefined {
    const { uid = "", creationTimestamp = "" } = server.metadata;
    const state = server.status?.state ?? "";
    const age = (now - Date.parse(creationTimestamp ?? "")) / 1000;
    const entry = this.#entries.get(uid);
    if (state === "Shutdown" || Number.isNaN(age)) this.#entries.delete(uid);
    else this.#entries.set(uid, { state, age });
    const began = state === "Creating" || state === "PortAllocation" ? 0 : this.#began(entry, old);
    const seconds = age - began;
    return seconds >= 0 ? seconds : undefined;
  }

  forget({ metadata: { uid = "" } }: GameServer): void {
    this.#entries.delete(uid);
  }

  #began(entry: Entry | undefined, old: GameServer): number {
    // A fleet's server is created in this state.
    if (!entry && old.status?.state === "Creating") return 0;
    return entry && entry.state === old.status?.state ? entry.age : Number.NaN;
  }
}
