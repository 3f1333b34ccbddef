/** Schedules a container's probes and applies their thresholds (core/v1 Probe, with its defaults). */
import type { Container, Probe } from "#api/core/pod.ts";
import type { Clock } from "#runtime/clock.ts";

export interface ProbeResult {
  readonly ok: boolean;
  /** The reason for a failure. */
  readonly message: string;
}

export type ProbeKind = "Startup" | "Liveness" | "Readiness";

export interface ProbeListener {
  started(): void;
  ready(ready: boolean): void;
  /** The container must be stopped, and restarted if its policy allows. */
  failed(kind: ProbeKind): void;
  /** Called for every failed attempt. */
  unhealthy(kind: ProbeKind, message: string): void;
}

export interface ProbeOptions {
  readonly container: Container;
  /**
   * Milliseconds since the epoch. `initialDelaySeconds` counts from here, so an agent restart does not repeat the
   * delay.
   */
  readonly startedAt: number;
  readonly clock: Clock;
  /** Runs one attempt. Must not reject. */
  readonly attempt: (probe: Probe) => Promise<ProbeResult>;
  readonly listener: ProbeListener;
}

/**
 * Liveness and readiness probes begin after the startup probe, if any, succeeds. Returns a function that stops all
 * probes.
 */
export function startProbes(options: ProbeOptions): () => void {
  const { container, listener } = options;
  const running: (() => void)[] = [];
  const begin = (kind: ProbeKind, probe: Probe | undefined, onResult: (ok: boolean) => boolean) => {
    if (probe) running.push(repeat(probe, options, kind, onResult));
  };
  const afterStartup = () => {
    begin("Liveness", container.livenessProbe, (ok) => {
      if (!ok) listener.failed("Liveness");
      return ok;
    });
    begin("Readiness", container.readinessProbe, (ok) => {
      listener.ready(ok);
      return true;
    });
  };
  if (container.startupProbe) {
    begin("Startup", container.startupProbe, (ok) => {
      if (ok) {
        listener.started();
        afterStartup();
      } else listener.failed("Startup");
      return false;
    });
  } else afterStartup();
  return () => {
    for (const stop of running) stop();
  };
}

/** Probes periodically. `onResult` is called when a threshold is reached, and returns whether to continue. */
function repeat(
  probe: Probe,
  { clock, startedAt, attempt, listener }: ProbeOptions,
  kind: ProbeKind,
  onResult: (ok: boolean) => boolean,
): () => void {
  const { initialDelaySeconds = 0, periodSeconds = 10, successThreshold = 1, failureThreshold = 3 } = probe;
  let stopped = false;
  let streak = 0;
  let streakOk: boolean | undefined;
  let cancel = () => {};

  const tick = async (): Promise<void> => {
    const { ok, message } = await attempt(probe);
    if (stopped) return;
    if (!ok) listener.unhealthy(kind, message);
    streak = ok === streakOk ? streak + 1 : 1;
    streakOk = ok;
    if (streak >= (ok ? successThreshold : failureThreshold)) stopped = !onResult(ok);
    if (!stopped) next(Math.max(1, periodSeconds) * 1000);
  };
  const next = (ms: number) => {
    cancel = clock.after(ms, () => void tick());
  };
  next(Math.max(0, startedAt + initialDelaySeconds * 1000 - clock.now()));
  return () => {
    stopped = true;
    cancel();
  };
}

/** To a kubelet, all runs of a game are one container. A later run gets neither the startup probe nor an initial delay. */
export function inLaterRun({ startupProbe: _, ...container }: Container): Container {
  const continued = (probe: Probe | undefined): Probe | undefined =>
    probe && { ...probe, initialDelaySeconds: probe.periodSeconds ?? 10 };
  const { livenessProbe, readinessProbe } = container;
  return { ...container, livenessProbe: continued(livenessProbe), readinessProbe: continued(readinessProbe) };
}
