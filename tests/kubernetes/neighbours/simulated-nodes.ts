/** Stands in for the kubelets and games of nodes that exist only as objects. */
import { setTimeout as sleep } from "node:timers/promises";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Node } from "#api/core/node.ts";
import type { Container, Pod } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { Client } from "#kube/client.ts";
import type { Informer } from "#kube/runtime/informer.ts";

export const POOL_LABEL = "pool";
/** The Cluster Autoscaler takes a node with such a taint to be booting. */
export const BOOT_TAINT = "startup-taint.cluster-autoscaler.kubernetes.io/boot";
/** On a GameServer: the seconds until its game calls Ready. Default: 0. */
export const START_ANNOTATION = "start-seconds";

const DEFAULT_BOOT_SECONDS = 5;
const INTERVAL_MS = 700;

interface Objects {
  readonly client: Client;
  readonly nodes: Informer<Node>;
  readonly pods: Informer<Pod>;
  readonly servers: Informer<GameServer>;
}

export const hasTaint = (node: Node | undefined, key: string): boolean =>
  node?.spec?.taints?.some((taint) => taint.key === key) ?? false;

const merge = (patch: JsonObject) => ({ type: "merge", patch }) as const;

export class SimulatedNodes {
  /** By pool. */
  readonly bootSeconds = new Map<string | undefined, number>();
  readonly #objects: Objects;
  /** When each booting node and starting game was first seen, by UID. */
  readonly #seenAt = new Map<string | undefined, number>();

  constructor(objects: Objects) {
    this.#objects = objects;
  }

  /** A failed write is repeated in the next round. */
  async run(signal: AbortSignal): Promise<void> {
    const { nodes, pods, servers } = this.#objects;
    while (!signal.aborted) {
      await Promise.allSettled([
        ...nodes.lister.list().map((node) => this.#boot(node)),
        ...pods.lister.list().map((pod) => this.#runPod(pod)),
        ...servers.lister.list().map((server) => this.#startGame(server)),
      ]);
      await sleep(INTERVAL_MS);
    }
  }

  #hasWaited(uid: string | undefined, seconds: number): boolean {
    return performance.now() - this.#seenAt.getOrInsert(uid, performance.now()) >= seconds * 1000;
  }

  async #boot(node: Node): Promise<void> {
    const { name = "", uid, labels, resourceVersion = "" } = node.metadata;
    const seconds = this.bootSeconds.get(labels?.[POOL_LABEL]) ?? DEFAULT_BOOT_SECONDS;
    if (!hasTaint(node, BOOT_TAINT) || !this.#hasWaited(uid, seconds)) return;
    const metadata = { resourceVersion, labels: { "kubernetes.io/hostname": name } };
    await this.#objects.client.patch(NODES, "", name, merge({ metadata, spec: { taints: null } }));
  }

  async #runPod({ metadata, spec, status }: Pod): Promise<void> {
    const { client } = this.#objects;
    const { namespace = "", name = "", uid, deletionTimestamp } = metadata;
    if (deletionTimestamp) return void (await client.delete(PODS, namespace, name, { gracePeriodSeconds: 0 }));
    if (!spec.nodeName || status?.phase !== "Pending") return;
    const running = (containers: readonly Container[] = []): JsonObject[] =>
      containers.map(({ name, image = "" }) => ({
        ...{ name, image, imageID: "", containerID: `simulated://${uid}-${name}` },
        ...{ ready: true, started: true, restartCount: 0, state: { running: {} } },
      }));
    const patch = {
      phase: "Running",
      podIP: "10.244.0.1",
      podIPs: [{ ip: "10.244.0.1" }],
      conditions: ["PodScheduled", "Ready"].map((type) => ({ type, status: "True" })),
      containerStatuses: running(spec.containers),
      initContainerStatuses: running(spec.initContainers),
    };
    await client.patch(PODS, namespace, name, merge({ status: patch }), "status");
  }

  async #startGame({ metadata, status }: GameServer): Promise<void> {
    const { name = "", uid, annotations, resourceVersion = "" } = metadata;
    if (status?.state !== "Scheduled" || !this.#hasWaited(uid, Number(annotations?.[START_ANNOTATION] ?? 0))) return;
    const patch = { metadata: { resourceVersion }, status: { state: "RequestReady" } };
    await this.#objects.client.patch(GAMESERVERS, "default", name, merge(patch));
  }
}
