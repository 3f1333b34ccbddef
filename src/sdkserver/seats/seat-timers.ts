/** Times each hold from the moment this process first sees it. A restart therefore gives it its full time again. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { readMatch } from "#rules/match/read.ts";
import { hasHadSeats, seatHolds } from "#rules/match/seats.ts";
import { lastSdkWrite } from "#rules/match/write-ids.ts";
import type { Clock } from "#runtime/clock.ts";
import { confirmation, type ListChange } from "../counts/decide-list.ts";
import { NO_VALUES } from "../counts/decide-values.ts";
import { isPostponedCallDue } from "../writes/decide-state.ts";

export interface SeatTimersOptions {
  readonly clock: Clock;
  /** The ID of this SDK server's journal. */
  readonly writerId: string;
  readonly submit: (change: ListChange) => void;
  /** Called when a hold's time is up, before its expiry is submitted. */
  readonly onExpiry: (holdId: string) => void;
  /** Called when the seats that were held at the start are kept for good. */
  readonly onKept: () => void;
}

/** Causes a write, which carries out a postponed call. */
const NO_CHANGE: ListChange = { type: "list", key: "", ...NO_VALUES };

export class SeatTimers {
  readonly #options: SeatTimersOptions;
  /** Cancels the timer of each hold, by ID. An entry outlives its timer until the hold has gone. */
  #timers = new Map<string, () => void>();
  #isFirst = true;
  #isStopped = false;
  #isUsed = false;

  constructor(options: SeatTimersOptions) {
    this.#options = options;
  }

  /** True once the server is known to have had a held seat. */
  get isUsed(): boolean {
    return this.#isUsed;
  }

  /** Call it with every new version of the server. */
  observe(gameServer: GameServer): void {
    const { clock, writerId, submit, onExpiry, onKept } = this.#options;
    const keepsAll = this.#isFirst && mayHaveLostConfirmations(gameServer, writerId);
    this.#isFirst = false;
    this.#isUsed ||= hasHadSeats(gameServer);
    if (!this.#isUsed || this.#isStopped) return;
    const before = this.#timers;
    const kept = keepsAll ? seatHolds(gameServer) : [];
    // Their holds go on, so that players who are still on the way can append their values.
    for (const { list, values } of kept) submit(confirmation(list, values));
    this.#timers = new Map();
    // No player has the address of a match that is loading.
    for (const { id, list, seconds } of readMatch(gameServer).pendingLoad ? [] : readMatch(gameServer).holds) {
      const expire = (): void => {
        onExpiry(id);
        submit({ type: "list", key: list, ...NO_VALUES, expire: [id] });
      };
      const start = () => clock.after(seconds * 1000, expire);
      this.#timers.getOrInsertComputed(id, () => before.get(id) ?? start());
    }
    for (const [id, cancel] of before) if (!this.#timers.has(id)) cancel();
    if (kept.length > 0) onKept();
    if (isPostponedCallDue(gameServer)) submit(NO_CHANGE);
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#timers.values()) cancel();
  }
}

/** True if the game's previous SDK server has lost its journal. */
function mayHaveLostConfirmations(gameServer: GameServer, writerId: string): boolean {
  const writer = lastSdkWrite(gameServer)?.writer;
  return writer !== undefined && writer !== writerId;
}
