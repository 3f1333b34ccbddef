/** Samples the memory and CPU of a node's containers, and acts on those above their memory limit. */
import type { Pod } from "#api/core/pod.ts";
import {
  type ContainerUsage,
  type HostMemory,
  mebibytes,
  memoryLimitOf,
  type NodeUsage,
  type RunUsage,
} from "#api/core/usage.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import type { RunningProcess } from "../container-runtime.ts";
import { containersOf } from "../pod/decide-pod.ts";
import type { PodEvents } from "../pod/pod-events.ts";
import type { PodWorker } from "../pod/pod-worker.ts";
import {
  countExcess,
  countLow,
  type Excess,
  isAbove,
  type MemoryLimit,
  mustKill,
  NO_EXCESS,
  needsExact,
  SAMPLES_IN_A_ROW,
} from "./decide-memory.ts";
import type { Meter, Reading } from "./process-meter.ts";

export const SAMPLE_MS = 5000;

/** A run that has been above its enforced limit for two samples. */
export interface Overrun {
  readonly pod: Pod;
  /** As the SDK server counts runs. */
  readonly run: number;
  readonly memoryBytes: number;
  readonly limitBytes: number;
  /** False once the run is stopping, has ended, or is back below its limit. */
  readonly lasts: () => boolean;
}

export interface UsageOptions {
  readonly meter: Meter;
  readonly readHost: () => HostMemory;
  readonly isEnforced: (pod: Pod, container: string) => boolean;
  /** Stores the cause, and has the Pod stopped. It is called again at the next sample if it rejects. */
  readonly stopFor: (overrun: Overrun) => Promise<void>;
  /** Makes the kernel's out-of-memory killer prefer these processes, or undoes that. */
  readonly preferToKill: (pids: readonly number[], isPreferred: boolean) => void;
}

export type SampledWorker = Pick<PodWorker, "pod" | "views" | "isHandler" | "processOf" | "killForMemory">;

export interface UsageMonitorOptions extends UsageOptions {
  readonly workers: () => readonly SampledWorker[];
  readonly events: Pick<PodEvents, "aboveMemoryLimit">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** A running container. It has no process while it waits for a launch. */
interface Target {
  readonly worker: SampledWorker;
  readonly container: string;
  readonly id: string;
  readonly run: number;
  readonly process: RunningProcess | undefined;
  readonly limit: MemoryLimit | undefined;
  readonly history: History;
}

interface History {
  excess: Excess;
  usage?: RunUsage;
  wasReported?: boolean;
  stop?: "asked" | "stored" | undefined;
}

/** Undefined if the run has ended since the sample began. */
function stateOf({ worker, container, id }: Target) {
  const state = worker.views.get(container)?.state;
  return state?.kind === "running" && state.containerID === id ? state : undefined;
}

export class UsageMonitor implements Runnable {
  readonly name = "usage monitor";
  readonly #options: UsageMonitorOptions;
  /** By container ID, which differs for each run. */
  #histories = new Map<string, History>();
  #last: NodeUsage | undefined;
  #lastMonotonic: number;
  #lowSamples = 0;

  constructor(options: UsageMonitorOptions) {
    this.#options = options;
    this.#lastMonotonic = options.clock.monotonic() - SAMPLE_MS;
  }

  /** Undefined before the first sample. */
  get last(): NodeUsage | undefined {
    return this.#last;
  }

  /** Of a container that is running, or has just ended. */
  usageOf(containerID: string): RunUsage | undefined {
    return this.#histories.get(containerID)?.usage;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    let hasFailed = false;
    while (!signal.aborted) {
      try {
        await this.sample();
        hasFailed = false;
      } catch (error) {
        if (!hasFailed) log.warn({ error }, "Failed to sample memory and CPU; retrying");
        hasFailed = true;
      }
      await clock.sleep(SAMPLE_MS, signal).catch(() => {});
    }
  }

