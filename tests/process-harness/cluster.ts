/** A cluster with its own data folder, started and used as a user would. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, inject } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBundled } from "../../tools/bundled.mjs";
import { type ApiAnswer, type ApiRequest, askSocket, type Kubeconfig, readKubeconfig } from "./api.ts";
import { eventually } from "./eventually.ts";
import { kubectl } from "./kubectl.ts";
import { killAll, processesOf, type RunningProcess } from "./processes.ts";
import { type CommandResult, Program, type RunOptions, run } from "./program.ts";

export const ROOT = join(import.meta.dirname, "..", "..");
/** What `npx stadion` runs. */
export const STADION = join(ROOT, "tools", "stadion.mjs");
/** What `STADION` loads if the bundles are up to date. */
const BUNDLE = join(ROOT, "dist", "stadion.mjs");

/** The supervisor's last output after a graceful shutdown. */
export const GRACEFUL_SHUTDOWN = /Stopping the game servers and the cluster[\s\S]*Stopped\.\n$/;

/** A Pod's process, as the node agent reports it. */
interface ContainerInfo {
  readonly pod: string;
  readonly container: string;
  readonly pid?: number;
  readonly logFile: string;
}

type Part = "control-plane" | "node-agent";

/** Port flags unique to this test process, because test files run in parallel. */
export function ownPorts(): readonly string[] {
  const first = 10_000 + 500 * Number(process.env.VITEST_POOL_ID ?? 0);
  return ["--game-ports", `${first}-${first + 249}`, "--sdk-ports", `${first + 250}-${first + 499}`];
}

export class Cluster {
  /** Holds the data folder and other test files, such as programs. */
  readonly home: string = mkdtempSync(join(inject("runFolder"), "c-"));
  readonly dataDir: string = join(this.home, "d");
  readonly kubeconfig: string = join(this.dataDir, "kubeconfig");
  /** The `stadion` command. A test of upgrades sets it to that of an earlier release. */
  program: string = STADION;
  #supervisor: Program | undefined;
  #isBundled = false;

