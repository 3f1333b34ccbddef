import { isConflict } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { isRunning, sendSignal } from "#runtime/processes.ts";
import { aborted } from "#runtime/runnable.ts";
import { type AgentIdentity, type AgentPort, isSilent } from "../agent.ts";
import type { ClusterEvent } from "../events.ts";
import type { Handover } from "../upgrade/agent-handover.ts";
import { refuseOldAgent } from "../upgrade/old-agent.ts";
import type { AgentChange } from "../upgrade/pending-upgrade.ts";
import type { Child } from "./child.ts";

/** How long an agent may take to exit, not counting the time that it waits for its game servers. */
const STOP_TIMEOUT_MS = 45_000;
/** Time for a new agent to recover its game servers. */
const START_TIMEOUT_MS = 10_000;
/** Time for an agent to save its state after its last game server has exited. */
const EXIT_TIMEOUT_MS = 10_000;
const ADOPTED_POLL_MS = 1_000;
const UNRESPONSIVE_POLL_MS = 500;
const WATCHDOG_PERIOD_MS = 5_000;
const MAX_UNRESPONSIVE_MS = 30_000;

export interface AgentSupervisorOptions {
  /** Client of the data folder's agent, whichever process started it. */
  readonly agent: AgentPort;
  readonly child: Child;
  /** A running agent that differs from this is replaced once that ends no match. */
  readonly wanted: Required<Pick<AgentIdentity, "version" | "build" | "settings">>;
  readonly handover: Handover;
  /** Resolves once the control plane serves its API, and rejects if it cannot start. */
  readonly serving: Promise<unknown>;
  readonly onEvent: (event: ClusterEvent) => void;
  readonly clock: Clock;
}

/** Keeps one node agent running: either a child process, or an agent adopted from an earlier supervisor. */
export class AgentSupervisor {
  readonly #options: AgentSupervisorOptions;
  readonly #stopping = new AbortController();
  #adoptedPid: number | undefined;
  /** Ends when an adopted agent has a successor, or supervision has ended. */
  #following: Promise<void> | undefined;

  constructor(options: AgentSupervisorOptions) {
    this.#options = options;
  }

