/** The samples behind the charts, kept for each fleet. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { EligibilityOf } from "#operations/eligibility.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import { type Counts, PHASES, type Sample } from "./protocol.ts";
import { countPhases } from "./summaries.ts";
import { lastAllocated } from "./timelines.ts";

export const SAMPLE_MS = 3000;
export const VISIBLE_SAMPLES = 300;
const RATE_WINDOW_MS = 60_000;
/** The oldest visible sample needs a full window before it. */
const MAX_SAMPLES = VISIBLE_SAMPLES + RATE_WINDOW_MS / SAMPLE_MS;

interface Snapshot {
  readonly time: number;
  readonly counts?: ReadonlyMap<string, Counts>;
  /** Since the previous snapshot. */
  readonly allocations: ReadonlyMap<string, number>;
}

export class History {
  readonly #snapshots: Snapshot[] = [];
  #allocations = new Map<string, number>();

  /** Counts the change if it is an allocation, including one of a server that was already Allocated. */
  observe(server: GameServer, old: GameServer | undefined): void {
    if (server.status?.state !== "Allocated") return;
    if (old?.status?.state === "Allocated" && lastAllocated(old) === lastAllocated(server)) return;
    const key = fleetKey(server);
    this.#allocations.set(key, (this.#allocations.get(key) ?? 0) + 1);
  }

  /** Without `servers`, records a gap. */
  sample(time: number, servers: readonly GameServer[] | undefined, eligibilityOf?: EligibilityOf): void {
    const counts =
      servers &&
      new Map([...Map.groupBy(servers, fleetKey)].map(([key, group]) => [key, countPhases(group, eligibilityOf)]));
    if (this.#snapshots.push({ time, counts, allocations: this.#allocations }) > MAX_SAMPLES) this.#snapshots.shift();
    this.#allocations = new Map();
  }

  /** Sums the selected fleets. The rate is the number of allocations in the minute before each sample. */
  series(includes: (fleetKey: string) => boolean): Sample[] {
    let recent: { readonly time: number; readonly count: number }[] = [];
    const samples = this.#snapshots.map(({ time, counts, allocations }): Sample => {
      const count = allocations.entries().reduce((sum, [key, each]) => (includes(key) ? sum + each : sum), 0);
      recent = [...recent.filter((each) => time - each.time < RATE_WINDOW_MS), { time, count }];
      if (!counts) return { time };
      const sums = countPhases([]);
      for (const [key, each] of counts) if (includes(key)) for (const phase of PHASES) sums[phase] += each[phase];
      return { time, counts: sums, perMinute: recent.reduce((sum, each) => sum + each.count, 0) };
    });
    return samples.slice(-VISIBLE_SAMPLES);
  }
}
