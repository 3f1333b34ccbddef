import type { AddressInfo } from "node:net";
import type { Registry } from "@prometheus-io/client";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { execCredentials } from "#kube/config/exec-credentials.ts";
import { eventBudgetOf } from "#kube/runtime/event-budget.ts";
import { fencedTransport, type WriteFence } from "#kube/runtime/write-fence.ts";
import { EVENTS_ROUTE, routedTransport } from "#kube/transport/routed-transport.ts";
import { throttledTransport } from "#kube/transport/throttled-transport.ts";
import type { Transport } from "#kube/transport/transport.ts";
import type { HttpTransport } from "#kube/transport/transport-http.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { listen } from "#net/http/listen.ts";
import { metricsHandler } from "#net/http/metrics-handler.ts";
import { createTimedServer } from "#net/http/peer-timeouts.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Config } from "#runtime/config.ts";
import { createHealthChecks, type HealthChecks, healthHandler } from "#runtime/health.ts";
import type { Logger } from "#runtime/logger.ts";
import { loopDelayMonitor } from "#runtime/loop-delay.ts";
import type { CacheMetrics, WorkQueueMetrics } from "#runtime/metrics.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import { clusterAccess } from "./cluster-access.ts";
import { programMetrics } from "./program-metrics.ts";
import type { kubernetesSettings } from "./settings-kubernetes.ts";

/** The API clients and the health and metrics endpoints of a program that runs in Kubernetes. */
export interface KubernetesSurface {
  /** Events and each API group have their own rate limit, and Events also their own connections. */
  readonly client: Client;
  /** An unthrottled client with its own connection, so that other traffic cannot delay lease renewal. */
  readonly leases: Client;
  /** For requests that are expected to be refused, which the metrics would count as errors. */
  readonly unmeasured: Transport;
  readonly health: HealthChecks;
  /** Absent when metrics are switched off. */
  readonly metrics?: {
    readonly registry: Registry;
    readonly queues: WorkQueueMetrics;
    readonly caches: CacheMetrics;
  };
  /** The first group to start and the last to stop. Serves `/live`, `/ready` and `/metrics`. */
  readonly runnables: readonly Runnable[];
  /** The HTTP port. Available once the runnables are ready. */
  port(): number;
  /** Waits for requests in flight, unless leadership was lost. */
  close(): Promise<void>;
}

const EVENT_CONNECTIONS = 8;

interface SurfaceOptions {
  readonly connections: number;
  /** With leader election: `client` writes only while this is open. */
  readonly fence?: WriteFence | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Rejects with `AccessError` when the cluster's address or credentials cannot be read. */
export async function openKubernetesSurface(
  config: Config<typeof kubernetesSettings>,
  options: SurfaceOptions,
): Promise<KubernetesSurface> {
  const { clock, log } = options;
  for (const [flag, value] of Object.entries(withoutEffect(config)))
    if (value) log.warn({ flag }, "ignoring flag: logs always go to standard output, and metrics to Prometheus");
  const access = await clusterAccess(config.kubeconfig, clock, execCredentials);
  const { main, leases, close } = apiTransports(
    (connections) => httpsTransport(access, { connections }),
    config,
    options,
  );
  const health = createHealthChecks();
  const measured = config.prometheusExporter ? await programMetrics(health, clock) : undefined;
  const clientOver = (transport: Transport): Client => createClient(measured?.over(transport) ?? transport);
  const client = clientOver(main);
  if (measured) eventBudgetOf(client, clock).onDropped = measured.countDroppedEvent;
  const server = createTimedServer(clock, healthHandler(health, measured && metricsHandler(measured.registry)));
  const listening = listen(server, { host: config.listenAddress, port: config.httpPort });
  listening.catch(() => {});
  const listener: Runnable = {
    name: "health",
    ready: () => listening,
    run: async (signal) => {
      await listening;
      await aborted(signal);
      server.closeAllConnections();
      server.close();
    },
  };
  const stalls = loopDelayMonitor({ clock, log, metrics: measured?.loopDelay });
  return {
    client,
    leases: clientOver(leases),
    unmeasured: main,
    health,
    ...(measured && { metrics: measured }),
    runnables: [listener, stalls],
    port: () => (server.address() as AddressInfo).port,
    close,
  };
}

/** The transports behind a surface's clients. `connect` opens a pool of connections. */
export function apiTransports(
  connect: (connections: number, purpose: "main" | "leases" | "events") => HttpTransport,
  config: Pick<Config<typeof kubernetesSettings>, "apiServerQps" | "apiServerQpsBurst">,
  { connections, fence, clock }: Omit<SurfaceOptions, "log">,
): { readonly main: Transport; readonly leases: Transport; close(): Promise<void> } {
  const main = connect(connections, "main");
  const leases = connect(1, "leases");
  const events = connect(EVENT_CONNECTIONS, "events");
  const rate = { perSecond: config.apiServerQps, burst: config.apiServerQpsBurst };
  const throttled = routedTransport((route) => throttledTransport(route === EVENTS_ROUTE ? events : main, rate, clock));
  return {
    main: fence ? fencedTransport(throttled, fence) : throttled,
    leases,
    close: async () => {
      const closed = Promise.all([main.close(), events.close(), leases.close()]);
      if (!fence?.lost.aborted) await closed;
    },
  };
}

const withoutEffect = (config: Config<typeof kubernetesSettings>) => ({
  "stackdriver-exporter": config.stackdriverExporter,
  "stackdriver-labels": config.stackdriverLabels,
  "gcp-project-id": config.gcpProjectId,
  "log-dir": config.logDir,
});