  get #pid(): number | undefined {
    return this.#options.child.pid ?? this.#adoptedPid;
  }

  /** Adopts, replaces or starts the agent. Waits for one that is unresponsive or stopping, because it still holds the socket. */
  async start(signal: AbortSignal): Promise<void> {
    const { agent, clock, onEvent } = this.#options;
    let isAwaited = false;
    while (!signal.aborted) {
      let type: "agent-awaited" | "agent-stopping" = "agent-stopping";
      try {
        const running = await Promise.race([agent.identity(), aborted(signal).then(() => undefined)]);
        if (signal.aborted) return;
        if (!running?.stopping) {
          await this.#takeOver(running, signal);
          void this.#runWatchdog();
          return;
        }
      } catch (error) {
        if (!isSilent(error)) throw error;
        type = "agent-awaited";
      }
      if (!isAwaited) onEvent({ type });
      isAwaited = true;
      await clock.sleep(UNRESPONSIVE_POLL_MS, signal).catch(() => {});
    }
  }

  /** Waits for a replacement that has begun, and begins no other. */
  async settle(): Promise<void> {
    this.#stopping.abort();
    await this.#following;
  }

  /** Ensures that a responsive agent has recovered its game servers, so that it can stop them. */
  async prepareToStop(): Promise<void> {
    const { agent, child } = this.#options;
    this.#stopping.abort();
    try {
      if (!(await agent.identity())) child.wake();
    } catch (error) {
      if (!isSilent(error)) throw error;
      const pid = this.#pid;
      if (pid === undefined) return;
      child.abandon();
      this.#kill(pid);
      await this.#waitUntil(() => !isRunning(pid) && child.pid === undefined, START_TIMEOUT_MS);
      child.wake();
    }
    await this.#untilReady();
  }

  /** Stops supervising. The agent and its game servers keep running. */
  detach(): void {
    this.#stopping.abort();
    this.#options.child.abandon();
  }

  /** Stops the agent if this supervisor started it. Game servers keep running. */
  async stopChild(): Promise<void> {
    this.detach();
    await this.#options.child.stop(STOP_TIMEOUT_MS);
  }

  /** Stops the agent and its game servers. */
  async stop(): Promise<void> {
    this.detach();
    await this.#requestExit();
    await this.stopChild();
  }

  async #takeOver(running: AgentIdentity | undefined, signal: AbortSignal): Promise<void> {
    const { wanted, handover, onEvent } = this.#options;
    if (!running) return this.#startChild();
    refuseOldAgent(running);
    const { pid } = running;
    const serving = Promise.race([this.#options.serving, aborted(signal)]);
    serving.catch(() => {});
    const changed = (["version", "build", "settings"] as const).find(
      (key) => JSON.stringify(running[key]) !== JSON.stringify(wanted[key]),
    );
    if (!changed) {
      onEvent({ type: "agent-adopted", pid });
      await handover.cancel(serving).catch(this.#warn);
    } else {
      if (!(await handover.hasStreams().catch(() => true)) && (await this.#replace(pid, changed))) return;
      await serving;
      if (signal.aborted) return;
      await handover.postpone(running, changed).catch(this.#warn);
      // The control plane has had its first report from the previous agent, so it does not wait for this one.
      if ((await handover.tryClose().catch(this.#warn)) && (await this.#replace(pid, changed)))
        return this.#untilReady();
      onEvent({ type: "agent-kept", pid, changed });
    }
    this.#adoptedPid = pid;
    this.#following = this.#follow(pid, changed);
  }

  /** An adopted agent is not a child process, so its exit has to be polled. A missing socket alone is not an exit. */
  async #follow(pid: number, changed: AgentChange | undefined): Promise<void> {
    const { agent, handover, onEvent } = this.#options;
    const identity = (): Promise<AgentIdentity | undefined> => agent.identity().catch(() => undefined);
    while (await this.#tick(ADOPTED_POLL_MS)) {
      if (!isRunning(pid) && !(await identity())) {
        onEvent({ type: "adopted-agent-exited" });
        return this.#startChild();
      }
      // An attempt fails while the control plane restarts.
      const mayGo = changed && (await identity())?.ready && (await handover.tryClose().catch(() => false));
      if (mayGo && (await this.#replace(pid, changed).catch(this.#warn)) !== false) return;
    }
  }

  /** Resolves with false if the agent stays. Only it knows of a game's own `Allocate()` since the handover's last look. */
  async #replace(pid: number, changed: AgentChange): Promise<boolean> {
    const { agent, onEvent } = this.#options;
    if (await agent.stop("servers", { upgrade: true }).then(() => false, isConflict)) return false;
    onEvent({ type: "agent-replaced", pid, changed });
    await this.#untilExited(pid);
    await this.#startChild();
    return true;
  }

  async #startChild(): Promise<void> {
    this.#adoptedPid = undefined;
    await this.#options.handover.finish().catch(this.#warn);
    this.#options.child.start();
  }

  #untilReady(): Promise<void> {
    const { agent } = this.#options;
    return this.#waitUntil(
      async () => (await agent.identity().catch(() => undefined))?.ready === true,
      START_TIMEOUT_MS,
    );
  }

  readonly #warn = (error: unknown): void =>
    this.#options.onEvent({
      type: "warning",
      message: `a step of the node agent's upgrade failed: ${messageOf(error)}`,
    });

  /** Kills an agent that hangs. It is then restarted as after any other exit. */
  async #runWatchdog(): Promise<void> {
    const { agent, clock } = this.#options;
    let unresponsiveSince: number | undefined;
    while (await this.#tick(WATCHDOG_PERIOD_MS)) {
      const isUnresponsive = await agent.identity().then(() => false, isSilent);
      unresponsiveSince = isUnresponsive ? (unresponsiveSince ?? clock.monotonic()) : undefined;
      if (unresponsiveSince === undefined || clock.monotonic() - unresponsiveSince < MAX_UNRESPONSIVE_MS) continue;
      if (this.#pid !== undefined && !this.#stopping.signal.aborted) this.#kill(this.#pid);
      unresponsiveSince = undefined;
    }
  }

  #kill(pid: number): void {
    this.#options.onEvent({ type: "agent-killed", pid });
    sendSignal(pid, "SIGKILL");
  }

  async #requestExit(): Promise<void> {
    const { agent, onEvent } = this.#options;
    const running = await agent.identity().catch((error: unknown) => {
      if (!isSilent(error)) throw error;
      onEvent({ type: "agent-not-stopped" });
    });
    if (!running) return;
    await agent.stop("none").catch(() => {});
    await this.#untilExited(running.pid);
  }

  async #untilExited(pid: number): Promise<void> {
    const { agent } = this.#options;
    const isStopping = async () => (await agent.identity().catch(() => undefined))?.stopping;
    const hasExited = () => !isRunning(pid);
    // The agent enforces the grace periods, so only one that has stopped working is given up on.
    do await this.#waitUntil(hasExited, STOP_TIMEOUT_MS);
    while (!hasExited() && (await isStopping()));
    await this.#waitUntil(hasExited, EXIT_TIMEOUT_MS);
  }

  /** Sleeps, and returns false once supervision has ended. */
  async #tick(ms: number): Promise<boolean> {
    await this.#options.clock.sleep(ms, this.#stopping.signal).catch(() => {});
    return !this.#stopping.signal.aborted;
  }

  async #waitUntil(condition: () => boolean | Promise<boolean>, timeoutMs: number): Promise<void> {
    const { clock } = this.#options;
    const deadline = clock.monotonic() + timeoutMs;
    while (clock.monotonic() < deadline && !(await condition())) await clock.sleep(50);
  }
}
