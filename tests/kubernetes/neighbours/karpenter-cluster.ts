/**
 * The chart beside Karpenter, on Kubernetes' own API server, scheduler and controller manager. Karpenter's kwok provider creates
 * Node objects, and kwok stands in for their kubelets. Each game calls Ready once it is scheduled. Run it through `inOwnNetwork`.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Node } from "#api/core/node.ts";
import type { PodSpec } from "#api/core/pod.ts";
import { NODES } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { objectKey } from "#api/meta/object.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import type { Client } from "#kube/client.ts";
import { createController } from "#kube/runtime/controller.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { fastThenSlow } from "#kube/runtime/rate-limiter.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { bundle } from "../../../tools/build/bundle.ts";
import { tool } from "../../../tools/kubernetes-tools.ts";
import { moduleFile, neighbour } from "../../../tools/neighbour-programs.ts";
import { retry, run } from "../pod-cluster/commands.ts";
import { Child } from "../rig/child.ts";
import { Installation } from "../rig/installation.ts";

const ROOT = join(import.meta.dirname, "..", "..", "..");

/** A `c-4x` node has 3.9 allocatable CPUs. A game and its sidecar request 0.48. */
export const SERVERS_PER_NODE = 8;
const INSTANCE_TYPE = "c-4x-amd64-linux";

const KWOK_STAGES = [
  "node/fast/node-initialize",
  "node/heartbeat-with-lease/node-heartbeat-with-lease",
  "pod/fast/pod-ready",
  "pod/fast/pod-delete",
];
const CONTROLLERS = "daemonset,deployment,replicaset,disruption,garbagecollector,nodelifecycle,podgc,serviceaccount";

/** The objects of a file in `examples/kubernetes`. */
export const example = (name: string): JsonObject[] =>
  parseAllDocuments(readFileSync(join(ROOT, "examples", "kubernetes", name), "utf8")).map((each) => each.toJS());

/** The example NodePool on kwok's nodes, which are removed 10 s after they become empty. `spec` is a merge patch. */
export function nodePool(name: string, spec: JsonObject = {}): JsonObject {
  const text = JSON.stringify(example("karpenter-node-pool.yaml")[0]).replace(/c\di\.xlarge/g, INSTANCE_TYPE);
  const nodeClassRef = { group: "karpenter.kwok.sh", kind: "KWOKNodeClass", name };
  const onKwok = { spec: { template: { spec: { nodeClassRef } }, disruption: { consolidateAfter: "10s" } } };
  return applyMergePatch(applyMergePatch(JSON.parse(text), onKwok), { metadata: { name }, spec }) as JsonObject;
}

export const nodeClass = (name: string, nodeRegistrationDelay = "5s"): JsonObject => ({
  apiVersion: "karpenter.kwok.sh/v1alpha1",
  kind: "KWOKNodeClass",
  metadata: { name },
  spec: { nodeRegistrationDelay },
});

export const POOL_LABEL = "karpenter.sh/nodepool";

export const gamePod = (pool: string, cpu = "450m"): PodSpec => ({
  nodeSelector: { [POOL_LABEL]: pool },
  tolerations: [{ key: "games", operator: "Exists" }],
  containers: [{ name: "game", image: "game:1", resources: { requests: { cpu } } }],
});

/** `replicas` is undefined for a fleet with an autoscaler. The annotations are those of its Pods. */
export const gameFleet = (name: string, pool: string, replicas?: number, annotations: JsonObject = {}): object => ({
  apiVersion: "agones.dev/v1",
  kind: "Fleet",
  metadata: { name },
  spec: {
    replicas,
    template: {
      spec: { ports: [{ containerPort: 7654 }], template: { metadata: { annotations }, spec: gamePod(pool) } },
    },
  },
});

export const bufferAutoscaler = (name: string, bufferSize: number): object => ({
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name },
  spec: {
    fleetName: name,
    policy: { type: "Buffer", buffer: { bufferSize, maxReplicas: 200 } },
    sync: { type: "FixedInterval", fixedInterval: { seconds: 2 } },
  },
});

export class KarpenterCluster implements AsyncDisposable {
  /** Set by `start`. */
  client!: Client;
  nodes!: Informer<Node>;
  servers!: Informer<GameServer>;
  karpenter!: Child;
  #kubeconfig = "";
  readonly #folder = mkdtempSync(join(tmpdir(), "stadion-karpenter-"));
  readonly #cleanup = new AsyncDisposableStack();

