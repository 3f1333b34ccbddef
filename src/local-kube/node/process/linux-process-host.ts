/**
 * `ProcessHost` on Linux.
 *
 *     agent ── spawn, own session and group ──▶ /bin/sh (the keeper) ──▶ the container's command
 *                                                 └ on exit: writes RUN.exit, kills the rest of the group
 *
 * The command's output reaches the log through `output-reader.ts`.
 *
 * The keeper is a shim of about 120 KB that records the exit code even if no agent is running. Every process of a run has the run
 * file in its `STADION_RUN` variable. Recovery uses that, never a stored pid.
 */
import { basename, dirname, join } from "node:path";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import {
  commandLineOf,
  isAlive,
  type ProcessIdentity,
  processesWith,
  readStat,
  stdoutPathOf,
  variableOfAll,
} from "#runtime/proc-files.ts";
import { Rounds } from "../rounds.ts";
import { KEEPER, KEEPER_NAME, killLeftovers, RUN_VARIABLE, RunProcess } from "./linux-keeper.ts";
import { untilOutputIsLogged } from "./output-reader.ts";
import { runToExit } from "./piped-command.ts";
import {
  commandsFileOf,
  type ExecRequest,
  type HostCapabilities,
  type HostProcess,
  isHooksFile,
  logFileOf,
  NO_ISOLATION,
  type ProcessEnd,
  type ProcessHost,
  type SpawnRequest,
} from "./process-host.ts";
import { ProcessStarter } from "./process-starter.ts";
import { hasLog, readEnd } from "./run-files.ts";
import { type ExecResult, type Invocation, type Spawned, type Stdio, spawnDetached } from "./spawn.ts";
import { canSwitchUsers, commandAs } from "./switch-user.ts";

/** Variable names that a shell passes to its child unchanged. */
const plainName = /^(?!(?:IFS|OPTIND|PPID|PWD|OLDPWD|SHLVL|ENV|PS[0-9]|_)$)[A-Za-z_][A-Za-z0-9_]*$/;

const ADOPTED_POLL_MS = 500;
const STRAY_SWEEP_MS = 5000;
const SWEEP_RETRY_MS = 500;
/** How long a process ID is taken to belong to the same run. The kernel needs far longer to come round to an ID again. */
const KNOWN_RUNS_MS = 2000;

/** Processes, each with its run file. */
type Members = Awaited<ReturnType<typeof processesWith>>;

export interface LinuxProcessHostOptions {
  readonly clock: Clock;
  /** Gets the steps of each stop. */
  readonly log?: Logger;
  /** The keepers' shell, which can be any POSIX shell. Default `/bin/sh`. */
  readonly shell?: string;
  /** Delay after a run ends before processes that left its group are killed. Default 5 s. */
  readonly straySweepMs?: number;
}

export function createLinuxProcessHost(options: LinuxProcessHostOptions): ProcessHost {
  return new LinuxProcessHost(options);
}

function invocationOf({ runFile, command, environment, workingDirectory, user }: ExecRequest): Invocation {
  const marked = { ...environment, [RUN_VARIABLE]: runFile };
  return { command: commandAs(user, command), environment: marked, workingDirectory };
}

class LinuxProcessHost implements ProcessHost {
  readonly #clock: Clock;
  readonly #log: Logger | undefined;
  readonly #shell: string;
  readonly #straySweepMs: number;
  #sweepDue = false;
  readonly #adopted = new Map<RunProcess, () => void>();
  /** Maps `STADION_RUN` to the current run file for runs whose folder was moved. Their keepers cannot write an exit file. */
  readonly #moved = new Map<string, string>();
  readonly #toSweep = new Set<string>();
  readonly #sweeps = new Set<Promise<void>>();
  /** The run of each process that recent scans have seen, or "" if it has none. */
  #known = { until: Number.NEGATIVE_INFINITY, runs: new Map<number, string>() };
  /** The runs whose processes the next scan collects. */
  #wanted = new Map<string, number[]>();
  readonly #scans = new Rounds(() => this.#scan());
  #polling = false;
  readonly #starter = new ProcessStarter();

