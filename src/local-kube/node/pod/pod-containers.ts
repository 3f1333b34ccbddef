/** Tracks a pod's containers: their state and running instances. Decisions are made in `decide-pod.ts`. */

import { type Container, DEFAULT_GRACE_SECONDS, type Pod } from "#api/core/pod.ts";
import { awaitsLaunch, isSupervised } from "#api/core/supervision.ts";
import type { RunUsage } from "#api/core/usage.ts";
import { MAX_TIMER_MS } from "#runtime/clock.ts";
import type {
  ContainerEnd,
  ContainerRuntime,
  IdleContainer,
  LiveContainer,
  RunningProcess,
  StartResult,
} from "../container-runtime.ts";
import { initialViews, type RecoveredPod } from "../state/recover-pod.ts";
import { type ChecksOptions, ContainerChecks, portsOf, type Running } from "./container-checks.ts";
import { containersOf, isLive } from "./decide-pod.ts";
import { type ContainerView, createBackoff, NOT_STARTED, nextBackoff } from "./decide-restart.ts";
import { awaitLaunch, contactOf, type Supervision, supervise } from "./supervise.ts";

export interface PodContainersOptions extends ChecksOptions {
  /** Runs every container that has no handler of its own. */
  readonly runtime: ContainerRuntime;
  /** The runtimes of the containers that the agent runs itself, by container name. */
  readonly handlers: ReadonlyMap<string, ContainerRuntime>;
  /** What the run with this container ID has used. */
  readonly usageOf?: (containerID: string) => RunUsage | undefined;
  /** Called when a container's state changes. */
  readonly changed: () => void;
  /** Resolves once the current state is persisted for the next agent. */
  readonly save: () => Promise<void>;
}

/** A container as exec and attach see it: one with several runs stays reachable between them. */
export interface ReachableContainer {
  /** The latest run. */
  readonly live: LiveContainer;
  /** Aborts when the last run has ended. */
  readonly ended: AbortSignal;
}

/** A missing ConfigMap or Secret is checked for at a fixed interval, without back-off. */
const CONFIG_RETRY_MS = 2_000;

const isShownRunning = ({ status }: Pod, name: string): boolean =>
  status?.containerStatuses?.some((each) => each.name === name && each.state?.running) ?? false;

const gamePortOf = (container: Container | undefined): number | undefined =>
  container?.ports?.find(({ hostPort }) => hostPort)?.hostPort ?? container?.ports?.[0]?.containerPort;

export class PodContainers {
  readonly #options: PodContainersOptions;
  readonly #specs: ReadonlyMap<string, Container>;
  readonly #views: Map<string, ContainerView>;
  readonly #live = new Map<string, LiveContainer>();
  readonly #reachable = new Map<string, { readonly live: LiveContainer; readonly end: AbortController }>();
  readonly #checks: ContainerChecks;
  /** The runs that were killed for their memory before anything had stored that cause. */
  readonly #oomKilled = new Set<string | undefined>();
  readonly handlerNames: ReadonlySet<string>;
  readonly #detaching = new AbortController();
  readonly #starts = new AbortController();

  constructor(options: PodContainersOptions) {
    const pod = options.pod();
    this.#options = options;
    this.#views = initialViews(pod);
    this.#specs = new Map(containersOf(pod).map((container) => [container.name, container]));
    this.handlerNames = new Set([...this.#specs.keys()].filter((name) => options.handlers.has(name)));
    this.#checks = new ContainerChecks(options, {
      specs: this.#specs,
      views: this.#views,
      live: this.#live,
      detached: this.#detaching.signal,
      probed: (name, change) => this.#probed(name, change),
    });
  }

  get views(): ReadonlyMap<string, ContainerView> {
    return this.#views;
  }