  /** `settings` are `--set` expressions for the chart. The cluster has no node and no NodePool yet. */
  static async start(...settings: readonly string[]): Promise<KarpenterCluster> {
    const cluster = new KarpenterCluster();
    try {
      await cluster.#start(settings);
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #start(settings: readonly string[]): Promise<void> {
    this.#cleanup.defer(() => rmSync(this.#folder, { recursive: true, force: true }));
    await bundle(ROOT, join(ROOT, "dist"));
    const values = ["agones.extensions.replicas=1", ...settings];
    const installation = this.#cleanup.use(await Installation.open(ROOT, this.#folder, values, []));
    this.client = installation.client;
    this.#kubeconfig = installation.controlPlane.kubeconfig;
    const crds = ["pkg/apis/crds", "kwok/apis/crds"].map((path) => moduleFile("sigs.k8s.io/karpenter", path));
    await this.kubectl("create", ...crds.map((folder) => `--filename=${folder}`));
    await installation.startExtensions();
    await installation.start("controller", 1);

    const kubeconfig = `--kubeconfig=${this.#kubeconfig}`;
    const common = [kubeconfig, "--leader-elect=false", "--secure-port=0"];
    this.#spawn("kube-scheduler", tool("kube-scheduler"), common);
    this.#spawn("kube-controller-manager", tool("kube-controller-manager"), [
      ...common,
      `--controllers=${CONTROLLERS}`,
    ]);
    this.#spawn("kwok", neighbour("kwok"), [
      kubeconfig,
      "--manage-all-nodes",
      "--node-ip=10.0.0.1",
      "--cidr=10.244.0.0/16",
      "--node-lease-duration-seconds=40",
      ...KWOK_STAGES.map((stage) => `--config=${moduleFile("sigs.k8s.io/kwok", `kustomize/stage/${stage}.yaml`)}`),
    ]);
    this.karpenter = this.#spawn("karpenter", neighbour("karpenter"), ["--disable-leader-election"]);
    this.#startGames();
    await retry(() => this.kubectl("get", "nodepools,kwoknodeclasses"));
  }

  #spawn(name: string, file: string, flags: readonly string[]): Child {
    const child = new Child(name, file, flags, this.#folder, { HOME: this.#folder, KUBECONFIG: this.#kubeconfig });
    const kill = (): void => void child.kill();
    process.once("exit", kill);
    this.#cleanup.defer(() => void process.off("exit", kill));
    return this.#cleanup.adopt(child, (each) => each.kill());
  }

  #startGames(): void {
    this.nodes = createInformer(this.client, NODES, { clock, log });
    this.servers = createInformer(this.client, GAMESERVERS, { clock, log });
    const reconcile = async (key: string): Promise<void> => {
      const { metadata: { name = "", resourceVersion } = {}, status } = this.servers.lister.get(key) ?? {};
      if (status?.state !== "Scheduled") return;
      const patch = { metadata: { resourceVersion }, status: { state: "RequestReady" } };
      await this.client.patch(GAMESERVERS, "default", name, { type: "merge", patch });
    };
    const games = createController({
      name: "games",
      workers: 4,
      limiter: fastThenSlow(50, 1000),
      clock,
      log,
      reconcile,
    });
    const enqueue = (server: GameServer): void => games.enqueue(objectKey(server));
    this.servers.addHandler({ add: enqueue, update: enqueue });
    const stop = new AbortController();
    const running = runGroups([[this.nodes, this.servers], [games]], stop.signal, log);
    this.#cleanup.defer(() => {
      stop.abort();
      return running;
    });
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return run([tool("kubectl"), `--kubeconfig=${this.#kubeconfig}`, `--cache-dir=${this.#folder}/kube`, ...args]);
  }

  async apply(...items: readonly object[]): Promise<void> {
    const file = join(this.#folder, `${crypto.randomUUID()}.json`);
    writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    await this.kubectl("apply", "--server-side", "--force-conflicts", "--validate=false", `--filename=${file}`);
  }

  nodesOf(pool: string): readonly Node[] {
    return this.nodes.lister.list().filter(({ metadata }) => metadata.labels?.[POOL_LABEL] === pool);
  }

  /** How many nodes Karpenter has launched for a pool, including those that have not registered yet. */
  launchesOf(pool: string): number {
    const lines = this.karpenter.output.split("\n");
    return lines.filter((line) => line.includes('"launched nodeclaim"') && line.includes(`"name":"${pool}-`)).length;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }
}
