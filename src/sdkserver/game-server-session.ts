/**
 * The SDK state of one game server.
 *
 * A call is acknowledged once its change is durable: usually written to the GameServer, otherwise journaled on disk.
 * One queue merges all changes into a single guarded patch. Reads and watches return only stored state. Counter, list
 * and player calls are the exception: they also see pending changes.
 */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { isHealthPaused } from "#api/core/health-pause.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import { streamStateOf } from "#rules/gameserver/sdk-streams.ts";
import { LAST_RUN_ANNOTATION, LOADED_ANNOTATION, SDK_WRITE_ANNOTATION } from "#rules/match/keys.ts";
import { UPDATE_LIST_WITH_SEATS } from "#rules/match/seats.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";
import { applyCounts, type CountsChange, isCountsChange } from "./counts/decide-counts.ts";
import { GameServerReader } from "./game-server-reader.ts";
import { HealthCheck } from "./health-check.ts";
import { IdleRemoval } from "./idle-removal.ts";
import { annotationChange, labelChange } from "./metadata-entries.ts";
import { NewestGameServer } from "./newest-game-server.ts";
import { ReserveTimer } from "./reserve-timer.ts";
import { InitialValues } from "./runs/initial-values.ts";
import { replyToChecks } from "./sdk-check.ts";
import { Departures } from "./seats/departures.ts";
import { ListAppender } from "./seats/list-appender.ts";
import { RosterWarning } from "./seats/roster-warning.ts";
import { SeatTimers } from "./seats/seat-timers.ts";
import type { SessionOptions } from "./session-options.ts";
import { ChangeWriter, type SeenAllocation } from "./writes/change-writer.ts";
import { freesServer, isClosedToPlayers } from "./writes/decide-state.ts";
import type { Change, StateChange } from "./writes/decide-types.ts";
import { ReadFirst } from "./writes/read-first.ts";
import { UnheardAllocations } from "./writes/unheard-allocations.ts";

type CountsDecision =
  { readonly change?: CountsChange; readonly roster?: ReadonlySet<string> } | { readonly refused: string };

interface Counted {
  readonly gameServer: GameServer;
  readonly changed: boolean;
}

/** How long `Allocate()` and `Reserve()` wait for their write. After that, the journal is enough. */
const TAKE_WAIT_MS = 1000;
/** Half of an object's event budget, so that frequent counter updates cannot crowd out state and health events. */
const COUNTS_EVENTS = { burst: 12, refillMs: 600_000 };
/** Go's longest duration, about 292 years. */
const MAX_SECONDS = 9_223_372_036n;
const SEATS_KEPT =
  "Keeping all held seats: the SDK server restarted without a record of which ones the game had confirmed";

/** The forwarder repeats a call that fails with this text. */
const stopped = () => new RpcError("Unavailable", "the SDK server is stopping");

const isTaken = (state: string | undefined): boolean => state === "Allocated" || state === "Reserved";

export class GameServerSession {
  readonly #options: SessionOptions;
  readonly #newest = new NewestGameServer();
  readonly #removal = new IdleRemoval(this.#newest);
  readonly #initial: InitialValues;
  readonly #changes: ChangeWriter;
  readonly #calls: ReadFirst;
  readonly #unheard: UnheardAllocations;
  readonly #health: HealthCheck;
  readonly #reserve: ReserveTimer;
  readonly #seats: SeatTimers;
  readonly #roster: RosterWarning;
  readonly #appender: ListAppender;
  readonly #departures = new Departures();
  readonly #reader: GameServerReader;
  readonly #countsEvents: TokenBucket;
  #unhealthy: boolean;
  #stopping = false;
  #refusesTaking = false;
  #hasAsked = false;
  #unsubscribe = (): void => {};
  #hasPinged = false;
  #healthStreams = 0;

