/**
 * A complete cluster around either kind of API server: Stadion's scheduler and cleanup, simulated nodes and games, and
 * the controllers as separate processes.
 */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encodeFeatureGates, featureGates } from "#api/agones/feature-gates.ts";
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { wireClusterServices } from "#local/control-plane/cluster-services.ts";
import { createSimulatedNode, type SimulatedNode } from "#local-kube/node/testing/simulated-node.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { askForState } from "#tests/controller-harness/changes.ts";
import packageJson from "../../../package.json" with { type: "json" };
import { ApiServer } from "../agreement/api-server.ts";
import { Child, programFile, waitFor } from "./child.ts";
import { startControlPlane } from "./control-plane.ts";
import { startEmbedded } from "./embedded.ts";
import { installExtensions } from "./extensions.ts";
import { kubeconfigFor } from "./permissions.ts";

const LEASE_NAMESPACE = "agones-system";
const TIMEOUT_MS = 60_000;

/** The default gates, plus Wasm autoscalers. */
const GATES = featureGates({ WasmAutoscaler: true });

/** Games with this image never call Ready. */
export const SILENT_IMAGE = "game:silent";

export type ClusterKind = "Kubernetes" | "embedded";
/** A smoke run leaves the embedded server to the system tests. */
export const CLUSTER_KINDS: readonly ClusterKind[] = process.env.STADION_SMOKE
  ? ["Kubernetes"]
  : ["Kubernetes", "embedded"];

export interface Controller {
  readonly process: Child;
  /** The port of its health and metrics endpoints, once it leads. */
  readonly port: () => number | undefined;
}

export interface RigCluster {
  readonly client: Client;
  /** For allocations and other raw requests. */
  readonly server: ApiServer;
  readonly nodes: readonly SimulatedNode[];
  /** Starts a controller that waits for the lease; it runs until the cluster closes. */
  startController(name: string, ...flags: string[]): Controller;
  /** Requests a state as the GameServer's game would through its SDK server. */
  setState(name: string, state: GameServerState): Promise<void>;
  close(): Promise<void>;
}

/** Starts everything except the controllers. */
export async function openRigCluster(kind: ClusterKind): Promise<RigCluster> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), `stadion-rig-${kind}-`)));
  const ends: (() => unknown)[] = [() => rmSync(folder, { recursive: true, force: true })];
  const close = async (): Promise<void> => {
    for (const end of ends.splice(0).reverse()) await end();
  };
  try {
    const server = await startServer(kind, folder, ends);
    const transport = httpsTransport(await kubeconfigAccess(server.kubeconfig, { clock }), { connections: 32 });
    ends.push(() => transport.close());
    const client = createClient(transport);
    const setState = (name: string, state: GameServerState) => askForState(client, name, state);
    const nodes = ["north", "south"].map((nodeName, at) =>
      createSimulatedNode({
        client,
        nodeName,
        addresses: [{ type: "InternalIP", address: `10.0.0.${at + 1}` }],
        capacity: { cpu: "64", memory: "64Gi", pods: "200" },
        clock,
        log,
        onRun: ({ metadata }, { name, image }) => {
          if (name === "game" && image !== SILENT_IMAGE) void setState(metadata.name ?? "", "RequestReady");
        },
      }),
    );
    const stop = new AbortController();
    const running = runGroups([...wireClusterServices({ client, clock, log }), nodes], stop.signal, log);
    ends.push(() => {
      stop.abort();
      return running;
    });
    const kubeconfig = kind === "embedded" ? server.kubeconfig : await kubeconfigFor("controller", server, folder);
    const startController = (name: string, ...flags: string[]): Controller => {
      const process = startControllerProcess(name, kubeconfig, folder, flags);
      ends.push(() => process.stop());
      return { process, port: () => Number(/"httpPort":(\d+)/.exec(process.output)?.[1]) || undefined };
    };
    return { client, server, nodes, startController, setState, close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function startServer(kind: ClusterKind, folder: string, ends: (() => unknown)[]): Promise<ApiServer> {
  const opened = (kubeconfig: string): ApiServer => {
    const server = new ApiServer(kind, kubeconfig);
    ends.push(() => server.close());
    return server;
  };
  if (kind === "embedded") {
    const embedded = await startEmbedded(folder, packageJson.version, { gates: GATES });
    ends.push(() => embedded.stop());
    const server = opened(embedded.kubeconfig);
    await server.call("POST", "/api/v1/namespaces", {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: LEASE_NAMESPACE },
    });
    return server;
  }
  const kubernetes = await startControlPlane(folder);
  ends.push(() => kubernetes.stop());
  const server = opened(kubernetes.kubeconfig);
  const extensions = await installExtensions(server, folder, { gates: GATES });
  ends.push(() => extensions.program.stop());
  return server;
}

function startControllerProcess(name: string, kubeconfig: string, folder: string, more: readonly string[]): Child {
  const flags = [
    `--kubeconfig=${kubeconfig}`,
    "--leader-election",
    `--pod-namespace=${LEASE_NAMESPACE}`,
    "--listen-address=127.0.0.1",
    "--cloud-product=generic",
    "--http-port=0",
    "--min-port=7000",
    "--max-port=7999",
    "--log-level=debug",
    `--feature-gates=${encodeFeatureGates(GATES)}`,
  ];
  return new Child(name, process.execPath, [programFile("controller"), ...flags, ...more], folder);
}

/** Resolves with the controller that leads, once one does. */
export async function leaderOf(controllers: readonly Controller[]): Promise<Controller> {
  const leads = () => controllers.find(({ process, port }) => !process.hasEnded && port() !== undefined);
  return waitFor(leads, { children: [], within: TIMEOUT_MS });
}
