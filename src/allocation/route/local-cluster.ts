import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { Clock } from "#runtime/clock.ts";
import { type AllocationError, toAllocationError } from "../allocation-error.ts";
import type { Allocate } from "../allocator.ts";
import type { ApiCheck } from "./api-check.ts";
import type { Attempt, Cluster, Send } from "./cluster.ts";
import type { Standing } from "./decide-clusters.ts";
import { decideShare } from "./decide-time.ts";
import { EndpointHealth, type HealthStatus } from "./endpoint-health.ts";
import { within } from "./time-limit.ts";

export interface LocalClusterOptions {
  readonly local: Allocate;
  readonly checkApi: ApiCheck;
  readonly slowMs: number;
  readonly clock: Clock;
}

/** The cluster of a policy without endpoints. Its probe is a read from the API server. */
export class LocalCluster implements Cluster {
  readonly #namespace: string;
  readonly #options: LocalClusterOptions;
  readonly #health: EndpointHealth;

  constructor(namespace: string, options: LocalClusterOptions) {
    this.#namespace = namespace;
    this.#options = options;
    this.#health = new EndpointHealth(options);
  }

  get status(): HealthStatus {
    return this.#health.status;
  }

  standing(): Standing {
    return this.#health.standing;
  }

  choose(): Send {
    this.#health.choose();
    return (allocation, attempt) =>
      this.#allocate({ ...allocation, metadata: { ...allocation.metadata, namespace: this.#namespace } }, attempt);
  }

  probe(): void {
    void this.#health.probe(this.#options.checkApi);
  }

  close(): void {}

  async #allocate(allocation: GameServerAllocation, attempt: Attempt): Promise<GameServerAllocation> {
    const { clock, slowMs } = this.#options;
    const { timeoutMs, hasFallback, signal } = attempt;
    const { idempotencyKey, waitSeconds = 0 } = allocation.spec ?? {};
    const ends = clock.monotonic() + timeoutMs;
    const shareMs = hasFallback ? decideShare(timeoutMs, waitSeconds * 1000, slowMs) : timeoutMs;
    try {
      return await this.#call(allocation, attempt, shareMs, idempotencyKey ? timeoutMs : shareMs);
    } catch (cause) {
      const leftMs = ends - clock.monotonic();
      const isStuck = idempotencyKey && toAllocationError(cause).outcomeUnknown;
      if (!isStuck || !hasFallback || signal.aborted || leftMs < 1) throw cause;
      // The key cannot move on, so the rest of the time goes to learning the outcome.
      const repeat = { ...allocation, spec: { ...allocation.spec, waitSeconds: 0 } };
      return this.#call(repeat, attempt, leftMs, leftMs).catch((error: AllocationError) => {
        throw error.with({ outcomeUnknown: true });
      });
    }
  }

  /** The engine plans for `statedMs`, and is given up on after `limitMs`. */
  #call(
    allocation: GameServerAllocation,
    attempt: Attempt,
    statedMs: number,
    limitMs: number,
  ): Promise<GameServerAllocation> {
    const { local, clock } = this.#options;
    const timeoutMs = Number.isFinite(statedMs) ? statedMs : undefined;
    return this.#health.observe(
      { waitMs: (allocation.spec?.waitSeconds ?? 0) * 1000, signal: attempt.signal },
      () => within(clock, limitMs, attempt.signal, (signal) => local(allocation, { ...attempt, timeoutMs, signal })),
      ({ status }) => status?.state === "Allocated" && !status.replayed && !attempt.dryRun,
    );
  }
}
