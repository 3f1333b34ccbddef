/** A game process with the habits that the seed has chosen. It knows only its command line, its files and what the SDK shows. */
import { create, type DescMethod, type MessageInitShape } from "@bufbuild/protobuf";
import { type Launch, placeholderOf } from "#api/core/supervision.ts";
import type { Settings } from "#check/judge/history.ts";
import { SDK as Beta } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import { type GameServer, SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { sdkMethods } from "#sdkserver/sdk-handlers.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import type { GamePod, GameProcess } from "../game-pod.ts";
import type { Sidecar } from "../programs.ts";
import { Process } from "../timeline.ts";
import type { Context } from "./context.ts";

export const DEFAULT_SETTINGS = { MAP: "harbor", PASSWORD: "none" };
export const MISSING_MAP = "missing";
export const BROKEN_BUILD = "broken";
export const HEALTH = { initialDelaySeconds: 3, periodSeconds: 3, failureThreshold: 2 };
/** The backend's own annotations: the party to admit, and whether a claim will end the match if nobody comes. */
export const [TICKET, HAS_CLAIM] = ["example.com/ticket", "example.com/has-claim"];
/** How long a game without a claim waits for its first player. */
const PATIENCE_MS = 35_000;
const RETRY_MS = 300;

/** The longest time from a process's start until it has loaded. */
export const loadMsOf = ({ has }: Context): number => (has("startup-probe") ? 20_000 : has("slow-load") ? 8000 : 1000);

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
  readonly #number: number;
  readonly #build: string;
  readonly #settings: Settings;
  readonly #parties = new Set<Party>();
  /** The tickets, seats and world that it has been shown for this match. */
  readonly #invited = new Set<string | undefined>();
  #phase: "loading" | "open" | "between" | "frozen" | "stopping" = "loading";
  #round = 1;
  #hasBegun = false;
  #lastAllocated: string | undefined;
  #seen: GameServer | undefined;
  #stopWaiting = (): void => {};

  constructor(context: Context, pod: GamePod, launch: Launch | undefined) {
    this.#context = context;
    this.#pod = pod;
    this.process = new Process(context.timeline, "cluster", pod.record.name);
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
    if (has("hangs-on-second-start") && this.#number > 1) record({ type: "hung", ...this.#names });
    else this.process.after(loadMsOf(this.#context) * timeline.between(0.7, 1), () => this.#finishLoading());
  }

  async stop(): Promise<void> {
    const { has, record, timeline } = this.#context;
    if (this.process.killed.aborted) return;
    record({ type: "signalled", ...this.#names });
    this.#dropPlayers("stopping");
    if (has("outlasts-sigterm")) return;
    await this.process.sleep(has("slow-save") ? 20_000 : timeline.around(100));
    this.exit(0);
  }

  exit(code: number): void {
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

  async watch({ runs, process }: Sidecar): Promise<void> {
    const { watchGameServer } = SDK.method;
    const method = sdkMethods(runs.session, gates).get(watchGameServer);
    if (this.#context.has("no-sdk") || method?.kind !== "server_streaming") return;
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
    for (const value of seats) void this.#call(Beta.method.addListValue, { name: "players", value });
    return true;
  }

  async leave(party: Party): Promise<void> {
    for (const value of party.seats) await this.#call(Beta.method.removeListValue, { name: "players", value });
    if (this.#parties.delete(party)) await this.#quitIfEmpty();
  }

  get #names(): { server: string; game: string } {
    return { server: this.#pod.record.name, game: `${this.#number}.${this.#round}` };
  }

  #ping(): void {
    if (this.#context.has("liveness-probe", "no-sdk") || this.#seen?.objectMeta?.deletionTimestamp) return;
    const { process, runs } = this.#pod.sidecar;
    if (!process.killed.aborted) runs.session.ping();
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
    void this.#call(SDK.method.ready, {});
    if (!has("no-sdk")) return;
    this.#invited.add(this.#settings.PASSWORD);
    this.#awaitPlayers();
  }

  #see(server: GameServer): void {
    this.#seen = server;
    const { annotations = {} } = server.objectMeta ?? {};
    const { state = "", lists } = server.status ?? {};
    const allocation = annotations["agones.dev/last-allocated"];
    const isNew = allocation !== undefined && allocation !== this.#lastAllocated;
    const [match, world] = [annotations[TICKET], annotations["stadion.dev/exclusive-key"]];
    if (this.#phase === "between") return;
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
    // A game that calls Ready() again is still shown the caller's annotations of earlier matches.
    if (!hasClaim || this.#round > 1 || has("backfill")) this.#awaitPlayers();
    // A rejoin without `loadSeconds` makes Stadion keep a server that has not loaded.
    if (has("failed-loads") && !hasSettled && timeline.chance(0.15)) this.freeze(has("seats") && has("rejoins"));
    else if (has("load-seconds") && !has("launch"))
      this.process.after(timeline.between(100, 1000), () => this.#announceMap());
  }

  #announceMap(): void {
    this.#context.record({ type: "loaded", ...this.#names });
    void this.#call(SDK.method.setAnnotation, { key: "loaded", value: "true" });
  }

  #awaitPlayers(): void {
    this.#stopWaiting = this.process.after(PATIENCE_MS, () => this.#quitIfEmpty());
  }

  async #quitIfEmpty(): Promise<void> {
    const { has, record, timeline } = this.#context;
    if (this.#phase !== "open" || this.hasPlayers) return;
    record({ type: "quit", ...this.#names });
    const hasSeats = (this.#seen?.status?.lists.players?.values.length ?? 0) > 0;
    if (has("ready-again") && !hasSeats && timeline.chance(0.7)) return this.#readyAgain();
    this.#phase = "stopping";
    const style = has("no-sdk") ? "exit" : timeline.pick(["exit", "call", "call", "both"]);
    if (style !== "exit") await this.#call(SDK.method.shutdown, {});
    if (style !== "call") this.exit(0);
  }

  async #readyAgain(): Promise<void> {
    this.#context.record({ type: "closed", ...this.#names });
    this.#phase = "between";
    this.#round++;
    this.#hasBegun = false;
    this.#invited.clear();
    await this.#call(SDK.method.ready, {});
    if (this.#phase !== "between") return;
    this.#phase = "open";
    if (this.#seen) this.#see(this.#seen);
  }

  #dropPlayers(phase: "frozen" | "stopping"): void {
    this.#phase = phase;
    for (const party of this.#parties) party.drop();
    this.#parties.clear();
  }

  /** Repeats the call until the sidecar responds, even with an error. */
  async #call<M extends DescMethod>(method: M, fields: MessageInitShape<M["input"]>): Promise<void> {
    const signal = this.process.killed;
    while (!signal.aborted && !this.#context.has("no-sdk")) {
      const { runs, process } = this.#pod.sidecar;
      const bound = sdkMethods(runs.session, gates).get(method);
      if (!process.killed.aborted && bound?.kind === "unary") {
        const sent = bound.call(create<M["input"]>(method.input, fields), { signal });
        if (await process.unlessKilled(Promise.allSettled([sent]))) return;
      }
      await this.process.sleep(RETRY_MS);
    }
  }
}
