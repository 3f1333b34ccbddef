import { COORDINATION_API_VERSION, EXPIRES_LABEL, expiryLabels } from "#api/allocation/coordination.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isNamespaceTerminating, isRejected, unlessNotFound } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { GameServerAllocationPolicy } from "#api/multicluster/gameserverallocationpolicy.ts";
import {
  CLUSTERHEALTHREPORTS,
  type ClusterHealth,
  type ClusterHealthReport,
  type ClusterState,
} from "#api/multicluster/health-report.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import { newReplicaId } from "../replica-id.ts";

/** A report is renewed while its process runs, so that the report of a dead one expires. */
const RENEW_MS = 30_000;
const LIFETIME_MS = 75_000;
const RETRY_MS = 5000;
const SWEEP_MS = 10 * 60_000;
const SHUTDOWN_MS = 1000;

export interface HealthStatus {
  readonly state: ClusterState;
  readonly roundTripMs?: number | undefined;
  /** `at` is in milliseconds since the epoch. */
  readonly lastError?: { readonly message: string; readonly at: number } | undefined;
}

export interface ProbedPolicy {
  readonly policy: GameServerAllocationPolicy;
  readonly status: HealthStatus;
}

interface Options {
  readonly client: Client;
  readonly replicaName?: string | undefined;
  readonly random?: (() => number) | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** What was last written for a namespace. Times are monotonic. */
interface Written {
  states: string;
  dueAt: number;
  sweepAt: number;
  isFailing: boolean;
  writing?: Promise<void> | undefined;
}

/** Keeps one ClusterHealthReport in each namespace that has policies. It writes when a state changes, and to renew. */
export class HealthReporter implements Runnable {
  readonly name = "cluster health reports";
  readonly #options: Options;
  readonly #namespaces = new Map<string, Written>();
  #replica: string | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.#replica = options.replicaName;
  }

  async run(signal: AbortSignal): Promise<void> {
    await aborted(signal);
    const removeAll = () => Promise.all([...this.#namespaces.keys()].map((namespace) => this.#remove(namespace)));
    await Deadline.after(this.#options.clock, SHUTDOWN_MS)
      .run(undefined, removeAll)
      .catch(() => {});
  }

  update(probed: readonly ProbedPolicy[]): void {
    const now = this.#options.clock.monotonic();
    const byNamespace = Map.groupBy(probed, ({ policy }) => policy.metadata.namespace ?? "");
    for (const namespace of this.#namespaces.keys()) if (!byNamespace.has(namespace)) void this.#remove(namespace);
    for (const [namespace, own] of byNamespace) {
      // Readers take a policy without an entry for Unknown.
      const clusters = own.map(healthOf).filter(({ state }) => state !== "Unknown");
      const states = JSON.stringify(
        clusters.map(({ policy, state, lastError }) => [policy, state, state === "Misconfigured" && lastError]),
      );
      const written = this.#namespaces.getOrInsert(namespace, {
        states: "[]",
        dueAt: now + RENEW_MS,
        sweepAt: 0,
        isFailing: false,
      });
      const isDue = now >= written.dueAt || (states !== written.states && !written.isFailing);
      if (!isDue || written.writing) continue;
      written.states = states;
      written.writing = this.#write(namespace, clusters, written).finally(() => {
        written.writing = undefined;
      });
    }
  }

  get #name(): string {
    this.#replica ??= `replica-${newReplicaId(this.#options.random ?? Math.random)}`;
    return this.#replica;
  }

  async #write(namespace: string, clusters: readonly ClusterHealth[], written: Written): Promise<void> {
    const { client, clock, log } = this.#options;
    const report: ClusterHealthReport = {
      apiVersion: COORDINATION_API_VERSION,
      kind: CLUSTERHEALTHREPORTS.kind,
      metadata: { namespace, name: this.#name, labels: expiryLabels(clock.now() + LIFETIME_MS) },
      spec: { clusters },
    };
    let pauseMs = RENEW_MS;
    try {
      const patch = { type: "merge", patch: report as unknown as JsonObject } as const;
      if (!(await unlessNotFound(client.patch(CLUSTERHEALTHREPORTS, namespace, this.#name, patch))))
        await client.create(CLUSTERHEALTHREPORTS, report);
      if (clock.monotonic() >= written.sweepAt) {
        written.sweepAt = clock.monotonic() + SWEEP_MS;
        await this.#sweep(namespace);
      }
      written.isFailing = false;
    } catch (error) {
      if (!written.isFailing && !isNamespaceTerminating(error))
        log.warn({ error, namespace }, "failed to report the health of clusters");
      written.isFailing = true;
      if (!isRejected(error)) pauseMs = RETRY_MS;
    }
    written.dueAt = clock.monotonic() + pauseMs;
  }

  /** Deletes the reports of dead processes. The controller does not, because that would cost installations without policies. */
  async #sweep(namespace: string): Promise<void> {
    const { client, clock } = this.#options;
    const labelSelector = `${EXPIRES_LABEL}<${Math.floor(clock.now() / 1000)}`;
    const { items } = await client.list(CLUSTERHEALTHREPORTS, { namespace, labelSelector });
    for (const { metadata } of items)
      await unlessNotFound(client.delete(CLUSTERHEALTHREPORTS, namespace, metadata.name ?? ""));
  }

  /** A report that cannot be deleted expires. */
  async #remove(namespace: string): Promise<void> {
    const written = this.#namespaces.get(namespace);
    this.#namespaces.delete(namespace);
    await written?.writing;
    await this.#options.client.delete(CLUSTERHEALTHREPORTS, namespace, this.#name).catch(() => {});
  }
}

const healthOf = ({ policy, status: { state, roundTripMs, lastError } }: ProbedPolicy): ClusterHealth => ({
  policy: policy.metadata.name ?? "",
  state,
  ...(roundTripMs !== undefined && { roundTripMs: Math.ceil(roundTripMs) }),
  ...(lastError && { lastError: lastError.message.slice(0, 500), lastErrorTime: timeText(lastError.at) }),
});
