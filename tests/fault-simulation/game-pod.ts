/** The Pod of a game: its sidecar, and its game processes. With reuse, the node agent's `supervise` plays the runner. */
import type { ReportRun } from "#api/core/supervision.ts";
import { supervise } from "#cluster/node/pod/supervise.ts";
import { HEALTH } from "./fleets.ts";
import { Game } from "./game.ts";
import { setPodStatus } from "./kubernetes.ts";
import { type Sidecar, type StateFile, startSidecar } from "./programs.ts";
import type { ServerRecord } from "./records.ts";
import { checkStart } from "./run-oracle.ts";
import type { Simulation } from "./simulation.ts";
import { Process } from "./timeline.ts";

const GRACE_MS = 10_000;

export class GamePod {
  readonly record: ServerRecord;
  sidecar: Sidecar;
  game: Game;
  readonly #simulation: Simulation;
  /** The kubelet's and the runner's part. */
  readonly #process: Process;
  readonly #stateFile: StateFile = {};

  constructor(simulation: Simulation, name: string) {
    this.#simulation = simulation;
    this.record = simulation.records.server(name);
    this.#process = new Process(simulation.timeline, "cluster", name);
    this.game = new Game(simulation, this);
    this.sidecar = this.#startSidecar();
    simulation.games.set(name, this);
  }

  boot(): void {
    this.game.boot();
    if (!this.record.stored?.spec.reuse) return void this.game.exited.then((code) => this.#end(code));
    const probe = (): void => {
      if (!this.sidecar.process.killed.aborted) this.sidecar.runs.probe();
      this.#process.after(HEALTH.periodSeconds * 1000, probe);
    };
    this.#process.after(HEALTH.initialDelaySeconds * 1000, probe);
    void this.#runGames();
  }

  exit(): void {
    this.record.exited = true;
    for (const process of [this.#process, this.game.process, this.sidecar.process]) process.kill();
    this.#simulation.games.delete(this.record.name);
  }

  crash(): void {
    this.game.exit(1);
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

  #end(exitCode: number): void {
    this.exit();
    void setPodStatus(this.#simulation, this.record.name, exitCode);
  }

  async #runGames(): Promise<void> {
    const clock = this.#process;
    for (let run = 1; ; run++) {
      const { game } = this;
      const live = {
        id: "",
        ended: game.exited.then((exitCode) => ({ exitCode, reason: "", finishedAt: clock.now() })),
        stop: () => void game.stop(),
        kill: () => game.exit(137),
      };
      const supervision = { run, graceMs: GRACE_MS, handler: () => this.#report, detached: clock.killed, clock };
      const { exitCode, startsAgain } = await supervise(live, supervision).ended;
      if (clock.killed.aborted) return;
      if (!startsAgain) return this.#end(exitCode);
      checkStart(this.#simulation.records, this.record);
      this.game = new Game(this.#simulation, this);
      void this.game.watch(this.sidecar);
      this.game.boot();
    }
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
    void this.game.watch(sidecar);
    return sidecar;
  }
}
