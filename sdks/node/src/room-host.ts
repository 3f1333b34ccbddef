/** Carries out the contract in `rooms.ts`. A watch may lag behind a read, so every decision must be safe on an old view. */
import type { Beta } from "./beta.ts";
import { Code, notify, type SdkError } from "./errors.ts";
import type { AgonesSDK } from "./index.ts";
import { CLOSING_KEY, checkTemplate, type View, viewOf } from "./room-view.ts";

export type RoomsSdk = Pick<AgonesSDK, "ready" | "shutdown" | "setLabel" | "getGameServer" | "watchGameServer"> & {
  readonly beta: Pick<Beta, "appendListValue" | "deleteListValue" | "listContains">;
};

export interface RoomSettings {
  /** The list that holds the rooms' IDs. Default: `rooms`. */
  readonly list: string;
  /** How long `open` waits for its room to appear, and repeats a failed call. Default: 5 seconds. */
  readonly waitMs: number;
  /** When a room that nobody has joined is closed, if its hold has not expired. Default: 2 minutes. */
  readonly unusedMs: number;
  /** Gets the errors of background calls. They are repeated, so it only needs to log. Default: `console.error`. */
  readonly onError: (error: unknown) => void;
}

export interface Clock {
  monotonic(): number;
  sleep(ms: number): Promise<void>;
  /** Does not keep the process alive. */
  after(ms: number, callback: () => void): void;
}

/** The room is not on this server. Its players should ask the backend for another. */
export class RoomRefusedError extends Error {
  override readonly name = "RoomRefusedError";

  constructor(id: string, reason: string, options?: ErrorOptions) {
    super(`room ${JSON.stringify(id)} was refused: ${reason}`, options);
  }
}

const RETRY_MS = 50;
const RESYNC_MS = 5000;
const MAX_ID_LENGTH = 128;
const MAX_WAITING = 10_000;
/** An older room has long left the list, which refuses its players too. */
const MAX_CLOSED = 10_000;

const isValidId = (id: unknown): boolean => typeof id === "string" && id !== "" && id.length <= MAX_ID_LENGTH;
const hasCode = (error: unknown, code: number): boolean => (error as Partial<SdkError> | undefined)?.code === code;
/** The SDK server has answered that it will not make the change. After any other error, it may have made it. */
const isRefusal = (error: unknown): boolean => hasCode(error, Code.UNKNOWN);

export class RoomHost<Room> {
  readonly #sdk: RoomsSdk;
  readonly #settings: RoomSettings;
  readonly #clock: Clock;
  /** The result of `open` for each room that is waiting to be placed, or is in `#occupied`. */
  readonly #rooms = new Map<string, Promise<Room>>();
  /** The rooms that keep the server Allocated: open ones, and those whose seat is being confirmed. */
  readonly #occupied = new Set<string>();
  /** Oldest first. */
  readonly #closed = new Set<string>();
  /** When each listed room that nobody has joined was first seen. */
  #unusedSince = new Map<string, number>();
  #view: View = { isAllocated: false, isClosing: false, isEnding: false, listed: new Set() };
  #lastRead: Promise<unknown> = Promise.resolve();
  #nextRead: Promise<View> | undefined;
  /** The latest call of `Ready()` or `Shutdown()`. It never rejects. */
  #stateCall: Promise<void> = Promise.resolve();
  #isCalling = false;
  #phase: "serving" | "draining" | "shuttingDown" | "shutDown" = "serving";
  /** When `drain` stops waiting for its label to be stored. */
  #labelDeadline = Number.POSITIVE_INFINITY;
  #stopWatch = (): void => {};
  readonly #shutDown = Promise.withResolvers<void>();

  constructor(sdk: RoomsSdk, settings: RoomSettings, clock: Clock) {
    this.#sdk = sdk;
    this.#settings = settings;
    this.#clock = clock;
  }

