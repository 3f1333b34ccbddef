/**
 * Appends list values for a game. Allocations that hold seats change the same list, and the watch may not show them yet,
 * so on a server with seats the API server is asked wherever the cached list could give a wrong response.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Writer } from "#kube/client.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import { isBetweenMatches, isInMatch } from "#rules/match/read.ts";
import { heldValues, seatHolds } from "#rules/match/seats.ts";
import type { Clock } from "#runtime/clock.ts";
import { applyCounts } from "../counts/decide-counts.ts";
import { decideAddition, listOf, noRoom } from "../counts/decide-list.ts";
import { NO_VALUES } from "../counts/decide-values.ts";
import type { NewestGameServer } from "../newest-game-server.ts";
import type { Change } from "../writes/decide-types.ts";
import { readGameServer } from "../writes/read-first.ts";
import type { Departures } from "./departures.ts";

export interface ListAppenderOptions {
  readonly namespace: string;
  readonly name: string;
  readonly writer: Pick<Writer, "patch">;
  readonly clock: Clock;
  readonly intervalMs: number;
  readonly newest: NewestGameServer;
  readonly usesSeats: () => boolean;
  readonly departures: Departures;
  /** True while a postponed call can no longer be canceled by an addition to the list. */
  readonly isClosed: (list: string) => boolean;
  /** The stored object with pending changes applied. */
  readonly counted: () => GameServer;
  /** Resolves once the change is durable. */
  readonly submit: (change: Change) => Promise<void>;
  /** Resolves once every change submitted so far is written or dropped, or after `ms`. */
  readonly written: (ms: number) => Promise<void>;
}

/** After this time, and the pause between writes, the cached list decides. An API outage must not keep players out. */
const PATIENCE_MS = 1500;

const LEAVING = "the server is leaving its match: the game called Ready() or Reserve(), and no seat is held any more";

export class ListAppender {
  readonly #options: ListAppenderOptions;
  /** The read that has not been sent yet, which all waiting calls share. */
  #nextRead: Promise<void> | undefined;
  #lastRead = Number.NEGATIVE_INFINITY;

  constructor(options: ListAppenderOptions) {
    this.#options = options;
  }

  /** Returns the resulting object, or rejects with `Unknown`. The GameServer must have loaded. */
  async append(name: string, value: string): Promise<GameServer> {
    const { counted, usesSeats, isClosed, departures, submit, written, intervalMs } = this.#options;
    let seen = counted();
    let decision = decideAddition(seen, name, value);
    const wasClosed = isClosed(name);
    // A list may get its capacity from the allocation that holds its first seats.
    if (wasClosed || ("refused" in decision && (usesSeats() || listOf(seen, name)?.capacity === 0n))) {
      const wasInMatch = isInMatch(seen);
      await this.refresh();
      seen = counted();
      const hasLeft = wasInMatch && isBetweenMatches(seen);
      decision = hasLeft || isClosed(name) ? { refused: LEAVING } : decideAddition(seen, name, value);
    }
    if ("refused" in decision) throw new RpcError("Unknown", decision.refused);
    const { change } = decision;
    // A held seat is certain. A free place is not, because a party may get it first.
    const isCertain = change.confirm !== undefined || !usesSeats();
    const isDeleted = departures.watch(name, value);
    await Promise.all([submit(change), isCertain || written(intervalMs + PATIENCE_MS)]);
    if (isCertain) return applyCounts(seen, [change]);
    const result = counted();
    const { capacity = 0n, values = [] } = listOf(result, name) ?? {};
    if (isDeleted()) return result;
    // The list was full, and a request has held a seat for the value since.
    if (heldValues(seatHolds(result), name).includes(value)) return this.append(name, value);
    if (values.includes(value)) return result;
    // The addition may still be pending, and must not take a place that becomes free.
    await submit({ type: "list", key: name, ...NO_VALUES, remove: [value] });
    throw new RpcError("Unknown", noRoom(capacity, Math.max(values.length, Number(capacity))));
  }

  /** Reads the object, at most as often as it may be written. Never rejects. */
  refresh(): Promise<void> {
    const { newest, clock, intervalMs } = this.#options;
    if (this.#nextRead) return this.#nextRead;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#nextRead = promise;
    clock.after(Math.max(0, this.#lastRead + intervalMs - clock.monotonic()), () => {
      this.#nextRead = undefined;
      this.#lastRead = clock.monotonic();
      const cancel = clock.after(PATIENCE_MS, resolve);
      void readGameServer(this.#options)
        .then((current) => newest.offer(current))
        .catch(() => {})
        .finally(() => {
          cancel();
          resolve();
        });
    });
    return promise;
  }
}
