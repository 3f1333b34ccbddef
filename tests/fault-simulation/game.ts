/** A game process and its sidecar. It knows only what the SDK shows it, and records each call for the oracle. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { decideCounter } from "#sdkserver/counts/decide-counter.ts";
import { decideRemoval } from "#sdkserver/counts/decide-list.ts";
import type { GameServerSession } from "#sdkserver/game-server-session.ts";
import { setPodPhase } from "./kubernetes.ts";
import { type Sidecar, type StateFile, startSidecar } from "./programs.ts";
import type { ServerRecord } from "./records.ts";
import type { Simulation } from "./simulation.ts";
import { Process } from "./timeline.ts";

const NEVER = new AbortController().signal;
const RETRY_MS = 300;

export class Game {
  sidecar: Sidecar;
  readonly #simulation: Simulation;
  readonly #name: string;
  readonly #record: ServerRecord;
  readonly #process: Process;
  readonly #stateFile: StateFile = {};
  readonly #players = new Set<string>();
  #seen: GameServer | undefined;
  /** Identifies the allocation that the game is serving. */
  #match: string | undefined;
  #lastMatch: string | undefined;

  constructor(simulation: Simulation, name: string) {
    this.#simulation = simulation;
    this.#name = name;
    this.#record = simulation.records.server(name);
    this.#process = new Process(simulation.timeline, "cluster", name);
    this.sidecar = this.#startSidecar();
    simulation.games.set(name, this);
  }

  /** Calls Ready(), and then makes other calls at random while it has no match. */
  boot(): void {
    const { timeline } = this.#simulation;
    const act = (): void => {
      if (this.#simulation.gamesInterfere) this.interfere();
      this.#process.after(timeline.around(6000), act);
    };
    this.#process.after(timeline.around(200), async () => {
      await this.#retry(() => this.#ready());
      this.#process.after(timeline.around(6000), act);
    });
  }

  exit(): void {
    this.#record.exited = true;
    this.#process.kill();
    this.sidecar.process.kill();
    this.#simulation.games.delete(this.#name);
  }

  crash(): void {
    this.#record.note("the game crashes");
    this.exit();
    void setPodPhase(this.#simulation, this.#name, "Failed");
  }

  /** `kill -9` of the sidecar. The kubelet restarts it. */
  killSidecar(): void {
    if (this.sidecar.process.killed.aborted) return;
    this.#record.note("the sidecar is killed");
    this.sidecar.process.kill();
    this.#process.after(this.#simulation.timeline.around(500), () => {
      this.sidecar = this.#startSidecar();
    });
  }

  /** Makes one SDK call that is reasonable for what the game has seen. */
  interfere(): void {
    const { timeline } = this.#simulation;
    const state = this.#seen?.status?.state;
    const calls = [() => this.#count("score", 1n), () => this.#setLabel()];
    if (this.#match === undefined && (state === "Ready" || state === "Reserved")) {
      calls.push(
        () => this.#ready(),
        () => this.#reserve(BigInt(timeline.pick([1, 2, 4]))),
      );
      if (timeline.chance(0.3)) calls.push(() => this.#shutdown());
      if (state === "Reserved" && !this.#isLobby) calls.push(() => this.#call("Allocate()", (sdk) => sdk.allocate()));
    }
    void timeline.pick(calls)();
  }

  get #isLobby(): boolean {
    return this.#seen?.status?.lists?.players !== undefined;
  }

  #startSidecar(): Sidecar {
    const simulation = this.#simulation;
    const process = simulation.spawn("sidecar");
    const sidecar = startSidecar(simulation.network, process, this.#name, this.#stateFile);
    simulation.supervise(process.name, sidecar.exited);
    void this.#watch(sidecar);
    return sidecar;
  }

  async #watch({ session, process }: Sidecar): Promise<void> {
    try {
      for await (const server of session.watch(process.killed)) this.#see(server);
    } catch {
      // The sidecar was killed, or the GameServer was deleted before the sidecar loaded it.
    }
  }

  #see(server: GameServer): void {
    this.#seen = server;
    const { annotations = {} } = server.metadata;
    if (server.status?.state !== "Allocated") return;
    const match = `${annotations.match} ${annotations["agones.dev/last-allocated"]}`;
    if (this.#isLobby) {
      this.#match = match;
      for (const player of server.status.lists?.players?.values ?? []) void this.#host(player);
    } else if (match !== this.#lastMatch) {
      this.#lastMatch = this.#match = match;
      void this.#play(match, annotations.match ?? "");
    }
  }

  /** A lobby stays Allocated, and frees a room when its player leaves. */
  async #host(player: string): Promise<void> {
    if (this.#players.has(player)) return;
    this.#players.add(player);
    await this.#process.sleep(this.#simulation.timeline.around(1500));
    this.#record.removedPlayers.add(player);
    await this.#call(`RemoveListValue(${player})`, (sdk) =>
      sdk.count(NEVER, (seen) => decideRemoval(seen, "players", player)),
    );
    await this.#count("rooms", -1n);
  }

  /** Players arrive if the caller got the response. Some games announce themselves to their backend and start anyway. */
  async #play(match: string, requestId: string): Promise<void> {
    const { timeline, records, matchesEnd } = this.#simulation;
    const patienceMs = timeline.pick([0, 15_000, Number.POSITIVE_INFINITY]);
    const giveUpAt = timeline.now + patienceMs;
    const request = records.requests.get(requestId);
    if (request?.loadMs && !(await this.#load(match))) return;
    const hasPlayers = (): boolean => !request || request.received.has(this.#name);
    do await this.#process.sleep(timeline.around(500));
    while (this.#match === match && !hasPlayers() && timeline.now < giveUpAt);
    if (this.#match !== match) return;
    if (request?.claimTimeoutMs && (hasPlayers() || patienceMs === 0)) {
      if (timeline.chance(0.1)) return;
      await this.#confirm(request.claimTimeoutMs);
    } else await this.#setLabel();
    if (!matchesEnd) return;
    await this.#process.sleep(timeline.around(2000));
    if (this.#match !== match) return;
    this.#match = undefined;
    const end = timeline.pick([this.#ready, this.#ready, this.#shutdown, () => this.#reserve(1n)]);
    await this.#retry(async () => this.#match !== undefined || end.call(this));
  }

  /** Resolves with false if the game hangs. Some take longer than they may. */
  async #load(match: string): Promise<boolean> {
    const { timeline } = this.#simulation;
    if (timeline.chance(0.2)) return false;
    await this.#process.sleep(timeline.around(1500));
    await this.#retry(async () => {
      const allocation = this.#record.allocationAt(this.#revision);
      if (this.#match !== match || !allocation) return true;
      allocation.isLoaded = true;
      return this.#call("loaded", (sdk) => sdk.setAnnotation("loaded", "true"));
    });
    return true;
  }

  /** Some confirmations are stuck in the sidecar until after the deadline, and their matches go on for longer than that. */
  async #confirm(timeoutMs: number): Promise<void> {
    const { timeline } = this.#simulation;
    const isStuck = timeline.chance(0.1);
    if (isStuck) this.sidecar.link.droppedUntil = timeline.now + timeoutMs + 2000;
    await this.#retry(async () => {
      const allocation = this.#record.allocationAt(this.#revision);
      const acknowledged = await this.#call("confirms", (sdk) => sdk.setAnnotation("claimed", "true"));
      if (acknowledged && allocation) allocation.confirmedAt ??= timeline.now;
      return acknowledged;
    });
    if (isStuck || timeline.chance(0.2)) await this.#process.sleep(timeoutMs + 4000);
  }

  get #revision(): number {
    return Number(this.#seen?.metadata.resourceVersion ?? 0);
  }

  #ready(): Promise<boolean> {
    return this.#release("Ready()", (sdk) => sdk.ready());
  }

  #reserve(seconds: bigint): Promise<boolean> {
    return this.#release(`Reserve(${seconds})`, (sdk) => sdk.reserve(seconds));
  }

  async #release(description: string, call: (sdk: GameServerSession) => Promise<void>): Promise<boolean> {
    const allocation = this.#record.allocationAt(this.#revision);
    if (allocation) allocation.release ??= "called";
    const acknowledged = await this.#call(description, call);
    if (allocation && acknowledged) allocation.release = "acknowledged";
    return acknowledged;
  }

  #shutdown(): Promise<boolean> {
    this.#record.shutdownCalled = true;
    return this.#call("Shutdown()", (sdk) => sdk.shutdown());
  }

  async #setLabel(): Promise<boolean> {
    const { label } = this.#record;
    const value = ++label.called;
    const acknowledged = await this.#call(`SetLabel(${value})`, (sdk) => sdk.setLabel("serial", `${value}`));
    if (acknowledged) label.acknowledged = Math.max(label.acknowledged, value);
    return acknowledged;
  }

  async #count(name: "score" | "rooms", countDiff: bigint): Promise<boolean> {
    const calls = this.#record.counterCalls[name];
    calls.called++;
    const acknowledged = await this.#call(`UpdateCounter(${name}, ${countDiff})`, (sdk) =>
      sdk.count(NEVER, (seen) => decideCounter(seen, { name, countDiff })),
    );
    if (acknowledged) calls.acknowledged++;
    return acknowledged;
  }

  async #retry(call: () => Promise<boolean>): Promise<void> {
    while (!(await call())) await this.#process.sleep(RETRY_MS);
  }

  /** Resolves to true if the sidecar acknowledged the call. */
  #call(description: string, call: (sdk: GameServerSession) => Promise<unknown>): Promise<boolean> {
    const { session, process } = this.sidecar;
    if (process.killed.aborted) return Promise.resolve(false);
    this.#record.note(`the game, having seen revision ${this.#revision}: ${description}`);
    return process.unlessKilled(call(session).then(() => true)).then(Boolean, () => false);
  }
}