  get #detached(): boolean {
    return this.#detaching.signal.aborted;
  }

  /** True if a process container is starting or running. */
  get hasLiveProcess(): boolean {
    return [...this.#views].some(([name, view]) => isLive(view) && !this.handlerNames.has(name));
  }

  get isStarting(): boolean {
    return [...this.#views.values()].some(({ state }) => state.kind === "starting");
  }

  pidOf(name: string): number | undefined {
    return this.#live.get(name)?.pid?.();
  }

  processOf(name: string): RunningProcess | undefined {
    return this.#live.get(name)?.process?.();
  }

  takenPortsOf(name: string): readonly string[] {
    return this.#live.get(name)?.takenPorts?.() ?? [];
  }

  reach(name: string): ReachableContainer | undefined {
    const found = this.#reachable.get(name);
    return found && { live: found.live, ended: found.end.signal };
  }

  /** Ends what users and hooks have started in the containers. A pod may stop between two runs. */
  endCommands(names: Iterable<string> = this.#reachable.keys()): void {
    const pod = this.#options.pod();
    for (const name of names) {
      this.#reachable.get(name)?.end.abort();
      this.#reachable.delete(name);
      if (isSupervised(pod, name)) this.runtimeOf(name).endHooks?.(pod.metadata.uid ?? "", name);
    }
  }

  runtimeOf(name: string): ContainerRuntime {
    return this.#options.handlers.get(name) ?? this.#options.runtime;
  }

  /** Adopts the containers recovered from a previous agent. */
  adopt({ views, live }: Pick<RecoveredPod, "views" | "live">): void {
    for (const [name, view] of views) this.#views.set(name, view);
    for (const [name, container] of live) this.#watch(name, container);
  }

  start(name: string): void {
    const container = this.#specs.get(name);
    const view = this.#views.get(name);
    if (!container || !view || isLive(view)) return;
    const restart = view.state.kind === "ended" && {
      restartCount: view.restartCount + 1,
      last: view.state.end,
      backoffMs: nextBackoff(view),
    };
    const attempts = view.state.kind === "waiting" ? view.state.attempts : 0;
    const since = view.resumesFrom ?? this.#options.clock.now();
    this.#set(name, { state: { kind: "starting", since }, ...restart });
    void this.#startContainer(container, attempts, since);
  }

  async #startContainer(container: Container, attempts: number, since: number): Promise<void> {
    const { name } = container;
    const { clock, events, pod, save } = this.#options;
    const run = this.#views.get(name)?.restartCount ?? 0;
    let result: StartResult;
    try {
      // A handler stops with the agent, so it leaves no process to recover.
      if (!this.handlerNames.has(name)) await save();
      result = await this.runtimeOf(name).start({
        pod: pod(),
        container,
        run,
        environment: this.#handlerEnvironment(),
        signal: this.#starts.signal,
      });
    } catch (error) {
      result = { kind: "waiting", reason: "CreateContainerError", message: (error as Error).message };
    }
    if (result.kind === "running") {
      this.#started(container, result.container, this.#views.get(name)?.resumesFrom ?? result.startedAt ?? since);
    } else if (result.kind === "ended") {
      this.#ended(name, result.end, undefined);
    } else if (this.#starts.signal.aborted) {
      this.#set(name, { state: NOT_STARTED });
    } else if (awaitsLaunch(pod(), name) && isShownRunning(pod(), name)) {
      // The Pod's server may be Ready, and would take players without being able to start a game.
      const end = { exitCode: 128, reason: "StartError", message: result.message, finishedAt: clock.now() };
      this.#ended(name, end, undefined);
    } else {
      this.#refused(name, result.reason, result.message, attempts + 1);
      if (attempts === 0) events.cannotStart(pod(), `Error starting container ${name}: ${result.message}`);
      if (attempts === 1) events.backOff(pod(), `Back-off starting container ${name}: ${result.message}`);
    }
    this.#options.changed();
  }

  /** Ends the starts that are still copying their files. Call it only once no container will be started again. */
  cancelStarts(): void {
    this.#starts.abort();
  }

  #refused(name: string, reason: string, message: string, attempts: number): void {
    const shown = reason === "ErrImagePull" && attempts > 1 ? "ImagePullBackOff" : reason;
    const retryAt =
      this.#options.clock.now() + (reason === "CreateContainerConfigError" ? CONFIG_RETRY_MS : createBackoff(attempts));
    this.#set(name, { state: { kind: "waiting", reason: shown, message, attempts, retryAt } });
  }

  /** Retries containers that are waiting for an image, after the image mappings change. */
  retryImages(): void {
    for (const [name, { state }] of this.#views) {
      if (state.kind === "waiting" && /^(ErrImagePull|ImagePullBackOff)$/.test(state.reason))
        this.#set(name, { state: { ...state, retryAt: 0 } });
    }
  }

  #started(container: Container, live: LiveContainer | IdleContainer, startedAt: number): void {
    const { name, startupProbe, readinessProbe, lifecycle } = container;
    const { attempt, events, pod } = this.#options;
    const { resumesFrom, ...view } = this.#views.get(name) ?? { restartCount: 0 };
    // To a kubelet, all runs of a game are one container.
    const isContinued = isSupervised(pod(), name) && (view.restartCount > 0 || resumesFrom !== undefined);
    const hasHook = lifecycle?.postStart && !isContinued;
    this.#views.set(name, {
      ...view,
      state: {
        kind: "running",
        containerID: live.id,
        startedAt,
        started: !hasHook && (!attempt || startupProbe === undefined || (isContinued && view.restartCount > 0)),
        ready: !attempt || readinessProbe === undefined,
        failed: false,
      },
    });
    if (hasHook) void this.#postStart(container, live);
    this.#watch(name, live);
    if (this.handlerNames.has(name) || isContinued) return;
    events.started(pod(), `Started container ${name}`);
  }

  /** Probes wait for the hook. If it fails, the container is stopped. */
  async #postStart(container: Container, live: Pick<LiveContainer, "exec">): Promise<void> {
    const { name, startupProbe } = container;
    const result = await this.#checks.runHook(container, live, "postStart");
    if (!result) return;
    this.#probed(
      name,
      result.ok ? { started: !this.#options.attempt || startupProbe === undefined } : { failed: true },
    );
    if (result.ok) this.#checks.startProbes(name);
  }

  /** Watches for the container's exit and starts its probes. */
  #watch(name: string, live: LiveContainer | IdleContainer): void {
    const container = this.#supervised(name, live);
    this.#live.set(name, container);
    this.#reachable.set(name, { end: this.#reachable.get(name)?.end ?? new AbortController(), live: container });
    if (this.#detached) {
      if (this.handlerNames.has(name)) container.stop();
      return;
    }
    void container.ended.then((end) => {
      if (this.#detached || this.#live.get(name) !== container) return;
      this.#ended(name, end, container.id);
      this.#options.changed();
    });
    // Handlers serve other containers' probes, so adopted processes are not probed until the handlers are running
    // again.
    if ([...this.handlerNames].every((each) => this.#live.has(each)))
      for (const each of this.#live.keys()) this.#checks.startProbes(each);
    else if (this.handlerNames.has(name)) this.#checks.startProbes(name);
  }

  #supervised(name: string, live: LiveContainer | IdleContainer): LiveContainer {
    const { clock, events, pod } = this.#options;
    const supervision: Supervision = {
      run: (this.#views.get(name)?.restartCount ?? 0) + 1,
      graceMs: Math.min(Number(pod().spec.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS) * 1000, MAX_TIMER_MS),
      ports: portsOf(this.#specs),
      gamePort: gamePortOf(this.#specs.get(name)),
      warn: (message) => events.notListening(pod(), message),
      handler: () => this.#live.values().find(({ reportRun }) => reportRun)?.reportRun,
      detached: this.#detaching.signal,
      clock,
    };
    if ("start" in live) return awaitLaunch(live, supervision);
    if (isSupervised(pod(), name)) return supervise(live, supervision);
    if (supervision.gamePort) {
      live.setContact?.(contactOf(supervision, this.#detaching.signal));
      live.followGame?.(supervision.gamePort);
    }
    return live;
  }

  #probed(name: string, change: Partial<Running>): void {
    const state = this.#views.get(name)?.state;
    if (state?.kind !== "running") return;
    this.#set(name, { state: { ...state, ...change } });
    this.#options.changed();
  }

  #ended(name: string, { startsAgain, ...end }: ContainerEnd, containerID: string | undefined): void {
    const state = this.#views.get(name)?.state;
    const running = state?.kind === "running" ? state : undefined;
    this.#checks.end(name);
    this.#live.delete(name);
    const usage = containerID && this.#options.usageOf?.(containerID);
    const reason = this.#oomKilled.delete(containerID) && end.exitCode !== 0 ? "OOMKilled" : end.reason;
    const last = { ...end, reason, containerID, startedAt: running?.startedAt, ...(usage && { usage }) };
    const restartCount = (this.#views.get(name)?.restartCount ?? 0) + 1;
    this.#set(name, startsAgain ? { state: NOT_STARTED, restartCount, last } : { state: { kind: "ended", end: last } });
    const { events, pod } = this.#options;
    if (!startsAgain) this.endCommands([name]);
    if (end.exitCode !== 0 && !running?.stopping) {
      const why = end.message ? `: ${end.message}` : "";
      events.failed(pod(), `Container ${name} exited with code ${end.exitCode}${why}`);
    }
    void this.#options.save();
  }

  /** Requests a graceful stop. Idempotent. */
  stop(name: string, graceMs: number): void {
    const { clock, events, pod } = this.#options;
    const state = this.#views.get(name)?.state;
    if (state?.kind !== "running" || state.stopping) return;
    this.#set(name, { state: { ...state, stopping: { since: clock.monotonic(), graceMs, killed: false } } });
    const spec = this.#specs.get(name);
    const check = this.#checks.isProbing(name) ? "probe" : "postStart hook";
    const why = state.failed ? `Container ${name} failed its ${check}: stopping it` : `Stopping container ${name}`;
    if (!this.handlerNames.has(name)) events.killing(pod(), why);
    const live = this.#live.get(name);
    const onBypass = (): void =>
      events.signalNotPassedOn(
        pod(),
        `Container ${name}: its script does not pass SIGTERM on, so Kubernetes would kill the game unsaved. Start the game with exec, or set spec.launch.stopTarget to Game.`,
      );
    const stop = (): void => live?.stop({ port: gamePortOf(spec), graceMs, onBypass });
    if (live && spec?.lifecycle?.preStop)
      void this.#checks.runHook(spec, live, "preStop").then((result) => result && stop());
    else stop();
  }

  /** Unless the cause `isStored`, the container's status has to show it. */
  killForMemory(name: string, isStored: boolean): void {
    if (!isStored) this.#oomKilled.add(this.#live.get(name)?.id);
    this.kill(name);
  }

  kill(name: string): void {
    const state = this.#views.get(name)?.state;
    if (state?.kind !== "running") return;
    const since = this.#options.clock.monotonic();
    this.#set(name, { state: { ...state, stopping: { since, graceMs: 0, ...state.stopping, killed: true } } });
    this.#live.get(name)?.kill();
  }

  /**
   * Stops managing the containers. Handlers stop with the agent; processes keep running, including those still
   * starting.
   */
  async detach(): Promise<void> {
    this.#detaching.abort();
    this.cancelStarts();
    this.#checks.detach();
    const handlers = [...this.handlerNames].flatMap((name) => this.#live.get(name) ?? []);
    for (const handler of handlers) handler.stop();
    await Promise.all(handlers.map(({ ended }) => ended));
  }

  #handlerEnvironment(): Readonly<Record<string, string>> {
    return Object.assign({}, ...[...this.handlerNames].map((name) => this.#live.get(name)?.environment));
  }

  #set(name: string, change: Partial<ContainerView>): void {
    const view = this.#views.get(name);
    if (view) this.#views.set(name, { ...view, ...change });
  }
}
