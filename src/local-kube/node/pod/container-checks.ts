import { isHealthPaused } from "#api/core/health-pause.ts";
import type { Container, ContainerPort, Pod, Probe } from "#api/core/pod.ts";
import { isSupervised } from "#api/core/supervision.ts";
import type { Clock } from "#runtime/clock.ts";
import type { LiveContainer } from "../container-runtime.ts";
import type { ContainerState, ContainerView } from "./decide-restart.ts";
import type { PodEvents } from "./pod-events.ts";
import type { PodAddresses } from "./pod-status.ts";
import { type ProbeTarget, runHook } from "./probe-attempt.ts";
import { inLaterRun, type ProbeResult, startProbes } from "./probes.ts";

export interface ChecksOptions {
  readonly addresses: PodAddresses;
  /** If absent, probes are disabled and every running container is healthy. */
  readonly attempt?: (probe: Probe, target: ProbeTarget) => Promise<ProbeResult>;
  readonly events: PodEvents;
  readonly clock: Clock;
  /** The newest version of the pod. */
  readonly pod: () => Pod;
}

export type Running = Extract<ContainerState, { kind: "running" }>;

/** Live views of a pod's containers, by name. */
interface Containers {
  readonly specs: ReadonlyMap<string, Container>;
  readonly views: ReadonlyMap<string, ContainerView>;
  readonly live: ReadonlyMap<string, LiveContainer>;
  /** Aborts when the agent stops managing them. */
  readonly detached: AbortSignal;
  /** Takes the result of a probe. */
  probed(name: string, change: Partial<Running>): void;
}

/** The probe result while a pod is paused. */
const PAUSED: ProbeResult = { ok: true, message: "" };

export const portsOf = (specs: Containers["specs"]): ContainerPort[] =>
  [...specs.values()].flatMap(({ ports = [] }) => ports);

/** Runs the probes and lifecycle hooks of a pod's containers. */
export class ContainerChecks {
  readonly #options: ChecksOptions;
  readonly #containers: Containers;
  readonly #endProbes = new Map<string, () => void>();
  /** The lifecycle hook that is running, by container. */
  readonly #hooks = new Map<string, AbortController>();
  /** Containers whose skipped command was reported, so that a probe does not repeat the warning. */
  readonly #warned = new Set<string>();

  constructor(options: ChecksOptions, containers: Containers) {
    this.#options = options;
    this.#containers = containers;
  }

  isProbing(name: string): boolean {
    return this.#endProbes.has(name);
  }

  /** Ends the probes and the hook of a container that has exited. */
  end(name: string): void {
    this.#endProbes.get(name)?.();
    this.#endProbes.delete(name);
    this.#cancelHook(name);
  }

  /** Leaves the checks to the next agent. */
  detach(): void {
    const { specs, views } = this.#containers;
    for (const end of this.#endProbes.values()) end();
    // The next agent repeats a preStop hook but not a postStart hook, so a postStart command is left to finish.
    for (const [name, { state }] of views) {
      const isStopping = state.kind === "running" && state.stopping;
      if (isStopping || !specs.get(name)?.lifecycle?.postStart?.exec) this.#cancelHook(name);
    }
  }

  /** Resolves to `undefined` if the hook was cancelled, for example because the container exited. */
  async runHook(
    container: Container,
    live: Pick<LiveContainer, "exec">,
    kind: "postStart" | "preStop",
  ): Promise<ProbeResult | undefined> {
    const { name, lifecycle } = container;
    const { events, pod } = this.#options;
    const cancel = new AbortController();
    this.#cancelHook(name);
    this.#hooks.set(name, cancel);
    const result = await runHook(lifecycle?.[kind] ?? {}, this.#target(container, live), cancel.signal);
    if (cancel.signal.aborted || this.#containers.detached.aborted) return undefined;
    this.#hooks.delete(name);
    if (!result.ok) events.hookFailed[kind](pod(), `The ${kind} hook of container ${name} failed: ${result.message}`);
    return result;
  }

  #cancelHook(name: string): void {
    this.#hooks.get(name)?.abort();
    this.#hooks.delete(name);
  }

  startProbes(name: string): void {
    const { attempt, clock, events, pod } = this.#options;
    const spec = this.#containers.specs.get(name);
    const state = this.#containers.views.get(name)?.state;
    if (!attempt || !spec || state?.kind !== "running" || this.#endProbes.has(name) || this.#hooks.has(name)) return;
    const container =
      isSupervised(pod(), name) && this.#containers.views.get(name)?.restartCount ? inLaterRun(spec) : spec;
    const stop = startProbes({
      // It may have passed under an earlier agent.
      container: state.started ? { ...container, startupProbe: undefined } : container,
      startedAt: state.startedAt,
      clock,
      attempt: async (probe) =>
        isHealthPaused(pod(), clock.now())
          ? PAUSED
          : attempt(probe, this.#target(spec, this.#containers.live.get(name))),
      listener: {
        started: () => this.#containers.probed(name, { started: true }),
        ready: (ready) => this.#containers.probed(name, { ready }),
        failed: () => this.#containers.probed(name, { failed: true }),
        unhealthy: (kind, message) => events.unhealthy(pod(), `${kind} probe of container ${name} failed: ${message}`),
      },
    });
    this.#endProbes.set(name, stop);
  }

  #target(container: Container, own: Pick<LiveContainer, "exec"> | undefined): ProbeTarget {
    const { addresses, clock, events, pod } = this.#options;
    const handlers: ProbeTarget["handlers"] = [...this.#containers.specs.values()].flatMap((candidate) => {
      const live = this.#containers.live.get(candidate.name);
      return live?.probe ? [{ container: candidate, live }] : [];
    });
    const skipped = (why: string): void => {
      if (this.#warned.has(container.name)) return;
      this.#warned.add(container.name);
      events.missingPath(
        pod(),
        `Container ${container.name}: skipping a probe or hook that cannot run on this machine (${why}). Install its command, or remove it.`,
      );
    };
    return {
      container,
      podPorts: portsOf(this.#containers.specs),
      exec: own?.exec,
      skipped,
      handlers,
      address: addresses.podIPs[0] ?? addresses.hostIP,
      clock,
    };
  }
}
