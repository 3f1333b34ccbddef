import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Deadline } from "#runtime/deadline.ts";
import type { Call } from "../call.ts";
import { type Allocate, failed, type Outcome } from "../outcome.ts";
import type { HealthStatus } from "../report/health-reporter.ts";
import type { ApiCheck } from "./api-check.ts";
import type { Cluster, Send, Visit } from "./cluster.ts";
import type { Standing } from "./decide-clusters.ts";
import { decideShare } from "./decide-time.ts";
import { EndpointHealth } from "./endpoint-health.ts";

export interface LocalClusterOptions {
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

  get isDark(): boolean {
    return this.standing() === "down";
  }

  choose(): Send {
    this.#health.choose();
    return (allocation, visit) =>
      this.#allocate({ ...allocation, metadata: { ...allocation.metadata, namespace: this.#namespace } }, visit);
  }

  async finds(search: GameServerAllocation, call: Call, local: Allocate): Promise<boolean> {
    const request = { ...search, metadata: { ...search.metadata, namespace: this.#namespace } };
    return (await local(request, call)).type === "allocated";
  }

  probe(): void {
    void this.#health.probe(this.#options.checkApi);
  }

  close(): void {}

  async #allocate(allocation: GameServerAllocation, visit: Visit): Promise<Outcome> {
    const { clock, slowMs } = this.#options;
    const { deadline, waitUntil, hasFallback, signal } = visit;
    const hasKey = Boolean(allocation.spec?.idempotencyKey);
    const share = hasFallback
      ? deadline.atMost(decideShare(deadline.remainingMs, waitUntil.remainingMs, slowMs))
      : deadline;
    const first = await this.#call(allocation, { ...visit, deadline: share }, hasKey ? deadline : share);
    if (first.type !== "unknown" || !hasKey || !hasFallback || signal.aborted || deadline.remainingMs < 1) return first;
    // The key cannot move on, so the rest of the time goes to learning the outcome.
    const repeat = { ...visit, arrived: clock.monotonic(), waitUntil: waitUntil.atMost(0) };
    const second = await this.#call(allocation, repeat, deadline);
    return second.type === "allocated" ? second : failed(second.failure, true);
  }

  /** The engine plans for the visit's deadline, and is given up on at `limit`. */
  #call(allocation: GameServerAllocation, visit: Visit, limit: Deadline): Promise<Outcome> {
    return this.#health.observe(
      { waitMs: visit.waitUntil.remainingMs, signal: visit.signal },
      () => limit.run(visit.signal, (signal) => visit.local(allocation, { ...visit, signal })),
      ({ status }) => !status?.replayed && !visit.dryRun,
    );
  }
}
