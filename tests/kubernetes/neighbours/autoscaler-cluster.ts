/**
 * The chart beside the Cluster Autoscaler, on Kubernetes' own API server, scheduler and controller manager. The autoscaler's kwok
 * provider creates Node objects, and `SimulatedNodes` stands in for their kubelets and games. Run it through `inOwnNetwork`.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { bundle } from "../../../tools/build/bundle.ts";
import { isBundled } from "../../../tools/bundled.mjs";
import { CHART } from "../../../tools/chart/files.ts";
import { tool } from "../../../tools/kubernetes-tools.ts";
import { run } from "../pod-cluster/commands.ts";
import { Child } from "../rig/child.ts";
import { Installation } from "../rig/installation.ts";
import { BOOT_TAINT, POOL_LABEL, SimulatedNodes } from "./simulated-nodes.ts";

const ROOT = join(import.meta.dirname, "..", "..", "..");
const CONTROLLERS = "daemonset,deployment,replicaset,disruption,garbagecollector,podgc,serviceaccount";

/** A game and its sidecar request 0.48 CPUs, and the autoscaler sets 0.1 aside for kube-proxy. */
export const SERVERS_PER_NODE = 4;
const NODE_SIZE = { cpu: "2200m", memory: "16Gi", pods: "110" };

const FLAGS = [
  "--cloud-provider=kwok",
  "--leader-elect=false",
  "--address=127.0.0.1:8085",
  "--kube-client-qps=50",
  "--scan-interval=5s",
  "--max-drain-parallelism=10",
  "--scale-down-unneeded-time=30s",
  "--scale-down-delay-after-add=0s",
  "--scale-down-delay-after-failure=10s",
  "--unremovable-node-recheck-timeout=10s",
  // The default is 5 s, which is too short for a test to act in.
  "--node-delete-delay-after-taint=15s",
];

const nodeTemplate = (pool: string): JsonObject => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: {
    name: pool,
    labels: { [POOL_LABEL]: pool, "kubernetes.io/os": "linux" },
    annotations: { "cluster-autoscaler.kwok.nodegroup/max-count": "10" },
  },
  spec: { taints: [{ key: BOOT_TAINT, effect: "NoSchedule" }] },
  status: {
    capacity: NODE_SIZE,
    allocatable: NODE_SIZE,
    addresses: [{ type: "ExternalIP", address: "127.0.0.1" }],
    conditions: [{ type: "Ready", status: "True" }],
  },
});

const configMap = (name: string, key: string, value: JsonObject): JsonObject => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name, namespace: "default" },
  data: { [key]: JSON.stringify(value) },
});

export type AutoscalerCluster = Awaited<ReturnType<typeof startAutoscalerCluster>>;

/** Each of `pools` is a node group without nodes. `settings` are `--set` expressions for the chart. */
export async function startAutoscalerCluster(program: string, pools: readonly string[], settings: readonly string[]) {
  await using cleanup = new AsyncDisposableStack();
  const folder = mkdtempSync(join(tmpdir(), "stadion-autoscaler-"));
  cleanup.defer(() => rmSync(folder, { recursive: true, force: true }));
  if (!isBundled()) await bundle(ROOT, join(ROOT, "dist"));
  const values = ["agones.extensions.replicas=1", "agones.cloudProduct=generic", ...settings];
  const installation = cleanup.use(await Installation.open(ROOT, folder, values, []));
  const { client, controlPlane } = installation;
  await installation.startExtensions();
  await installation.start("controller", 1);
  installation.startKubernetes("kube-scheduler");
  installation.startKubernetes("kube-controller-manager", `--controllers=${CONTROLLERS}`);

  await installation.create(
    configMap("templates", "templates", { apiVersion: "v1", kind: "List", items: pools.map(nodeTemplate) }),
  );
  await installation.create(
    configMap("kwok-provider-config", "config", {
      apiVersion: "v1alpha1",
      readNodesFrom: "configmap",
      nodegroups: { fromNodeLabelKey: POOL_LABEL },
      nodes: { skipTaint: true },
      configmap: { name: "templates" },
    }),
  );
  // The autoscaler does nothing in a cluster without nodes.
  await client.raw("POST", "/api/v1/nodes", nodeTemplate("system"));
  const env = {
    KUBECONFIG: controlPlane.kubeconfig,
    KWOK_PROVIDER_MODE: "local",
    POD_NAMESPACE: "default",
    HOME: folder,
  };
  const autoscaler = new Child(
    "autoscaler",
    program,
    [`--kubeconfig=${controlPlane.kubeconfig}`, ...FLAGS],
    folder,
    env,
  );
  const kill = (): void => void autoscaler.kill();
  process.once("exit", kill);
  cleanup.defer(() => void process.off("exit", kill));
  cleanup.defer(() => autoscaler.kill());

  const nodes = createInformer(client, NODES, { clock, log });
  const pods = createInformer(client, PODS, { clock, log });
  const servers = createInformer(client, GAMESERVERS, { clock, log });
  const simulated = new SimulatedNodes({ client, nodes, pods, servers });
  const stop = new AbortController();
  const running = [runGroups([[nodes, pods, servers]], stop.signal, log), simulated.run(stop.signal)];
  cleanup.defer(async () => {
    stop.abort();
    await Promise.all(running);
  });

  const started = cleanup.move();
  return {
    client,
    nodes,
    pods,
    servers,
    bootSeconds: simulated.bootSeconds,
    create: (object: object): Promise<void> => installation.create(object),
    [Symbol.asyncDispose]: (): Promise<void> => started.disposeAsync(),
  };
}

/** The chart's DaemonSet of node SDK servers, for one pool. */
export async function nodeSdkServers(pool: string): Promise<object> {
  const settings = [
    "stadion.certificates.provider=job",
    "stadion.nodeSdkServer.enabled=true",
    `stadion.nodeSdkServer.nodeSelector.${POOL_LABEL}=${pool}`,
    "agones.createPriorityClass=false",
  ];
  const flags = ["--namespace=agones-system", "--show-only=templates/node-sdk-server.yaml", `--set=${settings.join()}`];
  const objects = parseAllDocuments(await run([tool("helm"), "template", "stadion", CHART, ...flags]));
  return objects.map((each) => each.toJS()).find((each) => each?.kind === "DaemonSet");
}