  constructor(options: LinuxProcessHostOptions) {
    const { clock, shell = "/bin/sh", straySweepMs = STRAY_SWEEP_MS } = options;
    this.#clock = clock;
    this.#log = options.log;
    this.#shell = shell;
    this.#straySweepMs = straySweepMs;
  }

  async spawn(request: SpawnRequest): Promise<HostProcess> {
    const { runFile, command, environment, workingDirectory, user } = request;
    const odd = Object.entries(environment).filter(([name]) => !plainName.test(name));
    const words = odd.length === 0 ? command : ["/usr/bin/env", ...odd.map(([k, v]) => `${k}=${v}`), ...command];
    const plain = Object.fromEntries(Object.entries(environment).filter(([name]) => plainName.test(name)));
    const { identity, exited } = await this.#starter.start(
      {
        command: [this.#shell, "-c", KEEPER, KEEPER_NAME, ...commandAs(user, words)],
        environment: { ...plain, [RUN_VARIABLE]: runFile },
        workingDirectory,
      },
      request,
    );
    const ended = exited.then(async (exitCode) => {
      const waited = { exitCode, finishedAt: this.#clock.now() };
      return (await this.#afterEnd(runFile)) ?? waited;
    });
    return this.#runProcess(runFile, identity, ended);
  }

  #runProcess(runFile: string, identity: ProcessIdentity, ended: HostProcess["ended"]): RunProcess {
    return new RunProcess({
      runFile,
      identity,
      ended,
      marked: () => this.#processesOf(runFile),
      clock: this.#clock,
      log: this.#log,
    });
  }

  exec(request: ExecRequest, signal: AbortSignal): Promise<ExecResult> {
    return runToExit(invocationOf(request), signal, this.#clock);
  }

  startCommand(request: ExecRequest, stdio: Stdio): Promise<Spawned> {
    return spawnDetached(invocationOf(request), stdio);
  }

  canSwitchUsers(): boolean {
    return canSwitchUsers();
  }

  async recover(folder: string): Promise<ReadonlyMap<string, HostProcess>> {
    const below = `${folder}/`;
    const all = await processesWith(RUN_VARIABLE);
    for (const { pid, value } of all) {
      if (value.startsWith(below)) continue;
      // An open log follows a moved folder but not a copy, whose agent must not adopt these processes.
      const log = stdoutPathOf(pid);
      if (!log?.startsWith(below)) continue;
      const runFile = join(dirname(log), basename(value));
      if (logFileOf(runFile) === log) this.#moved.set(value, runFile);
    }
    const members = this.#withCurrentPaths(all).filter(({ value }) => value.startsWith(below));
    const found = new Map<string, HostProcess>();
    for (const { pid, value } of members) {
      const keeper = commandLineOf(pid)[3] === KEEPER_NAME ? readStat(pid) : undefined;
      // Until it calls exec, the keeper's child has the same command line, but it leads no group.
      if (keeper?.group === pid) found.set(value, this.#adopt(value, { pid, startTime: keeper.startTime }));
    }
    const live = new Set([...found.keys()].flatMap((runFile) => [runFile, commandsFileOf(runFile)]));
    await killLeftovers(members.flatMap(({ pid, value }) => (live.has(value) || isHooksFile(value) ? [] : pid)));
    return found;
  }

  #withCurrentPaths(members: Members): Members {
    return members.map(({ pid, value }) => ({ pid, value: this.#moved.get(value) ?? value }));
  }

  #adopt(runFile: string, identity: ProcessIdentity): HostProcess {
    const { promise, resolve } = Promise.withResolvers<ProcessEnd | undefined>();
    const adopted = this.#runProcess(runFile, identity, promise);
    this.#adopted.set(adopted, () => void this.#afterEnd(runFile).then(resolve));
    this.#pollAdopted();
    adopted.resume();
    return adopted;
  }

  /** Only a parent is notified of an exit, so one timer polls all adopted runs. */
  #pollAdopted(): void {
    if (this.#polling || this.#adopted.size === 0) return;
    this.#polling = true;
    this.#clock.after(ADOPTED_POLL_MS, () => {
      this.#polling = false;
      for (const [adopted, ended] of this.#adopted) {
        if (isAlive(adopted.identity)) continue;
        this.#adopted.delete(adopted);
        ended();
      }
      this.#pollAdopted();
    });
  }

  /**
   * Cleans up after a run and returns how it ended. A keeper that wrote its exit file has killed its group, so processes that left
   * the group can be swept later, in a batch. Without the file, the keeper was killed and its child may still be running.
   */
  async #afterEnd(runFile: string): Promise<ProcessEnd | undefined> {
    const end = await this.endOf(runFile);
    if (end) this.#sweepLater(runFile);
    else await this.killStrays(runFile);
    await untilOutputIsLogged(runFile, this.#clock);
    return end;
  }

  #sweepLater(runFile: string): void {
    this.#toSweep.add(runFile);
    if (this.#sweepDue) return;
    this.#sweepDue = true;
    this.#clock.after(this.#straySweepMs, () => {
      this.#sweepDue = false;
      void this.killStrays(runFile);
    });
  }

