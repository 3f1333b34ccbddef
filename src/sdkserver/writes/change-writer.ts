/**
 * Writes a game's SDK changes to its GameServer exactly once, across lost responses and restarts of the SDK server.
 *
 * Each change gets an increasing serial. A write is one JSON patch with all pending changes up to a serial. It tests the
 * resourceVersion, so at most one of two competing writes applies, and it sets a mark: the annotation `<id>.<serial>`. Seeing that
 * mark, in a response or through the watch, settles the changes up to its serial. Changes that do not settle quickly are saved
 * in the journal and replayed after a restart.
 *
 *     idle ──send──▶ sending ──outcome unknown──▶ in-doubt ◀── restart with journaled changes
 *      ▲                │ settled or rejected        │ settled (retried until then)
 *      └────────────────┴────────────────────────────┘
 */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Writer } from "#kube/client.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import { drainWarning } from "#rules/gameserver/drain.ts";
import { requestedSince } from "#rules/match/requested.ts";
import { hasHoldSince } from "#rules/match/seats.ts";
import { allocationBeforeJoins, currentAllocation, hasUnseenAllocation, lastSdkWrite } from "#rules/match/write-ids.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { applyCounts, hasSameValues, isCountsChange, turnsPlayersAway } from "../counts/decide-counts.ts";
import type { NewestGameServer } from "../newest-game-server.ts";
import { ChangeJournal } from "./change-journal.ts";
import { orderBefore } from "./decide-order.ts";
import {
  allocationStampError,
  decideSizeLimit,
  hasVariableSize,
  jsonBytes,
  type SizeSnapshot,
  spaceFreeingChanges,
} from "./decide-size-limit.ts";
import { decideState } from "./decide-state.ts";
import type { Change, StateChange, WriteEvent } from "./decide-types.ts";
import { decideWrite, type Write } from "./decide-write.ts";
import { type PendingChange, PendingChanges, type PendingState, slotOf } from "./pending-changes.ts";
import type { StoredChanges } from "./stored-changes.ts";
import { classifyFailure, type WriteFailure } from "./write-failure.ts";
import { type FlushOutcome, URGENT_WAIT_MS, WriteQueue } from "./write-queue.ts";

export interface ChangeWriterOptions {
  readonly namespace: string;
  readonly name: string;
  readonly newest: NewestGameServer;
  readonly writer: Pick<Writer, "patch">;
  readonly clock: Clock;
  readonly log: Logger;
  /** Minimum time between two writes, in milliseconds. */
  readonly intervalMs: number;
  readonly random: () => number;
  /** The state to start from. It must already be saved. */
  readonly restored: StoredChanges;
  /** Saves the journal. Absent if there is no storage. */
  readonly save?: (content: StoredChanges) => Promise<void>;
  /** Allows leaving Shutdown and Unhealthy, as local mode does. */
  readonly endless?: boolean;
  /**
   * Called when a write took effect. `write` is undefined for a state written before a restart. `superseded` means that
   * the game has requested another state since.
   */
  readonly onWritten: (write: Write | undefined, superseded: boolean) => void;
  /** Called when a change that may already have been acknowledged is dropped without a write. */
  readonly onDropped: (event: WriteEvent) => void;
}

export type SeenAllocation = Pick<StoredChanges, "seenAllocation" | "seenBeforeJoins">;

/** An immediate write usually completes within this time, which avoids a journal save. */
const JOURNAL_AFTER_MS = 50;
/** How long a failing disk can delay a write that should be journaled first. */
const JOURNAL_FIRST_MS = 1000;

/**
 * Unless the writer is idle, the write's counter, list and player changes are sealed. They are not idempotent, so a retry repeats
 * them unchanged under the same serial, and later changes wait for the next write.
 */
type WriteState =
  /** No earlier write can still take effect. */
  | { readonly phase: "idle" }
  /** One request is in flight. If it is rejected, nothing was applied. */
  | { readonly phase: "sending"; readonly serial: number }
  /** A request may have been applied or may still arrive. The rejection of a retry says nothing about that request. */
  | { readonly phase: "in-doubt"; readonly serial: number };

