import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive } from "#api/agones/gameserver/predicates.ts";
import { suspectedParameters } from "#rules/endings/classify.ts";
import { isTestServer } from "#rules/gameserver/launch.ts";
import { endedBetweenRuns, runOf, runStart } from "#rules/gameserver/reuse.ts";
import { isDisconnected } from "#rules/gameserver/sdk-streams.ts";
import { BackOff } from "./back-off.ts";
import type { BadNodes } from "./bad-nodes.ts";
import { type Life, ShortLives } from "./short-lives.ts";

const FIRST_REJECTION_DELAY_MS = 1_000;
/** A quota can free up at any time without an event. */
const MAX_REJECTION_DELAY_MS = 60_000;
/** A server that fails before this age counts as a failed start, even if it was Ready. */
const STABLE_AFTER_MS = 10_000;

interface TrackedServer {
  /** The round in which the server first appeared. */
  readonly round: number;
  /** Each run of a reusing server is a start of its own. */
  readonly run: number;
  readonly life: Life;
  /** When this run was first seen. */
  readonly since: number;
  /** `settled`: the outcome has been counted or does not matter. */
  start: "starting" | "calledReady" | "settled";
  /** It has been seen on a node. */
  isScheduled?: boolean;
}

/** A server whose failed start began a new round. */
export interface StartFailure {
  readonly server: GameServer;
  /** Whether the game had called the SDK's Ready. */
  readonly calledReady: boolean;
}

interface FailedServer extends StartFailure {
  readonly tracked: TrackedServer;
}

/**
 * Slows down server creation for one GameServerSet. There are two causes:
 *
 * - Failed starts. A start fails if the server ends before it calls Ready, or becomes Unhealthy or Error within `STABLE_AFTER_MS`
 *   of its creation. The servers created since the last counted failure form a round. Only the first failure of a round doubles
 *   the delay of the `BackOff`, so a batch that crashes together counts once. One successful start ends the back-off.
 *   A start also fails if it continues a series of `ShortLives`, and no start succeeds until that series ends.
 * - Rejected creations, for example by a quota. Each doubles the delay, and an accepted creation resets it.
 *
 * The controller reports events through the `on…` methods, calls `observe` once per reconcile, and creates at most `budget` servers.
 * The state is in memory only. Times are milliseconds since the epoch.
 */
export class StartFailures {
  /** How many of these servers players need. See `neededReplicas`. */
  needed = 0;
  /** If false, failed starts are only reported. Rejected creations are still delayed. */
  backsOff = true;
  #round = 0;
  /** Undefined unless a start has failed since the last successful one. */
  #backOff: BackOff | undefined;
  /** A server failed after Ready, so a start now succeeds only by becoming stable or shutting down cleanly. */
  #failedAfterReady = false;
  /** After a rejection, no server is created before this time. */
  #notBefore = 0;
  /** Consecutive creations that the API server rejected. */
  #rejections = 0;
  #rejection: string | undefined;
  /** Keyed by name, which is known before the UID. */
  readonly #servers = new Map<string, TrackedServer>();
  /** The final state of servers deleted since the last `observe`. */
  #deleted: GameServer[] = [];
  readonly #shortLives = new ShortLives();
  readonly #badNodes: BadNodes | undefined;

  /** `badNodes` is told where starts fail and succeed. */
  constructor(badNodes?: BadNodes) {
    this.#badNodes = badNodes;
  }

