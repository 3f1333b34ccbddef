/**
 * Keeps an idle game's reset from erasing an allocation that the SDK server first saw during an unlock that read the GameServer.
 * Without that read, the reset would have come first. The game may have heard of the allocation, or may only have repeated its
 * unlock, and the two look the same. So the allocation's counts and seats are protected until the watch has delivered it.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { currentAllocation, hasUnseenAllocation } from "#rules/match/write-ids.ts";
import type { CountsChange } from "../counts/decide-counts.ts";
import type { SessionOptions } from "../session-options.ts";
import type { SeenAllocation } from "./change-writer.ts";
import { decideReset, type Unheard } from "./decide-reset.ts";

/** If the watch delivers the allocation during a call, the calls that follow it have this long. */
const FOLLOWING_CALLS_MS = 250;
/** The game was shown the allocation when it was read, so a stalled watch need not keep it from lowering a count. */
const MAX_PROTECTION_MS = 5000;

interface Protected extends Unheard {
  hasRead: boolean;
  readonly appended: string[];
  until: number;
  /** The watch delivered it during a call. Otherwise its protection ends with the delivery. */
  cameDuringCall: boolean;
}

export class UnheardAllocations {
  readonly #options: Pick<SessionOptions, "clock" | "lookAhead">;
  #protected: Protected[] = [];
  #callsInProgress = 0;

  constructor(options: Pick<SessionOptions, "clock" | "lookAhead">) {
    this.#options = options;
  }

  /** Takes the server as it was before and after a wait, with pending changes, and what had been seen before. */
  add(before: GameServer, after: GameServer, { seenAllocation }: SeenAllocation): void {
    const isKnown = this.#protected.some((each) => currentAllocation(each.after) === currentAllocation(after));
    if (isKnown || !hasUnseenAllocation(after, seenAllocation)) return;
    const until = this.#options.clock.monotonic() + MAX_PROTECTION_MS;
    this.#protected.push({ before, after, hasRead: false, appended: [], until, cameDuringCall: false });
  }

  /** Makes a call of the game, and ends any protection that is over. */
  during<T>(call: () => Promise<T>): Promise<T> {
    const { clock } = this.#options;
    const isOver = (each: Protected): boolean =>
      clock.monotonic() > each.until ||
      (this.#callsInProgress === 0 && !each.cameDuringCall && this.#isDelivered(each));
    this.#protected = this.#protected.filter((each) => !isOver(each));
    this.#callsInProgress++;
    const result = Promise.try(call);
    const onReturn = (): void => {
      this.#callsInProgress--;
      for (const each of this.#protected.filter((each) => this.#isDelivered(each))) {
        each.cameDuringCall = true;
        each.until = Math.min(each.until, clock.monotonic() + FOLLOWING_CALLS_MS);
      }
    };
    result.then(onReturn, onReturn);
    return result;
  }

  onCountsRead(): void {
    for (const each of this.#protected) each.hasRead = true;
  }

  onAppended(value: string): void {
    for (const each of this.#protected) each.appended.push(value);
  }

  /** Returns the change to make in place of the game's. `server` includes the pending changes. */
  protect(change: CountsChange, server: GameServer): CountsChange {
    return server.status?.state === "Allocated" ? decideReset(change, server, this.#protected) : change;
  }

  #isDelivered({ after }: Protected): boolean {
    const watched = this.#options.lookAhead?.watched();
    if (!watched) return false;
    return currentAllocation(watched) === currentAllocation(after) || isNewerVersion(watched, after);
  }
}