export class ChangeWriter {
  readonly #options: ChangeWriterOptions;
  readonly #queue: WriteQueue;
  readonly #journal: ChangeJournal;
  readonly #pending: PendingChanges;
  /** The serial of the newest change. */
  #lastSerial: number;
  /** Every change up to this serial has been written or dropped. */
  #settledSerial = 0;
  /** Writes by this process that may have taken effect, by serial. */
  readonly #sent = new Map<number, Write>();
  #state: WriteState = { phase: "idle" };
  /** A lower bound on the bytes that the game may still add. */
  #freeBytes = 0;
  #seenAllocation: string | undefined;
  #seenBeforeJoins: string | undefined;
  /** What had been seen before that allocation, and until when. */
  #earlier: { readonly seen: SeenAllocation; readonly until: number } | undefined;
  #seenVersion: string | undefined;
  #hadOwnValues: boolean;
  #hasSavedRun: boolean;
  /** When changes were last settled, or became pending. */
  #waitingSince: number;
  /** Callbacks that wait for a serial to settle. */
  readonly #settling = new Map<() => void, number>();
  /** Pending while a change must reach the journal before the next write. */
  #journaling: Promise<void> | undefined;

  constructor(options: ChangeWriterOptions) {
    const { restored, save, newest } = options;
    this.#options = options;
    this.#pending = new PendingChanges(restored.changes);
    this.#lastSerial = restored.serial;
    this.#waitingSince = options.clock.monotonic();
    this.#seenAllocation = restored.seenAllocation;
    this.#seenBeforeJoins = restored.seenBeforeJoins;
    this.#seenVersion = restored.seenVersion;
    this.#hadOwnValues = restored.hadOwnValues ?? false;
    this.#hasSavedRun = restored.run !== undefined;
    if (restored.changes.length > 0) this.#state = { phase: "in-doubt", serial: restored.serial };
    this.#queue = new WriteQueue(() => this.#attempt(), { ...options, isUrgent: () => this.#isUrgent() });
    this.#journal = new ChangeJournal({
      ...options,
      save,
      content: () => ({
        id: restored.id,
        serial: this.#lastSerial,
        changes: this.#pending.all,
        ...this.seen,
        seenVersion: this.#seenVersion,
        ...(this.#hadOwnValues && { hadOwnValues: true }),
      }),
    });
    newest.subscribe((gameServer) => this.#onGameServer(gameServer));
    if (!this.#pending.isEmpty) this.#queue.request();
  }

  /** The most recently requested state, if it is still pending. */
  get waitingState(): PendingState | undefined {
    return this.#pending.state;
  }

  get lastSerial(): number {
    return this.#lastSerial;
  }

  get pending(): readonly PendingChange[] {
    return this.#pending.all;
  }

  get delayMs(): number {
    return this.#pending.isEmpty ? 0 : this.#options.clock.monotonic() - this.#waitingSince;
  }

  /** Returns the server with the pending counter, list and player changes applied. */
  withCounts(gameServer: GameServer): GameServer {
    return applyCounts(gameServer, this.#pending.all.filter(isCountsChange));
  }

  /**
   * Queues a change and resolves once it is settled or journaled. The newest value of the state and of each label and
   * annotation wins. Rejects with `ResourceExhausted`, without queuing, if the GameServer would become too large.
   */
  async submit(change: Change, seenAtCall = this.seen): Promise<void> {
    if (this.#options.newest.gone) return;
    if (hasVariableSize(change)) this.#reserveBytes(change);
    if (this.#pending.isEmpty) this.#waitingSince = this.#options.clock.monotonic();
    const seen = change.type === "state" && seenAtCall;
    this.#pending.put(this.#pending.merged({ ...change, ...seen, serial: ++this.#lastSerial }));
    const startsNow = this.#queue.request();
    // After a crash, an expiry that is still in flight would remove a seat that the next process lets the game confirm.
    const isJournaledFirst = change.type === "list" && change.expire !== undefined;
    const durable = this.#journal.whenDurable(this.#lastSerial, startsNow && !isJournaledFirst ? JOURNAL_AFTER_MS : 0);
    if (isJournaledFirst) this.#delayWrites(durable);
    // The game may disconnect its players as soon as this returns.
    await (startsNow && this.#isUrgent() ? Promise.all([durable, this.whenSettled(URGENT_WAIT_MS)]) : durable);
  }

  /** Resolves once every change submitted so far has settled, or after `ms`. */
  whenSettled(ms: number): Promise<void> {
    if (this.#pending.isEmpty) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        cancel();
        this.#settling.delete(done);
        resolve();
      };
      const cancel = this.#options.clock.after(ms, done);
      this.#settling.set(done, this.#lastSerial);
    });
  }

  /** Writes the pending changes without waiting for the interval. */
  hurry(): void {
    this.#queue.hurry();
  }

  /** A drain admits listed players. Until the game's deletion is stored, those whom it sends away are sent back to it. */
  #isUrgent(): boolean {
    const stored = this.#options.newest.current;
    if (!stored || !drainWarning(stored)) return false;
    return turnsPlayersAway(stored, this.withCounts(stored));
  }

  keepOnly(keeps: (change: Change) => boolean): void {
    this.#pending.drop(this.#pending.all.filter((change) => !keeps(change)));
  }

  readonly saveJournal = (): void => this.#journal.onContentChanged();

  #delayWrites(until: Promise<void>): void {
    const { promise, resolve } = Promise.withResolvers<void>();
    const done = (): void => {
      cancel();
      if (this.#journaling === promise) this.#journaling = undefined;
      resolve();
    };
    const cancel = this.#options.clock.after(JOURNAL_FIRST_MS, done);
    this.#journaling = promise;
    until.then(done, done);
  }

  /** Throws `ResourceExhausted` if the state change would not fit. Call it before acting on the change. */
  checkState(change: StateChange): void {
    const error = allocationStampError(this.#sizeSnapshot(), change);
    if (error) throw new RpcError("ResourceExhausted", error);
  }

  /** Measures the whole object only once per version, or when the cached estimate runs out. */
  #reserveBytes(change: Change): void {
    const left = this.#freeBytes - jsonBytes(change);
    const fit = left >= 0 ? { left } : decideSizeLimit(this.#sizeSnapshot(), change);
    if ("error" in fit) throw new RpcError("ResourceExhausted", fit.error);
    this.#freeBytes = fit.left;
  }

  get seen(): SeenAllocation {
    const [seenAllocation, seenBeforeJoins] = [this.#seenAllocation, this.#seenBeforeJoins];
    return { ...(seenAllocation && { seenAllocation }), ...(seenBeforeJoins && { seenBeforeJoins }) };
  }

  /** Leaves out an allocation that was first seen in the last `ms`. */
  seenBefore(ms: number): SeenAllocation {
    return this.#earlier && this.#options.clock.monotonic() - ms < this.#earlier.until ? this.#earlier.seen : this.seen;
  }

  #sizeSnapshot(): SizeSnapshot {
    return { stored: this.#options.newest.current, waiting: this.#pending.all, mark: this.#mark(this.#lastSerial + 1) };
  }

  /** Flushes pending changes for at most `budgetMs`, journals the rest and stops writing. */
  async close(budgetMs: number): Promise<void> {
    await this.#queue.close(budgetMs);
    await this.#journal.close();
  }

  #onGameServer(gameServer: GameServer | undefined): void {
    if (gameServer) {
      this.#freeBytes = 0;
      this.#confirmFromMark(gameServer);
      this.#noteAllocation(gameServer);
      this.#noteIdleValues(gameServer);
      // An allocator can end a run while the SDK server is down. Only the journal then tells which process is running.
      if (gameServer.spec.reuse && !this.#hasSavedRun) this.#journal.onContentChanged();
      this.#hasSavedRun = true;
      this.#queue.refresh();
    } else {
      this.#queue.abandon();
      this.#settle(this.#lastSerial);
    }
  }

  #noteAllocation(gameServer: GameServer): void {
    const id = currentAllocation(gameServer);
    // A retry can hold seats again without being another allocation.
    const isUnseen = (): boolean =>
      hasUnseenAllocation(gameServer, this.#seenAllocation) || hasHoldSince(gameServer, this.#seenVersion);
    if (!this.#pending.isEmpty && isUnseen()) this.#orderBefore(gameServer);
    this.#seenVersion = id && gameServer.metadata.resourceVersion;
    if (id === this.#seenAllocation) return;
    // A call that was held may follow the arrival of a join's player, so any join cancels it.
    const { seenBeforeJoins: _, ...seen } = this.seen;
    this.#earlier = { seen, until: this.#options.clock.monotonic() };
    this.#seenAllocation = id;
    this.#seenBeforeJoins = allocationBeforeJoins(gameServer);
    // The ID of a finished match can stay on disk, because the next allocation has another.
    if (id !== undefined) this.#journal.onContentChanged();
  }

  #noteIdleValues({ spec, status }: GameServer): void {
    if (status?.state === "Allocated" || this.#hadOwnValues === !hasSameValues(status, spec)) return;
    this.#hadOwnValues = !this.#hadOwnValues;
    this.#journal.onContentChanged();
  }

  /** Every pending change precedes this allocation. Even sealed ones can be rewritten, because their write now fails its test. */
  #orderBefore(allocated: GameServer): void {
    const changes = this.#pending.all;
    const ordered = orderBefore(changes, allocated, requestedSince(allocated, this.#seenVersion));
    this.#pending.replaceAll(ordered);
    const replaced = changes.filter((_, index) => !ordered[index]).map(slotOf);
    if (replaced.length > 0)
      this.#options.log.info({ replaced }, "an allocation replaced values that the game had set");
  }

  /** Writes all pending changes, or repeats the write that is in doubt. */
  async #attempt(): Promise<FlushOutcome> {
    const { newest, clock, endless } = this.#options;
    while (this.#journaling) await this.#journaling;
    const base = newest.current;
    if (!base) return this.#stall("stale");
    const state = this.#state;
    const inDoubt = state.phase === "in-doubt";
    const due = inDoubt && this.#pending.hasSealed ? state.serial : this.#lastSerial;
    // A reset in the same write would hide the match's last changes, such as its result, from every watcher.
    const serial = Math.min(due, (base.spec.reuse && this.#pending.lastBeforeShutdown) || due);
    const changes = this.#changesUpTo(serial, base);
    const later = this.#pending.all.filter((change) => change.serial > serial);
    const force = inDoubt || this.#replayWouldChange(base);
    const context = { mark: this.#mark(serial), now: clock.now(), force, endless, later };
    const write = changes.length > 0 ? decideWrite(base, changes, context) : undefined;
    this.#logSkippedState(base, write, changes);
    if (!write) {
      const { event } = decideState(base, changes, later, endless);
      if (event?.reason === "SDKChangeDropped") this.#options.onDropped(event);
      this.#settle(serial);
      return this.#pending.isEmpty ? "done" : "again";
    }
    this.#sent.set(serial, write);
    if (!this.#pending.hasSealed) this.#pending.seal(serial);
    this.#state = { phase: inDoubt ? "in-doubt" : "sending", serial };
    return this.#send(base, write, serial, changes);
  }

  async #send(
    base: GameServer,
    write: Write,
    serial: number,
    changes: readonly PendingChange[],
  ): Promise<FlushOutcome> {
    const { newest, writer, namespace, name } = this.#options;
    try {
      const stored = await writer.patch(GAMESERVERS, namespace, name, { type: "json", operations: write.operations });
      newest.offer(stored);
      // The mark normally confirms the write, but another writer may already have removed it.
      this.#confirm(serial);
      if (!this.#pending.isEmpty) this.#queue.request();
      return "done";
    } catch (error) {
      const failure = classifyFailure(error, changes);
      const outcome = this.#handleFailure(base, failure, error);
      if (this.#state.phase === "sending") {
        if (failure.type === "unknown") this.#state = { phase: "in-doubt", serial };
        else this.#becomeIdle();
      }
      return outcome;
    }
  }

  #changesUpTo(serial: number, stored: GameServer): readonly PendingChange[] {
    const { waiting = [], later = [] } = Object.groupBy(this.#pending.all, (change) =>
      change.serial <= serial ? "waiting" : "later",
    );
    return [...waiting, ...spaceFreeingChanges({ stored, waiting, mark: this.#mark(serial) }, later)];
  }

  /**
   * True if stale journal entries would overwrite newer values after a restart. The mark must then be written even if
   * nothing else changes, so that the replay skips them.
   */
  #replayWouldChange(base: GameServer): boolean {
    const { clock, endless } = this.#options;
    const done = this.#markedSerial(base) ?? 0;
    const context = { mark: "", now: clock.now(), force: false, endless };
    return this.#journal.possiblyOnDisk.some((changes) => {
      const replayed = changes.filter(({ serial }) => serial > done);
      return decideWrite(base, replayed, context) !== undefined;
    });
  }

  #becomeIdle(): void {
    this.#state = { phase: "idle" };
    this.#pending.unseal();
  }

  #logSkippedState({ status }: GameServer, write: Write | undefined, changes: readonly PendingChange[]): void {
    const asked = changes.find((change) => change.type === "state");
    if (asked && !write?.state && asked.state !== status?.state)
      this.#options.log.info({ asked: asked.state, state: status?.state }, "GameServer state change skipped");
  }

  /** Confirms the write that the object's mark identifies. */
  #confirmFromMark(gameServer: GameServer): void {
    const serial = this.#markedSerial(gameServer);
    if (serial !== undefined) this.#confirm(serial);
  }

  /** The mark of the write that includes all changes up to `serial`. */
  #mark(serial: number): string {
    return `${this.#options.restored.id}.${serial}`;
  }

  /** The serial in the object's mark, if this SDK server wrote it. */
  #markedSerial(gameServer: GameServer): number | undefined {
    const mark = lastSdkWrite(gameServer);
    return mark?.writer === this.#options.restored.id && mark.serial <= this.#lastSerial ? mark.serial : undefined;
  }

  /** Records that all changes up to `serial` were written. */
  #confirm(serial: number): void {
    if (serial <= this.#settledSerial) return;
    const write = this.#sent.get(serial);
    const { state } = this.#pending;
    this.#settle(serial);
    if (write || (state && state.serial <= serial)) this.#options.onWritten(write, this.#pending.state !== undefined);
  }

  #settle(serial: number): void {
    this.#settledSerial = serial;
    this.#waitingSince = this.#options.clock.monotonic();
    this.#sent.clear();
    this.#pending.forget(serial);
    // Confirming an earlier write leaves a later one outstanding.
    if (this.#state.phase !== "idle" && serial >= this.#state.serial) this.#becomeIdle();
    this.#journal.settle(serial);
    for (const [done, awaited] of this.#settling) if (awaited <= serial) done();
  }

  #handleFailure(base: GameServer, failure: WriteFailure, error: unknown): FlushOutcome {
    const { log, newest } = this.#options;
    switch (failure.type) {
      case "gone":
        newest.lose();
        return "gone";
      case "conflict":
        log.trace({ error }, "GameServer update conflicted, retrying");
        return newest.current === base ? this.#stall("stale") : "again";
      case "rejected":
        log.error(
          { error, dropped: failure.dropped.map(slotOf) },
          "dropping a GameServer change that the API rejected",
        );
        this.#pending.drop(failure.dropped);
        this.#options.onDropped({
          type: "Warning",
          reason: "SDKChangeDropped",
          message: `The API server rejected a change: ${(error as Error).message}`,
        });
        return "again";
      case "unknown":
        log.warn({ error }, "GameServer update has an unknown outcome, retrying");
        return this.#stall("retry");
      case "failed":
        log.warn({ error }, "GameServer update failed, retrying");
        return this.#stall("retry");
    }
  }

  #stall(outcome: FlushOutcome): FlushOutcome {
    this.#journal.onWriteStalled();
    return outcome;
  }
}