  constructor(options: SessionOptions) {
    const { clock, log, resumed, kept, keep } = options;
    this.#options = options;
    this.#reader = new GameServerReader(options, this.#newest);
    this.#countsEvents = new TokenBucket(COUNTS_EVENTS, clock);
    this.#initial = new InitialValues(this.#newest, kept, resumed, this.saveJournal);
    this.#changes = new ChangeWriter({
      ...options,
      restored: kept,
      save: keep && ((content) => keep({ ...content, initial: this.#initial.journaled })),
      newest: this.#newest,
      onDropped: ({ type, reason, message }) => this.#event(type, reason, message),
      onWritten: (write, superseded) => {
        const { events = [], countsEvents = [], reservedUntil } = write ?? {};
        for (const { type, reason, message } of events) this.#event(type, reason, message);
        for (const { type, reason, message } of countsEvents)
          if (this.#countsEvents.take()) this.#event(type, reason, message);
        if (superseded || this.#stopping) return;
        if (!write) this.#resumeReservation();
        else if (reservedUntil !== undefined) this.#reserve.arm(reservedUntil);
      },
    });
    this.#unheard = new UnheardAllocations(options);
    this.#calls = new ReadFirst(options, this.#newest, this.#changes, this.#unheard);
    this.#unhealthy = this.#changes.waitingState?.state === "Unhealthy";
    this.#reserve = new ReserveTimer(clock, () =>
      this.#submitInBackground({ ...this.#stateNow("RequestReady"), onlyFrom: "Reserved" }),
    );
    this.#roster = new RosterWarning({
      counted: () => this.#counted(),
      record: (message) => this.#event("Warning", UPDATE_LIST_WITH_SEATS, message),
    });
    this.#seats = new SeatTimers({
      clock,
      writerId: options.kept.id,
      submit: (change) => this.#submitInBackground(change),
      onExpiry: (holdId) => this.#roster.onExpiry(holdId),
      onKept: () => this.#event("Warning", "SeatsKept", SEATS_KEPT),
    });
    this.#appender = new ListAppender({
      ...options,
      newest: this.#newest,
      usesSeats: () => this.#seats.isUsed,
      departures: this.#departures,
      isClosed: (list) => isClosedToPlayers(this.#newest.current as GameServer, this.#changes.pending, list),
      counted: () => this.#counted(),
      submit: (change) => this.#note(this.#ordered(change)),
      written: (ms) => this.#changes.whenSettled(ms),
    });
    this.#health = new HealthCheck({
      clock,
      log,
      resumed,
      paused: (hasPinged) =>
        this.#changes.waitingState?.state === "Shutdown" ||
        options.pausesHealth?.(hasPinged) ||
        (this.#newest.current !== undefined && isHealthPaused(this.#newest.current, clock.now())),
      onUnhealthy: () => this.#failHealth(),
      onSuspended: () =>
        this.#event("Normal", "HealthSuspended", "SDK connection lost: health checking resumes at the next ping"),
    });
  }

  /** Starts watching the object and resumes any active reservation. */
  start(): void {
    const { source, namespace, name } = this.#options;
    this.#newest.subscribe((gameServer) => {
      if (!gameServer) return this.#end();
      this.#roster.observe(gameServer);
      this.#seats.observe(gameServer);
    });
    replyToChecks(this.#newest, (key, value) => this.annotate(key, value));
    this.#unsubscribe = source.subscribe(namespace, name, (gameServer) => this.#see(gameServer));
    const present = source.get(namespace, name);
    if (present) this.#see(present);
  }

  /** Rejects new changes with `Unavailable`, flushes pending ones for up to `budgetMs`, then ends all streams. */
  async stop(budgetMs: number): Promise<void> {
    this.#calls.flush();
    this.#stopping = true;
    this.#health.stop();
    this.#reserve.cancel();
    this.#seats.stop();
    await this.#changes.close(budgetMs);
    this.#end();
    this.#reader.close(stopped());
  }

  /** `heldMs` is how long a forwarder has held the call. It undoes no allocation from that time. */
  ready(heldMs = 0): Promise<void> {
    return this.#ask(this.#stateNow("RequestReady"), heldMs);
  }

  allocate(): Promise<void> {
    return this.#ask(this.#stateNow("Allocated"));
  }

  shutdown(heldMs = 0): Promise<void> {
    this.#removal.onShutdown();
    return this.#ask(this.#stateNow("Shutdown"), heldMs);
  }

  /** Zero or less reserves indefinitely. */
  reserve(seconds: bigint, heldMs = 0): Promise<void> {
    const bounded = seconds > MAX_SECONDS ? MAX_SECONDS : seconds;
    const duration = bounded > 0n && { reservedForMs: Number(bounded) * 1000 };
    return this.#ask({ ...this.#stateNow("Reserved"), ...duration }, heldMs);
  }

  /**
   * Makes a call of `allocate` or `reserve`, and rejects with `FailedPrecondition` if the server was removed while idle.
   * Only the write can show that the call came in time, so it waits briefly for that.
   */
  take(call: () => Promise<void>): Promise<void> {
    return this.#calls.inOrder(() => this.#take(call));
  }

  async #take(call: () => Promise<void>): Promise<void> {
    const { clock, endless } = this.#options;
    if (endless) return call();
    const state = this.#newest.current?.status?.state;
    const next = this.#changes.waitingState?.state ?? state;
    const isProtected = isTaken(state) && next === state;
    if (this.#refusesTaking && !isProtected) throw stopped();
    // A launched game that claims its server knows that it has a match.
    if (state === "Allocated") this.#initial.end();
    const durable = call();
    if (isProtected) await durable;
    else {
      this.#changes.hurry();
      // After a conflict the write waits for the watch, which may be lagging.
      const cancel = clock.after(TAKE_WAIT_MS / 2, () => void this.#appender.refresh());
      await Promise.all([durable, this.#changes.whenSettled(TAKE_WAIT_MS)]).finally(cancel);
    }
    if (this.#removal.hasHappened)
      throw new RpcError("FailedPrecondition", "the game server was removed while idle, and is shutting down");
  }

  /** True if the game has taken its server in a way that an upgrade may not have seen: after its mark, or without a write yet. */
  get isTakenDuringUpgrade(): boolean {
    const server = this.#newest.current;
    if (isTaken(this.#changes.waitingState?.state)) return true;
    return server !== undefined && isTaken(server.status?.state) && streamStateOf(server) === "Closing";
  }

  /** Makes `take` reject as it does after `stop`, which must follow. */
  refuseTaking(): void {
    this.#refusesTaking = true;
  }

  async setLabel(key: string, value: string): Promise<void> {
    const change = labelChange(key, value);
    await this.#calls.setLabel(change, () => this.#note(this.#ordered(change)));
  }

  async setAnnotation(key: string, value: string): Promise<void> {
    await this.#calls.inOrder(() => this.#note(this.#ordered(annotationChange(key, value))));
  }

  /** Keeps the server from being reused after this run. */
  markLastRun(reason: string): Promise<void> {
    return this.#note({ type: "annotation", key: LAST_RUN_ANNOTATION, value: reason });
  }

  /** Sets one of the SDK server's own annotations. */
  annotate(key: string, value: string): void {
    if (!this.#stopping) this.#submitInBackground({ type: "annotation", key, value });
  }

  /**
   * Changes counters, lists or players, and returns the resulting object. `decide` sees the stored object with pending
   * changes applied, so concurrent calls build on each other. If it returns an error, rejects with `Unknown` and
   * changes nothing.
   */
  count(signal: AbortSignal, decide: (seen: GameServer) => CountsDecision): Promise<Counted> {
    return this.#whenLoaded(signal, () => this.#count(decide));
  }

  /** Makes a call that needs the GameServer. If it has to wait for that, it precedes an allocation that the first read finds. */
  async #whenLoaded<T>(signal: AbortSignal, call: () => Promise<T>): Promise<T> {
    if (this.#newest.current) return this.#calls.inOrder(call);
    return this.#unheard.during(async () => {
      const first = await this.read(signal);
      this.#unheard.addFirstRead(first, this.#changes, this.#options.kept);
      return this.#calls.inOrder(call);
    });
  }

  async #count(decide: (seen: GameServer) => CountsDecision): Promise<Counted> {
    // Do not await between here and queuing the change: the read and update must be atomic.
    const seen = this.#counted();
    const decision = decide(seen);
    if ("refused" in decision) throw new RpcError("Unknown", decision.refused);
    if (!decision.change) return { gameServer: seen, changed: false };
    const ordered = this.#initial.applies
      ? (this.#ordered(decision.change) as CountsChange)
      : this.#unheard.protect(decision.change, seen);
    const change = ordered.type === "list" ? this.#departures.record(ordered) : ordered;
    await this.#note(change);
    if (decision.roster && change.type === "list") this.#roster.onRoster(change.key, decision.roster, seen);
    return { gameServer: applyCounts(seen, [change]), changed: true };
  }

  /** Adds a list value, or confirms its seat, and returns the resulting object. Rejects like `count`. */
  append(signal: AbortSignal, list: string, value: string): Promise<GameServer> {
    return this.#whenLoaded(signal, () => {
      this.#unheard.onAppended(value);
      return this.#appender.append(list, value);
    });
  }

  /** Returns the stored object with pending counter, list and player changes applied, so a game reads its own writes. */
  readCounts(signal: AbortSignal): Promise<GameServer> {
    return this.#whenLoaded(signal, async () => {
      this.#unheard.onCountsRead();
      return this.#counted();
    });
  }

  /** Notes that the game is being shown this version, and returns it. */
  show(gameServer: GameServer): GameServer {
    this.#options.onShown?.();
    if (gameServer.status?.state === "Allocated") this.#initial.end();
    return gameServer;
  }

  /** Milliseconds that pending changes have waited since the last successful write; 0 if there are none. */
  get writeDelayMs(): number {
    return this.#changes.delayMs;
  }

  get lastSerial(): number {
    return this.#changes.lastSerial;
  }

  /** Waits up to `ms` for the changes so far to be written, and resolves with true if none is pending. */
  async settle(ms: number): Promise<boolean> {
    await this.#calls.inOrder(() => this.#changes.whenSettled(ms));
    return this.#changes.pending.length === 0;
  }

  readonly saveJournal = (): void => this.#changes.saveJournal();

  ping(): void {
    this.#hasPinged = true;
    this.#health.ping();
  }

  async followPings(pings: AsyncIterable<unknown>): Promise<void> {
    this.#healthStreams++;
    try {
      for await (const _ of pings) this.ping();
    } finally {
      this.#healthStreams--;
    }
  }

  get hasHealthStream(): boolean {
    return this.#healthStreams > 0;
  }

  get hasPinged(): boolean {
    return this.#hasPinged;
  }

  /** Makes the first ping due in one period. A game that has sent one may have lost its connection since. */
  expectPings(): void {
    if (!this.#hasPinged) this.#health.ping();
  }

  /** Returns whether the game is healthy. The first probe starts health checking. */
  probe(): boolean {
    if (this.#newest.current && !this.#newest.gone) this.#health.start(this.#newest.current.spec.health);
    return this.#health.healthy;
  }

  /** Suspends health checks until the next ping. */
  awaitReconnect(): void {
    this.#health.awaitReconnect();
  }

  read(signal: AbortSignal): Promise<GameServer> {
    return this.#reader.read(signal);
  }

  watch(signal: AbortSignal): AsyncGenerator<GameServer> {
    return this.#reader.watch(signal);
  }

  #counted(): GameServer {
    return this.#changes.withCounts(this.#newest.current as GameServer);
  }

  /** Submits a state change requested by the game. */
  #ask(change: StateChange, heldMs = 0): Promise<void> {
    const seen = heldMs > 0 ? this.#changes.seenBefore(heldMs) : this.#calls.seenAtCall;
    return this.#calls.inOrder(() => this.#askNow(change, seen));
  }

  async #askNow(change: StateChange, seen: SeenAllocation): Promise<void> {
    this.#changes.checkState(change);
    const waiting = this.#changes.waitingState;
    // Shutdown is final, even before it is stored.
    const hasShutDown = waiting?.state === "Shutdown" && !waiting.onlyFrom && !this.#options.endless;
    if (hasShutDown && change.state !== "Shutdown") return;
    this.#options.onAsked?.(change.state);
    // `stadion dev` starts an SDK server for each game, and may make its server Ready before the game does.
    const isDev = this.#newest.current?.metadata.annotations?.["stadion.dev/dev-process"] !== undefined;
    const isFirst = (this.#options.isNewProcess || isDev) && !this.#hasAsked;
    this.#hasAsked = true;
    // After an etcd restore, a server can be allocated while its game still loads.
    if (isFirst && freesServer(change) && this.#newest.current?.status?.state === "Allocated") return;
    this.#reserve.cancel();
    // Unhealthy is final.
    if (!this.#unhealthy) await this.#note(change, seen);
  }

  #ordered(change: Change): Change | undefined {
    // A call that will be refused must leave no record, because it may be repeated.
    return this.#initial.applies && !this.#stopping ? this.#initial.order(change, this.#counted()) : change;
  }

  async #note(change: Change | undefined, seen?: SeenAllocation): Promise<void> {
    if (this.#stopping) throw stopped();
    const meant = change && this.#options.translate ? this.#options.translate(change) : change;
    if (meant?.type === "annotation" && meant.key === LOADED_ANNOTATION && meant.value === "true") this.#initial.end();
    if (meant) await this.#changes.submit(meant, seen);
  }

  /** Submits a change that no call is waiting for. */
  #submitInBackground(change: Change): void {
    this.#changes
      .submit(change)
      .catch((error: unknown) => this.#options.log.error({ error }, "GameServer change may be lost"));
  }

  #stateNow(state: StateChange["state"]): StateChange {
    return { type: "state", state, at: this.#options.clock.now() };
  }

  /** Repeated while health is failing, so that writing another state cannot make the server healthy. */
  #failHealth(): void {
    const { current } = this.#newest;
    const isDone = !current || isBeingDeleted(current) || current.status?.state === "Unhealthy";
    if (this.#unhealthy && (isDone || this.#changes.waitingState)) return;
    this.#options.log.warn({}, "GameServer has failed health check");
    this.#reserve.cancel();
    this.#unhealthy = true;
    this.#submitInBackground(this.#stateNow("Unhealthy"));
  }

  #see(gameServer: GameServer | undefined): void {
    const first = this.#newest.current === undefined;
    const { uid = gameServer?.metadata.uid } = this.#options;
    if (gameServer?.metadata.uid === uid) this.#newest.offer(gameServer);
    else if (!first) this.#newest.lose();
    // After a restart, a launched game can set labels and annotations before the GameServer has loaded.
    if (first && this.#initial.applies)
      this.#changes.keepOnly((change) => isCountsChange(change) || this.#ordered(change) !== undefined);
    if (first && gameServer?.metadata.annotations?.[SDK_WRITE_ANNOTATION]) this.#health.suspend();
    if (first && !this.#changes.waitingState) this.#resumeReservation();
  }

  /** A reservation made before a restart keeps its original expiry. */
  #resumeReservation(): void {
    const { state, reservedUntil } = this.#newest.current?.status ?? {};
    if (state === "Reserved" && reservedUntil)
      this.#reserve.arm(Date.parse(reservedUntil) || this.#options.clock.now());
  }

  #event(type: "Normal" | "Warning", reason: string, message: string): void {
    if (this.#newest.current) this.#options.recorder.event(this.#newest.current, type, reason, message);
  }

  /** Stops the session's background work. */
  #end(): void {
    this.#unsubscribe();
    this.#health.stop();
    this.#seats.stop();
    this.#reserve.cancel();
  }
}
