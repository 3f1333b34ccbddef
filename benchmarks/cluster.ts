/** A cluster in a new data folder, started like `npm start`, and plain requests to it. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { Agent, request } from "node:http";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { BenchmarkSkipped } from "./figure.ts";

export const ROOT = join(import.meta.dirname, "..");

/** Runs `run` in a new folder and removes it afterwards. */
export async function inFolder<T>(run: (folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), "stadion-bench-"));
  try {
    return await run(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Compiles a C file into `folder`. Throws `BenchmarkSkipped` when there is no compiler that makes static programs. */
export function compile(source: string, folder: string): string {
  const program = join(folder, basename(source, ".c"));
  const { status, error, stderr } = spawnSync("cc", ["-O2", "-static", "-pthread", "-o", program, source]);
  if (status !== 0) throw new BenchmarkSkipped(`needs a C compiler that makes static programs: ${error ?? stderr}`);
  return program;
}

/** Sends Ctrl-C to a process group if the benchmark exits before `ended` settles. */
export function interruptOnExit(pid: number, ended: Promise<unknown>): void {
  const interrupt = (): boolean => process.kill(-pid, "SIGINT");
  const forget = (): unknown => process.off("exit", interrupt);
  process.once("exit", interrupt);
  ended.then(forget, forget);
}

/** A program that runs a cluster in the foreground, and the time until it reported that the cluster is running. */
export class RunningCluster implements AsyncDisposable {
  readonly dataDir: string;
  readonly startedInMs: number;
  readonly #process: ChildProcess;
  readonly #agent = new Agent({ keepAlive: true });

  private constructor(dataDir: string, process: ChildProcess, startedInMs: number) {
    this.dataDir = dataDir;
    this.#process = process;
    this.startedInMs = startedInMs;
  }

  /** `command` gets the data folder as its last arguments. Rejects when the program ends before the cluster runs. */
  static async start(command: readonly string[], dataDir: string, cwd = ROOT): Promise<RunningCluster> {
    const [program = "", ...args] = command;
    const started = performance.now();
    // Its own process group, like a shell job, so that Ctrl-C reaches every process.
    const child = spawn(program, [...args, "--data-dir", dataDir], {
      cwd,
      detached: true,
      stdio: ["ignore", "pipe", "pipe"],
    });
    if (child.pid) interruptOnExit(child.pid, once(child, "exit"));
    let output = "";
    await new Promise<void>((resolve, reject) => {
      for (const stream of [child.stdout, child.stderr])
        stream.setEncoding("utf8").on("data", (chunk: string) => {
          output += chunk;
          if (output.includes("Stadion is running")) resolve();
        });
      child.once("error", reject);
      child.once("exit", () => reject(new Error(`the cluster did not start: ${output}`)));
    });
    return new RunningCluster(dataDir, child, performance.now() - started);
  }

  /** Sends a request over a keep-alive connection to the API's unix socket. */
  async ask(method: string, path: string, body?: string): Promise<{ readonly code: number; readonly body: string }> {
    return ask(join(this.dataDir, "api.sock"), this.#agent, method, path, body);
  }

  /** Creates an object. */
  async create(path: string, object: object): Promise<void> {
    const { code, body } = await this.ask("POST", path, JSON.stringify(object));
    if (code !== 201) throw new Error(`POST ${path} returned ${code}: ${body}`);
  }

  async get<T>(path: string): Promise<T> {
    const { code, body } = await this.ask("GET", path);
    if (code !== 200) throw new Error(`GET ${path} returned ${code}: ${body}`);
    return JSON.parse(body) as T;
  }

  /** The processes of one of its two components. */
  pid(part: "control-plane" | "node-agent"): number {
    for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
      const command = commandOf(pid);
      if (command[1]?.includes(part) && command.includes(`--data-dir=${this.dataDir}`)) return Number(pid);
    }
    throw new Error(`no ${part} of ${this.dataDir} runs`);
  }

  /** Sends Ctrl-C and waits for the exit. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy();
    const ended = once(this.#process, "exit");
    if (this.#process.exitCode === null) {
      process.kill(-(this.#process.pid ?? 0), "SIGINT");
      await ended;
    }
  }
}

/** The command that `npm start` runs. The system picks the ports, because another cluster may be running. */
export const START: readonly string[] = [process.execPath, "tools/start.mjs", "--api-port", "0"];

/** Sends one request and reads the whole response. */
export async function ask(
  socketPath: string,
  agent: Agent,
  method: string,
  path: string,
  body = "",
): Promise<{ readonly code: number; readonly body: string }> {
  return new Promise((resolve, reject) => {
    const headers = { "content-type": "application/json", "content-length": Buffer.byteLength(body) };
    request({ socketPath, agent, method, path, headers }, (response) => {
      text(response).then((answer) => resolve({ code: response.statusCode ?? 0, body: answer }), reject);
    })
      .once("error", reject)
      .end(body);
  });
}

/** Polls every 20 ms until the condition holds. Rejects after `withinMs`. */
export async function until(holds: () => Promise<boolean>, withinMs: number): Promise<void> {
  const end = performance.now() + withinMs;
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`timed out after ${withinMs / 1000} s`);
    await sleep(20);
  }
}

/** A process's private dirty memory in MB (proc(5), `smaps_rollup`). Linux only. */
export function privateMemory(pid: number): number {
  const [, kilobytes] = /^Private_Dirty:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, "utf8")) ?? [];
  return Number(kilobytes) / 1024;
}

/** A process's CPU time so far (proc(5), `stat`; a tick is 10 ms). Linux only. */
export function processorMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8")
    .replace(/^.*\) /, "")
    .split(" ");
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

function commandOf(pid: string): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
  } catch {
    return [];
  }
}
