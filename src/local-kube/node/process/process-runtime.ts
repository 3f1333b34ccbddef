/** Runs containers as operating-system processes. */
import { EXIT_CODE_LOST } from "#api/core/container-exit.ts";
import { awaitsLaunch, isSupervised, type Launch, takenPortWarning } from "#api/core/supervision.ts";
import { memoryLimitOf } from "#api/core/usage.ts";
import type { Clock } from "#runtime/clock.ts";
import { CommandError } from "#runtime/find-executable.ts";
import { listeningSockets, onlyOnLoopback } from "#runtime/listening-ports.ts";
import { hideLoaderVariables } from "#runtime/loader-variables.ts";
import { missingInterpreter } from "#runtime/program-path.ts";
import type { ProcessFamily } from "#runtime/socket-owner.ts";
import { SocketTable } from "#runtime/socket-table.ts";
import { waitForPort } from "#runtime/wait-for-port.ts";
import {
  type ContainerEnd,
  type ContainerRuntime,
  type LaunchSettings,
  type LiveContainer,
  type RecoveredRun,
  type StartRequest,
  type StartResult,
  unknownEnd,
} from "../container-runtime.ts";
import { ContainerConfigError } from "../environment/downward-api.ts";
import { type ImageCommand, type ImageResolver, unmappedImage } from "../image-resolver.ts";
import { logTail } from "../logs/container-log.ts";
import { containersOf } from "../pod/decide-pod.ts";
import type { PodEvents } from "../pod/pod-events.ts";
import { BuildCopies } from "./build-copies.ts";
import { containerExec, saveExecContext } from "./container-exec.ts";
import { checkParameters, launched, readLaunch, saveLaunch } from "./launch.ts";
import { RUN_VARIABLE } from "./linux-keeper.ts";
import { type PrepareOptions, prepareSpawn } from "./prepare-spawn.ts";
import {
  type HostProcess,
  hooksFileOf,
  logFileOf,
  type ProcessEnd,
  SpawnError,
  type SpawnRequest,
} from "./process-host.ts";
import { addNote, hidesGameCode, readNotes } from "./run-files.ts";
import { findTakenPorts, portsToOpen } from "./taken-ports.ts";

export interface ProcessRuntimeOptions extends PrepareOptions {
  readonly images: ImageResolver;
  readonly events: PrepareOptions["events"] & Pick<PodEvents, "portTaken">;
  readonly clock: Clock;
  /** Runs that `ProcessHost.recover` found; each is taken out when its container claims it. */
  readonly recovered: Map<string, HostProcess>;
}

/** The shell's exit codes for a command that it cannot run (POSIX, "Command Search and Execution"). */
const CANNOT_EXECUTE = 126;
const NOT_FOUND = 127;
const START_ERROR = 128;
const TERMINATED = 143;

export function createProcessRuntime(options: ProcessRuntimeOptions): ContainerRuntime {
  return new ProcessRuntime(options);
}

class ProcessRuntime implements ContainerRuntime {
  readonly #options: ProcessRuntimeOptions;
  readonly #copies = new BuildCopies();
  readonly #sockets: SocketTable;

  constructor(options: ProcessRuntimeOptions) {
    this.#options = options;
    this.#sockets = new SocketTable(options.clock);
  }

