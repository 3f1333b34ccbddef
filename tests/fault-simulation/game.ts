/** A game process. It knows only what the SDK shows it, and records each call for the oracle. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { decideCounter } from "#sdkserver/counts/decide-counter.ts";
import { decideRemoval } from "#sdkserver/counts/decide-list.ts";
import type { GameServerSession } from "#sdkserver/game-server-session.ts";
import { HEALTH } from "./fleets.ts";
import type { GamePod } from "./game-pod.ts";
import type { Sidecar } from "./programs.ts";
import type { RunRecord, ServerRecord } from "./records.ts";
import { checkView, NOT_ENDED_BY_PREDECESSOR } from "./run-oracle.ts";
import type { Simulation } from "./simulation.ts";
import { Process } from "./timeline.ts";

const NEVER = new AbortController().signal;
const RETRY_MS = 300;

export class Game {
  readonly process: Process;
  /** Resolves with the exit code, unless the Pod ends first. */
  readonly exited: Promise<number>;
  readonly #simulation: Simulation;
  readonly #pod: GamePod;
  readonly #name: string;
  readonly #record: ServerRecord;
  readonly #run: RunRecord;
  readonly #reuses: boolean;
  readonly #exit = Promise.withResolvers<number>();
  readonly #players = new Set<string>();
  #seen: GameServer | undefined;
  /** Identifies the allocation that the game is serving. */
  #match: string | undefined;
  #lastMatch: string | undefined;
  /** The last state that the game requested is Shutdown, and the call was acknowledged. */
  #isShuttingDown = false;

  constructor(simulation: Simulation, pod: GamePod) {
    this.#simulation = simulation;
    this.#pod = pod;
    this.#name = pod.record.name;
    this.#record = pod.record;
    this.#run = pod.record.run;
    this.#reuses = pod.record.stored?.spec.reuse !== undefined;
    this.process = new Process(simulation.timeline, "cluster", this.#name);
    this.exited = this.#exit.promise;
    this.#run.process = "running";
  }

  /** Calls Ready(), and then makes other calls at random while it has no match. */
  boot(): void {
    const { timeline } = this.#simulation;
    const act = (): void => {
      if (this.#simulation.gamesInterfere) this.interfere();
      this.process.after(timeline.around(6000), act);
    };
    const ping = (): void => {
      if (!this.#pod.sidecar.process.killed.aborted) this.#pod.sidecar.runs.session.ping();
      if (this.#seen?.status?.state !== "Shutdown") this.process.after(HEALTH.periodSeconds * 500, ping);
    };
    if (this.#reuses) this.process.after(timeline.between(0, HEALTH.initialDelaySeconds * 1000), ping);
    this.process.after(timeline.around(200), async () => {
      await this.#retry(() => this.#ready());
      this.process.after(timeline.around(6000), act);
    });
  }

  exit(code: number): void {
    if (this.process.killed.aborted) return;
    this.#record.note(`process ${this.#run.number} exits with ${code}`);
    if (code === 0 && !this.#isShuttingDown) this.#run.endedHavingSeen = Number.POSITIVE_INFINITY;
    this.#run.process = "exited";
    this.process.kill();
    this.#exit.resolve(code);
  }

  /** SIGTERM from the runner. The game makes some last calls, and a few games crash or hang. */
  async stop(): Promise<void> {
    const { timeline, records } = this.#simulation;
    if (this.#run.endedHavingSeen === undefined) records.violation(NOT_ENDED_BY_PREDECESSOR, "SIGTERM", this.#record);
    const calls = [
      () => this.#count("score", 1n),
      () => this.#setLabel(),
      () => this.#ready(),
      () => this.#reserve(1n),
      () => this.#shutdown(),
      () => this.#call("Allocate()", (sdk) => sdk.allocate()),
      () => this.#call("confirms late", (sdk) => sdk.setAnnotation("claimed", "true")),
    ];
    while (timeline.chance(0.6)) {
      await this.process.sleep(timeline.around(timeline.pick([5, 50, 1000])));
      records.count("late calls");
      void timeline.pick(calls)();
    }
    if (timeline.chance(0.97)) this.exit(timeline.chance(0.03) ? 1 : timeline.pick([0, 143]));
  }

  /** Follows the GameServer, until either process ends. */
  async watch({ runs, process }: Sidecar): Promise<void> {
    try {
      for await (const server of runs.session.watch(AbortSignal.any([process.killed, this.process.killed])))
        this.#see(server);
    } catch {
      // The sidecar was killed, or the GameServer was deleted before the sidecar loaded it.
    }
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

  #see(server: GameServer): void {
    if (this.process.killed.aborted) return;
    this.#seen = server;
    if (this.#reuses) checkView(this.#simulation.records, this.#record, this.#run, server);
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

  /** A lobby frees a room when its player leaves. Without reuse, it stays Allocated when it is empty. */
  async #host(player: string): Promise<void> {
    if (this.#players.has(player)) return;
    this.#players.add(player);
    await this.process.sleep(this.#simulation.timeline.around(1500));
    this.#run.removedPlayers.add(player);
    await this.#call(`RemoveListValue(${player})`, (sdk) =>
      sdk.count(NEVER, (seen) => decideRemoval(seen, "players", player)),
    );
    await this.#count("rooms", -1n);
    if (this.#reuses && this.#players.size === this.#run.removedPlayers.size) await this.#finish();
  }

  /** Players arrive if the caller got the response. Some games announce themselves to their backend and start anyway. */
  async #play(match: string, requestId: string): Promise<void> {
    const { timeline, records, matchesEnd } = this.#simulation;
    const patienceMs = timeline.pick([0, 15_000, Number.POSITIVE_INFINITY]);
    const giveUpAt = timeline.now + patienceMs;
    const request = records.requests.get(requestId);
    const hasPlayers = (): boolean => !request || request.received.has(this.#name);
    do await this.process.sleep(timeline.around(500));
    while (this.#match === match && !hasPlayers() && timeline.now < giveUpAt);
    if (this.#match !== match) return;
    if (request?.claimTimeoutMs && (hasPlayers() || patienceMs === 0)) {
      if (timeline.chance(0.25)) return;
      await this.#confirm(request.claimTimeoutMs);
    } else await this.#setLabel();
    if (!matchesEnd) return;
    await this.process.sleep(timeline.around(2000));
    if (this.#match !== match) return;
    this.#match = undefined;
    if (this.#reuses && timeline.chance(0.7)) return this.#finish();
    const end = timeline.pick([this.#ready, this.#ready, this.#shutdown, () => this.#reserve(1n)]);
    await this.#retry(async () => this.#match !== undefined || end.call(this));
  }

  /** Ends the run in one of the ways that games do, sometimes with a change or a timer still pending. */
  async #finish(): Promise<void> {
    const { timeline } = this.#simulation;
    if (timeline.chance(0.5)) void this.#setLabel();
    if (timeline.chance(0.15) && this.#match === undefined) await this.#reserve(BigInt(timeline.pick([2, 4])));
    if (timeline.chance(0.75)) await this.#retry(() => this.#shutdown());
    else this.exit(0);
    if (timeline.chance(0.3)) this.exit(0);
  }

  /** Some confirmations are stuck in the sidecar until after the deadline, and their matches go on for longer than that. */
  async #confirm(timeoutMs: number): Promise<void> {
    const { timeline } = this.#simulation;
    const isStuck = timeline.chance(0.1);
    if (isStuck) this.#pod.sidecar.link.droppedUntil = timeline.now + timeoutMs + 2000;
    await this.#retry(async () => {
      const allocation = this.#record.allocationAt(this.#revision);
      if (allocation) allocation.isConfirming = true;
      const acknowledged = await this.#call("confirms", (sdk) => sdk.setAnnotation("claimed", "true"));
      if (acknowledged && allocation) allocation.confirmedAt ??= timeline.now;
      return acknowledged;
    });
    if (isStuck || timeline.chance(0.2)) await this.process.sleep(timeoutMs + 4000);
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
    this.#run.readyCalled = true;
    this.#isShuttingDown = false;
    if (allocation) allocation.release ??= "called";
    const acknowledged = await this.#call(description, call);
    if (allocation && acknowledged) allocation.release = "acknowledged";
    return acknowledged;
  }

  async #shutdown(): Promise<boolean> {
    this.#run.endedHavingSeen = this.#revision;
    this.#isShuttingDown = await this.#call("Shutdown()", (sdk) => sdk.shutdown());
    return this.#isShuttingDown;
  }

  async #setLabel(): Promise<boolean> {
    const { label } = this.#run;
    const value = ++label.called;
    const acknowledged = await this.#call(`SetLabel(${value})`, (sdk) => sdk.setLabel("serial", `${value}`));
    if (acknowledged) label.acknowledged = Math.max(label.acknowledged, value);
    return acknowledged;
  }

  async #count(name: "score" | "rooms", countDiff: bigint): Promise<boolean> {
    const calls = this.#run.counterCalls[name];
    calls.called++;
    const acknowledged = await this.#call(`UpdateCounter(${name}, ${countDiff})`, (sdk) =>
      sdk.count(NEVER, (seen) => decideCounter(seen, { name, countDiff })),
    );
    if (acknowledged) calls.acknowledged++;
    return acknowledged;
  }

  async #retry(call: () => Promise<boolean>): Promise<void> {
    while (!(await call())) await this.process.sleep(RETRY_MS);
  }

  /** Resolves to true if the sidecar acknowledged the call. */
  #call(description: string, call: (sdk: GameServerSession) => Promise<unknown>): Promise<boolean> {
    const { runs, process } = this.#pod.sidecar;
    if (process.killed.aborted || this.process.killed.aborted) return Promise.resolve(false);
    this.#record.note(`process ${this.#run.number}, having seen revision ${this.#revision}: ${description}`);
    return process.unlessKilled(call(runs.session).then(() => true)).then(Boolean, () => false);
  }
}
