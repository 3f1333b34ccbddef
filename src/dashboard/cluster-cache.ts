/** The dashboard's copy of the cluster. All open pages share its watches. */

import { LRUCache } from "lru-cache";
import { ROLE_GAMESERVER, ROLE_LABEL } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { ALLOCATIONDEMANDS, type AllocationDemand } from "#api/allocation/coordination.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { Event } from "#api/core/event.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { EVENTS, NODES, PODS } from "#api/core/resources.ts";
import { MATCHHISTORIES, type MatchHistory } from "#api/endings/history.ts";
import { GAMESERVERRECORDS, type GameServerRecord } from "#api/endings/record.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import {
  GAMESERVERALLOCATIONPOLICIES,
  type GameServerAllocationPolicy,
} from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLUSTERHEALTHREPORTS, type ClusterHealthReport } from "#api/multicluster/health-report.ts";
import { type Checks, type Cluster, followChecks } from "#diagnosis/checks.ts";
import { ObservedEnds } from "#diagnosis/ends/observed-ends.ts";
import type { ObservedServer } from "#diagnosis/ends/observed-servers.ts";
import type { Unchecked } from "#diagnosis/problems/problem.ts";
import { whyUnreadable } from "#diagnosis/source.ts";
import { trimNode } from "#kube/caches/cache-transforms.ts";
import type { Reader } from "#kube/client.ts";
import { type EligibilityOf, observedEligibility } from "#operations/eligibility.ts";
import type { UsageOf } from "#operations/server-usage.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import type { Clock } from "#runtime/clock.ts";
import { History, SAMPLE_MS } from "./history.ts";
import type { Transition } from "./protocol.ts";
import { drainOf } from "./server-drain.ts";
import { Source } from "./source.ts";
import { refOf } from "./summaries.ts";
import { addTransition } from "./timelines.ts";
import { followUsage } from "./usage.ts";

export const MAX_NAMESPACE_CACHES = 16;
/** Together, they make a silent cluster show within 15 seconds. */
const PROBE_PAUSE_MS = 4000;
const PROBE_TIMEOUT_MS = 10_000;

/** Covers one namespace, or all of them. Runs until `stop`. */
export class ClusterCache {
  readonly servers: Source<GameServer>;
  readonly fleets: Source<Fleet>;
  readonly sets: Source<GameServerSet>;
  readonly autoscalers: Source<FleetAutoscaler>;
  readonly records: Source<GameServerRecord>;
  /** Empty until `followHistory` is called. Nothing else needs it, so it is never reported as missing. */
  readonly histories: Source<MatchHistory>;
  readonly nodes: Source<Node>;
  readonly demands: Source<AllocationDemand>;
  readonly policies: Source<GameServerAllocationPolicy>;
  readonly healthReports: Source<ClusterHealthReport>;
  readonly ends: ObservedEnds;
  readonly usage: () => UsageOf | undefined;
  readonly timelines: WeakMap<ObservedServer, Transition[]> = new WeakMap();
  readonly history: History = new History();
  /** Resolves when there is something to show, which may be an error. */
  readonly settled: Promise<void>;
  isSettled = false;
  readonly #pods: Source<Pod>;
  readonly #warnings: Source<Event>;
  readonly #stop = new AbortController();
  readonly #clock: Clock;
  readonly #checks: ReturnType<typeof followChecks>;
  #silence: Error | undefined;

