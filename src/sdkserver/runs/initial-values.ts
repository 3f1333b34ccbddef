/**
 * A launched game starts after its allocation, but sets its initial values as if its server were new.
 * Its calls are ordered before the allocation until it has read that, or has loaded.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { isLaunching } from "#rules/gameserver/launch.ts";
import { requestedSince } from "#rules/match/requested.ts";
import { counterOf } from "../counts/decide-counter.ts";
import { applyCounts, type CountsChange, isCountsChange, mergeCounts } from "../counts/decide-counts.ts";
import { listOf } from "../counts/decide-list.ts";
import type { NewestGameServer } from "../newest-game-server.ts";
import { orderBefore } from "../writes/decide-order.ts";
import type { Change } from "../writes/decide-types.ts";
import { type PendingChange, slotOf } from "../writes/pending-changes.ts";
import type { StoredChanges } from "../writes/stored-changes.ts";

export class InitialValues {
  readonly #newest: NewestGameServer;
  readonly #save: () => void;
  /** The game's changes to counters and lists, as it made them. Undefined once it has read its allocation or loaded. */
  #made: readonly (PendingChange & CountsChange)[] | undefined;

  /** If the journal of a `resumed` SDK server does not say otherwise, the game may have read its allocation. */
  constructor(newest: NewestGameServer, { initial }: StoredChanges, resumed: boolean, save: () => void) {
    this.#newest = newest;
    this.#save = save;
    this.#made = resumed ? initial?.filter(isCountsChange) : [];
  }

  get applies(): boolean {
    const server = this.#made && this.#newest.current;
    return server?.status?.state === "Allocated" && isLaunching(server) && !isDevelopment(server);
  }

  get journaled(): StoredChanges["initial"] {
    const server = this.#newest.current;
    return !server || isLaunching(server) ? this.#made : undefined;
  }

  end(): void {
    const wasJournaled = this.journaled !== undefined;
    this.#made = undefined;
    if (wasJournaled) this.#save();
  }

  /** What remains of the change. `server` includes the pending changes. */
  order(change: Change, server: GameServer): Change | undefined {
    const made = this.#made ?? [];
    const { counters, lists } = server.spec;
    const unallocated = applyCounts({ ...server, status: { counters, lists } }, made);
    if (change.type === "counter" || change.type === "list") {
      const [older, newer] = [made.find((each) => slotOf(each) === slotOf(change)), { ...change, serial: 0 }];
      this.#made = [...made.filter((each) => each !== older), older ? mergeCounts(older, newer) : newer];
      // The journal must get this together with the change, which is submitted next.
      queueMicrotask(this.#save);
    }
    // Every call would add the excess again.
    const requested = requestedSince(server).filter(([, type]) => type !== "excess");
    return orderBefore([basedOn(unallocated, change)], server, requested)[0];
  }
}

function basedOn(unallocated: GameServer, change: Change): Change {
  if (change.type === "counter") return { ...change, from: counterOf(unallocated, change.key)?.count ?? 0n };
  if (change.type !== "list" || !change.isUpdate) return change;
  const own = new Set(listOf(unallocated, change.key)?.values);
  return { ...change, remove: change.remove.filter((value) => own.has(value)), release: [] };
}
