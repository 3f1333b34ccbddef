import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { WaitOptions } from "./options.ts";
import { idleOf, isBusy, surplusOf } from "./server-counts.ts";

/** Minimum time between progress lines while the Ready count is unchanged. */
const PROGRESS_INTERVAL_MS = 3_000;

export function standingOf(fleet: string, ready: readonly GameServer[], wanted: number): string {
  const [busy, surplus] = [ready.filter(isBusy).length, surplusOf(ready, wanted)];
  return `fleet ${fleet} has ${idleOf(ready, wanted)} of ${wanted} servers Ready${busy > 0 ? ` and ${busy} in use` : ""}${surplus > 0 ? `, and ${surplus} too many,` : ""}`;
}

/** Prints the fleet's counts when they change. */
export class Progress {
  readonly #options: WaitOptions;
  #printed = { line: "", count: "", at: 0 };

  constructor(options: WaitOptions) {
    this.#options = options;
  }

  print(
    living: readonly GameServer[],
    ready: readonly GameServer[],
    wanted: number,
    waited: number,
    done: boolean,
  ): void {
    const line = progressLine(this.#options.fleet, living, ready, wanted);
    // Changes between states before Ready are printed less often.
    const count = `${ready.length} ${surplusOf(ready, wanted)} ${wanted}`;
    const isDue = done || count !== this.#printed.count || waited - this.#printed.at >= PROGRESS_INTERVAL_MS;
    if (line === this.#printed.line || !isDue) return;
    this.#options.terminal.err(line);
    this.#printed = { line, count, at: waited };
  }
}

function progressLine(
  fleet: string,
  living: readonly GameServer[],
  ready: readonly GameServer[],
  wanted: number,
): string {
  const others = new Map<string, number>();
  for (const server of living) {
    if (ready.includes(server)) continue;
    const { state = "new" } = server.status ?? {};
    const shown = state === "Ready" ? "on the previous version" : state;
    others.set(shown, (others.get(shown) ?? 0) + 1);
  }
  const surplus = surplusOf(ready, wanted);
  const inUse = ready.filter(isBusy).length;
  if (inUse > 0) others.set("in use", inUse);
  if (surplus > 0) others.set("to be removed", surplus);
  const rest = [...others].map(([state, count]) => `${count} ${state}`).join(", ");
  return `Fleet ${fleet}: ${idleOf(ready, wanted)} of ${wanted} game servers Ready${rest ? ` (${rest})` : ""}`;
}