  async start(): Promise<void> {
    const { list } = this.#settings;
    checkTemplate(await this.#sdk.getGameServer(), list);
    await this.#sdk.ready();
    this.#stopWatch = this.#sdk.watchGameServer((server) => this.#observe(viewOf(server, list)), this.#report);
    this.#clock.after(RESYNC_MS, () => void this.#resync());
  }

  async open(id: string, create: () => Room | Promise<Room>): Promise<Room> {
    if (!isValidId(id)) {
      const shown = String(id).slice(0, MAX_ID_LENGTH);
      throw new RoomRefusedError(shown, `its ID must be a string of 1 to ${MAX_ID_LENGTH} characters`);
    }
    let room = this.#rooms.get(id);
    if (!room) {
      if (this.#rooms.size - this.#occupied.size >= MAX_WAITING)
        throw new RoomRefusedError(id, `${MAX_WAITING} other rooms are waiting to be placed`);
      room = this.#admit(id, create);
      this.#rooms.set(id, room);
      // A room that has not been placed yet can be tried again.
      room.catch(() => this.#rooms.delete(id));
    }
    return room;
  }

  close(id: string): void {
    if (!isValidId(id) || this.#closed.has(id)) return;
    this.#closed.add(id);
    if (this.#closed.size > MAX_CLOSED) this.#closed.delete(this.#closed.values().next().value as string);
    this.#rooms.delete(id);
    this.#occupied.delete(id);
    this.#freePlace(id);
    this.#leaveIfEmpty();
  }

  drain(): Promise<void> {
    if (this.#phase === "serving") {
      this.#phase = "draining";
      this.#labelDeadline = this.#clock.monotonic() + this.#settings.waitMs;
      this.#markClosing();
    }
    return this.#shutDown.promise;
  }

  async #admit(id: string, create: () => Room | Promise<Room>): Promise<Room> {
    await this.#occupy(id);
    try {
      await this.#confirm(id);
      this.#refuseIfClosed(id);
      return await create();
    } catch (error) {
      // The seat may be confirmed, and would then never expire.
      this.close(id);
      throw error;
    }
  }

  /** Waits until the room is listed, because a player can be faster than the SDK server's watch. */
  async #occupy(id: string): Promise<void> {
    const deadline = this.#clock.monotonic() + this.#settings.waitMs;
    for (let cause: unknown; ; await this.#clock.sleep(RETRY_MS)) {
      this.#refuseIfClosed(id);
      // A confirmation cancels only a `Ready()` that reached the SDK server before it.
      const stateCall = this.#stateCall;
      await stateCall;
      const view = await this.#read().catch((error: unknown) => {
        cause = error;
      });
      this.#refuseIfClosed(id);
      if (view?.listed.has(id)) {
        if (stateCall !== this.#stateCall) continue;
        this.#occupied.add(id);
        return;
      }
      if (this.#clock.monotonic() >= deadline)
        throw new RoomRefusedError(id, "it has no seat on this server", cause ? { cause } : {});
    }
  }

  async #confirm(id: string): Promise<void> {
    const { beta } = this.#sdk;
    const { list } = this.#settings;
    const append = (isRepeat: boolean): Promise<void> =>
      beta.appendListValue(list, id).catch(async (error: unknown) => {
        // A seat cannot be confirmed twice, and the call that failed may have taken effect.
        if (!(isRepeat && isRefusal(error) && (await beta.listContains(list, id)))) throw error;
      });
    let view: View;
    try {
      await this.#retry(append);
      view = await this.#retry(() => this.#read());
    } catch (cause) {
      throw new RoomRefusedError(id, `its seat could not be confirmed: ${(cause as Error).message}`, { cause });
    }
    // If the hold expired just before the call, that has added the ID to a server that may be Ready by now.
    if (!view.isAllocated) throw new RoomRefusedError(id, "the server is no longer Allocated");
  }

  #refuseIfClosed(id: string): void {
    if (this.#closed.has(id)) throw new RoomRefusedError(id, "it is closed");
    if (this.#phase === "shuttingDown" || this.#phase === "shutDown")
      throw new RoomRefusedError(id, "the server is shutting down");
  }

  async #retry<T>(call: (isRepeat: boolean) => Promise<T>): Promise<T> {
    const deadline = this.#clock.monotonic() + this.#settings.waitMs;
    for (let isRepeat = false; ; isRepeat = true) {
      try {
        return await call(isRepeat);
      } catch (error) {
        if (isRefusal(error) || this.#clock.monotonic() >= deadline) throw error;
      }
      await this.#clock.sleep(RETRY_MS);
    }
  }

  /** Returns a view that was read after this call. Callers share a read, so that only one is in flight. */
  #read(): Promise<View> {
    if (!this.#nextRead) {
      this.#nextRead = this.#lastRead.then(async () => {
        this.#nextRead = undefined;
        const view = viewOf(await this.#sdk.getGameServer(), this.#settings.list);
        this.#observe(view);
        return view;
      });
      this.#lastRead = this.#nextRead.catch(() => {});
    }
    return this.#nextRead;
  }

  #observe(view: View): void {
    this.#view = view;
    this.#leaveIfEmpty();
  }