  constructor(cluster: Cluster, clock: Clock, namespace?: string) {
    const { client } = cluster;
    const scope = { namespace, clock };
    this.#clock = clock;
    this.servers = new Source(client, GAMESERVERS, scope);
    this.fleets = new Source(client, FLEETS, scope);
    this.sets = new Source(client, GAMESERVERSETS, scope);
    this.autoscalers = new Source(client, FLEETAUTOSCALERS, scope);
    this.records = new Source(client, GAMESERVERRECORDS, scope);
    this.histories = new Source(client, MATCHHISTORIES, scope);
    this.usage = followUsage(cluster, clock, namespace);
    this.demands = new Source(client, ALLOCATIONDEMANDS, scope);
    this.policies = new Source(client, GAMESERVERALLOCATIONPOLICIES, scope);
    this.healthReports = new Source(client, CLUSTERHEALTHREPORTS, scope);
    this.nodes = new Source(client, NODES, { clock, transform: trimNode });
    this.#pods = new Source(client, PODS, {
      ...scope,
      labelSelector: `${ROLE_LABEL}=${ROLE_GAMESERVER}`,
      transform: trimPod,
    });
    this.#warnings = new Source(client, EVENTS, {
      ...scope,
      fieldSelector: "type=Warning,involvedObject.kind=GameServer",
    });
    this.servers.informer.addIndex("fleet", (server) => [fleetKey(server)]);
    this.servers.informer.addIndex("node", ({ status }) => [status?.nodeName ?? ""]);
    this.servers.informer.addIndex("draining", (server) => (drainOf(server) ? [""] : []));
    this.sets.informer.addIndex("fleet", (set) => [fleetKey(set)]);
    this.autoscalers.informer.addIndex("fleet", ({ metadata, spec }) => [`${metadata.namespace}/${spec.fleetName}`]);
    const informers = {
      gameServers: this.servers.informer,
      gameServerSets: this.sets.informer,
      fleets: this.fleets.informer,
      pods: this.#pods.informer,
      nodes: this.nodes.informer,
      records: this.records.informer,
      histories: this.histories.informer,
      warnings: this.#warnings.informer,
    };
    this.ends = new ObservedEnds(informers, clock, this.#stop.signal);
    void this.ends.matches.run(cluster.transport, clock, this.#stop.signal);
    const onServer = (server: GameServer, old?: GameServer): void => {
      const { synced } = this.servers.informer;
      const observed = this.ends.servers.get(server.metadata.uid);
      if (observed) addTransition(this.timelines.getOrInsert(observed, []), server, synced ? clock.now() : undefined);
      if (synced) this.history.observe(server, old);
    };
    this.servers.informer.addHandler({ add: onServer, update: onServer });
    this.#checks = followChecks(cluster, clock);
    void this.nodes.settled.then(() => this.checks);
    this.settled = this.#start();
    void this.servers.informer.ready().then(() => this.#probe(client, namespace));
  }

  get #sources(): readonly Source<KubeObject>[] {
    return [
      this.servers,
      this.fleets,
      this.sets,
      this.autoscalers,
      this.#pods,
      this.#warnings,
      this.records,
      this.nodes,
      this.demands,
      this.policies,
      this.healthReports,
    ];
  }

  /** The resources that the user may not list or watch. */
  get forbidden(): string[] {
    return this.#sources.filter(({ error }) => isForbidden(error)).map(({ plural }) => plural);
  }

  /** The kinds that a diagnosis lacks. Pods and events only add detail. */
  get unchecked(): Unchecked[] {
    return this.#sources
      .filter((source) => !source.informer.synced && source !== this.#warnings && source !== this.#pods)
      .map(({ plural, error }) => ({ what: plural, why: error ? whyUnreadable(error) : "still loading" }));
  }

  get checks(): Checks {
    return this.#checks(() => ({ nodes: this.nodes.in(""), fleets: this.fleets.in(""), servers: this.servers.in("") }));
  }

  /** The error that keeps the servers or fleets out of date, unless it is a missing permission or resource. */
  get outage(): unknown {
    return [this.#silence, this.servers.error, this.fleets.error].find(
      (error) => error && !isForbidden(error) && !isNotFound(error),
    );
  }

  /** Returns a function that is valid for one frame. */
  eligibility(): EligibilityOf {
    return observedEligibility(this.nodes.lister.list(), this.sets.lister.list());
  }

  followHistory(): this {
    void this.servers.informer.ready().then(() => this.histories.informer.run(this.#stop.signal));
    return this;
  }

  stop(): void {
    this.#stop.abort();
  }

  async #start(): Promise<void> {
    const { signal } = this.#stop;
    const first = [
      this.servers,
      this.fleets,
      this.sets,
      this.autoscalers,
      this.records,
      this.demands,
      this.policies,
      this.healthReports,
    ];
    for (const { informer } of first) void informer.run(signal);
    // Pods, events and nodes only add detail, so they must not delay the first page.
    const details = [this.#pods, this.#warnings, this.nodes];
    void this.servers.informer
      .ready()
      .then(() => Promise.all([this.#sample(signal), ...details.map(({ informer }) => informer.run(signal))]));
    await Promise.all(first.map(({ settled }) => settled));
    this.isSettled = true;
  }

  /** A network that drops packets, as after a lost VPN connection, leaves the watches open and silent for minutes. */
  async #probe(client: Reader, namespace: string | undefined): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const request = new AbortController();
      const answered = client.list(GAMESERVERS, { namespace, limit: 1, signal: request.signal }).then(
        () => true,
        () => true,
      );
      const timeout = this.#clock.sleep(PROBE_TIMEOUT_MS, AbortSignal.any([signal, request.signal])).catch(() => {});
      const hasAnswered = await Promise.race([answered, timeout]);
      // Reopening the watches either catches up or reports the new error.
      if (hasAnswered && this.#silence) for (const { informer } of this.#sources) informer.reconnect();
      this.#silence = hasAnswered ? undefined : new Error("API server is not responding");
      request.abort();
      if (hasAnswered) await this.#clock.sleep(PROBE_PAUSE_MS, signal).catch(() => {});
    }
  }

  async #sample(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      this.history.sample(
        this.#clock.now(),
        this.#silence || this.servers.error ? undefined : this.servers.lister.list(),
        this.eligibility(),
      );
      await this.#clock.sleep(SAMPLE_MS, signal).catch(() => {});
    }
  }
}

function trimPod(pod: Pod): Pod {
  const { resourceVersion, ownerReferences, deletionTimestamp } = pod.metadata;
  const conditions = pod.status?.conditions?.filter(
    (each) => each.type === "PodScheduled" || each.type === "DisruptionTarget",
  );
  return {
    ...pod,
    metadata: { ...refOf(pod), resourceVersion, ownerReferences, deletionTimestamp },
    spec: { containers: [] },
    status: { ...pod.status, conditions },
  };
}

/** Watches the whole cluster if the user may, and otherwise the most recently viewed namespaces. */
export class ClusterCaches {
  readonly #open: (namespace?: string) => ClusterCache;
  readonly #clusterWide: ClusterCache;
  readonly #byNamespace = new LRUCache<string, ClusterCache>({
    max: MAX_NAMESPACE_CACHES,
    memoMethod: (namespace) => this.#open(namespace),
    dispose: (cache) => cache.stop(),
  });
  #restricted = false;

  constructor(cluster: Cluster, clock: Clock) {
    this.#open = (namespace) => new ClusterCache(cluster, clock, namespace).followHistory();
    this.#clusterWide = this.#open();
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
