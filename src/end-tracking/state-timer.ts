import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Ending } from "#api/endings/record.ts";
import { isBeforeReadyCall } from "#rules/endings/classify.ts";
import { runStart } from "#rules/gameserver/reuse.ts";
import { readMatch } from "#rules/match/read.ts";
import type { Clock } from "#runtime/clock.ts";

type StateSeconds = NonNullable<Ending["stateSeconds"]>;
type Phase = keyof StateSeconds;

const PHASES: readonly Phase[] = ["starting", "ready", "reserved", "allocated"];

/** Times are whole ticks, because V8 stores small integers without a separate allocation. */
const TICK_MS = 100;

/** One server's ticks in each phase, and when its current phase began. Undefined if unknown. */
export type Timing = Record<Phase | "since", number | undefined>;

function phaseOf(server: GameServer): Phase {
  const state = server.status?.state;
  if (state === "Allocated") return "allocated";
  if (state === "Reserved") return "reserved";
  return !state || isBeforeReadyCall(server) ? "starting" : "ready";
}

/** When the server's current phase began, by another machine's clock. */
function storedStart(server: GameServer): number | undefined {
  const phase = phaseOf(server);
  if (phase === "starting") return runStart(server);
  if (phase === "allocated") return readMatch(server).startedAt;
  return phase === "ready" ? readMatch(server).readySince : undefined;
}

/** Measures how long servers spend in each state. */
export class StateTimer {
  readonly #clock: Clock;
  readonly #origin: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#origin = clock.monotonic();
  }

  /** Starts timing a server. Unless it was just created, stored times supply the start of its current state. */
  start(server: GameServer, isNew: boolean): Timing {
    const start = isNew ? this.#clock.now() : storedStart(server);
    const since = start === undefined ? undefined : this.#tick(Math.max(0, this.#clock.now() - start));
    return { since, starting: undefined, ready: undefined, reserved: undefined, allocated: undefined };
  }

  changed(timing: Timing, old: GameServer, server: GameServer): void {
    if (phaseOf(old) !== phaseOf(server)) this.#leave(timing, phaseOf(old));
  }

  /** `last` is the server's last version before it ended. */
  stop(timing: Timing, last: GameServer): StateSeconds {
    this.#leave(timing, phaseOf(last));
    return Object.fromEntries(
      PHASES.flatMap((phase) => (timing[phase] === undefined ? [] : [[phase, (timing[phase] * TICK_MS) / 1000]])),
    );
  }

  #leave(timing: Timing, phase: Phase): void {
    const now = this.#tick(0);
    if (timing.since !== undefined) timing[phase] = (timing[phase] ?? 0) + now - timing.since;
    timing.since = now;
  }

  #tick(msAgo: number): number {
    return Math.round((this.#clock.monotonic() - msAgo - this.#origin) / TICK_MS) | 0;
  }
}
