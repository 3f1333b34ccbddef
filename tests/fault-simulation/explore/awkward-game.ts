/** A game process with the habits that the seed has chosen. It knows only its command line, its files and what the SDK shows. */
import { create } from "@bufbuild/protobuf";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { type Launch, placeholderOf } from "#api/core/supervision.ts";
import { type GameServer, SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { sdkMethods } from "#sdkserver/sdk-handlers.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { tried } from "#tests/controller-harness/nodes.ts";
import type { GamePod, GameProcess } from "../game-pod.ts";
import type { Settings } from "../judge/history.ts";
import type { Sidecar } from "../programs.ts";
import { Process } from "../timeline.ts";
import type { Context } from "./context.ts";
import { GameSdk } from "./game-sdk.ts";

export const DEFAULT_SETTINGS = { MAP: "harbor", PASSWORD: "none" };
export const MISSING_MAP = "missing";
export const BROKEN_BUILD = "broken";
export const HEALTH = { initialDelaySeconds: 3, periodSeconds: 3, failureThreshold: 2 };
/** The backend's own annotations: the party to admit, and whether a claim will end the match if nobody comes. */
export const [TICKET, HAS_CLAIM] = ["example.com/ticket", "example.com/has-claim"];
/** Every request names its party in this annotation. */
export const REQUEST = "example.com/request";
export const LAST_ALLOCATED = "agones.dev/last-allocated";
export const MATCH_UID = "stadion.dev/match-id";
/** An allocation sets this label to `true`, and its game sets it back. */
export const LOCK = "agones.dev/sdk-locked";
/** The SDK server's documented limit on repeats of a label. */
const MAX_EARLY_UNLOCKS = 3;
/** After this time, a game's earlier calls have been written. */
const QUIET_MS = 2000;
/** How long a game without a claim waits for its first player. */
const PATIENCE_MS = 35_000;

/** The longest time from a process's start until it has loaded. */
export const loadMsOf = ({ has }: Context): number => (has("startup-probe") ? 20_000 : has("slow-load") ? 8000 : 1000);

/** Whether games confirm their matches, in place of backends. A partition then holds the confirmation back. */
export const gameConfirms = ({ has }: Context): boolean =>
  has("claims") && has("game-confirms", "partitions") && !has("no-sdk");

export interface Party {
  readonly match: string;
  readonly world?: string | undefined;
  readonly seats: readonly string[];
  /** Called when the game stops responding. */
  drop(): void;
}

export class AwkwardGame implements GameProcess {
  readonly process: Process;
  readonly #exit = Promise.withResolvers<number>();
  readonly #listening = Promise.withResolvers<void>();
  readonly exited = this.#exit.promise;
  readonly listening = this.#listening.promise;
  readonly #context: Context;
  readonly #pod: GamePod;
  readonly #sdk: GameSdk;
  readonly #number: number;
  readonly #build: string;
  readonly #settings: Settings;
  readonly #parties = new Set<Party>();
  /** The tickets, seats and world that it has been shown for this match. */
  readonly #invited = new Set<string | undefined>();
  readonly #left = new Set<string>();
  #phase: "loading" | "open" | "between" | "frozen" | "stopping" = "loading";
  #round = 1;
  #hasBegun = false;
  #isSaving = false;
  /** It pings only once it has seen Ready. Only the first games do so, or the fleet might never get a server. */
  #awaitsReady: boolean;
  /** A launched game that sets initial values does so before it reads its GameServer. */
  #isInitializing: boolean;
  /** Its own `Allocate()` has not returned. A `Ready()` or `Reserve()` would rightly undo that. */
  #isAllocating = false;
  #hasCalledAllocate = false;
  #lastAllocated: string | undefined;
  /** The UID of the match after which it last called `Ready()`. */
  #leftMatch: string | undefined;
  /** The UID of the match that it has left to a director. A player can rejoin that until the director's update is stored. */
  #finishedMatch: string | undefined;
  #seen: GameServer | undefined;
  #stopWaiting = (): void => {};

  constructor(context: Context, pod: GamePod, launch: Launch | undefined) {
    this.#context = context;
    this.#pod = pod;
    this.process = new Process(context.timeline, "cluster", pod.record.name);
    this.#sdk = new GameSdk(context, pod, this.process, () => this.#names.game);
    this.#isInitializing = context.has("launch") && context.has("initial-values");
    this.#awaitsReady = context.has("pings-when-ready") && launch?.run === 0 && context.timeline.now < 5000;
    this.#number = Number(pod.files.get("starts") ?? 0) + 1;
    pod.files.set("starts", `${this.#number}`);
    this.#build = pod.container.image?.split(":")[1] ?? "";
    const settingOf = (name: string): string => {
      const given = launch?.replacements[placeholderOf(name)] ?? "";
      return context.has("writes-file") && name === "MAP" ? pod.files.getOrInsert(name, given) : given;
    };
    this.#settings = launch ? { MAP: settingOf("MAP"), PASSWORD: settingOf("PASSWORD") } : {};
    context.record({ type: "started", ...this.#names, number: this.#number, isTestRun: launch?.run === 0 });
    this.process.killed.addEventListener("abort", () => {
      if (this.#isSaving) context.record({ type: "unsaved", ...this.#names });
      context.record({ type: "closed", ...this.#names });
      this.#dropPlayers("stopping");
    });
  }

  get hasPlayers(): boolean {
    return this.#parties.size > 0;
  }

  boot(): void {
    const { has, timeline, record } = this.#context;
    if (!has("startup-probe")) this.#ping();
    if (this.#isInitializing) void this.#initialize();
    if (has("hangs-on-second-start") && this.#number > 1) record({ type: "hung", ...this.#names });
    else this.process.after(loadMsOf(this.#context) * timeline.between(0.7, 1), () => this.#finishLoading());
  }

  async stop(): Promise<void> {
    const { has, record, timeline } = this.#context;
    if (this.process.killed.aborted) return;
    record({ type: "signalled", ...this.#names });
    this.#dropPlayers("stopping");
    if (has("outlasts-sigterm")) return;
    this.#isSaving = true;
    await this.process.sleep(has("slow-save") ? 20_000 : timeline.around(100));
    this.#isSaving = false;
    record({ type: "saved", ...this.#names });
    // With reuse, these must not reach the next run.
    if (has("racing-calls") && this.#hasBegun) {
      void this.#sdk.annotate("result", "stopped");
      void this.#sdk.changeState("Shutdown");
    }
    this.exit(0);
  }

  exit(code: number): void {
    if (code === 0) this.#isSaving = false;
    this.process.kill();
    this.#exit.resolve(code);
  }

  crash(fault: string): void {
    if (this.process.killed.aborted) return;
    this.#context.record({ type: "fault", fault, server: this.#names.server });
    this.exit(1);
  }

  /** It stops serving players but still passes its health checks, until its watchdog or Stadion ends it. */
  freeze(hasWatchdog = true): void {
    this.#context.record({ type: "fault", fault: "freeze", server: this.#names.server });
    this.#dropPlayers("frozen");
    if (hasWatchdog) this.process.after(PATIENCE_MS, () => this.crash("watchdog"));
  }

  /** Its Pod is evicted, and its handler of SIGTERM calls `Shutdown()` at once. */
  evict(): void {
    const [party] = this.#parties;
    this.#context.record({ type: "fault", fault: "eviction", server: this.#names.server, match: party?.match });
    this.#pod.record.exited = true;
    const { client } = this.#context.clusterOf(this.#names.server) ?? this.#context.home;
    void tried(client.delete(PODS, "default", this.#names.server)).then(() => this.#sdk.changeState("Shutdown"));
  }

  /** Makes a call that is harmless on an idle server. */
  interfere(): void {
    const { has, timeline } = this.#context;
    if (has("launch") || !this.#isIdle()) return;
    const call = timeline.pick(["Ready", "Reserve", "Set"] as const);
    if (this.#isAllocating && call !== "Set") return;
    void (call === "Set" ? this.#sdk.resetValues(this.#isIdle) : this.#sdk.changeState(call, this.#isIdle));
  }

  /**
   * Resets an idle server with several calls, and does not look at its watch between them. A call that begins after the SDK server
   * has seen an allocation may overwrite it. So the game waits for its unlock only if that is an early one, on a quiet server.
   */
  resetBlindly(): void {
    const { timeline } = this.#context;
    if (!this.#isIdle() || this.#seen?.status?.state !== "Ready") return;
    const { unlocks, lastCallAt } = this.#sdk;
    const isRepeat = this.#seen.objectMeta?.labels[LOCK] === "false";
    const mayWait = isRepeat && unlocks < MAX_EARLY_UNLOCKS && timeline.now - lastCallAt > QUIET_MS;
    void this.#sdk.resetBlindly(mayWait && timeline.chance(0.5), this.#isIdle);
  }

  /** Takes its own server, as for players who come through a server browser. */
  allocateItself(): void {
    if (this.#round > 1 || !/^(Ready|Shutdown)$/.test(this.#seen?.status?.state ?? "")) return;
    const call = this.#context.timeline.pick(["Allocate", "Reserve"] as const);
    if (this.#isAllocating) return;
    this.#isAllocating = call === "Allocate";
    this.#hasCalledAllocate ||= this.#isAllocating;
    void this.#sdk.changeState(call, this.#isIdle).finally(() => {
      if (call === "Allocate") this.#isAllocating = false;
    });
  }

  async watch({ runs, process }: Sidecar): Promise<void> {
    const { watchGameServer } = SDK.method;
    const method = sdkMethods(runs.session, gates).get(watchGameServer);
    if (this.#context.has("no-sdk") || this.#isInitializing || method?.kind !== "server_streaming") return;
    const signal = AbortSignal.any([process.killed, this.process.killed]);
    try {
      for await (const server of method.call(create(watchGameServer.input), { signal }))
        if (!signal.aborted) this.#see(server as GameServer);
    } catch {
      // Either process has ended, or the GameServer is gone.
    }
  }

  /** False if the game does not respond, or does not expect the party. */
  join(party: Party): boolean {
    const { match, world, seats } = party;
    const isInvited = [world ?? match, ...seats].some((each) => this.#invited.has(each));
    if (this.#phase !== "open" || !isInvited) return false;
    this.#stopWaiting();
    this.#parties.add(party);
    this.#context.record({ type: "joined", ...this.#names, match, build: this.#build, settings: this.#settings });
    for (const seat of seats) void this.#sdk.changeSeat("TakeSeat", seat, () => this.#parties.has(party));
    if (gameConfirms(this.#context)) void this.#sdk.annotate("claimed", "true");
    void this.#sdk.addToScore();
    return true;
  }

  async leave(party: Party): Promise<void> {
    for (const seat of party.seats) {
      await this.#sdk.changeSeat("LeaveSeat", seat);
      this.#left.add(seat);
    }
    await this.#sdk.addToScore();
    if (this.#parties.delete(party)) await this.#quitIfEmpty();
  }

  get #names(): { server: string; game: string } {
    return { server: this.#pod.record.name, game: `${this.#number}.${this.#round}` };
  }

  get #storedMatch(): string | undefined {
    return this.#pod.record.stored?.metadata.annotations?.[MATCH_UID];
  }

  readonly #isIdle = (): boolean => this.#phase === "open" && !this.#hasBegun;

  async #initialize(): Promise<void> {
    await this.#sdk.resetValues();
    this.#isInitializing = false;
    if (!this.#pod.sidecar.process.killed.aborted) await this.watch(this.#pod.sidecar);
  }

  #ping(): void {
    if (this.#context.has("liveness-probe", "no-sdk") || this.#seen?.objectMeta?.deletionTimestamp) return;
    const { process, runs } = this.#pod.sidecar;
    this.#awaitsReady &&= !/^(Ready|Allocated)$/.test(this.#seen?.status?.state ?? "");
    if (!process.killed.aborted && !this.#awaitsReady) runs.session.ping();
    this.process.after(HEALTH.periodSeconds * 800, () => this.#ping());
  }

  #finishLoading(): void {
    const { has, record } = this.#context;
    if (this.#phase !== "loading") return;
    if (this.#build === BROKEN_BUILD || this.#settings.MAP === MISSING_MAP) {
      this.crash(this.#build === BROKEN_BUILD ? "broken build" : "missing map");
      return;
    }
    this.#phase = "open";
    record({ type: "loaded", ...this.#names });
    if (has("startup-probe")) this.#ping();
    this.#listening.resolve();
    if (has("blind-resets")) void this.#sdk.resetValues(this.#isIdle);
    void (has("launch") ? this.#sdk.changeState("Ready") : this.#offer(this.#isIdle));
    if (!has("no-sdk")) return;
    this.#invited.add(this.#settings.PASSWORD);
    this.#awaitPlayers();
  }

  /** Calls `Ready()`, but never after it has seen the next allocation. */
  async #offer(isIdle: () => boolean): Promise<void> {
    await this.#sdk.changeState("Ready", isIdle);
    if (this.#context.has("initial-values")) await this.#sdk.resetValues(isIdle);
  }

  #see(server: GameServer): void {
    this.#seen = server;
    const { annotations = {} } = server.objectMeta ?? {};
    const { state = "", lists } = server.status ?? {};
    const allocation = annotations[LAST_ALLOCATED];
    const isNew = allocation !== undefined && allocation !== this.#lastAllocated;
    const [match, world] = [annotations[TICKET], annotations["stadion.dev/exclusive-key"]];
    if (this.#phase === "between") return;
    if (this.#finishedMatch && this.#finishedMatch === annotations[MATCH_UID]) return;
    if (isNew && !this.#hasBegun && (state === "Allocated" || this.#context.has("watches-last-allocated"))) {
      const isConfirmed = annotations["agones.dev/sdk-claimed"] === "true";
      this.#context.record({
        type: "began",
        ...this.#names,
        state,
        allocation,
        match: match || undefined,
        world,
        isConfirmed,
      });
      this.#lastAllocated = allocation;
      if (state === "Allocated") this.#begin(annotations[HAS_CLAIM] === "true");
    }
    if (!this.#hasBegun || state !== "Allocated") return;
    this.#lastAllocated = allocation;
    for (const each of [world ?? match, ...(lists?.players?.values ?? [])]) this.#invited.add(each);
  }

  #begin(hasClaim: boolean): void {
    const { has, timeline, hasSettled } = this.#context;
    this.#hasBegun = true;
    if (has("launch") && this.#round > 1) this.crash("it was launched for another match");
    // A game that calls Ready() again is still shown the caller's annotations of earlier matches.
    if (!hasClaim || this.#round > 1 || has("backfill")) this.#awaitPlayers();
    // Stadion keeps a server that has not loaded after its game's `Allocate()`, or a rejoin without `loadSeconds`.
    const mayLackLimit = (this.#hasCalledAllocate && this.#round === 1) || (has("seats") && has("rejoins"));
    // If a join has cancelled its `Ready()`, the last match goes on, and that has already loaded.
    const needsWatchdog = mayLackLimit || (this.#leftMatch !== undefined && this.#leftMatch === this.#storedMatch);
    if (has("failed-loads") && !hasSettled && timeline.chance(0.15)) this.freeze(needsWatchdog);
    else if (has("load-seconds") && !has("launch"))
      this.process.after(timeline.between(100, 1000), () => this.#announceMap());
  }

  #announceMap(): void {
    this.#context.record({ type: "loaded", ...this.#names });
    void this.#sdk.annotate("loaded", "true");
  }

  #awaitPlayers(): void {
    const hasCaller = this.#seen?.objectMeta?.annotations[REQUEST] || this.#context.has("no-sdk");
    this.#stopWaiting = this.process.after(hasCaller ? PATIENCE_MS : 5000, () => this.#quitIfEmpty());
  }

  async #quitIfEmpty(): Promise<void> {
    const { has, record, timeline } = this.#context;
    if (this.#phase !== "open" || this.hasPlayers) return;
    record({ type: "quit", ...this.#names });
    // Its watch may still show those who have just left. A game that waits for it rarely gets to call Ready() again.
    const hasSeats = this.#seen?.status?.lists.players?.values.some(
      (seat) => !has("late-joins") || !this.#left.has(seat),
    );
    if (has("ready-again") && !hasSeats && timeline.chance(0.7)) return this.#readyAgain();
    if (has("director") && timeline.chance(0.2)) return this.#awaitDirector();
    this.#phase = "stopping";
    const style = has("no-sdk") ? "exit" : timeline.pick(["exit", "call", "call", "both"]);
    if (has("counters")) await this.#sdk.annotate("result", this.#names.game);
    if (style !== "exit") await this.#sdk.changeState("Shutdown");
    if (style !== "call") this.exit(0);
    else if (has("racing-calls") && timeline.chance(0.2)) await this.#callReadyByMistake();
  }

  /** Another program makes the server Ready again, although its process is used up. */
  async #awaitDirector(): Promise<void> {
    const { server } = this.#names;
    const { client } = this.#context.clusterOf(server) ?? this.#context.home;
    this.#phase = "stopping";
    this.#finishedMatch = this.#storedMatch;
    this.#round++;
    this.#hasBegun = false;
    const operations = [
      { op: "test", path: "/status/state", value: "Allocated" },
      { op: "replace", path: "/status/state", value: "Ready" },
    ] as const;
    // Stadion can shut the server down before the director has its response.
    this.#context.record({ type: "fault", fault: "made Ready again", server });
    await Promise.allSettled([client.patch(GAMESERVERS, "default", server, { type: "json", operations })]);
    this.process.after(3000, () => this.exit(0));
  }

  /** Another thread calls `Ready()` while the game shuts down. */
  async #callReadyByMistake(): Promise<void> {
    await this.#sdk.changeState("Ready");
    await this.process.sleep(1500);
    if (this.#isSaving) return;
    this.#context.record({ type: "quit", ...this.#names });
    this.exit(0);
  }

  async #readyAgain(): Promise<void> {
    this.#context.record({ type: "closed", ...this.#names });
    this.#phase = "between";
    this.#leftMatch = this.#storedMatch;
    this.#round++;
    this.#hasBegun = false;
    this.#invited.clear();
    if (!this.#context.has("initial-values")) await this.#sdk.resetValues();
    await this.#offer(() =>
      [this.#lastAllocated, undefined].includes(this.#seen?.objectMeta?.annotations[LAST_ALLOCATED]),
    );
    if (this.#phase !== "between") return;
    this.#phase = "open";
    if (this.#seen) this.#see(this.#seen);
  }

  #dropPlayers(phase: "frozen" | "stopping"): void {
    this.#phase = phase;
    for (const party of this.#parties) party.drop();
    this.#parties.clear();
  }
}