  /** The supervisor that was started last. */
  get supervisor(): Program {
    if (!this.#supervisor) throw new Error("the cluster was not started");
    return this.#supervisor;
  }

  /** Runs `stadion start` in the background, without waiting for anything. */
  launch(...flags: readonly string[]): Program {
    const ports = flags.includes("--game-ports") ? [] : ownPorts();
    const args = [this.program, "--data-dir", this.dataDir, "start", "--api-port", "0", ...ports, ...flags];
    this.#isBundled = isBundled();
    this.#supervisor = new Program(process.execPath, args);
    return this.#supervisor;
  }

  /** Starts the cluster and waits until it reports that it is running. */
  async start(...flags: readonly string[]): Promise<void> {
    await this.launch(...flags).prints(/Ctrl-C stops it/);
  }

  /** Sends Ctrl-C and waits for the exit. */
  async stop(): Promise<CommandResult> {
    this.supervisor.ctrlC();
    return this.supervisor.ended;
  }

  /** All of its running processes, including game servers. */
  processes(): readonly RunningProcess[] {
    return processesOf(this.dataDir);
  }

  /** The process of one component. Throws if it is not running. */
  part(name: Part): RunningProcess {
    const found = this.processes().find(({ command }) => /([^/]*)\.(ts|mjs)$/.exec(command[1] ?? "")?.[1] === name);
    if (!found) throw new Error(`no ${name} of ${this.dataDir} is running`);
    return found;
  }

  /** Stops the cluster gracefully, then kills any leftover processes and returns their commands. */
  async end(): Promise<readonly string[]> {
    if (this.#supervisor?.isRunning) await this.stop();
    const left = this.processes();
    killAll(left);
    return left.map(({ command }) => command.join(" "));
  }

  /** Returns kubectl's output, and throws on a non-zero exit code. A string is split at spaces. */
  async kubectl(command: string | readonly string[], options?: RunOptions): Promise<string> {
    return succeeded(`kubectl ${command}`, await this.tryKubectl(command, options));
  }

  tryKubectl(command: string | readonly string[], options?: RunOptions): Promise<CommandResult> {
    return run(kubectl(), this.kubectlArguments(command), options);
  }

  /** In the background. */
  startKubectl(command: string | readonly string[]): Program {
    return new Program(kubectl(), this.kubectlArguments(command));
  }

  kubectlArguments(command: string | readonly string[]): readonly string[] {
    return ["--kubeconfig", this.kubeconfig, "--cache-dir", join(this.home, "cache"), ...words(command)];
  }

  /** Returns the output of `stadion`, and throws on a non-zero exit code. */
  async stadion(command: string | readonly string[], options?: RunOptions): Promise<string> {
    return succeeded(`stadion ${command}`, await this.tryStadion(command, options));
  }

  tryStadion(command: string | readonly string[], options?: RunOptions): Promise<CommandResult> {
    return run(process.execPath, this.#arguments(command, options), options);
  }

  startStadion(command: string | readonly string[], options?: Pick<RunOptions, "env">): Program {
    return new Program(process.execPath, this.#arguments(command), options);
  }

  /**
   * `STADION` spends up to a quarter of a short command on checking the bundles, so only `launch` does that. A command in
   * another folder still goes through it, because hints there show its path.
   */
  #arguments(command: string | readonly string[], { cwd }: RunOptions = {}): readonly string[] {
    const program = this.program === STADION && this.#isBundled && cwd === undefined ? BUNDLE : this.program;
    return [program, "--data-dir", this.dataDir, ...words(command)];
  }

  get access(): Kubeconfig {
    return readKubeconfig(this.kubeconfig);
  }

  /** Over the unix socket. */
  ask(request: ApiRequest): Promise<ApiAnswer> {
    return askSocket(join(this.dataDir, "api.sock"), request);
  }

  /** Returns the response body. Throws unless the status is 200. */
  async get<T>(path: string): Promise<T> {
    const { code, body } = await this.ask({ path });
    if (code !== 200) throw new Error(`GET ${path} returned ${code}: ${JSON.stringify(body)}`);
    return body as T;
  }

  /** The servers of a fleet or of the whole namespace, sorted by name. */
  async gameServers(fleet?: string): Promise<readonly GameServer[]> {
    const query = fleet === undefined ? "" : `?labelSelector=agones.dev%2Ffleet%3D${fleet}`;
    const path = `/apis/agones.dev/v1/namespaces/default/gameservers${query}`;
    return (await this.get<{ readonly items: readonly GameServer[] }>(path)).items;
  }

  fleet(name: string, namespace = "default"): Promise<Fleet> {
    return this.get(`/apis/agones.dev/v1/namespaces/${namespace}/fleets/${name}`);
  }

  /**
   * Waits until a fleet has exactly this many servers, all in the given states (Ready by default) and none terminating.
   */
  async servers(fleet: string, count: number, states: readonly string[] = ["Ready"]): Promise<readonly GameServer[]> {
    return eventually(async () => {
      const servers = await this.gameServers(fleet);
      const shown = servers.map(stateOf);
      if (servers.length === count && shown.every((state) => states.includes(state))) return servers;
      throw new Error(`fleet ${fleet} should have ${count} servers ${states.join(" or ")}, has: ${shown.join(", ")}`);
    });
  }

  /** Waits until a game server is in a state. */
  async server(name: string, state = "Ready"): Promise<GameServer> {
    return eventually(async () => {
      const server = await this.get<GameServer>(`/apis/agones.dev/v1/namespaces/default/gameservers/${name}`);
      if (stateOf(server) === state) return server;
      throw new Error(`game server ${name} should be ${state}, is ${stateOf(server)}`);
    });
  }

  /** The processes of all Pods, by Pod. Waits until a newly started node agent is ready. */
  async containers(): Promise<ReadonlyMap<string, ContainerInfo>> {
    const ask = async (path: string) => (await askSocket(join(this.dataDir, "agent.sock"), { path })).body;
    await eventually(async () => expect(await ask("/healthz")).toMatchObject({ ready: true }));
    const all = (await ask("/containers")) as readonly ContainerInfo[];
    return new Map(all.filter(({ pid }) => pid !== undefined).map((container) => [container.pod, container]));
  }

  /** The process of a game server. Throws if it has none. */
  async pid(name: string | undefined): Promise<number> {
    const { pid } = (await this.containers()).get(name ?? "") ?? {};
    if (pid === undefined) throw new Error(`game server ${name} has no process`);
    return pid;
  }
}

/**
 * A cluster shared by the tests of a file or group. Fails if it cannot start, or if a process survives its shutdown.
 */
export function useCluster(...flags: readonly string[]): Cluster {
  const cluster = new Cluster();
  beforeAll(() => cluster.start(...flags));
  afterAll(async () => {
    const left = await cluster.end();
    if (left.length > 0) throw new Error(`leftover processes: ${left.join("; ")}`);
  });
  return cluster;
}

const stateOf = ({ metadata, status }: GameServer): string =>
  metadata.deletionTimestamp ? "Deleting" : (status?.state ?? "none");

const words = (command: string | readonly string[]): readonly string[] =>
  typeof command === "string" ? command.split(" ") : command;

function succeeded(shown: string, { code, out, err }: CommandResult): string {
  if (code !== 0) throw new Error(`${shown} ended with ${code}: ${err}${out}`);
  return out;
}
