/** The SDK server of one Kubernetes node. */

import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { createClient } from "#kube/api-client.ts";
import { eventBudgetOf } from "#kube/runtime/event-budget.ts";
import { EVENTS_ROUTE, routedTransport } from "#kube/transport/routed-transport.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { listen } from "#net/http/listen.ts";
import { metricsHandler } from "#net/http/metrics-handler.ts";
import { createTimedServer } from "#net/http/peer-timeouts.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { type Config, ConfigError } from "#runtime/config.ts";
import { createHealthChecks, healthHandler } from "#runtime/health.ts";
import { createLogger } from "#runtime/logger.ts";
import { loopDelayMonitor } from "#runtime/loop-delay.ts";
import { levelLogger } from "#sdkserver/level-logger.ts";
import { type Ports, runNodeServer } from "#sdkserver/node/node-server.ts";
import { clusterAccess } from "./wiring/cluster-access.ts";
import { runProgram } from "./wiring/program.ts";
import { programMetrics } from "./wiring/program-metrics.ts";
import { NODE_SDK_SERVER } from "./wiring/settings-node-sdk-server.ts";
import { logStartup } from "./wiring/startup-log.ts";

/** For each API group, and for Events. */
const CONNECTIONS = { requests: 8, events: 4 };

async function main(config: Config<typeof NODE_SDK_SERVER.options>): Promise<void> {
  if (!config.nodeName) throw new ConfigError(["--node-name must name the node to serve, but is empty"]);
  const gates = parseFeatureGates(config.featureGates);
  const log = levelLogger(createLogger({ source: NODE_SDK_SERVER.name, level: "trace" }), config.logLevel);
  logStartup(log, "Starting node SDK server", config, gates);
  const stop = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => stop.abort());

  let listening = false;
  const health = createHealthChecks();
  health.addReadiness("sdk", () => {
    if (!listening) throw new Error("the node's games are not loaded yet");
  });
  const onListening = (ports: Ports): void => {
    listening = true;
    log.info({ ports }, "Node SDK server is listening");
  };
  const { listenAddress: host, requestsRateLimit: intervalMs } = config;
  const measured = config.prometheusExporter ? await programMetrics(health, clock) : undefined;
  const metrics = measured && (await import("#sdkserver/node/node-metrics.ts")).nodeMetrics(measured.registry);
  if (measured) void loopDelayMonitor({ clock, log, metrics: measured.loopDelay }).run(stop.signal);
  await listen(createTimedServer(clock, healthHandler(health, measured && metricsHandler(measured.registry))), {
    host,
    port: config.healthPort,
  });

  const access = await clusterAccess(config.kubeconfig, clock);
  const transport = routedTransport((route) =>
    httpsTransport(access, { connections: route === EVENTS_ROUTE ? CONNECTIONS.events : CONNECTIONS.requests }),
  );
  const client = createClient(measured?.over(transport) ?? transport);
  if (measured) eventBudgetOf(client, clock).onDropped = measured.countDroppedEvent;
  const ports = { grpc: config.grpcPort, http: config.httpPort };
  await runNodeServer(
    { ...config, host, ports, gates, intervalMs, client, metrics, clock, log, onListening },
    stop.signal,
  );
}

runProgram(NODE_SDK_SERVER, main);