  /** Kills every process of the run, and of the runs that wait for a sweep. */
  killStrays(runFile: string): Promise<void> {
    this.#toSweep.add(runFile);
    return this.#sweep();
  }

  async finishSweeps(): Promise<void> {
    await Promise.all([...this.#sweeps, this.#sweep()]);
  }

  #sweep(): Promise<void> {
    const runs = [...this.#toSweep].flatMap((each) => [each, commandsFileOf(each)]);
    this.#toSweep.clear();
    const sweep = Promise.all(runs.map((each) => this.#processesOf(each)))
      .then((pids) => killLeftovers(pids.flat()))
      .finally(() => this.#sweeps.delete(sweep));
    this.#sweeps.add(sweep);
    return sweep;
  }

  /** One scan serves all runs that were asked for before it began. */
  async #processesOf(runFile: string): Promise<readonly number[]> {
    const pids = this.#wanted.get(runFile) ?? [];
    this.#wanted.set(runFile, pids);
    await this.#scans.next();
    return pids;
  }

  /** Retries until it succeeds, because callers rely on no process being left. */
  async #scan(): Promise<void> {
    const wanted = this.#wanted;
    this.#wanted = new Map();
    const now = this.#clock.monotonic();
    if (now >= this.#known.until) this.#known = { until: now + KNOWN_RUNS_MS, runs: new Map() };
    const known = this.#known.runs;
    // A reused server waits for this after each match, so it must not read every other process again.
    const isOfOtherRun = (pid: number): boolean => known.has(pid) && !wanted.has(known.get(pid) ?? "");
    for (;;) {
      try {
        const all = this.#withCurrentPaths(await variableOfAll(RUN_VARIABLE, isOfOtherRun));
        for (const { pid, value } of all) known.set(pid, value);
        // A process that has cleared its environment is still in its keeper's session.
        for (const { pid, value } of all) if (!value) known.set(pid, known.get(readStat(pid)?.session ?? 0) ?? "");
        for (const { pid } of all) wanted.get(known.get(pid) ?? "")?.push(pid);
        return;
      } catch {
        await this.#clock.sleep(SWEEP_RETRY_MS);
      }
    }
  }

  endOf(runFile: string): Promise<ProcessEnd | undefined> {
    return readEnd(runFile);
  }

  wasSpawned(runFile: string): Promise<boolean> {
    return hasLog(runFile);
  }

  capabilities(): HostCapabilities {
    return NO_ISOLATION;
  }
}
