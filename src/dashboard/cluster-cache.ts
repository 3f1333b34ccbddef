/** The dashboard's copy of the cluster. All open pages share its watches. */

import { LRUCache } from "lru-cache";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isProcessNode } from "#api/core/pod-requests.ts";
import { isForbidden } from "#api/meta/status.ts";
import type { Cluster } from "#diagnosis/checks.ts";
import type { ObservedServer } from "#diagnosis/ends/observed-servers.ts";
import { ClusterWatch } from "#diagnosis/watch/cluster-watch.ts";
import { type EligibilityOf, observedEligibility } from "#operations/eligibility.ts";
import type { UsageOf } from "#operations/server-usage.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import type { Clock } from "#runtime/clock.ts";
import { History, SAMPLE_MS } from "./history.ts";
import type { Transition } from "./protocol.ts";
import { drainOf } from "./server-drain.ts";
import { addTransition } from "./timelines.ts";
import { followUsage } from "./usage.ts";

export const MAX_NAMESPACE_CACHES = 16;

/** Adds what only the pages need: indexes, timelines, the charts' samples, usage and the match history. */
export class ClusterCache extends ClusterWatch {
  readonly usage: () => UsageOf | undefined;
  readonly timelines: WeakMap<ObservedServer, Transition[]> = new WeakMap();
  readonly history: History = new History();

  constructor(cluster: Cluster, clock: Clock, namespace?: string) {
    super(cluster, clock, namespace);
    this.usage = followUsage(cluster, clock, namespace);
    const { informer } = this.servers;
    informer.addIndex("fleet", (server) => [fleetKey(server)]);
    informer.addIndex("node", ({ status }) => [status?.nodeName ?? ""]);
    informer.addIndex("draining", (server) => (drainOf(server) ? [""] : []));
    this.sets.informer.addIndex("fleet", (set) => [fleetKey(set)]);
    this.autoscalers.informer.addIndex("fleet", ({ metadata, spec }) => [`${metadata.namespace}/${spec.fleetName}`]);
    const onServer = (server: GameServer, old?: GameServer): void => {
      const { synced } = informer;
      const observed = this.ends.servers.get(server.metadata.uid);
      if (observed) addTransition(this.timelines.getOrInsert(observed, []), server, synced ? clock.now() : undefined);
      if (synced) this.history.observe(server, old);
    };
    informer.addHandler({ add: onServer, update: onServer });
    void informer.ready().then(() => Promise.all([this.#sample(clock), this.histories.informer.run(this.signal)]));
  }

  /** Returns a function that is valid for one frame. */
  eligibility(): EligibilityOf {
    return observedEligibility(this.nodes.lister.list(), this.sets.lister.list());
  }

  async #sample(clock: Clock): Promise<void> {
    const { signal, servers } = this;
    while (!signal.aborted) {
      const current = this.isSilent || servers.error ? undefined : servers.lister.list();
      this.history.sample(clock.now(), current, this.eligibility());
      await clock.sleep(SAMPLE_MS, signal).catch(() => {});
    }
  }
}

export interface Caches {
  /** True if each namespace has a cache of its own, so that a page shows only one. */
  readonly restricted: boolean;
  readonly namespaces: readonly string[];
  for(namespace: string): ClusterCache;
}

/** Watches the whole cluster if the user may, and otherwise the most recently viewed namespaces. */
export class ClusterCaches implements Caches {
  readonly #open: (namespace?: string) => ClusterCache;
  #clusterWide: ClusterCache;
  readonly #byNamespace = new LRUCache<string, ClusterCache>({
    max: MAX_NAMESPACE_CACHES,
    memoMethod: (namespace) => this.#open(namespace),
    dispose: (cache) => cache.stop(),
  });
  #restricted = false;

  constructor(cluster: Cluster, clock: Clock) {
    this.#open = (namespace) => new ClusterCache(cluster, clock, namespace);
    this.#clusterWide = this.#openClusterWide();
  }

  /** A local cluster's node lasts as long as its data folder. Without it, the ends and charts are those of another cluster. */
  #openClusterWide(): ClusterCache {
    const cache = this.#open();
    cache.nodes.informer.addHandler({
      delete: (node) => {
        if (!isProcessNode(node) || cache !== this.#clusterWide) return;
        cache.stop();
        this.#clusterWide = this.#openClusterWide();
      },
    });
    return cache;
  }

  get restricted(): boolean {
    const { error, informer } = this.#clusterWide.servers;
    // An API server that is starting can briefly deny everything, so a cache that has worked is kept.
    if (!this.#restricted && !informer.synced && isForbidden(error)) {
      this.#restricted = true;
      this.#clusterWide.stop();
    }
    return this.#restricted;
  }

  /** The namespaces known to have fleets or servers, or those that a restricted user has opened. */
  get namespaces(): string[] {
    if (this.restricted)
      return [...this.#byNamespace.entries()]
        .reverse()
        .filter(([, { servers }]) => servers.informer.synced)
        .map(([name]) => name);
    const { fleets, servers } = this.#clusterWide;
    return [...new Set([...fleets.in(""), ...servers.in("")].map(({ metadata }) => metadata.namespace ?? ""))];
  }

  for(namespace: string): ClusterCache {
    return this.restricted ? this.#byNamespace.memo(namespace) : this.#clusterWide;
  }

  stop(): void {
    for (const cache of [this.#clusterWide, ...this.#byNamespace.values()]) cache.stop();
  }
}
