/** Simulated containers for tests and benchmarks. They outlive the worker that started them. */
import type { Container, Pod } from "#api/core/pod.ts";
import type { Clock } from "#runtime/clock.ts";
import type {
  ContainerEnd,
  ContainerRuntime,
  LiveContainer,
  RecoveredRun,
  StartRequest,
  StartResult,
} from "../container-runtime.ts";

export interface SimulatedContainersOptions {
  readonly clock: Clock;
  /** Startup delay. Default 0. */
  readonly startMs?: number;
  /** Delay between `stop` and the exit. Default 0. With `Infinity`, only `kill` ends the container. */
  readonly stopMs?: number;
  /** The exit code after `stop`. Default 0. */
  readonly stopCode?: number;
  /** Called when a container starts, to simulate its program. */
  readonly onRun?: (pod: Pod, container: Container) => void;
}

/** A running container and its run number. */
export interface SimulatedContainer {
  readonly uid: string;
  readonly container: string;
  readonly run: number;
}

interface Entry extends SimulatedContainer {
  readonly ended: Promise<ContainerEnd>;
  readonly end: (exitCode: number) => void;
  result?: ContainerEnd;
}

const KILLED = 137;

export class SimulatedContainers implements ContainerRuntime {
  readonly #options: SimulatedContainersOptions;
  /** The latest run of each container, by UID of the pod and name. */
  readonly #pods = new Map<string, Map<string, Entry>>();

  constructor(options: SimulatedContainersOptions) {
    this.#options = options;
  }

  /** The running containers. */
  running(): readonly SimulatedContainer[] {
    return [...this.#pods.values()].flatMap((pod) => [...pod.values()].filter(({ result }) => !result));
  }

  /** Makes a running container exit. Returns false if it is not running. */
  exit(uid: string, container: string, exitCode: number): boolean {
    const entry = this.#pods.get(uid)?.get(container);
    if (!entry || entry.result) return false;
    entry.end(exitCode);
    return true;
  }

  async start({ pod, container, run }: StartRequest): Promise<StartResult> {
    const { clock, startMs = 0, onRun } = this.#options;
    if (startMs > 0) await clock.sleep(startMs);
    const { promise: ended, resolve } = Promise.withResolvers<ContainerEnd>();
    const uid = pod.metadata.uid ?? "";
    const entry: Entry = {
      uid,
      container: container.name,
      run,
      ended,
      end: (exitCode) => {
        if (entry.result) return;
        entry.result = { exitCode, reason: exitCode === 0 ? "Completed" : "Error", finishedAt: clock.now() };
        resolve(entry.result);
      },
    };
    const containers = this.#pods.get(uid) ?? new Map<string, Entry>();
    this.#pods.set(uid, containers.set(container.name, entry));
    onRun?.(pod, container);
    return { kind: "running", container: this.#live(entry) };
  }

  async recover(uid: string, container: string, run: number): Promise<RecoveredRun> {
    const entry = this.#pods.get(uid)?.get(container);
    if (entry?.run !== run) return { kind: "never" };
    return entry.result ? { kind: "ended", end: entry.result } : { kind: "running", container: this.#live(entry) };
  }

  /** Drops the state of a deleted pod. */
  forget(uid: string): void {
    this.#pods.delete(uid);
  }

  #live(entry: Entry): LiveContainer {
    const { clock, stopMs = 0, stopCode = 0 } = this.#options;
    return {
      id: `simulated://${entry.uid}/${entry.container}/${entry.run}`,
      ended: entry.ended,
      stop: () => {
        if (stopMs === 0) entry.end(stopCode);
        else if (Number.isFinite(stopMs)) clock.after(stopMs, () => entry.end(stopCode));
      },
      kill: () => entry.end(KILLED),
    };
  }
}
