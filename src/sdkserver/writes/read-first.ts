/**
 * Keeps an early unlock from being lost. A game can hear of an allocation from its backend before the watch delivers it. Its unlock
 * then equals the cached label, and would count as a repeat from before the allocation. So such a call first reads the GameServer,
 * and later calls wait behind it. A timer's repeat looks the same, so the reads are limited.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { requestedSince } from "#rules/match/requested.ts";
import { currentAllocation } from "#rules/match/write-ids.ts";
import type { NewestGameServer } from "../newest-game-server.ts";
import type { SessionOptions } from "../session-options.ts";
import type { ChangeWriter, SeenAllocation } from "./change-writer.ts";
import type { EntryChange } from "./decide-types.ts";
import { entries } from "./decide-write.ts";
import type { UnheardAllocations } from "./unheard-allocations.ts";

/** The longest that a call waits, for its own read and for earlier ones together. */
const MAX_WAIT_MS = 250;
/** For each label, between two allocations. */
const MAX_READS = 3;

type Target = Pick<SessionOptions, "namespace" | "name" | "writer">;
type Options = Pick<SessionOptions, "clock" | "lookAhead">;

/** An SDK server may patch its GameServer but not get it. This patch changes nothing, so nothing is stored. */
export function readGameServer({ writer, namespace, name }: Target): Promise<GameServer> {
  const operations = [{ op: "test", path: "/kind", value: GAMESERVERS.kind }] as const;
  return writer.patch(GAMESERVERS, namespace, name, { type: "json", operations });
}

/** True if the change replaces a value that an allocation has set. */
const unlocks = ({ key, value }: EntryChange, server: GameServer): boolean =>
  server.metadata.labels?.[key] !== value &&
  requestedSince(server).some(([, type, requested]) => type === "label" && requested === key);

interface WaitingCall {
  /** The label to check, until a read has begun after the call. */
  label: EntryChange | undefined;
  readonly deadline: number;
  readonly seen: SeenAllocation;
  readonly run: () => void;
}

export class ReadFirst {
  readonly #options: Options;
  readonly #newest: NewestGameServer;
  readonly #changes: ChangeWriter;
  readonly #unheard: UnheardAllocations;
  readonly #waiting: WaitingCall[] = [];
  readonly #reads = new Map<string, number>();
  #allocation: string | undefined;
  #running: WaitingCall | undefined;
  /** A version that the watch may not have delivered yet, and what had been seen without it. */
  #ahead: { readonly read: GameServer; readonly seen: SeenAllocation } | undefined;
  /** Set during a read. */
  #stopWaiting: (() => void) | undefined;

  constructor(options: Options, newest: NewestGameServer, changes: ChangeWriter, unheard: UnheardAllocations) {
    this.#options = options;
    this.#newest = newest;
    this.#changes = changes;
    this.#unheard = unheard;
    newest.subscribe((server) => {
      const allocation = server && currentAllocation(server);
      if (allocation !== this.#allocation) this.#reads.clear();
      this.#allocation = allocation;
    });
  }

  /** What the current call can know of. `Ready()` must not undo an allocation that came while it waited, or that only a read has found. */
  get seenAtCall(): SeenAllocation {
    const watched = this.#options.lookAhead?.watched();
    if (this.#ahead && watched && !isNewerVersion(this.#ahead.read, watched)) this.#ahead = undefined;
    return this.#running?.seen ?? this.#ahead?.seen ?? this.#changes.seen;
  }

  /** Makes a call at once, or after the calls that are waiting. It must submit its change before its first `await`. */
  inOrder<T>(call: () => Promise<T>): Promise<T> {
    return this.#unheard.during(() => (this.#stopWaiting ? this.#enqueue(call) : call()));
  }

  /** Like `inOrder`, after a read if the label seems unchanged. */
  setLabel(label: EntryChange, submit: () => Promise<void>): Promise<void> {
    const { key, value } = label;
    const seemsUnchanged =
      this.#newest.current?.metadata.labels?.[key] === value || entries(this.#changes.pending, "label")[key] === value;
    const reads = this.#reads.get(key) ?? 0;
    if (!this.#options.lookAhead || !seemsUnchanged || reads === MAX_READS || !this.#mayBeAllocated)
      return this.inOrder(submit);
    this.#reads.set(key, reads + 1);
    const submitAfterRead = (): Promise<void> => submit().then(this.#noteArrivals());
    return this.#unheard.during(() => this.#enqueue(submitAfterRead, label));
  }

  /** Makes the waiting calls now. */
  flush(): void {
    for (const call of this.#waiting) call.label = undefined;
    this.#stopWaiting?.();
  }

  get #mayBeAllocated(): boolean {
    const state = this.#newest.current?.status?.state;
    const isOffered = state === "RequestReady" || state === "Ready" || state === "Allocated";
    const asked = this.#changes.waitingState?.state;
    return isOffered && (!asked || asked === "Allocated");
  }

  /** Returns a function that protects the allocations that are first seen from now until its call. */
  #noteArrivals(): () => void {
    const counted = (): GameServer => this.#changes.withCounts(this.#newest.current as GameServer);
    const [before, seen] = [counted(), this.#changes.seen];
    return () => this.#unheard.add(before, counted(), seen);
  }

  #enqueue<T>(call: () => Promise<T>, label?: EntryChange): Promise<T> {
    return new Promise((resolve) => {
      const deadline = this.#options.clock.monotonic() + MAX_WAIT_MS;
      const run = (): void => resolve(Promise.try(call));
      this.#waiting.push({ label, deadline, seen: this.seenAtCall, run });
      if (!this.#stopWaiting) this.#advance();
    });
  }

  /** Makes the waiting calls, up to the next that needs a read. */
  #advance(): void {
    while (this.#waiting[0] && !this.#waiting[0].label) {
      this.#running = this.#waiting.shift();
      this.#running?.run();
      this.#running = undefined;
    }
    if (this.#waiting[0]) this.#read(this.#waiting[0].deadline);
  }

  /** One read serves all the calls that are waiting. */
  #read(deadline: number): void {
    const { clock, lookAhead } = this.#options;
    const labels = this.#waiting.flatMap(({ label }) => label ?? []);
    for (const call of this.#waiting) call.label = undefined;
    const protectArrivals = this.#noteArrivals();
    const done = (read?: GameServer): void => {
      if (this.#stopWaiting !== done) return;
      // Only an unlock suggests that the game knows of the allocation. After any other repeat, its values stay protected.
      if (read && labels.some((label) => unlocks(label, read))) {
        this.#ahead = { read, seen: this.seenAtCall };
        lookAhead?.accept(read);
      }
      protectArrivals();
      this.#stopWaiting = undefined;
      cancel();
      this.#advance();
    };
    const cancel = clock.after(Math.max(0, deadline - clock.monotonic()), () => done());
    this.#stopWaiting = done;
    lookAhead?.read().then(done, () => done());
  }
}
