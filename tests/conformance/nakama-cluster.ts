/** A local cluster and a PostgreSQL for a real Nakama, with their default ports. They last as long as the process's namespaces. */
import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { killAll, processesOf, type RunningProcess } from "#tests/process-harness/processes.ts";
import { Program } from "#tests/process-harness/program.ts";
import { eventually, launchNakama, prints, startPostgres, succeed } from "./nakama-programs.ts";
import { ROOT } from "./workspace.ts";

export class NakamaCluster {
  readonly folder: string;
  readonly dataDir: string;
  readonly #stadion: readonly string[];

  constructor(parent: string) {
    // Agones' game listens on every interface.
    assert.deepEqual(Object.keys(networkInterfaces()), ["lo"]);
    this.folder = mkdtempSync(join(parent, "n-"));
    this.dataDir = join(this.folder, "d");
    this.#stadion = [join(ROOT, "tools/stadion.mjs"), "--data-dir", this.dataDir];
  }

  async start(...flags: readonly string[]): Promise<void> {
    const cluster = this.launch("start", "--no-quick-start", "--game-ports", "7400-8000", ...flags);
    await Promise.all([prints(cluster, /Ctrl-C stops it/), startPostgres(this.folder)]);
  }

  launch(...args: readonly string[]): Program {
    return new Program(process.execPath, [...this.#stadion, ...args]);
  }

  stadion(...args: readonly string[]): Promise<string> {
    return succeed(process.execPath, [...this.#stadion, ...args]);
  }

  async startNakama(modules: string, ...flags: readonly string[]): Promise<Program> {
    const nakama = launchNakama(this.folder, modules, ...flags);
    await prints(nakama, /Startup done/);
    return nakama;
  }

  /** Starts the lobby example's fleet, and waits for its servers. */
  async startLobby(replicas: number, game: string = join(ROOT, "examples/lobby/game.ts")): Promise<void> {
    await this.stadion("images", "add", "example.com/lobby-game", "--", process.execPath, game);
    await this.stadion("apply", "-f", join(ROOT, "examples/lobby/fleet.yaml"));
    await this.stadion("scale", "fleet", "lobby", "--replicas", `${replicas}`);
    await this.untilReady("lobby", replicas);
  }

  async untilReady(fleet: string, count: number): Promise<void> {
    await eventually(async () => {
      const { status } = JSON.parse(await this.stadion("get", "fleet", fleet, "-o", "json"));
      assert.equal(status?.readyReplicas ?? 0, count);
    });
  }

  kill(isWanted: (each: RunningProcess) => boolean): void {
    const found = processesOf(this.dataDir).filter(isWanted);
    assert.notEqual(found.length, 0, "there is no such process");
    killAll(found);
  }

  crashGame(port: string): void {
    this.kill(({ environment }) => environment.PORT === port);
  }
}
