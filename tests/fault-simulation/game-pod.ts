/** The Pod of a game: its sidecar, its probes and its game processes. The node agent's `supervise` plays the runner. */
import { type Container, DEFAULT_GRACE_SECONDS, type Pod, type PodSpec } from "#api/core/pod.ts";
import type { Launch, ReportRun } from "#api/core/supervision.ts";
import type { LiveContainer } from "#local-kube/node/container-runtime.ts";
import { awaitLaunch, supervise } from "#local-kube/node/pod/supervise.ts";
import { aborted } from "#runtime/runnable.ts";
import { Game } from "./game.ts";
import { setPodStatus } from "./kubernetes.ts";
import { type Sidecar, type StateFile, startSidecar } from "./programs.ts";
import type { ServerRecord } from "./records.ts";
import { checkStart } from "./run-oracle.ts";
import type { Simulation } from "./simulation.ts";
import { Process } from "./timeline.ts";

export interface GameProcess {
  readonly process: Process;
  /** Resolves with the exit code, unless the Pod ends first. */
  readonly exited: Promise<number>;
  /** Resolves once it has opened its port. */
  readonly listening?: Promise<void>;
  boot(): void;
  /** SIGTERM. */
  stop(): Promise<void>;
  exit(code: number): void;
  /** Follows the GameServer, until either process ends. */
  watch(sidecar: Sidecar): Promise<void>;
  interfere?(): void;
}

export class GamePod {
  readonly record: ServerRecord;
  readonly container: Container;
  /** The container's files, which outlast its processes. */
  readonly files = new Map<string, string>();
  sidecar: Sidecar;
  /** The last process that was started. */
  game: GameProcess | undefined;
  /** Set once the container has ended for good. */
  exitCode: number | undefined;
  readonly #simulation: Simulation;
  readonly #spec: PodSpec;
  /** The kubelet's and the runner's part. */
  readonly #process: Process;
  readonly #stateFile: StateFile = {};
  #live: LiveContainer | undefined;
  readonly #runningReports: Promise<boolean>[] = [];

  constructor(simulation: Simulation, name: string) {
    this.#simulation = simulation;
    this.record = simulation.records.server(name);
    const pod = simulation.api.objects.get("/pods", `default/${name}`)?.object as unknown as Pod;
    this.#spec = pod.spec;
    this.container = pod.spec.containers.find((each) => each.name === "game") as Container;
    this.#process = new Process(simulation.timeline, "cluster", name);
    this.sidecar = this.#startSidecar();
    simulation.games.set(name, this);
  }

  boot(): void {
    this.#simulation.supervise(this.record.name, this.#runGames());
    void this.#probe();
  }

  /** Adds a process without booting it, as for a server that is already Allocated. */
  addGame(launch?: Launch): GameProcess {
    const { workload, records } = this.#simulation;
    if (this.game && !workload) checkStart(records, this.record);
    this.game = workload?.newGame(this, launch) ?? new Game(this.#simulation, this);
    void this.game.watch(this.sidecar);
    return this.game;
  }

  /** Reports that the container runs. The report of its exit waits for this one. */
  reportRunning(): Promise<boolean> {
    const report = setPodStatus(this.#simulation, this.record.name);
    this.#runningReports.push(report);
    return report;
  }

  /** The Pod is being deleted. */
  async terminate(): Promise<void> {
    if (this.#simulation.workload) {
      this.#live?.stop();
      await Promise.race([aborted(this.#process.killed), this.#process.sleep(this.#graceMs)]);
    }
    this.exit();
  }

  exit(): void {
    this.record.exited = true;
    for (const process of [this.#process, this.game?.process, this.sidecar.process]) process?.kill();
    this.#simulation.games.delete(this.record.name);
  }

  crash(): void {
    this.game?.exit(1);
  }

  /** `kill -9` of the sidecar. The kubelet restarts it. */
  killSidecar(): void {
    if (this.sidecar.process.killed.aborted) return;
    this.record.note("the sidecar is killed");
    this.sidecar.process.kill();
    this.#process.after(this.#simulation.timeline.around(500), () => {
      this.sidecar = this.#startSidecar();
    });
  }

  get #graceMs(): number {
    return (this.#spec.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS) * 1000;
  }

  /** A game's own liveness probe always passes, and its startup probe passes once it listens. */
  async #probe(): Promise<void> {
    const { livenessProbe, startupProbe } = this.container;
    if (livenessProbe?.httpGet?.path !== "/gshealthz") return;
    const { initialDelaySeconds = 0, periodSeconds = 10 } = livenessProbe;
    await this.#process.sleep(initialDelaySeconds * 1000);
    if (startupProbe) await this.game?.listening;
    for (;;) {
      if (!this.sidecar.process.killed.aborted) this.sidecar.runs.probe();
      await this.#process.sleep(periodSeconds * 1000);
    }
  }

  async #runGames(): Promise<void> {
    void this.reportRunning();
    for (let run = 1; ; run++) {
      this.#live = this.#startRun(run);
      const { exitCode, startsAgain } = await this.#live.ended;
      if (this.#process.killed.aborted) return;
      if (startsAgain) continue;
      this.exitCode = exitCode;
      this.exit();
      // A kubelet keeps its reports in order.
      for (const report of this.#runningReports) await report;
      await setPodStatus(this.#simulation, this.record.name, exitCode);
      return;
    }
  }

  #startRun(run: number): LiveContainer {
    const clock = this.#process;
    const { command = [], ports } = this.container;
    const supervision = {
      run,
      ports,
      graceMs: this.#graceMs,
      handler: () => this.#report,
      detached: clock.killed,
      clock,
    };
    if (command.includes("launch"))
      return awaitLaunch({ id: "", start: async (launch) => this.#startProcess(launch) }, supervision);
    return command.includes("run") ? supervise(this.#startProcess(), supervision) : this.#startProcess();
  }

  #startProcess(launch?: Launch): LiveContainer {
    const game = this.addGame(launch);
    game.boot();
    return {
      id: "",
      launch,
      ended: game.exited.then((exitCode) => ({ exitCode, reason: "", finishedAt: this.#process.now() })),
      stop: () => void game.stop(),
      kill: () => game.exit(137),
      waitForPort: async () => void (await game.listening),
    };
  }

  /** Some orders are lost, and some sidecars are killed in the middle of a change of runs. */
  readonly #report: ReportRun = async (report, signal) => {
    const { timeline, gamesInterfere } = this.#simulation;
    const { runs, process } = this.sidecar;
    if (process.killed.aborted) return "wait";
    const order = (await process.unlessKilled(runs.report(report, signal))) ?? "wait";
    if (!gamesInterfere || signal.aborted) return order;
    if (timeline.chance(0.03)) this.#process.after(timeline.around(5), () => this.killSidecar());
    return timeline.chance(0.05) ? "wait" : order;
  };

  #startSidecar(): Sidecar {
    const simulation = this.#simulation;
    const process = simulation.spawn("sidecar");
    const sidecar = startSidecar(simulation.network, process, this.record.name, this.#stateFile);
    simulation.supervise(process.name, sidecar.exited);
    void this.game?.watch(sidecar);
    return sidecar;
  }
}