  async start(request: StartRequest): Promise<StartResult> {
    const { image = "" } = request.container;
    const { images } = this.#options;
    const command = await images.resolve(image, request.pod);
    if (!command)
      return { kind: "waiting", reason: "ErrImagePull", message: unmappedImage(image, images.commandPrefix) };
    try {
      return await this.#startCommand(request, command);
    } catch (error) {
      const { message } = error as Error;
      if (error instanceof CommandError || error instanceof SpawnError)
        return { kind: "ended", end: this.#startError(message) };
      const reason = error instanceof ContainerConfigError ? "CreateContainerConfigError" : "CreateContainerError";
      return { kind: "waiting", reason, message };
    }
  }

  async #startCommand(request: StartRequest, image: ImageCommand): Promise<StartResult> {
    const { host, folder } = this.#options;
    const { pod, container, run } = request;
    const { uid = "" } = pod.metadata;
    const prepared = await prepareSpawn(request, image, this.#options, this.#copies);
    // A copy can take long. Its time must not count against the game's probes, and the pod may be stopping by now.
    const startedAt = image.snapshotFolder ? this.#options.clock.now() : undefined;
    if (image.snapshotFolder) request.signal?.throwIfAborted();
    await folder.prune(uid, container.name, run);
    await saveExecContext(container, prepared, isSupervised(pod, container.name));
    const hides = image.isWrapper && !container.command?.length;
    const spawn = hides ? { ...prepared, environment: hideLoaderVariables(prepared.environment) } : prepared;
    const id = idOf(uid, container.name, run);
    if (!awaitsLaunch(pod, container.name))
      return { kind: "running", container: await this.#spawn(request, spawn, id), startedAt };
    checkParameters(spawn);
    const start = (order: Launch): Promise<LiveContainer | ContainerEnd> =>
      saveLaunch(spawn.runFile, order)
        .then((launch) => this.#spawn(request, launched(spawn, order), id, launch))
        .catch((error: Error) => this.#startError(error.message));
    return { kind: "running", container: { id, ...containerExec(host, spawn.runFile), start }, startedAt };
  }

  async #spawn(
    request: StartRequest,
    spawn: SpawnRequest,
    id: string,
    launch?: LaunchSettings,
  ): Promise<LiveContainer> {
    const takenPorts = await this.#warnOfTakenPorts(request, spawn);
    const process = await this.#options.host.spawn(spawn);
    if (takenPorts.length > 0) addNote(spawn.runFile, { takenPorts });
    if (memoryLimitOf(request.container)) addNote(spawn.runFile, { countsThreads: true });
    const live = { ...this.#live(process, id, launch, spawn.command[0]), takenPorts: () => takenPorts };
    return spawn.user ? withAccessHint(live, spawn.user.uid) : live;
  }

  /** The game starts nevertheless, because the other program may be its proxy. */
  async #warnOfTakenPorts({ pod, container, run }: StartRequest, spawn: SpawnRequest): Promise<readonly string[]> {
    const { handlers, events } = this.#options;
    const isAlone = containersOf(pod).filter(({ name }) => !handlers.has(name)).length === 1;
    const isFirstProcess = isAlone && run === 0 && !container.lifecycle?.postStart;
    const others = isFirstProcess ? undefined : { variable: podVariable(spawn.runFile) };
    const taken = await findTakenPorts(this.#sockets, portsToOpen(container, spawn.environment), others);
    for (const port of taken) events.portTaken(pod, takenPortWarning(port));
    return taken;
  }

  async recover(uid: string, container: string, run: number): Promise<RecoveredRun> {
    const { host, folder, recovered } = this.#options;
    const runFile = folder.runFile(uid, container, run);
    const launch = folder.mayHold(uid) ? await readLaunch(runFile) : undefined;
    const process = recovered.get(runFile);
    if (process) {
      recovered.delete(runFile);
      return { kind: "running", container: this.#live(process, idOf(uid, container, run), launch) };
    }
    if (!folder.mayHold(uid) || !(await host.wasSpawned(runFile))) return { kind: "never" };
    return { kind: "ended", end: await this.#endOf(runFile, await host.endOf(runFile), launch), launch };
  }

  endHooks(uid: string, container: string): void {
    const { host, folder } = this.#options;
    void host.killStrays?.(hooksFileOf(folder.runFile(uid, container, 0)));
  }

  /** `program` is unknown for an adopted process. */
  #live(process: HostProcess, id: string, launch: LaunchSettings | undefined, program?: string): LiveContainer {
    return {
      id,
      launch,
      ended: process.ended.then((end) => this.#endOf(process.runFile, end, launch, program)),
      stop: ({ onBypass, ...context } = {}) =>
        process.stop(
          { ...context, target: launch?.stopTarget, signal: launch?.stopSignal, command: launch?.stopCommand },
          onBypass,
        ),
      kill: () => process.kill(),
      watchGame: (port, graceMs) => process.watch?.(port, graceMs, launch?.stopTarget),
      followGame: (port) => (launch?.stopTarget ? undefined : process.followGame?.(port)),
      setContact: (contact) => process.setContact?.(contact),
      killStrays: () => this.#options.host.killStrays?.(process.runFile),
      ...containerExec(this.#options.host, process.runFile),
      write: (line) => process.write(line),
      pid: () => process.mainProcess(),
      process: () => ({
        keeper: process.identity,
        run: launch?.run,
        countsThreads: () => readNotes(process.runFile).some((note) => note.countsThreads),
        claim: (pids) => process.claim?.(pids),
      }),
      takenPorts: () => readNotes(process.runFile).find((note) => note.takenPorts)?.takenPorts,
      waitForPort: async (condition) => {
        await waitForPort({ ...condition, family: familyOf(process) });
        const ports = onlyOnLoopback((await listeningSockets()) ?? []);
        return { isLoopback: ports.includes(`${condition.protocol}/${condition.port}`) };
      },
    };
  }

  async #endOf(
    runFile: string,
    end: ProcessEnd | undefined,
    launch: LaunchSettings | undefined,
    program?: string,
  ): Promise<ContainerEnd> {
    if (!end) return unknownEnd(this.#options.clock.now());
    const { exitCode, finishedAt } = end;
    if (exitCode === 0 || launch?.normalExitCodes?.includes(exitCode === EXIT_CODE_LOST ? TERMINATED : exitCode))
      return {
        exitCode: 0,
        reason: "Completed",
        finishedAt,
        ...(!launch?.stopTarget && hidesGameCode(runFile) && { isCodeUnseen: true }),
      };
    const missing = exitCode === NOT_FOUND && program && (await missingInterpreter(program));
    if (missing) return { exitCode, reason: "StartError", message: missing, finishedAt };
    const message = await logTail(logFileOf(runFile));
    const reason = exitCode === CANNOT_EXECUTE ? "StartError" : "Error";
    return { exitCode, reason, ...(message && { message }), finishedAt };
  }

  #startError(message: string): ContainerEnd {
    return { exitCode: START_ERROR, reason: "StartError", message, finishedAt: this.#options.clock.now() };
  }
}

const idOf = (uid: string, container: string, run: number): string => `process://${uid}/${container}/${run}`;

/** The names of all run files of a pod begin with its UID. */
const podVariable = (runFile: string): string => `${RUN_VARIABLE}=${runFile.replace(/[^@]*$/, "")}`;

/** On Kubernetes, any container of the pod may open the port. */
const familyOf = (process: HostProcess): ProcessFamily => ({
  get pid() {
    return process.mainProcess() ?? process.identity.pid;
  },
  variable: podVariable(process.runFile),
});

/** Files below a private home folder are the usual reason why a game fails under `runAsUser`. */
function withAccessHint(live: LiveContainer, uid: number): LiveContainer {
  const hint = ` (runAsUser is ${uid}: give that user access to the game's files, or remove the field)`;
  const ended = live.ended.then((end) =>
    end.message
      ? { ...end, message: end.message.replace(/(permission denied|cannot find module).*/i, `$&${hint}`) }
      : end,
  );
  return { ...live, ended };
}