  /**
   * Checks the set's servers and returns the failure that began a new round, if any. `isExempt` excludes servers that failed
   * for an outside reason, such as a lost node. A server that `hasStarted` may be left out, until `resume` is called for it.
   */
  observe(
    servers: readonly GameServer[],
    now: number,
    isExempt: (server: GameServer) => boolean = () => false,
  ): StartFailure | undefined {
    this.track(servers, now);
    const failed: FailedServer[] = [];
    for (const each of [servers, this.#deleted])
      for (const server of each) {
        const failure = this.#checkStart(server, now, isExempt);
        if (failure) failed.push(failure);
      }
    this.#deleted = [];
    if (this.#servers.size > servers.length) this.#forgetAllBut(servers);
    const failure = failed.find(({ tracked }) => tracked.round === this.#round);
    if (failure) {
      if (!this.#backOff) this.#settleStable(servers, now);
      this.#round++;
      this.#failedAfterReady ||= failure.calledReady;
      this.#backOff ??= new BackOff();
      this.#backOff.onFailedRound(failure.calledReady && isShutdown(failure.server), this.needed, now);
    }
    for (const { server, calledReady, tracked } of failed) {
      const lifeMs = now - tracked.since;
      this.#backOff?.onFailed(lifeMs);
      this.#badNodes?.onFailed(server, { at: now, lifeMs, calledReady });
    }
    return failure;
  }

  /** Adds new servers to the current round. One that is already Shutdown is ignored: it may have been Ready. */
  track(servers: readonly GameServer[], now: number): void {
    for (const server of servers)
      if (!this.#servers.has(nameOf(server)))
        this.#servers.set(nameOf(server), {
          round: this.#round,
          run: runOf(server),
          life: this.#shortLives.begin(),
          since: now,
          start: isShutdown(server) ? "settled" : "starting",
        });
  }

  /** True once this run of the server can no longer affect the back-off, however it ends. */
  hasStarted(server: GameServer): boolean {
    const tracked = this.#servers.get(nameOf(server));
    return tracked?.start === "settled" && tracked.run === runOf(server) && !!tracked.life.wasUseful;
  }

  /** Tracks a server again that `hasStarted`. Call it with that version, before reporting a change. */
  resume(server: GameServer): void {
    this.#servers.set(nameOf(server), {
      round: this.#round,
      run: runOf(server),
      life: { generation: 0, wasUseful: true },
      since: 0,
      start: "settled",
      isScheduled: !!server.status?.nodeName,
    });
  }

  /** Records a Ready call, which `observe` would miss if the server ended between two reconciles. */
  onChanged(server: GameServer, now: number): void {
    let tracked = this.#servers.get(nameOf(server));
    if (tracked && runOf(server) > tracked.run) {
      // Like a clean shutdown after Ready, the end of a run shows that the build works.
      if (tracked.start !== "settled") this.#resetFailures();
      tracked = {
        round: this.#round,
        run: runOf(server),
        life: this.#shortLives.begin(),
        since: now,
        start: "starting",
      };
      this.#servers.set(nameOf(server), tracked);
    }
    if (tracked && !tracked.isScheduled && server.status?.nodeName) {
      tracked.isScheduled = true;
      this.#badNodes?.onScheduled(server, now);
    }
    if (!tracked || !hasCalledReady(server)) return;
    const wasRepeating = this.#shortLives.isRepeating;
    this.#shortLives.onUp(tracked.life, server, now);
    if (wasRepeating) this.#resetFailures();
    if (tracked.start !== "starting") return;
    tracked.start = "calledReady";
    if (tracked.run === 1) this.#badNodes?.onReady(server);
    if (!this.#failedAfterReady) this.#resetFailures();
  }

  /** Keeps the server's final state for the next `observe`. */
  onDeleted(server: GameServer): void {
    this.#deleted.push(server);
  }

  /** Servers that the set removes itself are not failed starts. */
  onScaleDown(servers: readonly GameServer[]): void {
    for (const server of servers) {
      const tracked = this.#servers.get(nameOf(server));
      if (tracked) tracked.start = "settled";
    }
  }

  onTestPassed(server: GameServer): void {
    this.onScaleDown([server]);
    this.#resetFailures();
  }

  /** The current delay between attempts; undefined unless starts are failing. */
  get pauseMs(): number | undefined {
    return this.#backOff && (this.#pace?.delayMs(this.needed) ?? 0);
  }

  /** Failed rounds since the last successful start. */
  get failedAttempts(): number {
    return this.#backOff?.rounds ?? 0;
  }

  /** The API server rejected a creation. */
  onRejected(message: string, now: number): void {
    this.#rejection = message;
    this.#notBefore = now + Math.min(MAX_REJECTION_DELAY_MS, FIRST_REJECTION_DELAY_MS * 2 ** this.#rejections++);
  }

  /** The API server accepted a creation. */
  onAccepted(): void {
    this.#rejection = undefined;
    this.#rejections = 0;
  }

  /** The message of the current rejection, if any. */
  get rejection(): string | undefined {
    return this.#rejection;
  }

  onCreating(count: number, now: number): void {
    if (count > 0) this.#backOff?.onCreating(this.needed, now);
  }

  /** Milliseconds until servers may be created again. */
  delay(now: number): number {
    return Math.max(this.#pace?.timeLeft(this.needed, now) ?? 0, this.#notBefore - now);
  }

  /** How many servers may be created now. */
  budget(now: number): number {
    if (this.delay(now) > 0) return 0;
    const budget = this.#pace?.budget(this.needed, this.#undecidedAges(now)) ?? Infinity;
    return this.#rejections > 0 ? Math.min(1, budget) : budget;
  }

  /** Milliseconds until time alone can raise the budget; undefined if it cannot. */
  retryAfter(now: number): number | undefined {
    // The oldest server is the first.
    return this.delay(now) || this.#pace?.attempts(this.#undecidedAges(now))[0];
  }

  /** Milliseconds until a Ready server becomes stable and resets the delay; undefined if none will. */
  recheckAfter(servers: readonly GameServer[], now: number): number | undefined {
    if (!this.#failedAfterReady) return undefined;
    const waits = servers.flatMap((server) => {
      const tracked = this.#servers.get(nameOf(server));
      if (tracked?.start !== "calledReady") return [];
      if (!this.#shortLives.isRepeating) return STABLE_AFTER_MS - ageOf(server, now);
      return this.#shortLives.endsAfter(tracked.life, now) ?? [];
    });
    return waits.length === 0 ? undefined : Math.max(0, Math.min(...waits));
  }

  /** The back-off, if it limits creations. */
  get #pace(): BackOff | undefined {
    return this.backsOff ? this.#backOff : undefined;
  }

  /** The ages of the servers whose start may still fail in the way that the others did. */
  #undecidedAges(now: number): readonly number[] {
    return [...this.#servers.values()]
      .filter(({ start }) => start === "starting" || (start === "calledReady" && this.#failedAfterReady))
      .map(({ since }) => now - since);
  }

  #checkStart(server: GameServer, now: number, isExempt: (server: GameServer) => boolean): FailedServer | undefined {
    this.onChanged(server, now);
    const tracked = this.#servers.get(nameOf(server));
    if (!tracked || tracked.start === "settled") return undefined;
    const calledReady = tracked.start === "calledReady";
    if (!hasFailed(server) && !isShutdown(server)) {
      this.#checkRunning(server, tracked, now);
      return undefined;
    }
    tracked.start = "settled";
    if (isDisconnected(server)) return undefined;
    // A caller's bad value must not starve the fleet.
    if (isExempt(server) || endedBetweenRuns(server) || suspectedParameters(server).length > 0) return undefined;
    const succeeded = calledReady && (isShutdown(server) || isStable(server, now));
    if (!succeeded || this.#shortLives.onEnded(tracked.life, server, now)) return { server, calledReady, tracked };
    // A clean shutdown after Ready shows that the build works. A late crash counts neither way.
    if (isShutdown(server)) this.#resetFailures();
    return undefined;
  }

  #checkRunning(server: GameServer, tracked: TrackedServer, now: number): void {
    const isSuccess = this.#backOff ? !this.#shortLives.isRepeating : tracked.life.wasUseful;
    if (server.metadata.deletionTimestamp) tracked.start = "settled";
    else if (tracked.start === "calledReady" && isSuccess && isStable(server, now)) {
      tracked.start = "settled";
      this.#resetFailures();
    }
  }

  /** Servers that were already stable when the failures began must not reset the delay. */
  #settleStable(servers: readonly GameServer[], now: number): void {
    for (const server of servers) {
      const tracked = this.#servers.get(nameOf(server));
      if (tracked?.start === "calledReady" && isStable(server, now)) tracked.start = "settled";
    }
  }

  #forgetAllBut(servers: readonly GameServer[]): void {
    const names = new Set(servers.map(nameOf));
    for (const name of this.#servers.keys()) if (!names.has(name)) this.#servers.delete(name);
  }

  #resetFailures(): void {
    if (this.#shortLives.isRepeating) return;
    this.#backOff = undefined;
    this.#failedAfterReady = false;
  }
}

const nameOf = ({ metadata }: GameServer): string => metadata.name ?? "";
const ageOf = (server: GameServer, now: number): number => now - (runStart(server) ?? now);
const isStable = (server: GameServer, now: number): boolean => ageOf(server, now) >= STABLE_AFTER_MS;
const hasFailed = ({ status }: GameServer): boolean => status?.state === "Unhealthy" || status?.state === "Error";
const isShutdown = ({ status }: GameServer): boolean => status?.state === "Shutdown";
/** A test server is starting until its test has passed. */
const hasCalledReady = (server: GameServer): boolean =>
  (server.status?.state === "RequestReady" && !isTestServer(server)) || isActive(server);