  async sample(): Promise<void> {
    const { meter, readHost, workers, clock } = this.#options;
    const targets = workers().flatMap((worker) => this.#targetsOf(worker));
    this.#histories = new Map(targets.map(({ id, history }) => [id, history]));
    const running = targets.filter((each): each is Target & { process: RunningProcess } => !!each.process);
    const runs = running.map(({ process: { keeper }, limit, history }) => ({
      keeper,
      needsExact: (estimate: number) => !!limit && needsExact(history.excess, limit, estimate),
    }));
    const readings = runs.length > 0 ? await meter.sample(runs) : [];
    const readingOf = new Map<Target, Reading | undefined>(running.map((target, at) => [target, readings[at]]));
    const [host, now] = [readHost(), clock.monotonic()];
    const windowMs = Math.max(1, Math.round(now - this.#lastMonotonic));
    this.#lastMonotonic = now;
    this.#lowSamples = countLow(this.#lowSamples, host);
    this.#last = {
      sampledAt: clock.now(),
      windowMs,
      host: { ...host, isLow: this.#lowSamples >= SAMPLES_IN_A_ROW },
      containers: targets.map((target) => this.#record(target, readingOf.get(target), host, windowMs)),
    };
  }

  #targetsOf(worker: SampledWorker): Target[] {
    return containersOf(worker.pod).flatMap((spec) => {
      const { name: container } = spec;
      const view = worker.views.get(container);
      if (view?.state.kind !== "running" || worker.isHandler(container)) return [];
      const [id, process, limitBytes] = [view.state.containerID, worker.processOf(container), memoryLimitOf(spec)];
      const limit = limitBytes
        ? { limitBytes, isEnforced: this.#options.isEnforced(worker.pod, container) }
        : undefined;
      const history = this.#histories.get(id) ?? { excess: NO_EXCESS };
      return { worker, container, id, run: process?.run ?? view.restartCount + 1, process, limit, history };
    });
  }

  #record(target: Target, reading: Reading | undefined, host: HostMemory, windowMs: number): ContainerUsage {
    const { worker, container, run, limit, history } = target;
    const { namespace = "", name: pod = "", uid: podUid = "" } = worker.pod.metadata;
    const names = { namespace, pod, podUid, container };
    if (!reading?.pids.length) {
      history.excess = NO_EXCESS;
      return { ...names, cpuCores: 0, memoryBytes: 0 };
    }
    const { memoryBytes, cpuMs, wasAdopted } = reading;
    const { cpuMs: earlierMs = wasAdopted ? cpuMs : 0, peakBytes = 0 } = history.usage ?? {};
    history.usage = { run, cpuMs, ...(!wasAdopted && { peakBytes: Math.max(peakBytes, memoryBytes) }) };
    // An upgrade must stop no game for memory that the agent which started it could not see.
    if (reading.lacksMainThread && limit?.isEnforced && !target.process?.countsThreads()) history.excess = NO_EXCESS;
    else if (limit) this.#judge(target, limit, reading, host);
    const exceeds = limit && isAbove(history.excess) && { exceeds: limit };
    return { ...names, cpuCores: (cpuMs - earlierMs) / windowMs, memoryBytes, ...exceeds };
  }

  #judge(target: Target, limit: MemoryLimit, { memoryBytes, pids }: Reading, host: HostMemory): void {
    const { worker, container, history } = target;
    const { events, preferToKill, log } = this.#options;
    const wasAbove = isAbove(history.excess);
    history.excess = countExcess(history.excess, limit, memoryBytes);
    if (!isAbove(history.excess)) {
      if (wasAbove && limit.isEnforced) preferToKill(pids, false);
      return;
    }
    const uses = `Container ${container} uses ${mebibytes(memoryBytes)}, which is above its memory limit of ${mebibytes(limit.limitBytes)}`;
    if (!history.wasReported)
      events.aboveMemoryLimit(worker.pod, limit.isEnforced ? uses : `${uses}. That limit is not enforced`);
    history.wasReported = true;
    const state = stateOf(target);
    if (!limit.isEnforced || !state || state.stopping?.killed) return;
    preferToKill(pids, true);
    if (!history.stop && !state.stopping) this.#stop(target, { memoryBytes, limitBytes: limit.limitBytes });
    if (history.stop) target.process?.claim(pids);
    // A stop that has begun has a cause of its own.
    const isStored = history.stop === "stored" || !!state.stopping;
    if (!mustKill(history.excess, limit, host, isStored)) return;
    log.warn({ pod: worker.pod.metadata.name, memoryBytes }, "Killing a game at twice its memory limit");
    events.aboveMemoryLimit(worker.pod, `${uses}. It is killed, because the host is low on memory`);
    target.process?.claim(pids);
    worker.killForMemory(container, isStored);
  }

  #stop(target: Target, figures: Pick<Overrun, "memoryBytes" | "limitBytes">): void {
    const { worker, run, history } = target;
    const lasts = (): boolean => isAbove(history.excess) && !!stateOf(target) && !stateOf(target)?.stopping;
    history.stop = "asked";
    this.#options.stopFor({ pod: worker.pod, run, lasts, ...figures }).then(
      () => {
        history.stop = lasts() ? "stored" : undefined;
      },
      (error: unknown) => {
        history.stop = undefined;
        this.#options.log.warn(
          { pod: worker.pod.metadata.name, error },
          "Failed to stop a game above its memory limit",
        );
      },
    );
  }
}
