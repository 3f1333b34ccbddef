/**
 * Keeps an idle game's reset from erasing an allocation that the SDK server first saw during an unlock that read the GameServer.
 * Without that read, the reset would have come first. The game may have heard of the allocation, or may only have repeated its
 * unlock, and the two look the same. So the allocation's counts and seats are protected until the watch has delivered it.
 * The same holds for an allocation that a restarted SDK server finds while a call waits for its first read.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import { readMatch } from "#rules/match/read.ts";
import { type Requested, requestedSince } from "#rules/match/requested.ts";
import { currentAllocation, hasUnseenAllocation, lastSdkWrite } from "#rules/match/write-ids.ts";
import { applyCounts, type CountsChange, hasSameValues } from "../counts/decide-counts.ts";
import type { SessionOptions } from "../session-options.ts";
import type { ChangeWriter, SeenAllocation } from "./change-writer.ts";
import { decideEarlierCall, decideReset, type Unheard } from "./decide-reset.ts";
import type { StoredChanges } from "./stored-changes.ts";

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
  /** What it has recorded, if it is known to be later than the game's calls. */
  readonly requested: readonly Requested[] | undefined;
  /** `before` lacks values that the server had, so they look like the allocation's. */
  readonly isBeforeUnknown: boolean;
}

const UNKNOWN_ORDER =
  "the server was allocated while its SDK server restarted, so nothing was changed: read the current values, and repeat the call";

export class UnheardAllocations {
  readonly #options: Pick<SessionOptions, "clock" | "lookAhead">;
  #protected: Protected[] = [];
  #callsInProgress = 0;

  constructor(options: Pick<SessionOptions, "clock" | "lookAhead">) {
    this.#options = options;
  }

  /** Takes the server as it was before and after a wait, with pending changes, and what had been seen before. */
  add(
    before: GameServer,
    after: GameServer,
    { seenAllocation }: SeenAllocation,
    requested?: Requested[],
    isBeforeUnknown = false,
  ): void {
    const isKnown = this.#protected.some((each) => currentAllocation(each.after) === currentAllocation(after));
    if (isKnown || !hasUnseenAllocation(after, seenAllocation)) return;
    const until = this.#options.clock.monotonic() + MAX_PROTECTION_MS;
    this.#protected.push({
      before,
      after,
      hasRead: false,
      appended: [],
      until,
      cameDuringCall: false,
      requested,
      isBeforeUnknown,
    });
  }

  /**
   * Takes the first version after a restart. The journal tells which allocation had been seen, but not the values before it, so the
   * template's stand in for them. Without its journal, the SDK server assumes that the game knows of its match.
   */
  addFirstRead(first: GameServer, changes: Pick<ChangeWriter, "withCounts">, journal: StoredChanges): void {
    if (lastSdkWrite(first)?.writer !== journal.id) return;
    const { counters, lists } = first.spec;
    // A pending count already includes what the allocation has added.
    const own = changes.withCounts({ ...first, status: { lists } });
    const before = { ...first, status: { counters, lists: own.status?.lists } };
    const isBeforeUnknown = journal.hadOwnValues || readMatch(first).wasJoined;
    this.add(before, changes.withCounts(first), journal, requestedSince(first, journal.seenVersion), isBeforeUnknown);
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
    // In a match that was joined, the template makes every player look new, and the game must be able to delete those who left.
    for (const each of this.#protected) each.hasRead = !each.requested || !readMatch(each.after).wasJoined;
  }

  onAppended(value: string): void {
    for (const each of this.#protected) each.appended.push(value);
  }

  /**
   * Returns the change to make in place of the game's. `server` includes the pending changes. Throws `Unavailable` if the change
   * would remove something that may be either the game's or the allocation's.
   */
  protect(change: CountsChange, server: GameServer): CountsChange {
    if (server.status?.state !== "Allocated") return change;
    const { requested, isBeforeUnknown } = this.#protected[0] ?? {};
    if (!requested) return decideReset(change, server, this.#protected);
    const earlier = decideEarlierCall(change, server, this.#protected, requested);
    const valuesAfter = (each: CountsChange) => applyCounts(server, [each]).status;
    if (isBeforeUnknown && !hasSameValues(valuesAfter(earlier), valuesAfter(change)))
      throw new RpcError("Unavailable", UNKNOWN_ORDER);
    return earlier;
  }

  #isDelivered({ after }: Protected): boolean {
    const watched = this.#options.lookAhead?.watched();
    if (!watched) return false;
    return currentAllocation(watched) === currentAllocation(after) || isNewerVersion(watched, after);
  }
}
