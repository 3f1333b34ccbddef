/** A copy of the cluster that watches keep up to date, for the dashboard and `stadion notify`. */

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
import { trimNode } from "#kube/caches/cache-transforms.ts";
import type { Reader } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { type Checks, type Cluster, followChecks } from "../checks.ts";
import { ObservedEnds } from "../ends/observed-ends.ts";
import type { Unchecked } from "../problems/problem.ts";
import { whyUnreadable } from "../source.ts";
import { Source } from "./source.ts";

/** The pause between probes and their timeout together make a silent cluster show within 15 seconds. */
const PROBE_PAUSE_MS = 4000;
const PROBE_TIMEOUT_MS = 10_000;

/** Covers one namespace, or all of them. Runs until `stop`. */
export class ClusterWatch {
  readonly servers: Source<GameServer>;
  readonly fleets: Source<Fleet>;
  readonly sets: Source<GameServerSet>;
  readonly autoscalers: Source<FleetAutoscaler>;
  readonly records: Source<GameServerRecord>;
  /** Empty unless its informer is run. No diagnosis needs it, so it is never reported as missing. */
  readonly histories: Source<MatchHistory>;
  readonly nodes: Source<Node>;
  readonly demands: Source<AllocationDemand>;
  readonly policies: Source<GameServerAllocationPolicy>;
  readonly healthReports: Source<ClusterHealthReport>;
  readonly ends: ObservedEnds;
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

  protected get signal(): AbortSignal {
    return this.#stop.signal;
  }

  protected get isSilent(): boolean {
    return this.#silence !== undefined;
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
    void this.servers.informer.ready().then(() => Promise.all(details.map(({ informer }) => informer.run(signal))));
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
      if (hasAnswered && this.#silence)
        for (const { informer } of [...this.#sources, this.histories]) informer.reconnect();
      this.#silence = hasAnswered ? undefined : new Error("API server is not responding");
      request.abort();
      if (hasAnswered) await this.#clock.sleep(PROBE_PAUSE_MS, signal).catch(() => {});
    }
  }
}

function trimPod(pod: Pod): Pod {
  const { namespace, name, uid, resourceVersion, ownerReferences, deletionTimestamp, deletionGracePeriodSeconds } =
    pod.metadata;
  const conditions = pod.status?.conditions?.filter(
    (each) => each.type === "PodScheduled" || each.type === "DisruptionTarget",
  );
  return {
    ...pod,
    metadata: { namespace, name, uid, resourceVersion, ownerReferences, deletionTimestamp, deletionGracePeriodSeconds },
    spec: { containers: [] },
    status: { ...pod.status, conditions },
  };
}
