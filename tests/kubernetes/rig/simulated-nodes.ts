/**
 * Stands in for the scheduler, the kubelets and the games, with as few requests as possible. A Pod runs as soon as it is bound, and its
 * game calls Ready once its GameServer is Scheduled.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { ROLE_GAMESERVER, ROLE_LABEL } from "#api/agones/constants.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { objectKey } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { shareEqualParts } from "#kube/caches/cache-transforms.ts";
import type { Client } from "#kube/client.ts";
import { createController } from "#kube/runtime/controller.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { fastThenSlow } from "#kube/runtime/rate-limiter.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { retry } from "../pod-cluster/commands.ts";
import { renewLease } from "./node-lease.ts";
import { cloudNode, FLEET_SELECTOR, nodeName, runningStatus, SERVERS_PER_NODE } from "./objects.ts";

const WORKERS = 16;
/** As a kubelet does. */
const HEARTBEAT_MS = 10_000;
/** How long the fleet may go without any change while a phase waits for it. */
const STALL_TIMEOUT_MS = 90_000;

export class SimulatedNodes implements AsyncDisposable {
  /** The fleet's servers. */
  readonly servers: Informer<GameServer>;
  readonly #client: Client;
  readonly #sdkClient: Client;
  readonly #pods: Informer<Pod>;
  /** The host ports in use on each node. */
  readonly #nodes: readonly Set<number>[];
  /** By Pod key. `step` is the next request to make. */
  readonly #placed = new Map<string, { node: number; slot: number; port: number; step: "bind" | "run" | "none" }>();
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  #changedAt = 0;

  /** Creates nodes for `servers` game servers, with a quarter to spare. The games write with `sdkClient`. */
  static async start(client: Client, servers: number, sdkClient = client): Promise<SimulatedNodes> {
    const count = Math.ceil((1.25 * servers) / SERVERS_PER_NODE) + 2;
    let next = 0;
    const worker = async (): Promise<void> => {
      while (next < count) await client.create(NODES, cloudNode(next++));
    };
    await Promise.all(Array.from({ length: WORKERS }, worker));
    return new SimulatedNodes(client, sdkClient, count);
  }

  private constructor(client: Client, sdkClient: Client, nodes: number) {
    this.#client = client;
    this.#sdkClient = sdkClient;
    this.#nodes = Array.from({ length: nodes }, () => new Set());
    const labelSelector = Object.entries(FLEET_SELECTOR)[0]?.join("=");
    this.#pods = createInformer(client, PODS, {
      clock,
      log,
      labelSelector: `${ROLE_LABEL}=${ROLE_GAMESERVER}`,
      transform: shareEqualParts<Pod>(() => ""),
    });
    this.servers = createInformer(client, GAMESERVERS, { clock, log, labelSelector, transform: shareEqualParts() });
    const options = { workers: WORKERS, limiter: fastThenSlow(50, 1000), clock, log };
    const kubelet = createController({ ...options, name: "kubelet", reconcile: (key) => this.#syncPod(key) });
    const games = createController({ ...options, name: "games", reconcile: (key) => this.#callReady(key) });
    const onPod = (pod: Pod): void => kubelet.enqueue(objectKey(pod));
    this.#pods.addHandler({ add: onPod, update: onPod, delete: onPod });
    const onServer = (server: GameServer): void => {
      this.#changedAt = performance.now();
      if (server.status?.state === "Scheduled") games.enqueue(objectKey(server));
    };
    this.servers.addHandler({ add: onServer, update: onServer, delete: onServer });
    const groups = [
      [this.#pods, this.servers],
      [kubelet, games],
    ];
    this.#running = runGroups(groups, this.#stop.signal, log);
  }

  /** For a cluster with a node controller. Renews the nodes' Leases until the result is disposed of. */
  async joinCluster(): Promise<Disposable> {
    const renew = () =>
      Promise.all(this.#nodes.map((_, index) => renewLease(this.#client, nodeName(index), clock.now())));
    await renew();
    // The node controller takes this taint off a node that is Ready.
    await retry(async () => {
      const tainted = (await this.#client.list(NODES)).items.find(({ spec }) => spec?.taints?.length);
      if (tainted) throw new Error(`${tainted.metadata.name} is still tainted`);
    });
    return setInterval(renew, HEARTBEAT_MS);
  }

  async #syncPod(key: string): Promise<void> {
    const pod = this.#pods.lister.get(key);
    if (!pod) {
      const { node = -1, port = 0 } = this.#placed.get(key) ?? {};
      this.#nodes[node]?.delete(port);
      return void this.#placed.delete(key);
    }
    const { namespace = "", name = "", deletionTimestamp, deletionGracePeriodSeconds } = pod.metadata;
    if (deletionTimestamp) {
      if (deletionGracePeriodSeconds)
        await unlessNotFound(this.#client.delete(PODS, namespace, name, { gracePeriodSeconds: 0 }));
      return;
    }
    const place = this.#placed.get(key) ?? this.#place(pod);
    if (place.step === "bind") {
      const target = { kind: "Node", name: nodeName(place.node) };
      const binding = { apiVersion: "v1", kind: "Binding", metadata: { name }, target };
      await this.#client.raw("POST", `/api/v1/namespaces/${namespace}/pods/${name}/binding`, binding);
      place.step = "run";
    }
    if (place.step === "run") {
      const patch = { status: runningStatus(pod, place.node, place.slot) };
      await this.#client.patch(PODS, namespace, name, { type: "merge", patch }, "status");
      place.step = "none";
    }
  }

  /** Picks the first node that has room and the Pod's host port free. */
  #place(pod: Pod) {
    const port = pod.spec.containers[0]?.ports?.[0]?.hostPort ?? 0;
    const node = this.#nodes.findIndex((ports) => ports.size < SERVERS_PER_NODE && !ports.has(port));
    const ports = this.#nodes[node];
    if (!ports) throw new Error(`no node has port ${port} free`);
    const place = { node, slot: ports.size, port, step: "bind" as "bind" | "run" | "none" };
    ports.add(port);
    this.#placed.set(objectKey(pod), place);
    return place;
  }

  async #callReady(key: string): Promise<void> {
    const { metadata, status } = this.servers.lister.get(key) ?? {};
    if (status?.state === "Scheduled")
      await this.setState(metadata?.name ?? "", "RequestReady", metadata?.resourceVersion);
  }

  /** Writes a state as the SDK server does. */
  async setState(name: string, state: GameServerState, resourceVersion?: string): Promise<void> {
    const patch = { metadata: { resourceVersion }, status: { state } };
    await this.#sdkClient.patch(GAMESERVERS, "default", name, { type: "merge", patch });
  }

  /** Waits until the fleet has exactly `count` servers, all Ready, and none of the `ended` ones. */
  async untilReady(count: number, ended: readonly string[] = []): Promise<void> {
    const { lister } = this.servers;
    const isDone = (): boolean =>
      lister.list().length === count &&
      lister.list().every(({ status }) => status?.state === "Ready") &&
      !ended.some((name) => lister.get(`default/${name}`));
    for (this.#changedAt = performance.now(); !isDone(); await sleep(50)) {
      if (performance.now() - this.#changedAt < STALL_TIMEOUT_MS) continue;
      const states = [...Map.groupBy(lister.list(), ({ status }) => status?.state)];
      throw new Error(`the fleet is stuck at ${states.map(([state, { length }]) => `${length} ${state}`).join(", ")}`);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    return this.#running;
  }
}
