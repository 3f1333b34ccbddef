/** The Kubernetes cluster that `--kubeconfig`, `--context` or `--in-cluster` selects. Loaded only when one of them is given. */
import { homedir } from "node:os";
import { join } from "node:path";
import { createClient } from "#kube/api-client.ts";
import { AccessError, type ClusterAccess } from "#kube/config/cluster-access.ts";
import { execCredentials } from "#kube/config/exec-credentials.ts";
import { inClusterAccess } from "#kube/config/in-cluster.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { SilenceError } from "#kube/transport/connection-pool.ts";
import { type Transport, TransportError } from "#kube/transport/transport.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { AnswerLost, type Connection } from "#local/connection.ts";
import { StadionError } from "#operations/errors.ts";
import { programName, shellWord } from "#operations/hints.ts";
import { systemClock } from "#runtime/clock.ts";
import { proxyAgents, proxyFor } from "./kubernetes-proxy.ts";

export interface ClusterFlags {
  readonly kubeconfig?: string;
  readonly context?: string;
  readonly inCluster?: boolean;
}

export interface KubernetesCluster {
  /** The API server's URL. */
  readonly server: string;
  /** The context's name. A Pod does not know its cluster's. */
  readonly name: string;
  /** The namespace of the context, or of the Pod. */
  readonly namespace: string;
  /** How a command for this cluster starts, for hints. */
  readonly commandPrefix: string;
  readonly kubectlPrefix: string;
  connect(): Omit<Connection, "dataDir">;
}

/** Errors that can occur after a request has been sent. */
const BROKEN_CONNECTION: ReadonlySet<string | undefined> = new Set(["ECONNRESET", "EPIPE", "ETIMEDOUT"]);

/** Reads the kubeconfig, found as kubectl finds it, or the Pod's service account. Rejects with `StadionError`. */
export async function loadKubernetesCluster(given: ClusterFlags, signal: AbortSignal): Promise<KubernetesCluster> {
  const { kubeconfig, context, inCluster } = given;
  const access = await readAccess(given, signal).catch((cause: unknown) => {
    throw cause instanceof AccessError ? new StadionError("Usage", cause.message, { cause }) : cause;
  });
  // A Pod's proxy leads out of the cluster, and cannot reach the API server's Service.
  const proxy = inCluster ? undefined : proxyFor(access.server, process.env);
  const newAgent = proxy && (await proxyAgents(proxy, access.authority));
  const flags = Object.entries({ kubeconfig, context }).flatMap(([flag, value]) =>
    value ? [`--${flag}`, shellWord(value)] : [],
  );
  return {
    server: access.server,
    name: inCluster ? "Kubernetes" : (access.context ?? new URL(access.server).host),
    namespace: access.namespace,
    commandPrefix: `${programName()} ${inCluster ? "--in-cluster" : flags.join(" ")}`,
    kubectlPrefix: ["kubectl", ...flags].join(" "),
    connect: () => {
      const https = httpsTransport(access, { newAgent });
      const transport: Transport = {
        ...https,
        exchange: (request) =>
          https.exchange({ signal, ...request }).catch((error: unknown) => {
            throw request.method === "GET" ? error : writeError(error);
          }),
      };
      return { transport, client: createClient(transport), close: https.close };
    },
  };
}

function readAccess({ kubeconfig, context, inCluster }: ClusterFlags, signal: AbortSignal): Promise<ClusterAccess> {
  if (inCluster) return inClusterAccess({ env: process.env, clock: systemClock });
  const files = kubeconfig ?? (process.env.KUBECONFIG || join(homedir(), ".kube", "config"));
  return kubeconfigAccess(files, {
    context,
    clock: systemClock,
    exec: (plugin, clock) => execCredentials(plugin, clock, signal),
  });
}

function writeError(error: unknown): unknown {
  if (!(error instanceof TransportError)) return error;
  const cause = error.cause as NodeJS.ErrnoException | undefined;
  const mayHaveArrived = cause instanceof SilenceError || BROKEN_CONNECTION.has(cause?.code);
  return mayHaveArrived ? new AnswerLost(error.message, { cause }) : error;
}
