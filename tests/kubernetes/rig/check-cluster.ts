/**
 * A cluster for `stadion check`: Kubernetes' API server and scheduler, and Stadion's programs. The kubelets and games are simulated.
 * Each node has its own loopback address, on which the check's games answer.
 */
import { createSocket, type Socket } from "node:dgram";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Taint } from "#api/core/node.ts";
import type { Pod, PodSpec } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { objectKey } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { CHECK_LABEL } from "#api/stadion/check.ts";
import { matchOn } from "#check/watch.ts";
import type { Client } from "#kube/client.ts";
import { createController } from "#kube/runtime/controller.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { fastThenSlow } from "#kube/runtime/rate-limiter.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { askForState } from "#tests/controller-harness/changes.ts";
import { ROOT } from "../../../tools/images/programs.ts";
import { Installation } from "./installation.ts";
import { cloudNode, GAME, runningStatus } from "./objects.ts";

export const POOL_LABEL = "cloud.google.com/gke-nodepool";
/** What the check needs here besides a kubeconfig. */
export const CHECK_FLAGS = "--image game --yes --allow-private";

const API_SERVER_FLAGS = [
  "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition",
  "--feature-gates=MutatingAdmissionPolicy=true",
  "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
];

interface NodeOptions {
  readonly pool?: string;
  readonly zone?: string;
  /** How many Pods fit. */
  readonly pods?: number;
  readonly taints?: readonly Taint[];
}

export class CheckCluster implements AsyncDisposable {
  readonly installation: Installation;
  readonly client: Client;
  readonly servers: Informer<GameServer>;
  readonly pods: Informer<Pod>;
  /** The nodes whose games get no datagrams. */
  readonly closed = new Set<string>();
  /** The nodes whose games never call Ready. */
  readonly stalled = new Set<string>();
  readonly #games = new Map<string, Socket>();
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  #nodes = 0;

  /** `settings` are Helm values. */
  static async open(folder: string, settings: readonly string[] = []): Promise<CheckCluster> {
    await using onFailure = new AsyncDisposableStack();
    const installation = onFailure.use(await Installation.open(ROOT, folder, settings, API_SERVER_FLAGS));
    await installation.startExtensions({ isProbed: false });
    await installation.start("controller", 1);
    installation.startKubernetes("kube-scheduler");
    installation.startKubernetes("kube-controller-manager", "--controllers=garbagecollector");
    onFailure.move();
    return new CheckCluster(installation);
  }

  private constructor(installation: Installation) {
    this.installation = installation;
    this.client = installation.client;
    this.pods = createInformer(this.client, PODS, { clock, log });
    this.servers = createInformer(this.client, GAMESERVERS, { clock, log });
    const options = { workers: 16, limiter: fastThenSlow(50, 1000), clock, log };
    const kubelet = createController({ ...options, name: "kubelet", reconcile: (key) => this.#sync(key) });
    const enqueue = (object: Pod | GameServer): void => kubelet.enqueue(objectKey(object));
    for (const informer of [this.pods, this.servers])
      informer.addHandler({ add: enqueue, update: enqueue, delete: enqueue });
    this.#running = runGroups([[this.pods, this.servers], [kubelet]], this.#stop.signal, log);
  }

  async addNode(name: string, { pool = "games", zone = "a", pods = 20, taints }: NodeOptions = {}): Promise<void> {
    const index = this.#nodes++;
    const { metadata, status, ...node } = cloudNode(index);
    const labels = {
      ...metadata.labels,
      "kubernetes.io/hostname": `host-${name}`,
      "kubernetes.io/os": "linux",
      "topology.kubernetes.io/zone": zone,
      [POOL_LABEL]: pool,
    };
    const addresses = [{ type: "ExternalIP", address: `127.94.${index >> 7}.${(index & 127) + 1}` }] as const;
    await this.client.create(NODES, {
      ...node,
      metadata: { name, labels },
      spec: { taints },
      status: { ...status, addresses, allocatable: { ...status?.allocatable, pods: `${pods}` } },
    });
  }

  /** Adds a server for players. Its Pod bypasses the scheduler. */
  async addServer(nodeName: string, pod: Partial<PodSpec> = {}): Promise<void> {
    await this.client.create(GAMESERVERS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServer",
      metadata: { generateName: "arena-", namespace: "default", labels: { [FLEET_LABEL]: "arena" } },
      spec: { ...GAME, template: { ...GAME.template, spec: { ...GAME.template.spec, nodeName, ...pod } } },
    });
  }

  async #sync(key: string): Promise<void> {
    const [pod, server] = [this.pods.lister.get(key), this.servers.lister.get(key)];
    const [namespace = "", name = ""] = key.split("/");
    if (!pod || pod.metadata.deletionTimestamp) {
      this.#games.get(key)?.close();
      this.#games.delete(key);
      if (pod) await unlessNotFound(this.client.delete(PODS, namespace, name, { gracePeriodSeconds: 0 }));
    } else if (pod.spec.nodeName && pod.status?.phase === "Pending") {
      const patch = { status: runningStatus(pod, 0, 0) };
      await this.client.patch(PODS, namespace, name, { type: "merge", patch }, "status");
    } else if (server?.status?.state === "Scheduled" && !this.stalled.has(pod.spec.nodeName ?? "")) {
      const { labels, resourceVersion } = server.metadata;
      if (labels?.[CHECK_LABEL] && !this.#games.has(key)) this.#games.set(key, this.#startGame(key, server));
      const patch = { metadata: { resourceVersion }, status: { state: "RequestReady" } };
      await this.client.patch(GAMESERVERS, namespace, name, { type: "merge", patch });
    }
  }

  #startGame(key: string, { metadata, status }: GameServer): Socket {
    const socket = createSocket("udp4", (datagram, { port, address }) => {
      if (this.closed.has(status?.nodeName ?? "")) return;
      const isOver = datagram.includes(" END ");
      socket.send(
        JSON.stringify({ process: key, match: matchOn(this.servers.lister.get(key)), isOver }),
        port,
        address,
      );
      if (isOver) void askForState(this.client, metadata.name ?? "", "Shutdown");
    });
    return socket.bind(status?.ports?.[0]?.port, status?.address);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#running;
    for (const socket of this.#games.values()) socket.close();
    await this.installation[Symbol.asyncDispose]();
  }
}