  /** Calls `Ready()` or `Shutdown()` if the server has no rooms. */
  #leaveIfEmpty(isClosing = this.#view.isClosing): void {
    if (this.#occupied.size > 0 || this.#isCalling || this.#phase === "shutDown") return;
    const { isAllocated, listed } = this.#view;
    // A held seat postpones `Ready()` but not `Shutdown()`, which therefore waits until no room can be placed.
    if (isClosing || this.#phase === "shuttingDown") {
      if ([...listed].every((id) => this.#closed.has(id))) this.#callState(() => this.#shutdown());
    } else if (isAllocated && listed.size === 0 && this.#phase === "serving") this.#callState(() => this.#sdk.ready());
  }

  #callState(call: () => Promise<unknown>): void {
    this.#isCalling = true;
    this.#stateCall = call()
      .catch(this.#report)
      .then(() => {
        this.#isCalling = false;
      });
  }

  async #shutdown(): Promise<void> {
    this.#phase = "shuttingDown";
    await this.#sdk.shutdown();
    this.#phase = "shutDown";
    this.#stopWatch();
    this.#shutDown.resolve();
  }

  /** Makes up for a lost watch, and repeats the calls that have failed. */
  async #resync(): Promise<void> {
    if (this.#phase === "shutDown" && this.#view.isEnding) return;
    try {
      const { listed, isClosing, isEnding } = await this.#read();
      // An SDK server that loses its journal forgets the calls that it has acknowledged.
      if (this.#phase === "shutDown" && !isEnding) this.#callState(() => this.#sdk.shutdown());
      if (this.#phase === "draining" && !isClosing) {
        this.#markClosing();
        // The label cannot be stored without the API server, which a local cluster stops before its games.
        if (this.#clock.monotonic() >= this.#labelDeadline) this.#leaveIfEmpty(true);
      }
      for (const id of listed) if (this.#closed.has(id)) this.#freePlace(id);
      this.#closeUnused(listed);
    } catch (error) {
      // The game has closed the SDK.
      if (hasCode(error, Code.CANCELLED)) return;
      this.#report(error);
    }
    this.#clock.after(RESYNC_MS, () => void this.#resync());
  }

  /** A hold normally expires. It does not if the SDK server has lost its journal. */
  #closeUnused(listed: ReadonlySet<string>): void {
    const now = this.#clock.monotonic();
    const unused = [...listed].filter((id) => !this.#occupied.has(id));
    this.#unusedSince = new Map(unused.map((id) => [id, this.#unusedSince.get(id) ?? now]));
    for (const [id, since] of this.#unusedSince) if (now - since >= this.#settings.unusedMs) this.close(id);
  }

  #freePlace(id: string): void {
    this.#sdk.beta.deleteListValue(this.#settings.list, id).catch((error: unknown) => {
      // A refusal means that the ID has left the list already.
      if (!isRefusal(error)) this.#report(error);
    });
  }

  #markClosing(): void {
    this.#sdk.setLabel(CLOSING_KEY, "true").catch(this.#report);
  }

  readonly #report = (error: unknown): void => void notify(this.#settings.onError, error);
}
