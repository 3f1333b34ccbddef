import type { Uptime } from "./decide-health.ts";

type Name = string | undefined;

interface Entry {
  readonly since: number;
  readonly isReady: boolean;
}

interface Cohort {
  ready: number;
  busy: number;
}

/** Since when each server has been up. Servers with the same start are counted together, and so are all old ones. */
export class Uptimes {
  readonly #entries = new Map<Name, Entry>();
  /** By their start, the servers that came up after `#oldUntil`. */
  readonly #young = new Map<number, Cohort>();
  #old: Cohort = { ready: 0, busy: 0 };
  #oldUntil = -Infinity;

  sinceOf(name: Name): number | undefined {
    return this.#entries.get(name)?.since;
  }

  set(name: Name, entry: Entry): void {
    this.delete(name);
    this.#entries.set(name, entry);
    this.#count(entry, 1);
  }

  delete(name: Name): void {
    const entry = this.#entries.get(name);
    this.#entries.delete(name);
    if (entry) this.#count(entry, -1);
  }

  /** Returns the uptimes, of which none exceeds `limitMs`. Only a longer limit than before makes it visit each server. */
  read(now: number, limitMs: number): readonly Uptime[] {
    const isLonger = now - limitMs < this.#oldUntil;
    this.#oldUntil = now - limitMs;
    if (isLonger) {
      this.#young.clear();
      this.#old = { ready: 0, busy: 0 };
      for (const entry of this.#entries.values()) this.#count(entry, 1);
    }
    const uptimes: Uptime[] = [];
    for (const [since, { ready, busy }] of this.#young) {
      if (since > this.#oldUntil) uptimes.push({ ms: now - since, ready, busy });
      else {
        this.#young.delete(since);
        this.#old = { ready: this.#old.ready + ready, busy: this.#old.busy + busy };
      }
    }
    return this.#old.ready + this.#old.busy > 0 ? [{ ms: limitMs, ...this.#old }, ...uptimes] : uptimes;
  }

  #count({ since, isReady }: Entry, by: 1 | -1): void {
    const cohort = since <= this.#oldUntil ? this.#old : this.#young.getOrInsert(since, { ready: 0, busy: 0 });
    cohort[isReady ? "ready" : "busy"] += by;
    if (cohort.ready + cohort.busy === 0) this.#young.delete(since);
  }
}
