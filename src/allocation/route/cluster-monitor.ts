import type { Secret } from "#api/core/resources.ts";
import { objectKey } from "#api/meta/object.ts";
import {
  type ConnectionInfo,
  endpointsOf,
  GAMESERVERALLOCATIONPOLICIES,
  type GameServerAllocationPolicy as Policy,
} from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Client } from "#kube/client.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import type { ClusterMetrics } from "../report/cluster-metrics.ts";
import { HealthReporter } from "../report/health-reporter.ts";
import type { ApiCheck } from "./api-check.ts";
import { type CachedList, cachedList } from "./cached-list.ts";
import { clientContext, clientToken, secretReader } from "./client-secret.ts";
import type { Cluster } from "./cluster.ts";
import { ClusterEvents } from "./cluster-events.ts";
import { decideProbed } from "./decide-probed.ts";
import { DEFAULT_REMOTE_TIMEOUTS, type RemoteTimeouts, slowMsOf } from "./decide-time.ts";
import { LocalCluster, type LocalClusterOptions } from "./local-cluster.ts";
import { RemoteCluster, type RemoteClusterOptions } from "./remote-cluster.ts";
import { RemoteConnection } from "./remote-connection.ts";
import { type Endpoint, RemoteEndpoint } from "./remote-endpoint.ts";

const PROBE_INTERVAL_MS = 1000;

export interface ClusterOptions {
  readonly client: Client;
  readonly remoteTimeouts?: RemoteTimeouts;
  /** `namespace/name` of Secrets that policies may not use. */
  readonly reservedSecrets?: readonly string[];
  /** The name of this process's health reports. By default it is random. */
  readonly replicaName?: string | undefined;
  /** Replaces the network, for simulations. */
  readonly endpointsOf?: RemoteClusterOptions["endpointsOf"];
  readonly metrics?: { readonly clusters: ClusterMetrics };
  readonly random?: (() => number) | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Keeps a `Cluster` for each policy, probes it, and publishes its health. Nothing is shared between policies, so the failures of
 * one namespace's Secret or requests do not affect another's. Without policies, it only holds one idle watch.
 */
export class ClusterMonitor implements Runnable {
  readonly name = "cluster monitor";
  readonly #options: ClusterOptions;
  readonly #clusterOptions: LocalClusterOptions & RemoteClusterOptions;
  readonly #policies: Informer<Policy>;
  readonly #listPolicies: CachedList<Policy>;
  readonly #clusters = new Map<string, { readonly connection: string; readonly cluster: Cluster }>();
  readonly #events: ClusterEvents;
  readonly #reporter: HealthReporter;
  #cancelTick: (() => void) | undefined;

  constructor(checkApi: ApiCheck, options: ClusterOptions) {
    const { client, clock, log, random, remoteTimeouts: timeouts = DEFAULT_REMOTE_TIMEOUTS } = options;
    const overNetwork = ({ allocationEndpoints = [], serverCa }: ConnectionInfo, secret: Secret): Endpoint[] => {
      const context = clientContext(secret, serverCa);
      const open = (url: URL): RemoteConnection => new RemoteConnection(url, context, clock, clientToken(secret));
      return allocationEndpoints.map((address) => new RemoteEndpoint(address, open, clock));
    };
    this.#options = options;
    this.#clusterOptions = {
      checkApi,
      timeouts,
      slowMs: slowMsOf(timeouts),
      readSecret: secretReader(client, clock, options.reservedSecrets),
      endpointsOf: options.endpointsOf ?? overNetwork,
      clock,
    };
    this.#policies = createInformer(client, GAMESERVERALLOCATIONPOLICIES, { clock, log, random });
    this.#policies.addIndex("namespace", ({ metadata }) => [metadata.namespace ?? ""]);
    this.#listPolicies = cachedList(client, GAMESERVERALLOCATIONPOLICIES, clock);
    this.#events = new ClusterEvents(options);
    this.#reporter = new HealthReporter(options);
  }

  async run(signal: AbortSignal): Promise<void> {
    const unsubscribe = this.#policies.addHandler({ add: () => this.#schedule(0) });
    const stop = (): void => {
      unsubscribe();
      this.#cancelTick?.();
      for (const { cluster } of this.#clusters.values()) cluster.close();
    };
    signal.addEventListener("abort", stop, { once: true });
    await Promise.all([this.#policies.run(signal), this.#events.run(signal), this.#reporter.run(signal)]);
  }

  /** From the cache, so that requests go on while the API server is down. A namespace's first policy may not be there yet. */
  async policiesIn(namespace: string): Promise<readonly Policy[]> {
    const cached = this.#policies.lister.byIndex("namespace", namespace);
    return cached.length > 0 ? cached : this.#listPolicies(namespace);
  }

  /** Requests are served before the policies have been listed. */
  mayHavePolicies(namespace: string): boolean {
    return !this.#policies.synced || this.#policies.lister.byIndex("namespace", namespace).length > 0;
  }

  /** The same until the policy's connection changes. */
  clusterOf(policy: Policy): Cluster {
    const info = policy.spec?.connectionInfo ?? { namespace: "" };
    const connection = JSON.stringify(info);
    const known = this.#clusters.get(objectKey(policy));
    if (known?.connection === connection) return known.cluster;
    known?.cluster.close();
    const cluster =
      endpointsOf(policy).length > 0
        ? new RemoteCluster(policy.metadata.namespace ?? "", info, this.#clusterOptions)
        : new LocalCluster(info.namespace, this.#clusterOptions);
    this.#clusters.set(objectKey(policy), { connection, cluster });
    return cluster;
  }

  #schedule(ms: number): void {
    this.#cancelTick ??= this.#options.clock.after(ms, () => {
      this.#cancelTick = undefined;
      this.#tick();
    });
  }

  #tick(): void {
    const { lister } = this.#policies;
    for (const [key, { cluster }] of this.#clusters) {
      if (lister.get(key)) continue;
      cluster.close();
      this.#clusters.delete(key);
    }
    const policies = lister.list();
    const probed = decideProbed(policies).map((policy) => {
      const cluster = this.clusterOf(policy);
      cluster.probe();
      return { policy, status: cluster.status };
    });
    this.#options.metrics?.clusters.update(probed);
    this.#reporter.update(probed);
    this.#events.update(policies, probed);
    if (policies.length > 0) this.#schedule(PROBE_INTERVAL_MS);
  }
}
